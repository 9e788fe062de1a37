//! Keeps a batch from sending a template that was edited after its sender had reviewed it.
//!
//! The transport refuses such rows at the last moment. This module makes that visible: it stores the
//! edit with the batch, which then pauses or does not start, until a user accepts the new text.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::owner_request;
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::check::CountedStart;
use zajil_model::batch::review::RefusedStart;
use zajil_model::batch::{BatchCommand, BatchState, CommandEffect};
use zajil_model::channel_template::TemplateCategory::{Marketing, Utility};
use zajil_model::channel_template::{ChannelTemplate, TemplateVersion};
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Mono, Timestamp};
use zajil_tasks::{boxed, join_all, try_join_all};

use super::command::JOB_TIMEOUT;
use super::job::BatchJob;
use super::listing::CONCURRENT_READS;
use super::{BatchError, BatchPorts, BatchRecord, BatchUpdate, Batches, Progress};

/// A read that finds an edit tells the batches at once. This interval covers a lost request.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);

/// Interval at which a running batch asks the channel, which may not have announced an edit. That
/// takes 6 of the 200 reads that Meta allows in an hour.
const CHANNEL_INTERVAL: Duration = Duration::from_secs(600);

/// The templates that the instances of a batch have now, and the version that a user accepts.
#[derive(Clone, Debug)]
pub(super) struct TemplateReview {
    pub(super) current: Vec<ChannelTemplate>,
    pub(super) accepted: Option<TemplateVersion>,
}

/// When the actor of a batch looks at its template.
#[derive(Debug, Default)]
pub(super) struct ReviewTimes {
    pub(super) is_reading: bool,
    /// The start of the last review, and the number of commands that the batch had then.
    last: Option<(Mono, u64)>,
    /// When the channel was last asked. The template may have changed while no actor was running.
    asked_at: Option<Mono>,
    /// The scheduled start for which the channel was asked.
    asked_for: Option<Timestamp>,
}

impl ReviewTimes {
    /// Returns whether to ask the channel first, if a review has to begin now.
    pub(super) fn begin(
        &mut self,
        record: &BatchRecord,
        now: Timestamp,
        mono: Mono,
    ) -> Option<bool> {
        record.text.channel_template.as_ref()?;
        let is_draft = record.life.state == BatchState::Draft;
        let start = record.start_at.filter(|at| is_draft && *at <= now);
        let is_old = self
            .asked_at
            .is_none_or(|at| mono.since(at) >= CHANNEL_INTERVAL);
        let asks = (start.is_some() && start != self.asked_for)
            || (is_old && record.life.state == BatchState::Running);
        let commands = record.life.commands;
        let is_due = self
            .last
            .is_none_or(|(at, then)| then != commands || mono.since(at) >= REVIEW_INTERVAL);
        if self.is_reading || record.life.state.is_ended() || !(asks || is_due) {
            return None;
        }
        (self.is_reading, self.last, self.asked_for) = (true, Some((mono, commands)), start);
        self.asked_at = asks.then_some(mono).or(self.asked_at);
        Some(asks)
    }
}

impl TemplateReview {
    /// With `asks_channel`, also finds an edit that the channel has not announced.
    pub(super) async fn read(
        ports: &BatchPorts,
        record: &BatchRecord,
        asks_channel: bool,
    ) -> Result<Self, BatchError> {
        let mut reads = Vec::new();
        for chosen in record.text.channel_template.iter() {
            let own = &chosen.template;
            reads.extend(record.senders.iter().map(|sender| async move {
                if asks_channel {
                    ports
                        .templates
                        .read_again(sender.instance, &own.name, None)
                        .await;
                }
                let directory = &ports.directory;
                if chosen.languages.is_some() {
                    return directory
                        .channel_templates(sender.instance, Some(&own.name))
                        .await;
                }
                directory
                    .channel_template(sender.instance, own)
                    .await
                    .map(Vec::from_iter)
            }));
        }
        Ok(Self {
            current: try_join_all(reads).await?.into_iter().flatten().collect(),
            accepted: None,
        })
    }

    pub(super) fn apply(
        &self,
        record: &mut BatchRecord,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        let (before, state) = (record.clone(), record.life.state);
        if record.text.channel_template.is_none() {
            return Ok(CommandEffect::Unchanged);
        }
        if state.is_ended() {
            return match self.accepted {
                Some(_) => Err(problem::batch_ended(state).into()),
                None => Ok(CommandEffect::Unchanged),
            };
        }
        // A translation without rows may change freely. It is compared once a row chooses it.
        let (used, mut relevant) = (before.text.used_templates(progress.languages), self.clone());
        relevant
            .current
            .retain(|now| used.iter().any(|own| own.language == now.language));
        for (own, review) in record.text.reviews_mut() {
            let current = relevant.current_in(&own.language);
            review.compare(own, &current);
        }
        if let Some(version) = self.accepted {
            relevant.accept(record, version, progress, now)?;
        }
        relevant.stop(record, now)?;
        if *record == before {
            return Ok(CommandEffect::Unchanged);
        }
        record.life.revision += 1;
        Ok(CommandEffect::Changed)
    }

