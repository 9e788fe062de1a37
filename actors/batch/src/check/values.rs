//! Compares the waiting rows of contacts with the messages that those contacts would get now.

use std::hash::BuildHasher as _;
use std::sync::Arc;

use rustc_hash::{FxBuildHasher, FxHashMap};
use zajil_model::batch::audience::SourceKind;
use zajil_model::batch::check::ValueCheck;
use zajil_model::batch::cohort::Cohort;
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::is_time_zone;
use zajil_model::id::InstanceId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Message, Payload};
use zajil_model::people::phone::Phone;
use zajil_model::people::zone::Zone;
use zajil_storage::{MessageRecord, TotalsFilter};
use zajil_transport::TransportFactory;

use super::Check;
use super::findings::{Findings, WaitingRow};
use super::gaps::{EmptyColumns, RequiredColumns};
use super::members::MemberRules;
use crate::row_conversion::{cohort_of, fill};
use crate::upload::channels;
use crate::wording::Filler;
use crate::zones::zone_of;
use crate::{BLOCK_ROWS, BatchError, BatchRecord, Batches, Cells, RowSource, Wording};

/// What a check has found out about the values of its rows.
#[derive(Debug, Default)]
pub(super) struct Values {
    pub(super) check: ValueCheck,
    compares_zones: bool,
    /// The contacts that are yet to be compared, with a hash of their message and its instance.
    stored: FxHashMap<Phone, (u64, InstanceId)>,
    changes: FxHashMap<Phone, Change>,
    /// The changed contacts whose message would have gaps, until they are compared with the old ones.
    gaps: FxHashMap<Phone, EmptyColumns>,
    required: RequiredColumns,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// The contact would get another message.
    Valid,
    /// No message can be made from the contact any more, or it would have a new gap.
    Invalid,
}

/// Makes the rows that contacts would get now.
pub(super) struct RowMaker<'a> {
    record: &'a BatchRecord,
    rules: &'a MemberRules<'a>,
    filler: Filler<'a>,
    channels: FxHashMap<InstanceId, Arc<dyn TransportFactory>>,
    source: RowSource,
}

pub(super) struct CurrentRow {
    pub(super) message: Message,
    pub(super) cohort: Option<Cohort>,
    pub(super) cells: Cells,
}

impl Batches {
    pub(crate) async fn value_check(&self, record: &BatchRecord) -> Result<ValueCheck, BatchError> {
        if !record.follows_values() {
            return Ok(ValueCheck::Keep);
        }
        let (ports, mut has_sent) = (&self.0.ports, false);
        if record.life().started_at.is_some() {
            let totals = ports.queries.totals(TotalsFilter::of_batch(record)).await?;
            let left = Status::ALL.into_iter().filter(|status| status.has_left());
            let left: u64 = left.map(|status| totals.all[status as usize]).sum();
            has_sent = left > totals.failures.skipped();
        }
        Ok(record.value_check(has_sent))
    }
}

impl Check {
    /// Compares nothing if no value of a contact can change its message.
    pub(super) async fn values_to_compare(&self) -> Result<Values, BatchError> {
        let (batches, record) = (&self.batches, &self.record);
        let mut values = Values {
            check: batches.value_check(record).await?,
            ..Values::default()
        };
        let wording = Wording::parse(&record.text);
        if values.check == ValueCheck::Renew {
            let names = batches.contact_header(record.account, &[]).await?.names;
            values.compares_zones = record.has_zones && names.iter().any(|name| is_time_zone(name));
            values.required = RequiredColumns::of(&wording, &names);
        }
        let has_placeholder = wording
            .templates()
            .any(|text| text.variables().next().is_some());
        if !has_placeholder && !values.compares_zones && record.text.language_column().is_none() {
            values.check = ValueCheck::Keep;
        }
        Ok(values)
    }

