//! Finds the rows of a retry, and the instances that send them.

use zajil_model::batch::pick_instance;
use zajil_model::batch::retry::{AT_ONCE, Selection};
use zajil_model::channel_template::TemplateSlots;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_storage::MessageRecord;

use super::copies::Copies;
use super::{RETRIES, Retry, RetryRequest, not_after, too_old};
use crate::batch::record::Sender;
use crate::batch::{BatchError, BatchRecord, Batches};
use crate::rows::Version;

/// What a retry would take.
#[derive(Debug)]
pub struct RetryPlan {
    /// In ascending order. Ten million take 80 MB. The first retry includes people who have opted
    /// out, to count them.
    pub rows: Vec<MessageId>,
    /// When the last of the rows may be sent again.
    pub not_before: Timestamp,
    /// Rows that are left to another retry because they must wait, and the end of their wait.
    pub waiting: Option<(u64, Timestamp)>,
    /// A retry whose rows are not all copied. It keeps its own choices.
    pub interrupted: Option<Box<BatchRecord>>,
    pub(super) source: Box<BatchRecord>,
    pub(super) senders: Vec<Sender>,
    pub(super) start_at: Option<Timestamp>,
    pub(super) selection: Selection,
    pub(super) earlier: Vec<Retry>,
    pub(super) version: Version,
    /// Rows whose people a follow-up holds, and one of these batches.
    followed_up: (u64, Option<BatchId>),
}

impl Batches {
    /// Chooses the rows of a retry, and stores nothing.
    ///
    /// # Errors
    /// `NotPossible` if the batch has not ended, is too old, or has a retry that awaits its start.
    pub async fn plan_retry(
        &self,
        (account, id): (AccountId, BatchId),
        request: RetryRequest,
    ) -> Result<RetryPlan, BatchError> {
        let now = self.0.ports.clock.now();
        let source = Box::new(self.record(account, id).await?);
        check_source(&source, now)?;
        let (retries, version) = RETRIES.row(id, ()).get_with_version(self.store()).await?;
        let mut senders: Vec<_> = request
            .instances
            .iter()
            .map(|named| Sender::of(named))
            .collect();
        if senders.is_empty() {
            senders.clone_from(&source.senders);
            let deleted = self.deleted_senders(&source).await?;
            senders.retain(|sender| !deleted.contains(sender));
        }
        let mut plan = RetryPlan {
            rows: Vec::new(),
            not_before: AT_ONCE,
            waiting: None,
            interrupted: None,
            selection: Selection {
                endings: request.endings,
                ended_by: now,
                generation: source
                    .retry_of
                    .map_or(1, |retry| retry.generation.saturating_add(1)),
            },
            source,
            senders,
            start_at: request.start_at,
            earlier: Vec::new(),
            version,
            followed_up: (0, None),
        };
        let copies = Box::pin(self.read_copies(&mut plan, retries.unwrap_or_default())).await?;
        self.check_template(&plan).await?;
        Box::pin(self.choose_rows(&mut plan, &copies, now)).await?;
        Ok(plan)
    }

    /// Returns when a row may be sent again, if the retry asks for it.
    pub(super) fn due_at(&self, plan: &RetryPlan, record: &MessageRecord) -> Option<Timestamp> {
        let channels = self.0.ports.directory.channels();
        let resend = |failure| plan.source.advice(channels, failure).resend;
        plan.selection.due_at(&record.state, resend)
    }

