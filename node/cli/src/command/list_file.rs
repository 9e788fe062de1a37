//! Reads a list of recipients in blocks of one request each.
//!
//! Every row becomes a JSON line, even if it cannot be read. So the node and this command count the
//! same rows, and an interrupted upload resumes at the right row.

use std::io::{self, Cursor, Read};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, anyhow, ensure};
use bytes::Bytes;
use tokio::sync::mpsc;
use zajil_contract::lists::RefusedRowBody;
use zajil_lists::limits::{MAX_ROW_BYTES, MAX_WORKBOOK_BYTES};
use zajil_lists::{
    Language, ListError, ListOptions, Row, RowError, Summary, is_workbook, read_list,
};
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use crate::client::with_options;
use crate::input::{name, open};
use crate::output;

pub mod import;
pub(super) mod upload;
pub(super) mod warnings;

/// Size of a request: about 10,000 rows. Far below the limit of the node, so that little is lost
/// when a request is interrupted, and the progress is updated often.
const BLOCK_BYTES: usize = 1 << 20;

/// Number of blocks that are read ahead of the upload.
const WAITING_BLOCKS: usize = 2;

/// Number of bytes that show whether a file is a workbook.
const SIGNATURE_BYTES: u64 = 8;

/// What happens to hidden and filtered rows of a workbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum HiddenRows {
    Skip,
    Include,
}

#[derive(Debug, Default)]
pub struct RowBlock {
    /// Number of the first row, counted from 0.
    pub(super) first: u64,
    pub rows: u64,
    pub body: Bytes,
}

/// List of recipients. A separate thread reads it, so that the command can exit while it waits for
/// data from a pipe.
#[derive(derive_more::Debug)]
#[debug("RecipientFile")]
pub struct RecipientFile {
    blocks: mpsc::Receiver<RowBlock>,
    reader: Option<JoinHandle<Result<(u64, Summary), ListError>>>,
    first: Option<RowBlock>,
    options: ListOptions,
    /// The file, if it is a workbook. A pipe cannot be opened again.
    workbook: Arc<OnceLock<Bytes>>,
    /// Number of rows that the node already has.
    stored_rows: u64,
    /// Number of hidden rows that were left out. Known at the end of the list.
    pub(super) hidden: u64,
    /// Known at the end of the list.
    warnings: Vec<Problem>,
    /// Known at the end of the list.
    pub(super) summary: Option<Summary>,
}

impl RecipientFile {
    /// Opens a file, or standard input for `-`, and skips the `stored_rows` that the node already
    /// has. Fails if there are no rows.
    #[boxed(?Send)]
    pub async fn open(file: &Path, options: ListOptions, stored_rows: u64) -> Result<Self> {
        let mut rows = Self::start(open(file)?, options, stored_rows)?;
        let first = rows.block().await;
        rows.first = first.with_context(|| format!("cannot read {}", name(file)))?;
        // If all rows are hidden, the list has ended already.
        rows.print_warnings();
        ensure!(
            stored_rows > 0 || rows.first.is_some(),
            "{} has no rows below its header",
            name(file)
        );
        Ok(rows)
    }

    /// Begins again if the list is a workbook that was opened with another language.
    pub(super) fn set_language(&mut self, language: Language) -> Result<()> {
        if language != self.options.language
            && let Some(workbook) = self.workbook.get()
        {
            let options = ListOptions {
                language,
                ..self.options.clone()
            };
            *self = Self::start(
                Box::new(Cursor::new(workbook.clone())),
                options,
                self.stored_rows,
            )?;
        }
        Ok(())
    }

    fn start(input: Box<dyn Read + Send>, options: ListOptions, stored_rows: u64) -> Result<Self> {
        let (sender, blocks) = mpsc::channel(WAITING_BLOCKS);
        let workbook = Arc::new(OnceLock::new());
        let (kept, own_options) = (Arc::clone(&workbook), options.clone());
        let reader = thread::Builder::new().name("list".into()).spawn(move || {
            let input = keep_workbook(input, &kept)
                .map_err(|error| ListError::from(problem::list_unreadable(error)))?;
            read(input, &own_options, stored_rows, &sender)
        })?;
        Ok(Self {
            blocks,
            reader: Some(reader),
            first: None,
            options,
            workbook,
            stored_rows,
            hidden: 0,
            warnings: Vec::new(),
            summary: None,
        })
    }

    pub(super) fn print_warnings(&mut self) {
        self.warnings
            .drain(..)
            .for_each(|warning| output::warning(&warning.to_string()));
    }

    /// Returns the next block, or `None` at the end of the list.
    #[boxed(?Send)]
    pub async fn block(&mut self) -> Result<Option<RowBlock>> {
        if let Some(first) = self.first.take() {
            return Ok(Some(first));
        }
        if let Some(block) = self.blocks.recv().await {
            return Ok(Some(block));
        }
        if let Some(reader) = self.reader.take() {
            let result = reader.join();
            let (rows, summary) =
                result.map_err(|_| anyhow!("save the file again as `CSV UTF-8`"))??;
            (self.hidden, self.warnings) = (summary.hidden.left_out(), summary.warnings());
            self.summary = Some(summary);
            ensure!(
                rows >= self.stored_rows,
                "the file has {rows} rows, but the node already has {}: use the same file as before",
                self.stored_rows
            );
        }
        Ok(None)
    }
}

/// Says why a row is refused. The advice names the options of the command.
pub(super) fn explain(row: &RefusedRowBody) -> String {
    let sentences = row.errors.values().flatten().map(output::shown);
    with_options(&Vec::from_iter(sentences).join(" "))
}