    fn current_in(&self, language: &str) -> Vec<ChannelTemplate> {
        let all = self.current.iter();
        all.filter(|now| *now.language == *language)
            .cloned()
            .collect()
    }

    /// Takes the edited template, and does what the edit has prevented.
    fn accept(
        &self,
        record: &mut BatchRecord,
        version: TemplateVersion,
        progress: Progress,
        now: Timestamp,
    ) -> Result<(), BatchError> {
        let id = record.id;
        let refused = record.refused_start();
        // The language that has this version, or else one that is edited.
        let meant = record
            .text
            .reviews_mut()
            .into_iter()
            .min_by_key(|(_, review)| {
                let edited = review.edited_version();
                (
                    edited != Some(version),
                    !review.versions.contains(&version),
                    edited.is_none(),
                )
            });
        let Some((own, review)) = meant else {
            return Ok(());
        };
        match review.edited.as_deref() {
            // The request may be a repetition.
            _ if review.versions.contains(&version) => return Ok(()),
            Some(edited) if edited.version() == version && edited.takes_values_of(own) => {}
            Some(edited) if edited.version() == version => {
                return Err(problem::template_variables_edited(id).into());
            }
            edited => {
                let present = edited.unwrap_or(own).version();
                return Err(problem::template_edited_again(present).into());
            }
        }
        let current = self.current_in(&own.language);
        review.accept(own, &current);
        if record.edited_template().is_some() {
            record.set_refused_start(refused);
            return Ok(());
        }
        let commands = record.life.commands;
        if let Some(RefusedStart { max_people }) = refused {
            record.check_confirmed()?;
            record.start_by_hand(commands, max_people, progress, now)?;
        } else if record.is_paused_by_edit() {
            record.check_confirmed()?;
            let life = &mut record.life;
            life.command_after(commands, BatchCommand::Resume, now)?;
        }
        Ok(())
    }

    /// Stops a batch whose template is edited. If its sender wants that, also pauses it once when the
    /// template has become marketing, which costs more.
    fn stop(&self, record: &mut BatchRecord, now: Timestamp) -> Result<(), BatchError> {
        let is_template_edited = record.edited_template().is_some();
        if let Some(CountedStart::Counting { max_people }) = record.life.counted_start
            && is_template_edited
        {
            record.refuse_start_for_edit(max_people, now);
        }
        let is_running = record.life.state == BatchState::Running;
        let Some(chosen) = record.text.channel_template.as_mut().filter(|_| is_running) else {
            return Ok(());
        };
        let is_price_raised = !is_template_edited
            && record.rules.auto_pause.on_restriction
            && chosen.template.category == Utility
            && self.current.iter().any(|now| now.category == Marketing);
        if is_price_raised {
            // So a resume accepts the price for good.
            chosen.template.category = Marketing;
        }
        if is_template_edited || is_price_raised {
            let cause = PauseCause {
                is_price_raised,
                is_template_edited,
                ..PauseCause::restriction(None)
            };
            record.pause_for(cause, now)?;
        }
        Ok(())
    }
}

impl BatchRecord {
    /// Returns the template as it is now, if the batch has yet to send it and it is not reviewed.
    pub fn edited_template(&self) -> Option<&ChannelTemplate> {
        self.template_edit().map(|(_, edited)| edited)
    }

    /// Returns the reviewed and the present template of the first language that is edited.
    pub fn template_edit(&self) -> Option<(&ChannelTemplate, &ChannelTemplate)> {
        let mut reviews = self.text.reviews();
        let edit = reviews.find_map(|(own, review)| Some((own, review.edited.as_deref()?)));
        edit.filter(|_| !self.life.state.is_ended())
    }

    /// Says what to do about an edited template.
    pub fn why_template_stops(&self) -> Option<Problem> {
        let (own, edited) = self.template_edit()?;
        Some(if edited.takes_values_of(own) {
            problem::template_edited_since(self.id, edited.version())
        } else {
            problem::template_variables_edited(self.id)
        })
    }

    pub fn is_paused_by_edit(&self) -> bool {
        self.pause_cause
            .is_some_and(|cause| cause.is_template_edited)
    }

    pub fn is_refused_by_edit(&self) -> bool {
        self.life.state == BatchState::Draft && self.refused_start().is_some()
    }

    fn refused_start(&self) -> Option<RefusedStart> {
        self.text
            .reviews()
            .find_map(|(_, review)| review.refused_start)
    }

    /// Whether version 0.5 or earlier has stored the batch, and it has yet to take its template.
    pub(super) fn lacks_review(&self) -> bool {
        let chosen = self.text.channel_template.as_ref();
        chosen.is_some_and(|chosen| chosen.review.versions.is_empty())
    }

