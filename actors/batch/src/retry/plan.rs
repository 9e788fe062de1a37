//! Finds the rows of a retry, and the instances that send them.

use zajil_actors_runtime::rows::Version;
use zajil_model::batch::attempts::{Attempt, Relatives};
use zajil_model::batch::retry::{AT_ONCE, Selection, too_old};
use zajil_model::batch::{BatchRecord, BatchState, Sender, pick_instance};
use zajil_model::channel_templates::TemplateSlots;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_storage::{MessageRecord, RowWrite};
use zajil_tasks::boxed;

use super::{RetryRequest, not_after};
use crate::Batches;
use crate::attempts::{Campaign, RELATIVES};
use crate::definition::store;
use crate::rows::declined::DeclinedPeople;
use crate::types::BatchError;

/// What a retry would take.
#[derive(Clone, Debug)]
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
    /// The id that is reserved for the retry, if any.
    pub id: Option<BatchId>,
    pub source: Box<BatchRecord>,
    pub(super) senders: Vec<Sender>,
    pub start_at: Option<Timestamp>,
    pub(super) end_at: Option<Timestamp>,
    pub(super) selection: Selection,
    /// Those of the source, without the attempts that have given their rows back.
    pub(super) relatives: Relatives,
    pub(super) version: Version,
    /// Number of `rows` whose people have opted out.
    pub(super) opted_out: u64,
    /// Number of `rows` that were cancelled or skipped.
    pub(super) once_left_out: u64,
    /// Number of `rows` whose outcome is unknown.
    pub(super) once_unknown: u64,
    /// Rows that another attempt than a retry of the same list has, and one of these batches.
    followed_up: (u64, Option<BatchId>),
}

#[derive(Debug, Default)]
struct ChosenRows {
    rows: Vec<MessageId>,
    /// When the last of them may be sent again.
    due_at: Timestamp,
    opted_out: u64,
    once_left_out: u64,
    once_unknown: u64,
}

impl Batches {
    /// Chooses the rows of a retry, and stores nothing.
    ///
    /// # Errors
    /// `NotPossible` if the batch has not ended, is too old, or has a retry that awaits its start.
    #[boxed]
    pub async fn plan_retry(
        &self,
        (account, id): (AccountId, BatchId),
        request: RetryRequest,
    ) -> Result<RetryPlan, BatchError> {
        let now = self.0.ports.clock.now();
        let source = self.record(account, id).await?;
        check_source(&source, now)?;
        let mut campaign = Box::pin(self.members(&source)).await?;
        let mut plan = Box::pin(self.begin_plan(&campaign, request, now)).await?;
        Box::pin(self.read_other_attempts(&mut plan, &mut campaign)).await?;
        Box::pin(self.choose_rows(&mut plan, &campaign, now)).await?;
        Ok(plan)
    }