/// Adds the names in the response to a block to those of earlier blocks.
pub(super) fn add_names(all: &mut Vec<String>, names: Vec<String>) {
    for name in names {
        if !all.contains(&name) {
            all.push(name);
        }
    }
}

/// Returns the same bytes as `input`, and puts them into `kept` if they are a workbook.
fn keep_workbook(mut input: impl Read, kept: &OnceLock<Bytes>) -> io::Result<impl Read> {
    let mut bytes = Vec::new();
    input
        .by_ref()
        .take(SIGNATURE_BYTES)
        .read_to_end(&mut bytes)?;
    let start = if is_workbook(&bytes) {
        input
            .by_ref()
            .take(MAX_WORKBOOK_BYTES)
            .read_to_end(&mut bytes)?;
        kept.get_or_init(|| bytes.into()).clone()
    } else {
        Bytes::from(bytes)
    };
    Ok(Cursor::new(start).chain(input))
}

/// Sends the rows in blocks until the list ends. Returns the number of rows.
fn read(
    input: impl Read,
    options: &ListOptions,
    stored_rows: u64,
    blocks: &mpsc::Sender<RowBlock>,
) -> Result<(u64, Summary), ListError> {
    let (mut body, mut first, mut next) = (Vec::new(), stored_rows, 0);
    let summary = read_list(input, options, |row| {
        next = row.number + 1;
        if row.number < stored_rows {
            return ControlFlow::Continue(());
        }
        write(row, &mut body);
        if body.len() < BLOCK_BYTES {
            return ControlFlow::Continue(());
        }
        let block = RowBlock {
            first,
            rows: next - first,
            body: std::mem::take(&mut body).into(),
        };
        first = next;
        // The receiver is closed if the upload failed.
        match blocks.blocking_send(block) {
            Ok(()) => ControlFlow::Continue(()),
            Err(_) => ControlFlow::Break(()),
        }
    })?;
    if !body.is_empty() {
        let (rows, body) = (next - first, body.into());
        blocks.blocking_send(RowBlock { first, rows, body }).ok();
    }
    Ok((next, summary))
}

/// Writes a row as JSON. A row above the size limit is replaced by an error, because the node would
/// refuse the whole block.
fn write(row: Row, body: &mut Vec<u8>) {
    const MEMORY: &str = "writing to memory cannot fail";
    let start = body.len();
    row.write_json_line(body).expect(MEMORY);
    if body.len() - start > MAX_ROW_BYTES {
        body.truncate(start);
        let content = Err(match row.content {
            Ok(_) => RowError::new("row", problem::row_too_large(MAX_ROW_BYTES)),
            Err(error) => RowError {
                text: String::new(),
                readings: Vec::new(),
                ..error
            },
        });
        let short = Row { content, ..row };
        short.write_json_line(body).expect(MEMORY);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: impl AsRef<[u8]>) -> (tempfile::TempDir, std::path::PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("list");
        std::fs::write(&path, text).unwrap();
        (folder, path)
    }

    async fn open(text: impl AsRef<[u8]>, stored_rows: u64) -> Result<RecipientFile> {
        let (_folder, path) = file(text);
        RecipientFile::open(&path, ListOptions::default(), stored_rows).await
    }

    #[tokio::test]
    async fn blocks_hold_every_row_once() {
        let line = |n: u32| format!("+9665{n:08},\"Ali, {n}\"\n");
        let text: String = (0..60_000).map(line).collect();
        let mut rows = open(format!("recipient,name\n\n{text}"), 0).await.unwrap();

        let (mut next, mut lines) = (0, 0);
        while let Some(block) = rows.block().await.unwrap() {
            assert_eq!(block.first, next);
            next += block.rows;
            lines += block.body.iter().filter(|byte| **byte == b'\n').count();
        }

        assert_eq!((next, lines), (60_000, 60_000));
    }

    #[tokio::test]
    async fn upload_resumes_after_known_rows() {
        let text = "\u{feff}phone;name\n+1;a\n;\n\n+2;\"b\n+3;c\n";
        let mut rows = open(text, 2).await.unwrap();

        let block = rows.block().await.unwrap().unwrap();

        assert_eq!((block.first, block.rows), (2, 1));
        let body = std::str::from_utf8(&block.body).unwrap();
        assert!(body.starts_with("{\"recipient\":\"+3\""), "{body}");
        assert!(rows.block().await.unwrap().is_none());
    }

    #[tokio::test]
    async fn workbook_is_read_again_in_another_language() {
        let workbook = include_bytes!("../../../../lists/tests/files/45-amount.xlsx");
        let mut rows = open(workbook, 0).await.unwrap();

        rows.set_language(Language::named("pt-BR").unwrap())
            .unwrap();

        let block = rows.block().await.unwrap().unwrap();
        assert!(String::from_utf8_lossy(&block.body).contains("1.250,50"));
        assert!(rows.block().await.unwrap().is_none());
    }

    #[tokio::test]
    async fn oversized_row_does_not_affect_others() {
        let quotes = "\"\"".repeat(30_000);
        let text = format!("phone,a,b\n+1,x,\"{quotes}\"\n+2,y,z\n");
        let mut rows = open(text, 0).await.unwrap();

        let block = rows.block().await.unwrap().unwrap();

        assert_eq!(block.rows, 2);
        assert!(block.body.len() < MAX_ROW_BYTES);
    }

    #[tokio::test]
    async fn list_without_recipients_is_refused_before_anything_is_created() {
        let files = [
            ("name,age\nAli,7\n", "among `name`, `age`"),
            ("", "is empty"),
            ("phone,name\n", "has no rows"),
        ];
        for (text, cause) in files {
            let refused = open(text, 0).await.err().unwrap();

            let message = format!("{refused:#}");
            assert!(message.contains(cause), "{message}");
        }
    }
}
