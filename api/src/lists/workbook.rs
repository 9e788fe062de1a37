//! Reads the rows of uploaded workbooks on a separate thread, because unpacking takes seconds.

use std::ops::ControlFlow;

use tokio::sync::mpsc;
use zajil_actors::reading::RowBlock;
use zajil_actors::reading::list_problem;
use zajil_lists::{ListError, ListOptions, Row, Summary};
use zajil_tasks::Task;

use crate::edge::body::BufferedBody;
use crate::edge::error::ApiError;
use crate::state::ApiState;

/// Maximum number of blocks that wait to be stored while the next one is read.
const WAITING_BLOCKS: usize = 2;

pub(crate) struct WorkbookRows {
    blocks: mpsc::Receiver<Vec<Row>>,
    reading: Task<Result<Summary, ListError>>,
}

impl WorkbookRows {
    /// Reads the workbook in the background. Only a few workbooks are read at the same time, so
    /// this function first waits for a permit.
    pub(super) async fn read(
        api: &ApiState,
        file: BufferedBody,
        options: ListOptions,
    ) -> Result<Self, ApiError> {
        let permit = api.list_reads.acquire().await?;
        let (sender, blocks) = mpsc::channel(WAITING_BLOCKS);
        let reading = zajil_tasks::spawn_blocking(move || {
            let mut block = RowBlock::default();
            let summary = permit.read_list(&file, &options, |row| {
                let Some(rows) = block.push(row) else {
                    return ControlFlow::Continue(());
                };
                // Stop if nobody receives the blocks any more: the upload failed, or the client
                // disconnected.
                match sender.blocking_send(rows) {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                }
            })?;
            if let Some(rows) = block.finish() {
                sender.blocking_send(rows).ok();
            }
            Ok(summary)
        });
        Ok(Self { blocks, reading })
    }

    /// Returns the next block, or `None` at the end.
    pub(super) async fn next(&mut self) -> Option<Vec<Row>> {
        self.blocks.recv().await
    }

    /// Fails if the workbook could not be read to its end.
    pub(super) async fn finish(self) -> Result<Summary, ApiError> {
        let read = self.reading.await.map_err(|error| {
            tracing::error!(%error, "a workbook could not be read");
            ApiError::INTERNAL
        })?;
        read.map_err(|error| ApiError::from(list_problem(&error)))
    }
}