    /// Returns a plan without rows. Refuses whatever can be refused without reading any.
    pub(super) async fn begin_plan(
        &self,
        campaign: &Campaign,
        request: RetryRequest,
        now: Timestamp,
    ) -> Result<RetryPlan, BatchError> {
        let source = Box::new(campaign.batch().clone());
        let mut senders = self.senders_of(source.account, &request.instances).await?;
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
            id: None,
            selection: Selection {
                endings: request.endings,
                ended_by: now,
                generation: source
                    .retry_of
                    .map_or(1, |retry| retry.generation.saturating_add(1)),
                is_automatic: request.is_automatic,
            },
            end_at: request.end_at.unwrap_or(source.rules.end_at),
            source,
            senders,
            start_at: request.start_at,
            relatives: campaign.relatives.clone(),
            version: campaign.version.clone(),
            opted_out: 0,
            once_left_out: 0,
            once_unknown: 0,
            followed_up: (0, None),
        };
        for attempt in campaign.other_attempts() {
            plan.note_attempt(attempt, now)?;
        }
        if plan.interrupted.is_none() {
            plan.check_end(now)?;
        }
        self.check_template(&plan).await?;
        Ok(plan)
    }

    pub(super) async fn read_other_attempts(
        &self,
        plan: &mut RetryPlan,
        campaign: &mut Campaign,
    ) -> Result<(), BatchError> {
        // An interrupted copy continues with its last block. Its instances skip the rows that they
        // have. Version 0.3 numbered the rows of a block in another way, so its rows still count.
        let interrupted = plan.interrupted.as_ref();
        let continued = interrupted.filter(|retry| retry.copying().is_some());
        self.read_rows(campaign, continued.map(|retry| retry.id).as_slice())
            .await?;
        let attempts = &mut plan.relatives.attempts;
        attempts.retain(|attempt| !campaign.given_back.contains(&attempt.batch));
        Ok(())
    }

    /// Returns when a row may be sent again, if the retry asks for it.
    pub(super) fn due_at(&self, plan: &RetryPlan, state: &MessageState) -> Option<Timestamp> {
        let channels = self.0.ports.directory.channels();
        let resend = |failure| channels.advice(plan.source.transport(), failure).resend;
        plan.selection.due_at(state, resend)
    }

    /// Takes the rows that are due at the start. If there are none, takes those that must wait.
    pub(super) async fn choose_rows(
        &self,
        plan: &mut RetryPlan,
        campaign: &Campaign,
        now: Timestamp,
    ) -> Result<(), BatchError> {
        let (ports, purpose) = (&self.0.ports, plan.source.text.purpose());
        let opt_outs = ports.opt_outs.suppressions(plan.source.account).await?;
        let resumed = plan.interrupted.as_ref().and_then(|retry| retry.retry_of);
        let start = resumed
            .map(|retry| retry.not_before)
            .or(plan.start_at)
            .map_or(now, |at| at.max(now));
        let (mut due, mut waiting) = (ChosenRows::default(), ChosenRows::default());
        let (mut ended_by, mut lacks_sender) = (plan.selection.ended_by, false);
        let mut followed_up = (0, None);
        let is_first = plan.relatives.retries().count() == usize::from(resumed.is_some());
        let mut choose = |record: &MessageRecord| {
            let (to, ended_at) = (
                &record.message().recipient,
                record.state.ended_at.unwrap_or(now),
            );
            let obeys = |obstacle| {
                plan.source
                    .text
                    .obeys(obstacle, record.message().copied_from)
            };
            let has_opted_out = opt_outs.obstacle(to, purpose).is_some_and(obeys);
            let is_left_out = opt_outs.is_erased(to, record.stored_since())
                || (has_opted_out && !is_first)
                || (resumed.is_some() && ended_at > ended_by);
            let Some(at) = self.due_at(plan, &record.state).filter(|_| !is_left_out) else {
                return;
            };
            match campaign.holding(record) {
                Some(other) if campaign.is_follow_up(other) => {
                    followed_up = (followed_up.0 + 1, Some(other.id));
                }
                Some(_) => {}
                None if plan.sender_of(record).is_none() => lacks_sender = true,
                None => {
                    let chosen = if at <= start { &mut due } else { &mut waiting };
                    chosen.rows.push(record.id());
                    chosen.opted_out += u64::from(has_opted_out);
                    let state = &record.state;
                    chosen.once_left_out +=
                        u64::from(state.status == Status::Cancelled || state.is_skipped());
                    chosen.once_unknown += u64::from(state.status == Status::Unknown);
                    (chosen.due_at, ended_by) = (at.max(chosen.due_at), ended_at.max(ended_by));
                }
            }
        };
        let declined = Box::pin(self.declined_people(&plan.source)).await?;
        for status in Vec::from_iter(plan.selection.statuses()) {
            let mut pages = self.row_pages(&plan.source, Some(status));
            while let Some(rows) = pages.next().await? {
                let rows = self
                    .without_declined(plan.source.account, rows, &declined)
                    .await?;
                rows.iter().for_each(&mut choose);
            }
        }
        if due.rows.is_empty() && resumed.is_none() {
            due = waiting;
        } else if !waiting.rows.is_empty() {
            plan.waiting = Some((waiting.rows.len() as u64, waiting.due_at));
        }
        (plan.rows, plan.not_before, plan.opted_out) = (due.rows, due.due_at, due.opted_out);
        (plan.followed_up, plan.once_left_out) = (followed_up, due.once_left_out);
        plan.once_unknown = due.once_unknown;
        if lacks_sender && plan.rows.is_empty() && resumed.is_none() {
            return Err(problem::retry_needs_instance().at("instances").into());
        }
        plan.selection.ended_by = ended_by;
        plan.rows.sort_unstable();
        plan.rows.dedup();
        Ok(())
    }

    /// A no that was uploaded after a message had failed has left no mark on that message.
    async fn without_declined(
        &self,
        account: AccountId,
        mut rows: Vec<MessageRecord>,
        declined: &DeclinedPeople,
    ) -> Result<Vec<MessageRecord>, BatchError> {
        if !declined.is_empty() {
            let addresses = Vec::from_iter(rows.iter().map(|row| row.message().recipient.clone()));
            let mut people = self.people(account, &addresses).await?.into_iter();
            rows.retain(|_| {
                people
                    .next()
                    .is_some_and(|person| declined.first_row(&person).is_none())
            });
        }
        Ok(rows)
    }

    /// Refuses rows whose stored parameters no longer fit their template.
    async fn check_template(&self, plan: &RetryPlan) -> Result<(), BatchError> {
        let Some(chosen) = &plan.source.text.channel_template else {
            return Ok(());
        };
        let (directory, name) = (&self.0.ports.directory, &chosen.template.name);
        let used = self.used_languages(&plan.source).await?;
        for sender in &plan.senders {
            let stored = directory
                .channel_templates(sender.instance, Some(name))
                .await?;
            for sent in plan.source.text.used_templates(used) {
                let slots = TemplateSlots::of(sent);
                let current = stored.iter().find(|now| now.language == sent.language);
                if current.is_some_and(|now| !slots.has_same_variables(&TemplateSlots::of(now))) {
                    return Err(problem::retry_template_changed().into());
                }
            }
        }
        Ok(())
    }
}