    /// Takes the rows that are due at the start. If there are none, takes those that must wait.
    async fn choose_rows(
        &self,
        plan: &mut RetryPlan,
        copies: &Copies,
        now: Timestamp,
    ) -> Result<(), BatchError> {
        let (ports, purpose) = (&self.0.ports, plan.source.text.purpose());
        let opt_outs = ports.opt_outs.suppressions(plan.source.account).await?;
        let resumed = plan.interrupted.as_ref().and_then(|retry| retry.retry_of);
        let start = resumed
            .map(|retry| retry.not_before)
            .or(plan.start_at)
            .map_or(now, |at| at.max(now));
        let (mut due, mut waiting) = ((Vec::new(), AT_ONCE), (Vec::new(), AT_ONCE));
        let (mut ended_by, mut lacks_sender) = (plan.selection.ended_by, false);
        let mut followed_up = (0, None);
        let statuses = plan.selection.statuses().map(Some).collect();
        let choose = |record: &MessageRecord| {
            let (to, ended_at) = (
                &record.message().recipient,
                record.state.ended_at.unwrap_or(now),
            );
            let is_left_out = !copies.allow(record.message())
                || opt_outs.is_erased(to, record.stored_since())
                || (!plan.earlier.is_empty() && opt_outs.suppresses(to, purpose))
                || (resumed.is_some() && ended_at > ended_by);
            let follow_up = copies.followed_up.by(record.message());
            match self.due_at(plan, record).filter(|_| !is_left_out) {
                Some(_) if follow_up.is_some() => followed_up = (followed_up.0 + 1, follow_up),
                Some(_) if plan.sender_of(record).is_none() => lacks_sender = true,
                Some(at) => {
                    let (rows, last) = if at <= start { &mut due } else { &mut waiting };
                    rows.push(record.id());
                    (*last, ended_by) = (at.max(*last), ended_at.max(ended_by));
                }
                None => {}
            }
        };
        self.visit_rows(&plan.source, statuses, choose).await?;
        (plan.rows, plan.not_before) = due;
        plan.followed_up = followed_up;
        let (waiting, until) = waiting;
        if plan.rows.is_empty() && resumed.is_none() {
            plan.rows.extend(waiting);
            plan.not_before = plan.not_before.max(until);
        } else if !waiting.is_empty() {
            plan.waiting = Some((waiting.len() as u64, until));
        }
        if lacks_sender && plan.rows.is_empty() && resumed.is_none() {
            return Err(problem::retry_needs_instance().at("instances").into());
        }
        plan.selection.ended_by = ended_by;
        plan.rows.sort_unstable();
        plan.rows.dedup();
        Ok(())
    }

    /// Refuses rows whose stored parameters no longer fit their template.
    async fn check_template(&self, plan: &RetryPlan) -> Result<(), BatchError> {
        let Some(chosen) = &plan.source.text.channel_template else {
            return Ok(());
        };
        let (directory, sent) = (&self.0.ports.directory, &chosen.template);
        let slots = TemplateSlots::of(sent);
        for sender in &plan.senders {
            let stored = directory
                .channel_templates(sender.instance, Some(&sent.name))
                .await?;
            let current = stored.iter().find(|now| now.language == sent.language);
            if current.is_some_and(|now| !slots.has_same_variables(&TemplateSlots::of(now))) {
                return Err(problem::retry_template_changed().into());
            }
        }
        Ok(())
    }
}

impl RetryPlan {
    pub fn why_left_to_follow_up(&self) -> Option<Problem> {
        let (rows, id) = (self.followed_up.0, self.followed_up.1?);
        Some(problem::retry_followed_up(rows, id))
    }

    /// A row keeps its instance if it can. It always keeps its channel, which has checked it.
    pub(super) fn sender_of(&self, record: &MessageRecord) -> Option<InstanceId> {
        let is_own = |sender: &&Sender| sender.instance == record.chunk.instance;
        if let Some(own) = self.senders.iter().find(is_own) {
            return Some(own.instance);
        }
        let channel = self.source.senders.iter().find(is_own)?.transport;
        let others = self
            .senders
            .iter()
            .filter(|other| other.transport == channel);
        let others: Vec<_> = others.map(|other| (other.instance, other.weight)).collect();
        pick_instance(&record.message().recipient, &others)
    }
}

fn check_source(source: &BatchRecord, now: Timestamp) -> Result<(), BatchError> {
    source.check_confirmed()?;
    let state = source.life.state;
    if !state.is_ended() {
        source.check_complete()?;
        return Err(problem::retry_too_early(state).into());
    }
    // The rows of a retry that never started have gone back to the first batch.
    if let Some(retry) = source.retry_of.filter(|_| source.life.started_at.is_none()) {
        return Err(problem::retry_cancelled(retry.batch).into());
    }
    if now > not_after(source) {
        return Err(too_old());
    }
    Ok(())
}
