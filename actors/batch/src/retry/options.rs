//! Tells which retries of a batch are possible now, and how many rows each would take.

use zajil_model::batch::retry::Ending;
use zajil_model::message::advice::Resend;
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::plan::check_source;
use super::{RetryPlan, RetryRequest, check, check_count};
use crate::Batches;
use crate::attempts::Campaign;
use crate::definition::store;
use crate::types::{BatchError, BatchView};

/// Size of a campaign, with all its attempts, up to which its rows are read. Every view of an ended
/// batch with unsent rows does that, so it must take only milliseconds.
const MAX_READ_ROWS: u64 = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryOption {
    /// `None` for the rows that a retry takes by default.
    pub ending: Option<Ending>,
    pub rows: u64,
    /// Whether `rows` comes from the totals, and so may include rows that the retry would leave out.
    pub is_estimate: bool,
}

impl RetryOption {
    /// Whether its rows have certainly not reached their people.
    pub fn is_safe(&self) -> bool {
        self.ending != Some(Ending::Unknown)
    }
}

impl Batches {
    /// Returns the retries that would take at least one row. If all instances are deleted, assumes
    /// that the request names others.
    ///
    /// # Errors
    /// `NotPossible` if every retry would be refused.
    #[boxed]
    pub async fn retry_options(&self, view: &BatchView) -> Result<Vec<RetryOption>, BatchError> {
        let (record, now) = (&view.record, self.0.ports.clock.now());
        let unsent = [
            Status::Failed,
            Status::Expired,
            Status::Cancelled,
            Status::Unknown,
        ];
        if unsent
            .iter()
            .all(|status| view.counts[*status as usize] == 0)
        {
            return Ok(Vec::new());
        }
        check_source(record, now)?;
        let mut campaign = self.members(record).await?;
        let mut first = Box::pin(self.begin_plan(&campaign, RetryRequest::default(), now)).await?;
        if first.senders.is_empty() {
            first.senders.clone_from(&record.senders);
        }
        let (size, mut held) = self.count_rows(&campaign).await?;
        let is_estimate = size > MAX_READ_ROWS;
        if !is_estimate {
            Box::pin(self.read_other_attempts(&mut first, &mut campaign)).await?;
        }
        let mut endings = self.endings(view);
        if first.interrupted.is_some() {
            // Every request continues that retry, whatever it asks for.
            (endings, held) = (vec![None], 0);
        } else {
            check_count(&first)?;
        }
        let mut options = Vec::new();
        for ending in endings {
            let mut plan = first.clone();
            plan.selection.endings.extend(ending);
            let rows = if is_estimate {
                self.count_in_totals(&plan, view, now)
            } else {
                Box::pin(self.count_exactly(plan, &campaign, now)).await?
            };
            options.push(RetryOption {
                ending,
                rows,
                is_estimate,
            });
        }
        if is_estimate {
            // The totals do not tell which of the rows the other attempts have.
            let all: u64 = options
                .iter()
                .filter(|option| option.is_safe())
                .map(|option| option.rows)
                .sum();
            for option in options.iter_mut().filter(|option| option.is_safe()) {
                option.rows = option.rows.min(all.saturating_sub(held));
            }
        }
        options.retain(|option| option.rows > 0);
        Ok(options)
    }

    /// Returns the default, and all that a retry takes only on request.
    fn endings(&self, view: &BatchView) -> Vec<Option<Ending>> {
        let mut endings = vec![None];
        for failure in view.failures.iter().map(|rows| rows.failure) {
            let advice = self
                .0
                .ports
                .directory
                .channels()
                .advice(view.record.transport(), failure);
            if advice.resend == Resend::OnRequest {
                endings.push(Some(match failure.code {
                    0 => Ending::Reason(failure.reason),
                    code => Ending::Code(code),
                }));
            }
        }
        endings.extend([Ending::Cancelled, Ending::Unknown].map(Some));
        endings
    }

    /// Returns the number of rows of all members, and of those that may have rows of the batch.
    async fn count_rows(&self, campaign: &Campaign) -> Result<(u64, u64), BatchError> {
        let (mut all, mut held) = (0, 0);
        // The rows of a follow-up that never started have gone back, so any attempt may have them.
        let has_given_back = campaign.given_back.contains(&campaign.batch().id);
        for member in &campaign.members {
            let progress = store::PROGRESS.row(member.id, ()).get(self.store()).await?;
            let rows = progress.unwrap_or_default().accepted;
            let may_hold = campaign.relatives.attempt_ids().any(|id| id == member.id)
                || (has_given_back && campaign.other_attempts().any(|other| other.id == member.id));
            all += rows;
            if may_hold && !campaign.given_back.contains(&member.id) {
                held += rows;
            }
        }
        Ok((all, held))
    }

    async fn count_exactly(
        &self,
        mut plan: RetryPlan,
        campaign: &Campaign,
        now: Timestamp,
    ) -> Result<u64, BatchError> {
        match self.choose_rows(&mut plan, campaign, now).await {
            // The instances for these rows are deleted, and others are left.
            Err(BatchError::Field(_)) => return Ok(0),
            chosen => chosen?,
        }
        let is_possible = plan.interrupted.is_some() || check(&plan, now).is_ok();
        let rows = (plan.rows.len() as u64).saturating_sub(plan.opted_out);
        Ok(if is_possible { rows } else { 0 })
    }

    fn count_in_totals(&self, plan: &RetryPlan, view: &BatchView, now: Timestamp) -> u64 {
        let failed = view.failures.iter();
        let failed = failed.map(|rows| (Status::Failed, Some(rows.failure), rows.count));
        let others = [Status::Expired, Status::Cancelled, Status::Unknown]
            .map(|status| (status, None, view.counts[status as usize]));
        let mut selected = 0;
        for (status, failure, rows) in failed.chain(others) {
            let state = MessageState {
                status,
                failure,
                ended_at: Some(now),
                ..MessageState::default()
            };
            selected += self.due_at(plan, &state).map_or(0, |_| rows);
        }
        selected
    }
}
