//! Keeps a batch from sending a template that was edited after its sender had reviewed it.
//!
//! The transport refuses such rows at the last moment. This module makes that visible: it stores the
//! edit with the batch, which then pauses or does not start, until a user accepts the new text.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::owner_request;
use zajil_model::batch::machine::{Event, TemplateReview};
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::channel_templates::{ChannelTemplate, TemplateVersion};
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::time::{Mono, Timestamp};
use zajil_tasks::{boxed, join_all, try_join_all};

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::results::listing::CONCURRENT_READS;
use crate::types::{BatchError, BatchPorts, BatchUpdate};

/// A read that finds an edit tells the batches at once. This interval covers a lost request.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);

/// Interval at which a running batch asks the channel, which may not have announced an edit. That
/// takes 6 of the 200 reads that Meta allows in an hour.
const CHANNEL_INTERVAL: Duration = Duration::from_secs(600);

/// When the actor of a batch looks at its template.
#[derive(Debug, Default)]
pub(crate) struct ReviewTimes {
    pub(crate) is_reading: bool,
    /// The start of the last review, and the number of commands that the batch had then.
    last: Option<(Mono, u64)>,
    /// When the channel was last asked. The template may have changed while no actor was running.
    asked_at: Option<Mono>,
    /// The scheduled start for which the channel was asked.
    asked_for: Option<Timestamp>,
}

impl ReviewTimes {
    /// Returns whether to ask the channel first, if a review has to begin now.
    pub(crate) fn begin(
        &mut self,
        record: &BatchRecord,
        now: Timestamp,
        mono: Mono,
    ) -> Option<bool> {
        record.text.channel_template.as_ref()?;
        let is_draft = record.life().state == BatchState::Draft;
        let start = record.start_at().filter(|at| is_draft && *at <= now);
        let is_old = self
            .asked_at
            .is_none_or(|at| mono.since(at) >= CHANNEL_INTERVAL);
        let asks = (start.is_some() && start != self.asked_for)
            || (is_old && record.life().state == BatchState::Running);
        let commands = record.life().commands;
        let is_due = self
            .last
            .is_none_or(|(at, then)| then != commands || mono.since(at) >= REVIEW_INTERVAL);
        if self.is_reading || record.life().state.is_ended() || !(asks || is_due) {
            return None;
        }
        (self.is_reading, self.last, self.asked_for) = (true, Some((mono, commands)), start);
        self.asked_at = asks.then_some(mono).or(self.asked_at);
        Some(asks)
    }
}

/// With `asks_channel`, also finds an edit that the channel has not announced.
pub(crate) async fn read_review(
    ports: &BatchPorts,
    record: &BatchRecord,
    asks_channel: bool,
) -> Result<TemplateReview, BatchError> {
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
    Ok(TemplateReview {
        current: try_join_all(reads).await?.into_iter().flatten().collect(),
        accepted: None,
    })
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
            !record.life().state.is_ended()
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
    pub(crate) async fn review_before_sending(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<(), BatchError> {
        let shared = Arc::clone(&self.find(account, id).await?.shared);
        let (record, progress) = (shared.record(), *shared.progress.lock());
        // People pause a batch in order to edit its template, so an earlier read does not count.
        let is_paused = record.life().state == BatchState::Paused;
        if let Some(chosen) = record.text.channel_template.as_ref().filter(|_| is_paused) {
            self.0.ports.templates.forget_reads(&chosen.template.name);
        }
        let review = read_review(&self.0.ports, &record, true).await?;
        let now = self.0.ports.clock.now();
        let event = Event::TemplateRead(review.clone());
        if record.on(&event, progress, now)?.is_some() {
            self.submit((account, id), 0, Event::ReviewTemplate(review))
                .await?;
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
        let mut review = read_review(&batches.0.ports, &record, false).await?;
        review.accepted = self.accepted;
        // A batch without a review would take the expected text as the one that it has always had.
        let expected = self.expected.filter(|_| !record.lacks_review());
        review.current.extend(expected.map(|template| *template));
        batches
            .submit((self.account, self.id), 0, Event::ReviewTemplate(review))
            .await
    }
);
