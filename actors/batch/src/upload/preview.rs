//! Preview of a batch: converts rows to the messages that it would send, and stores nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_actors_limits::marketing_cap::MarketingCaps;
use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_actors_reading::{UploadRow, Wording};
use zajil_model::batch::cohort::{Cohort, LanguageIndex};
use zajil_model::batch::{BatchRecord, Forecast, Progress};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Message, Payload, Purpose};
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;
use zajil_model::people::zone::Zone;
use zajil_model::time::Timestamp;
use zajil_storage::{CohortBacklog, StatusCounts, Totals};
use zajil_tasks::boxed;
use zajil_transport::TransportFactory;

use crate::results::forecast::Prospects;
use crate::results::zones::{ZoneRows, zone_rows};
use crate::rows::conversion::{RowConverter, channels, check_columns};
use crate::rows::declined::DeclinedRow;
use crate::rows::languages::check_translations;
use crate::rows::notes::{RowNotes, RowWatch};
use crate::rows::people::{Person, PersonSet, TakenRows};
use crate::rows::refusal_counts::RefusalCounts;
use crate::rows::refused::RefusedRow;
use crate::types::{BatchError, NewBatch};
use crate::{Batches, SHOWN_REFUSALS};

/// Maximum number of messages in a preview.
const SAMPLES: usize = 10;

/// Number of recipients whose windows are looked up for a warning. Each needs up to three reads.
pub const SAMPLED_PEOPLE: usize = 200;

#[derive(Debug)]
pub struct BatchPreview {
    batches: Batches,
    record: BatchRecord,
    caps: MarketingCaps,
    wording: Wording,
    senders: Vec<(InstanceId, f64)>,
    channels: FxHashMap<InstanceId, Arc<dyn TransportFactory>>,
    suppressed: Arc<SuppressionSet>,
    taken: TakenRows,
    /// The [consent keys](Person::consent_keys) of the people in earlier blocks.
    seen: FxHashSet<u64>,
    /// Whether a row has said no for one of them.
    has_late_no: bool,
    excluded: PersonSet,
    watch: RowWatch,
    zones: BTreeMap<Option<Zone>, u64>,
    /// Messages that would be sent, by instance and cohort.
    parts: BTreeMap<InstanceId, BTreeMap<Option<Cohort>, u64>>,
    /// Empty without a language column.
    pub languages: BTreeMap<LanguageIndex, LanguageRows>,
    /// Messages by the country of their recipient, if the batch sends a template of the channel.
    pub countries: FxHashMap<Option<Country>, u64>,
    /// Expected result of the rows so far.
    pub progress: Progress,
    /// Accepted rows that the marketing cap would skip at the start.
    pub capped: u64,
    /// The first messages, with their row numbers.
    pub samples: Vec<(u64, Message)>,
    /// Recipients of the first messages, with their instances.
    pub people: Vec<(InstanceId, Address)>,
    /// The first rows that would be refused, at most 100.
    pub refused: Vec<RefusedRow>,
    /// All rows that would be refused, counted by their cause.
    pub refusals: RefusalCounts,
}

/// The messages of a preview in one language.
#[derive(Debug)]
pub struct LanguageRows {
    pub rows: u64,
    /// The first message, with its row number.
    pub sample: (u64, Message),
}

impl Batches {
    /// # Errors
    /// `Field` if a field of the batch is invalid.
    #[boxed]
    pub async fn preview(
        &self,
        account: AccountId,
        new: NewBatch,
        caps: &MarketingCaps,
    ) -> Result<BatchPreview, BatchError> {
        let record = self.new_record(account, None, new).await?;
        self.preview_record(record, caps).await
    }

    /// Like [`Self::preview`], for a batch that is [planned](Self::plan).
    #[boxed]
    pub async fn preview_record(
        &self,
        record: BatchRecord,
        caps: &MarketingCaps,
    ) -> Result<BatchPreview, BatchError> {
        let (ports, account) = (&self.0.ports, record.account);
        let senders = record.senders.iter();
        Ok(BatchPreview {
            wording: Wording::parse(&record.text),
            senders: senders
                .map(|sender| (sender.instance, sender.weight))
                .collect(),
            channels: channels(&ports.directory, &record),
            suppressed: ports.opt_outs.suppressions(account).await?,
            excluded: Box::pin(self.excluded_people(&record)).await?,
            batches: self.clone(),
            caps: caps.clone(),
            capped: 0,
            record,
            taken: TakenRows::default(),
            seen: FxHashSet::default(),
            has_late_no: false,
            watch: RowWatch::default(),
            zones: BTreeMap::new(),
            parts: BTreeMap::new(),
            languages: BTreeMap::new(),
            countries: FxHashMap::default(),
            progress: Progress::default(),
            samples: Vec::new(),
            people: Vec::new(),
            refused: Vec::new(),
            refusals: RefusalCounts::default(),
        })
    }
}

impl BatchPreview {
    pub const fn record(&self) -> &BatchRecord {
        &self.record
    }

    pub const fn notes(&self) -> &RowNotes {
        &self.watch.notes
    }

    pub fn zones(&self, now: Timestamp) -> Vec<ZoneRows> {
        zone_rows(&self.record, &self.zones, self.record.sends_from(now))
    }

