//! Adds copies of messages to the retry of a batch, through the node that owns the retry.

use serde::{Deserialize, Serialize};
use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_actors_reading::RowSource;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::cohort::Cohort;
use zajil_model::batch::{BatchRecord, Progress};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::message::Message;
use zajil_model::problem;

use crate::Batches;
use crate::rows::conversion::ConvertedRows;
use crate::rows::left_out::LeftOutRow;
use crate::rows::receipts::Receipt;
use crate::types::BatchError;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopiedRow {
    /// The message that has failed.
    pub source: MessageId,
    pub instance: InstanceId,
    pub message: Message,
    #[serde(default, rename = "zone")]
    pub cohort: Option<Cohort>,
}

owner_request!(
    /// Adds copies of failed messages to a retry.
    pub struct CopyRows {
        pub account: AccountId,
        pub id: BatchId,
        /// At most a block, in the order of their sources.
        pub rows: Vec<CopiedRow>,
    }

    // The owner skips rows that it has already copied.
    #[number(36)]
    #[retry(Always)]
    #[traffic(Bulk)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<(), BatchError> {
        match batches.begin_upload(self.account, self.id, 0).await {
            Ok(mut upload) => upload.append_copies(self.rows).await,
            Err(BatchError::RowGap { .. }) => Err(problem::copy_running().into()),
            Err(error) => Err(error),
        }
    }
);

pub(crate) fn convert(
    record: &BatchRecord,
    before: Progress,
    rows: Vec<CopiedRow>,
    suppressed: &SuppressionSet,
) -> ConvertedRows {
    let mut converted = ConvertedRows {
        progress: before,
        ..ConvertedRows::default()
    };
    let (progress, mut receipt) = (&mut converted.progress, Receipt::new(&[], Vec::new()));
    for row in rows
        .into_iter()
        .filter(|copied| Some(copied.source) > before.copied)
    {
        progress.rows_received += 1;
        progress.copied = Some(row.source);
        let number = record.next_number(progress) - 1;
        let (to, origin_at) = (&row.message.recipient, row.message.origin_at);
        if origin_at.is_some_and(|at| suppressed.is_erased(to, at)) {
            progress.suppressed += 1;
        } else if let Some(obstacle) = suppressed.obstacle(to, record.text.purpose())
            && record.text.obeys(obstacle, row.message.copied_from)
        {
            let source = RowSource {
                line: row.message.line(),
                origin_at,
                ..RowSource::default()
            };
            let (why, position) = (obstacle.left_out(), progress.rows_received - 1);
            progress.leave_out(why, false);
            let row = LeftOutRow::new(Some(to.clone()), why, position, &source);
            receipt.left_out.push(row);
        } else {
            progress.accepted += 1;
            if let Some(language) = row.cohort.and_then(Cohort::language) {
                progress.languages.add(language);
            }
            converted
                .cohorts
                .extend(row.cohort.map(|cohort| (number, cohort)));
            let of_instance = converted.messages.entry(row.instance).or_default();
            of_instance.push((number, row.message));
        }
    }
    converted.receipt = Some(receipt.to_write(record.id, before.rows_received));
    converted
}
