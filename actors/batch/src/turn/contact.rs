//! Judges one contact on request, whether or not the batch has a row for it.

use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::AudienceMode;
use zajil_model::batch::turn::History;
use zajil_model::contacts::Contact;
use zajil_model::message::refusal::Reason;
use zajil_model::people::address::Address;
use zajil_tasks::boxed;

use super::RowJudge;
use crate::Batches;
use crate::types::BatchError;

impl Batches {
    /// Returns why a batch to contacts would not take the person with these addresses now.
    #[boxed]
    pub async fn why_not_member(
        &self,
        record: &BatchRecord,
        addresses: &[Address],
        contact: Option<&Contact>,
    ) -> Result<Option<Reason>, BatchError> {
        // A fixed batch asks nothing at the turn, but its copy has applied the same rule.
        let mut record = Box::new(record.clone());
        record.rules.audience_mode = AudienceMode::Checked;
        let mut judge = RowJudge::new(self, &record).await?;
        let (wanted, excluded) = (judge.rules.audience(), judge.rules.exclude());
        let (sources, mut history) = ((&*wanted.batches, &*excluded.batches), [History::default()]);
        judge
            .search_outcomes(sources, &[addresses.to_vec()], &mut history)
            .await?;
        Ok(judge.judge_contact(contact, history[0]).reason_to_skip())
    }
}