    /// Remembers or forgets a start, which happens when the edit is accepted.
    pub(super) fn set_refused_start(&mut self, start: Option<RefusedStart>) {
        for (_, review) in self.text.reviews_mut() {
            review.refused_start = start.filter(|_| review.edited.is_some());
        }
    }

    pub(super) fn refuse_start_for_edit(
        &mut self,
        max_people: Option<u64>,
        now: Timestamp,
    ) -> CommandEffect {
        self.set_refused_start(Some(RefusedStart { max_people }));
        self.withdraw_start(now)
    }
}

impl Batches {
    /// Returns the unfinished batches that send one of these templates through an instance.
    #[boxed]
    pub async fn using_templates(
        &self,
        account: AccountId,
        instances: &[InstanceId],
        templates: &[&ChannelTemplate],
    ) -> Result<Vec<BatchRecord>, BatchError> {
        let mut records = self.unfinished(account).await?;
        records.retain(|record| {
            let is_own = |other: &&ChannelTemplate| {
                let mut all = record.text.templates();
                all.any(|own| own.name == other.name && own.language == other.language)
            };
            let mut senders = record.senders.iter();
            !record.life.state.is_ended()
                && senders.any(|sender| instances.contains(&sender.instance))
                && templates.iter().any(is_own)
        });
        Ok(records)
    }

    /// Has the batches that send one of these templates look at it again. A batch that this misses
    /// looks by itself within [`REVIEW_INTERVAL`], and before it starts.
    #[boxed]
    pub async fn on_templates_changed(
        &self,
        (account, instance): (AccountId, InstanceId),
        templates: &[&ChannelTemplate],
    ) -> Result<(), BatchError> {
        let batches = self
            .using_templates(account, &[instance], templates)
            .await?;
        for some in batches.chunks(CONCURRENT_READS) {
            let reviews = some.iter().map(|record| self.review_template(record, None));
            let failed = join_all(reviews).await.into_iter().find_map(Result::err);
            failed.map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    /// Compares a batch with its stored template. With `accepted`, the batch takes that version, and
    /// starts or resumes if the edit has stopped it.
    ///
    /// # Errors
    /// `NotPossible` if the template has another version now, or other variables.
    #[boxed]
    pub async fn review_template(
        &self,
        record: &BatchRecord,
        accepted: Option<TemplateVersion>,
    ) -> Result<BatchUpdate, BatchError> {
        let (account, id) = (record.account, record.id);
        let request = ReviewTemplate {
            account,
            id,
            accepted,
            expected: None,
        };
        self.ask_owner(id, request).await
    }

    /// Pauses a running batch before its template is edited to `expected`. The channel may approve
    /// the edit at once.
    #[boxed]
    pub async fn pause_for_edit(
        &self,
        record: &BatchRecord,
        expected: &ChannelTemplate,
    ) -> Result<BatchUpdate, BatchError> {
        let request = ReviewTemplate {
            account: record.account,
            id: record.id,
            accepted: None,
            expected: Some(Box::new(expected.clone())),
        };
        self.ask_owner(record.id, request).await
    }

    /// Runs on the owner, before a batch starts or resumes.
    pub(super) async fn review_before_sending(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<(), BatchError> {
        let shared = Arc::clone(&self.find(account, id).await?.shared);
        let (record, progress) = (shared.record(), *shared.progress.lock());
        // People pause a batch in order to edit its template, so an earlier read does not count.
        let is_paused = record.life.state == BatchState::Paused;
        if let Some(chosen) = record.text.channel_template.as_ref().filter(|_| is_paused) {
            self.0.ports.templates.forget_reads(&chosen.template.name);
        }
        let review = TemplateReview::read(&self.0.ports, &record, true).await?;
        let now = self.0.ports.clock.now();
        if review.apply(&mut BatchRecord::clone(&record), progress, now)? == CommandEffect::Changed
        {
            let job = |reply| BatchJob::Template(review.clone(), Some(reply));
            self.run_job((account, id), 0, job).await?;
        }
        Ok(())
    }
}

owner_request!(
    /// Asks the owner of a batch to compare it with its template.
    pub struct ReviewTemplate {
        account: AccountId,
        id: BatchId,
        accepted: Option<TemplateVersion>,
        expected: Option<Box<ChannelTemplate>>,
    }

    // A repetition finds its version accepted, and changes nothing.
    #[number(304)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let record = batches.find(self.account, self.id).await?.shared.record();
        let mut review = TemplateReview::read(&batches.0.ports, &record, false).await?;
        review.accepted = self.accepted;
        // A batch without a review would take the expected text as the one that it has always had.
        let expected = self.expected.filter(|_| !record.lacks_review());
        review.current.extend(expected.map(|template| *template));
        let job = |reply| BatchJob::Template(review.clone(), Some(reply));
        batches.run_job((self.account, self.id), 0, job).await
    }
);