impl RetryPlan {
    pub fn takes_unknown(&self) -> bool {
        self.selection.takes_unknown()
    }

    /// Refuses a retry that cannot start before its end.
    pub(super) fn check_end(&self, earliest: Timestamp) -> Result<(), Problem> {
        let passed = self
            .end_at
            .filter(|end| Some(*end) <= self.start_at.max(Some(earliest)));
        passed.map_or(Ok(()), |end| Err(problem::retry_after_end(end)))
    }

    pub fn why_left_to_follow_up(&self) -> Option<Problem> {
        let (rows, id) = (self.followed_up.0, self.followed_up.1?);
        Some(problem::retry_followed_up(rows, id))
    }

    pub(super) fn attempt(&self, retry: &BatchRecord) -> Attempt {
        Attempt {
            batch: retry.id,
            selection: Some(self.selection.clone()),
        }
    }

    /// Returns the writes that create the retry, unless the source has got another attempt meanwhile.
    pub(super) fn rows_that_create(&self, retry: &BatchRecord) -> Vec<RowWrite> {
        let mut relatives = self.relatives.clone();
        relatives.add_attempt(self.attempt(retry));
        let mut rows = store::new_rows(retry);
        let list = RELATIVES.row(self.source.id, ());
        rows.push(list.replace(self.version.clone(), &relatives));
        rows
    }

    /// A row keeps its instance if it can. It always keeps its channel, which has checked it.
    pub(super) fn sender_of(&self, record: &MessageRecord) -> Option<InstanceId> {
        let is_own = |sender: &&Sender| sender.instance == record.chunk.instance;
        if let Some(own) = self.senders.iter().find(is_own) {
            return Some(own.instance);
        }
        if self.selection.is_automatic {
            return None;
        }
        let channel = self.source.senders.iter().find(is_own)?.transport;
        let others = self
            .senders
            .iter()
            .filter(|other| other.transport == channel);
        let others: Vec<_> = others.map(|other| (other.instance, other.weight)).collect();
        pick_instance(&record.message().recipient, &others)
    }

    /// Continues an attempt that is an interrupted retry, and refuses one that must be completed or
    /// started first.
    fn note_attempt(&mut self, attempt: &BatchRecord, now: Timestamp) -> Result<(), BatchError> {
        let listed = self.relatives.retries().find(|own| own.batch == attempt.id);
        let selection = listed.and_then(|own| own.selection.clone());
        // A scheduled draft keeps its rows and needs nobody, so an automatic retry takes the others.
        let is_passed_over = self.selection.is_automatic && attempt.start_at().is_some();
        let awaits_start = attempt.life().state == BatchState::Draft && !is_passed_over;
        match (attempt.retry_of, selection) {
            (None, _) if attempt.is_incomplete() => {
                return Err(match attempt.copy_failure() {
                    Some(_) => problem::follow_up_stopped(attempt.id).into(),
                    None => problem::follow_up_incomplete(attempt.id).into(),
                });
            }
            (_, Some(selection)) if attempt.is_incomplete() => {
                self.senders.clone_from(&attempt.senders);
                (self.interrupted, self.selection) = (Some(Box::new(attempt.clone())), selection);
            }
            (Some(retry), Some(_)) if awaits_start && retry.not_before <= now => {
                return Err(problem::retry_exists(attempt.id).into());
            }
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn check_source(source: &BatchRecord, now: Timestamp) -> Result<(), BatchError> {
    source.check_confirmed()?;
    source.check_not_replaced()?;
    let state = source.life().state;
    if !state.is_ended() {
        source.check_complete()?;
        return Err(problem::retry_too_early(state).into());
    }
    // The rows of a retry that never started have gone back to the first batch.
    if let Some(retry) = source
        .retry_of
        .filter(|_| source.life().started_at.is_none())
    {
        return Err(problem::retry_cancelled(retry.batch).into());
    }
    if now > not_after(source) {
        return Err(too_old().into());
    }
    Ok(())
}
