//! Body of a request that uploads a file.

use std::io::Read;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::thread;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use tokio::sync::mpsc;

/// Size of the parts in which the file is read. The request starts when the first part has been
/// read, so a program that starts slowly and writes to a pipe causes no timeout.
const PART_BYTES: u64 = 1 << 20;

/// File that is read while it is uploaded. A separate thread reads it, so that the command can exit
/// while it waits for data from a pipe.
#[derive(Debug)]
pub struct FileBody {
    limit: u64,
    first: Option<Bytes>,
    parts: mpsc::Receiver<Result<Bytes, FileError>>,
}

/// Why a file cannot be uploaded.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct FileError(String);

impl FileBody {
    /// Starts to read a file of at most `limit` bytes. Errors contain `name`.
    ///
    /// # Errors
    /// The beginning of the file cannot be read. Later errors end the request.
    pub async fn read(
        input: impl Read + Send + 'static,
        name: String,
        limit: u64,
    ) -> Result<Self, FileError> {
        let (sender, mut parts) = mpsc::channel(1);
        let reader = thread::Builder::new().name("file".into()).spawn(move || {
            if let Err(error) = read(input, &name, limit, &sender) {
                sender.blocking_send(Err(error)).ok();
            }
        });
        reader.map_err(|error| FileError(format!("cannot start a thread: {error}")))?;
        let first = parts.recv().await.transpose()?;
        Ok(Self {
            limit,
            first,
            parts,
        })
    }
}

impl Body for FileBody {
    type Data = Bytes;
    type Error = FileError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, FileError>>> {
        let part = match self.first.take() {
            Some(first) => Poll::Ready(Some(Ok(first))),
            None => self.parts.poll_recv(cx),
        };
        part.map_ok(Frame::data)
    }

    fn size_hint(&self) -> SizeHint {
        let mut hint = SizeHint::new();
        hint.set_upper(self.limit);
        hint
    }
}

/// Sends the parts of the file until it ends.
fn read(
    mut input: impl Read,
    name: &str,
    limit: u64,
    parts: &mpsc::Sender<Result<Bytes, FileError>>,
) -> Result<(), FileError> {
    let mut bytes = 0;
    loop {
        let mut part = Vec::new();
        let read = input.by_ref().take(PART_BYTES).read_to_end(&mut part);
        read.map_err(|error| FileError(format!("cannot read {name}: {error}")))?;
        bytes += part.len() as u64;
        if bytes > limit {
            let limit = limit >> 20;
            return Err(FileError(format!("{name} is larger than {limit} MB")));
        }
        // The receiver is closed if the upload failed.
        if part.is_empty() || parts.blocking_send(Ok(part.into())).is_err() {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use http_body_util::BodyExt;

    use super::*;

    #[tokio::test]
    async fn file_is_read_while_it_is_uploaded() {
        let (limit, name) = (3 * PART_BYTES, "menu.pdf".to_owned());
        let mut body = FileBody::read(io::repeat(0), name, limit).await.unwrap();

        // The file never ends, so its parts arrive before it has been read.
        for _ in 0..3 {
            let part = body.frame().await.unwrap().unwrap().into_data().unwrap();
            assert_eq!(part.len() as u64, PART_BYTES);
        }

        let error = body.frame().await.unwrap().unwrap_err();
        assert_eq!(error.to_string(), "menu.pdf is larger than 3 MB");
    }
}
