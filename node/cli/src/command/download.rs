//! Downloads files and reports from the API to a new file, or to standard output.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result, bail};
use http_body_util::BodyExt;
use zajil_contract::route::{Call, Route};

use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::escaped_lines;

/// Who may read a downloaded file, as its mode before the umask.
#[derive(Clone, Copy)]
pub(super) enum Readers {
    Anybody = 0o666,
    Owner = 0o600,
}

/// Downloads the response to a call. Without a file, or for `-`, writes to standard output. An
/// incomplete file is deleted.
pub(super) async fn download<R: Route>(
    client: &NodeClient,
    call: Call<R>,
    file: Option<&Path>,
    readers: Readers,
) -> Result<()> {
    let Some(file) = file.filter(|file| !input::is_stdin(file)) else {
        let mut output = io::stdout().lock();
        let (is_terminal, mut rest) = (output.is_terminal(), Vec::new());
        let write = |part: &[u8]| {
            if is_terminal {
                output.write_all(for_terminal(&mut rest, part).as_bytes())
            } else {
                output.write_all(part)
            }
        };
        receive(client, call, write).await?;
        return Ok(output.flush()?);
    };
    let created = File::options()
        .write(true)
        .create_new(true)
        .mode(readers as u32)
        .open(file);
    let name = file.display();
    let mut output = match created {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            bail!(
                "{name} exists already, and Zajil overwrites no file: \
                 delete it, or choose another name"
            )
        }
        created => created.with_context(|| format!("cannot create {name}"))?,
    };
    let downloaded = receive(client, call, |part| output.write_all(part)).await;
    if downloaded.is_err() {
        // Return the error of the download, even if the deletion fails, too.
        fs::remove_file(file).ok();
    }
    downloaded
}

/// Passes the parts of the response to `write` as they arrive.
async fn receive<R: Route>(
    client: &NodeClient,
    call: Call<R>,
    mut write: impl FnMut(&[u8]) -> io::Result<()>,
) -> Result<()> {
    let url = client.url(R::INFO, &call.clone().into_parts().0);
    let mut body = client.download(call).await?.into_body();
    while let Some(frame) = body.frame().await {
        let frame = frame.with_context(|| format!("the download of {url} was interrupted"))?;
        if let Some(part) = frame.data_ref() {
            write(part)?;
        }
    }
    Ok(())
}

/// Escapes the control characters of a part. `rest` keeps a character that the next part completes.
fn for_terminal(rest: &mut Vec<u8>, part: &[u8]) -> String {
    rest.extend_from_slice(part);
    let cut = rest
        .utf8_chunks()
        .last()
        .map_or(0, |chunk| chunk.invalid().len());
    let whole: Vec<u8> = rest.drain(..rest.len() - cut).collect();
    escaped_lines(&String::from_utf8_lossy(&whole).replace("\r\n", "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_character_in_two_parts_is_escaped() {
        let mut rest = Vec::new();

        let shown = [b"a\x1b\n\xc2", b"\x9b\xd8\xb3!"].map(|part| for_terminal(&mut rest, part));

        assert_eq!(shown, ["a\\u{1b}\n", "\\u{9b}س!"]);
    }
}