    /// Forecasts the end of the rows so far.
    #[boxed]
    pub async fn forecast(&self, now: Timestamp) -> Result<Forecast, BatchError> {
        let (record, ports) = (&self.record, &self.batches.0.ports);
        let (prospects, mut totals) = (Prospects::ask(ports, record).await?, Totals::default());
        for (&instance, cohorts) in &self.parts {
            let mut counts = StatusCounts::default();
            for (cohort, &unsettled) in cohorts {
                counts[Status::Pending as usize] += unsettled;
                totals.cohorts.extend(cohort.map(|cohort| CohortBacklog {
                    instance,
                    cohort,
                    unsettled,
                    processing: 0,
                }));
            }
            totals.by_instance.push((instance, counts));
        }
        Ok(prospects
            .forecast(&self.batches, record, &totals, now)
            .await)
    }

    #[boxed]
    pub async fn daily_limit(&self) -> Result<Option<u32>, BatchError> {
        let prospects = Prospects::ask(&self.batches.0.ports, &self.record).await?;
        Ok(prospects.daily_limit())
    }

    /// Returns whether all rows must be added again, because a person has said no after their row
    /// was counted. The preview has then forgotten everything but who says no.
    pub fn begins_again(&mut self) -> bool {
        if !std::mem::take(&mut self.has_late_no) {
            return false;
        }
        self.taken.declined = std::mem::take(&mut self.taken).declined;
        (self.seen, self.watch, self.progress, self.capped) = Default::default();
        (self.zones, self.parts, self.countries, self.languages) = Default::default();
        (self.samples, self.people, self.refused, self.refusals) = Default::default();
        true
    }

    /// Adds the next rows to the preview.
    ///
    /// # Errors
    /// `Field` if a placeholder of the text has no column, or a row chooses a translation that does
    /// not fit.
    #[boxed]
    pub async fn add_rows(&mut self, rows: Vec<UploadRow>) -> Result<(), BatchError> {
        let people = self.batches.people_of(self.record.account, &rows).await?;
        let ports = &self.batches.0.ports;
        Box::pin(self.watch.prepare(ports, self.record.account, &rows)).await?;
        let converter = RowConverter {
            record: &self.record,
            wording: &self.wording,
            senders: &self.senders,
            channels: &self.channels,
            suppressed: &self.suppressed,
            excluded: &self.excluded,
        };
        if self.progress.accepted == 0 {
            check_columns(&self.record, &rows)?;
        }
        let from = self.progress.rows_received;
        let declined = DeclinedRow::among(from, &rows);
        let declining = self.batches.declining(&self.record, &declined).await?;
        self.has_late_no |= declining.iter().any(|(_, person)| {
            self.taken.declined.first_row(person).is_none()
                && person
                    .consent_keys()
                    .iter()
                    .any(|key| self.seen.contains(key))
        });
        self.taken.declined.add(&declining);
        self.seen
            .extend(people.iter().flat_map(Person::consent_keys));
        let converted = converter.convert(self.progress, from, rows, people, &mut self.taken);
        check_translations(&self.record.text, &converted.refused).map_err(BatchError::Field)?;
        self.progress = converted.progress;
        self.watch.note(&converted, true);
        let messages: Vec<_> = converted.messages.values().flatten().collect();
        let mut capped = self.are_capped(&messages).await?.into_iter();
        let instances = converted
            .messages
            .iter()
            .flat_map(|(id, rows)| std::iter::repeat_n(*id, rows.len()));
        for ((row, message), instance) in messages.into_iter().zip(instances) {
            let is_capped = capped.next() == Some(true);
            self.capped += u64::from(is_capped);
            let cohort = converted.cohorts.get(row).copied();
            if let Some(language) = cohort.and_then(Cohort::language) {
                self.count_language(language, *row, message);
            }
            *self.zones.entry(cohort.and_then(Cohort::zone)).or_default() += 1;
            *self
                .parts
                .entry(instance)
                .or_default()
                .entry(cohort)
                .or_default() += u64::from(!is_capped);
            if matches!(message.payload, Payload::Template(_)) && !is_capped {
                *self
                    .countries
                    .entry(message.recipient.phone().and_then(Country::of))
                    .or_default() += 1;
            }
        }
        for row in &converted.refused {
            self.refusals.count(row);
        }
        let room = SHOWN_REFUSALS.saturating_sub(self.refused.len());
        self.refused
            .extend(converted.refused.into_iter().take(room));
        let people = converted.messages.iter().flat_map(|(instance, rows)| {
            rows.iter()
                .map(|(_, row)| (*instance, row.recipient.clone()))
        });
        let room = SAMPLED_PEOPLE - self.people.len();
        self.people.extend(people.take(room));
        if self.samples.len() < SAMPLES {
            self.samples
                .extend(converted.messages.into_values().flatten());
            self.samples.sort_by_key(|(row, _)| *row);
            self.samples.truncate(SAMPLES);
        }
        Ok(())
    }

    fn count_language(&mut self, language: LanguageIndex, row: u64, message: &Message) {
        let sample = || (row, message.clone());
        let counted = self
            .languages
            .entry(language)
            .or_insert_with(|| LanguageRows {
                rows: 0,
                sample: sample(),
            });
        counted.rows += 1;
        if row < counted.sample.0 {
            counted.sample = sample();
        }
    }

    /// Returns nothing if no cap applies.
    async fn are_capped(&self, rows: &[&(u64, Message)]) -> Result<Vec<bool>, BatchError> {
        let account = self.record.account;
        if self.record.text.purpose() != Purpose::Marketing || self.caps.of(account).is_none() {
            return Ok(Vec::new());
        }
        let recipients: Vec<_> = rows
            .iter()
            .map(|(_, message)| message.recipient.clone())
            .collect();
        let start = self.record.sends_from(self.batches.0.ports.clock.now());
        let caps = self.caps.for_numbers(self.record.is_simulated());
        Ok(caps.are_reached(account, &recipients, start).await?)
    }
}
