//! Gives the messages of a backup the later outcomes that they have in the old store.
//!
//! Only the command can open that store. It asks for the messages page by page.

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::lifecycle::{MessageEvent, MessageState, Outcome, Status};
use zajil_model::problem;
use zajil_model::restore::{RestoreHold, Waiting, WaitingPage, carried_outcomes};
use zajil_model::time::Timestamp;
use zajil_storage::Entry;

use super::{Restore, RestoreError};
use crate::instance::settle::Unsettled;

impl Restore {
    /// Without a page, returns only the pages to begin with.
    pub async fn waiting(&self, page: Option<WaitingPage>) -> Result<Waiting, RestoreError> {
        self.hold_to_carry_over().await?;
        let mut waiting = Waiting::default();
        let Some(page) = page else {
            for instance in self.senders(true).await? {
                let first = |status| WaitingPage {
                    instance,
                    status,
                    before: None,
                };
                waiting.next.extend(Unsettled::STATUSES.map(first));
                // A message that has left can still get a receipt, a reply or a charge.
                let left = Status::ALL.into_iter().filter(|status| status.has_left());
                waiting.next.extend(left.map(first));
            }
            return Ok(waiting);
        };
        let mut request = Unsettled::list(page.instance, None, page.status);
        request.before = page.before;
        let read = self.node.store.list(request).await?;
        let (records, before) = (read.messages.iter(), read.next);
        waiting
            .messages
            .extend(records.map(|record| (record.id(), record.chunk.created_at)));
        waiting
            .next
            .extend(before.map(|_| WaitingPage { before, ..page }));
        Ok(waiting)
    }

    /// Stores the states that messages have in the old store. Returns how many that has changed.
    pub async fn carry_over(
        &self,
        instance: InstanceId,
        states: &[(MessageId, Timestamp, Option<MessageState>)],
    ) -> Result<usize, RestoreError> {
        let (hold, at) = (self.hold_to_carry_over().await?, self.node.clock.now());
        let (mut outcomes, mut doubtful) = (Vec::new(), Vec::new());
        let ids = Vec::from_iter(states.iter().map(|(id, ..)| *id));
        let records = self.node.store.messages(&ids).await?;
        for (&(id, created_at, state), record) in states.iter().zip(records) {
            let Some(record) = record else { continue };
            let restored = record.state;
            if !restored.status.is_settled() && state.is_some_and(|old| old.doubtful) {
                doubtful.push(record);
            }
            match state {
                Some(old) => outcomes.extend(carried_outcomes(id, &restored, &old, at)),
                None if restored.status.is_settled() || created_at >= hold.lost_until() => {}
                // Retention has deleted it there, so it had ended.
                None => outcomes.push(Outcome {
                    id,
                    at,
                    event: MessageEvent::Unknown,
                }),
            }
        }
        self.mark_doubtful(instance, &doubtful).await?;
        let settled = outcomes.chunk_by(|one, next| one.id == next.id).count();
        if settled > 0 {
            self.instances
                .append(instance, Entry::Outcomes(outcomes))
                .await?;
        }
        Ok(settled)
    }

    async fn hold_to_carry_over(&self) -> Result<RestoreHold, RestoreError> {
        self.require_alone()?;
        let hold = self.instances.restore_hold().await?;
        hold.ok_or(RestoreError::Refused(problem::hold_ended()))
    }
}
