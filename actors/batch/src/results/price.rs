//! Counts the charges that a batch is expected to cause.

use rustc_hash::FxHashMap;
use zajil_model::batch::BatchRecord;
use zajil_model::message::Payload;
use zajil_model::people::phone::Country;
use zajil_model::reports::results::Charge;
use zajil_storage::MessageRecord;
use zajil_tasks::boxed;

use crate::Batches;
use crate::types::BatchError;

/// Number of rows whose countries are read for an estimate. A larger batch is assumed to have the
/// same share of each country, so that its page does not wait for millions of rows.
const SAMPLED_ROWS: u64 = 20_000;

impl Batches {
    /// Returns the charges of a batch that has not begun, if all its rows are delivered.
    #[boxed]
    pub async fn expected_charges(
        &self,
        record: &BatchRecord,
        rows: u64,
    ) -> Result<Vec<(Charge, u64)>, BatchError> {
        let (mut countries, mut read) = (FxHashMap::<_, u64>::default(), 0);
        let mut pages = self.row_pages(record, None);
        while read < SAMPLED_ROWS
            && let Some(page) = pages.next().await?
        {
            read += page.len() as u64;
            for message in page.iter().map(MessageRecord::message) {
                if matches!(message.payload, Payload::Template(_)) {
                    let country = message.recipient.phone().and_then(Country::of);
                    *countries.entry(country).or_default() += 1;
                }
            }
        }
        for count in countries.values_mut() {
            *count = *count * rows.max(read) / read;
        }
        Ok(record.charges(&countries))
    }
}