    /// Finds the rows that would get a gap which they did not have when their sender reviewed them.
    pub(super) async fn find_new_gaps(&self, findings: &mut Findings) -> Result<(), BatchError> {
        let (values, queries) = (&mut findings.values, &self.batches.0.ports.queries);
        let mut cells = self.batches.cells(&self.record).await?;
        for rows in findings.rows.values() {
            let with_gaps =
                |row: &WaitingRow| Some((row.id, (row.phone?, *values.gaps.get(&row.phone?)?)));
            let (ids, gaps): (Vec<_>, Vec<_>) = rows.iter().rev().filter_map(with_gaps).unzip();
            for (ids, gaps) in ids.chunks(BLOCK_ROWS).zip(gaps.chunks(BLOCK_ROWS)) {
                for (old, (phone, gaps)) in queries.messages(ids).await?.iter().zip(gaps) {
                    if let Some(old) = old
                        && let Some(cells) = cells.take(old.message()).await?
                        && gaps.has_more_than(values.required.gaps_in(&cells))
                    {
                        values.changes.insert(*phone, Change::Invalid);
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) fn row_maker<'a>(&'a self, rules: &'a MemberRules<'a>) -> RowMaker<'a> {
        RowMaker {
            record: &self.record,
            rules,
            filler: Filler::new(&rules.wording, &self.record.text.variables),
            channels: channels(&self.batches.0.ports.directory, &self.record),
            source: RowSource {
                copied_from: Some(SourceKind::Group),
                ..RowSource::default()
            },
        }
    }
}

impl Values {
    /// Returns whether the row is that of a contact, and is going to be compared with it.
    pub(super) fn note_row(&mut self, row: &MessageRecord) -> bool {
        let message = row.message();
        let is_of_contact =
            message.copied_from == Some(SourceKind::Group) && message.copy_of.is_none();
        let is_compared = is_of_contact && self.check != ValueCheck::Keep;
        let Some(phone) = message.recipient.phone().filter(|_| is_compared) else {
            return false;
        };
        let hash = self.hash(&message.payload, row.chunk.queue.zone());
        self.stored.insert(phone, (hash, row.chunk.instance));
        true
    }

    pub(super) fn compare(&mut self, contact: &Contact, maker: &mut RowMaker<'_>) {
        let Some((stored, instance)) = self.stored.remove(&contact.phone) else {
            return;
        };
        let row = maker.rules.header.row(contact);
        let zone = self
            .compares_zones
            .then(|| zone_of(maker.record, &row, &maker.source));
        let zone = zone.and_then(Result::ok).flatten();
        let message = fill(maker.record, &row, &mut maker.filler);
        if !message.is_ok_and(|message| self.hash(&message.payload, zone) == stored) {
            let change = maker
                .row(contact, instance)
                .map_or(Change::Invalid, |_| Change::Valid);
            self.changes.insert(contact.phone, change);
            let gaps = self
                .required
                .gaps_in(&row.variables)
                .filter(|_| change == Change::Valid);
            self.gaps.extend(gaps.map(|gaps| (contact.phone, gaps)));
        }
    }

    /// Whether a contact has got a gap since it was compared.
    pub(super) fn has_unseen_gap(&self, phone: Phone, cells: &Cells) -> bool {
        let (seen, now) = (self.gaps.get(&phone).copied(), self.required.gaps_in(cells));
        now.is_some_and(|now| now.has_more_than(seen))
    }

    pub(super) fn change_of(&self, phone: Phone) -> Option<Change> {
        self.changes.get(&phone).copied()
    }

    /// Returns a hash of what a row's values have made of a message. Its file does not count.
    fn hash(&self, payload: &Payload, zone: Option<Zone>) -> u64 {
        let zone = zone.filter(|_| self.compares_zones);
        match payload {
            Payload::Template(sent) => {
                FxBuildHasher.hash_one((&sent.language, &sent.components, zone))
            }
            Payload::Media(media) => {
                FxBuildHasher.hash_one((media.caption.as_deref().unwrap_or_default(), zone))
            }
            _ => FxBuildHasher.hash_one((payload.headline(), zone)),
        }
    }
}

impl RowMaker<'_> {
    /// Returns `None` if a copy would refuse the row of this contact.
    pub(super) fn row(&mut self, contact: &Contact, instance: InstanceId) -> Option<CurrentRow> {
        let row = self.rules.header.row(contact);
        let message = Message {
            copied_from: self.source.copied_from,
            ..fill(self.record, &row, &mut self.filler).ok()?
        };
        let channel = self.channels.get(&instance);
        Some(CurrentRow {
            cohort: cohort_of(self.record, channel, &message, &row, &self.source).ok()?,
            message,
            cells: row.variables,
        })
    }
}
