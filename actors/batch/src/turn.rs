//! Reads what the [verdict](zajil_model::batch::turn) on a group of rows depends on.
//!
//! It only reads, so it runs on any node, and needs the owner of neither the batch nor the contacts.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use zajil_actors_reading::wording::Filler;
use zajil_actors_reading::{NewRow, RowSource, Wording};
use zajil_actors_records::batch_parts::JudgedRow;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::SourceKind;
use zajil_model::batch::turn::{ChangedText, CurrentText, History, RowFacts, RowRules, RowVerdict};
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::consent::StoredConsent;
use zajil_model::id::InstanceId;
use zajil_model::message::MessageRef;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::people::zone::Zone;
use zajil_transport::TransportFactory;

use crate::Batches;
use crate::audience::contacts::ContactHeader;
use crate::rows::conversion::{channels, fill};
use crate::rows::zone::zone_of;
use crate::types::BatchError;
use gaps::RequiredColumns;
use history::EarlierPeople;

mod contact;
mod gaps;
pub(crate) mod history;
pub(crate) mod test_rows;

/// Judges rows of one batch.
pub(crate) struct RowJudge<'a> {
    batches: &'a Batches,
    record: &'a BatchRecord,
    pub(crate) rules: RowRules,
    /// `None` if the batch has nothing to do with contacts.
    texts: Option<Texts>,
    /// If set, it answers in place of a search for each person.
    pub(crate) earlier: Option<EarlierPeople>,
}

/// What it takes to make the message of a contact.
struct Texts {
    header: ContactHeader,
    wording: Wording,
    required: RequiredColumns,
    channels: FxHashMap<InstanceId, Arc<dyn TransportFactory>>,
}

impl<'a> RowJudge<'a> {
    pub(crate) async fn new(
        batches: &'a Batches,
        record: &'a BatchRecord,
    ) -> Result<Self, BatchError> {
        let (mut rules, mut texts) = (RowRules::of(record), None);
        let is_follow_up = record.is_checked()
            && batches
                .follows_contacts(record.account, &record.audience)
                .await?;
        if is_follow_up || rules.audience().has_contacts() || rules.exclude().has_contacts() {
            let names = batches
                .0
                .ports
                .contacts
                .stored_names(record.account)
                .await?;
            let header = ContactHeader::new(names, &record.text.variables);
            let wording = Wording::parse(&record.text);
            let names = Vec::from_iter(header.names.iter().map(String::as_str));
            let uses = wording
                .templates()
                .flat_map(|text| text.column_uses(&names));
            let shown = Vec::from_iter(uses.map(|(place, _)| names[place]));
            let consent = StoredConsent::new(&names, &shown, &header.asked);
            rules.obey_contacts(record, (&names, consent), is_follow_up);
            texts = Some(Texts {
                required: RequiredColumns::of(&wording, &header.names),
                channels: channels(&batches.0.ports.directory, record),
                header,
                wording,
            });
        }
        Ok(Self {
            batches,
            record,
            rules,
            texts,
            earlier: None,
        })
    }

    pub(crate) async fn judge(
        &mut self,
        rows: &[MessageRef],
    ) -> Result<Vec<JudgedRow>, BatchError> {
        let people = self.addresses(rows).await?;
        let histories = self.histories(rows, &people).await?;
        let all = self.contacts(people.iter().flatten()).await?;
        let mut rest = &all[..];
        let of_person = |person: &Vec<Address>| rest.split_off(..person.len()).unwrap_or_default();
        let contacts = Vec::from_iter(people.iter().map(of_person));
        let own = Vec::from_iter(contacts.iter().map(|all| all[0].as_ref()));
        let texts = self.texts(rows, &own).await?;
        let mut judged = Vec::with_capacity(rows.len());
        for (at, (history, (text, moved_to))) in histories.into_iter().zip(texts).enumerate() {
            let verdict = self.rules.judge(RowFacts {
                source: rows[at].message().copied_from,
                contact: own[at],
                linked: &contacts[at][1..],
                history,
                text,
            });
            judged.push(JudgedRow { verdict, moved_to });
        }
        Ok(judged)
    }

    /// Returns what the values of their contacts make of rows, whoever is still in the audience.
    pub(crate) async fn current_texts(
        &self,
        rows: &[MessageRef],
    ) -> Result<Vec<CurrentText>, BatchError> {
        let contacts = self
            .contacts(rows.iter().map(|row| &row.message().recipient))
            .await?;
        let contacts = Vec::from_iter(contacts.iter().map(Option::as_ref));
        let texts = self.texts(rows, &contacts).await?;
        Ok(texts.into_iter().map(|(text, _)| text).collect())
    }

    /// Returns the verdict on the row that a contact would get, as far as the contact decides it.
    pub(crate) fn judge_contact(
        &mut self,
        contact: Option<&Contact>,
        history: History,
    ) -> RowVerdict {
        let facts = |text| RowFacts {
            source: Some(SourceKind::Group),
            contact,
            linked: &[],
            history,
            text,
        };
        let verdict = self.rules.judge(facts(CurrentText::Same));
        let is_invalid = |(texts, contact): (&Texts, &Contact)| {
            let mut filler = Filler::new(&texts.wording, &self.record.text.variables);
            fill(self.record, &texts.header.row(contact), &mut filler).is_err()
        };
        if verdict == RowVerdict::Send && self.texts.as_ref().zip(contact).is_some_and(is_invalid) {
            return self.rules.judge(facts(CurrentText::Invalid));
        }
        verdict
    }

    /// Returns the address of each row, and then those of its person that an exclusion may name.
    async fn addresses(&self, rows: &[MessageRef]) -> Result<Vec<Vec<Address>>, BatchError> {
        let (identity, account) = (&self.batches.0.ports.identity, self.record.account);
        let own = Vec::from_iter(rows.iter().map(|row| row.message().recipient.clone()));
        let exclude = self.rules.exclude();
        let linked = if !exclude.batches.is_empty() && self.earlier.is_none() {
            identity.all_addresses(account, &own).await?
        } else if exclude.has_contacts() {
            identity.all_numbers(account, &own).await?
        } else {
            vec![Vec::new(); own.len()]
        };
        let person = |(own, mut all): (Address, Vec<Address>)| {
            let phones = all.iter().filter_map(Address::phone);
            let renumbered = Vec::from_iter(phones.filter_map(Phone::across_renumbering));
            all.extend(renumbered.into_iter().map(Address::Phone));
            all.retain(|other| other.duplicate_key() != own.duplicate_key());
            all.insert(0, own);
            all
        };
        Ok(own.into_iter().zip(linked).map(person).collect())
    }

    async fn contacts<'p>(
        &self,
        addresses: impl Iterator<Item = &'p Address>,
    ) -> Result<Vec<Option<Contact>>, BatchError> {
        let phones = addresses.map(|address| address.phone().filter(|_| self.texts.is_some()));
        let phones = Vec::from_iter(phones);
        let wanted = Vec::from_iter(phones.iter().flatten().copied());
        let mut found = Vec::new().into_iter();
        if !wanted.is_empty() {
            let contacts = &self.batches.0.ports.contacts;
            found = contacts
                .by_phone(self.record.account, wanted)
                .await?
                .into_iter();
        }
        Ok(phones
            .iter()
            .map(|phone| phone.and_then(|_| found.next()?))
            .collect())
    }

    /// Also returns the zone of each contact that has moved.
    async fn texts(
        &self,
        rows: &[MessageRef],
        contacts: &[Option<&Contact>],
    ) -> Result<Vec<(CurrentText, Option<Zone>)>, BatchError> {
        let (record, mut found) = (self.record, vec![(CurrentText::Same, None); rows.len()]);
        let Some(texts) = &self.texts else {
            return Ok(found);
        };
        let mut filler = Filler::new(&texts.wording, &record.text.variables);
        let mut gaps = Vec::new();
        for (at, (row, contact)) in rows.iter().zip(contacts).enumerate() {
            let is_of_contact = row
                .message()
                .copied_from
                .is_some_and(SourceKind::is_contact);
            let Some(contact) = contact.filter(|_| is_of_contact) else {
                continue;
            };
            let current = texts.header.row(contact);
            found[at].1 = moved_zone(record, row, &current);
            if !record.life().keeps_values {
                found[at].0 = texts.remake(record, row, current, &mut filler);
            }
            if let CurrentText::Changed(text) = &found[at].0 {
                gaps.extend(texts.required.gaps_in(&text.cells).map(|empty| (at, empty)));
            }
        }
        if !gaps.is_empty() {
            let mut cells = self.batches.cells(record).await?;
            for (at, empty) in gaps {
                let stored = cells.take(rows[at].message()).await?;
                if empty.has_more_than(stored.and_then(|cells| texts.required.gaps_in(&cells))) {
                    found[at].0 = CurrentText::Invalid;
                }
            }
        }
        Ok(found)
    }
}

impl Texts {
    fn remake(
        &self,
        record: &BatchRecord,
        row: &MessageRef,
        current: NewRow,
        filler: &mut Filler<'_>,
    ) -> CurrentText {
        let channel = self.channels.get(&row.chunk().instance);
        match fill(record, &current, filler) {
            Ok(new) if new.payload == row.message().payload => CurrentText::Same,
            Ok(new) if channel.is_none_or(|channel| channel.accepts(&new).is_ok()) => {
                CurrentText::Changed(Arc::new(ChangedText {
                    payload: new.payload,
                    has_token: new.has_token,
                    cells: current.variables,
                }))
            }
            _ => CurrentText::Invalid,
        }
    }
}

/// Returns the zone whose sending hours a contact has now, unless its row waits in that zone.
fn moved_zone(record: &BatchRecord, row: &MessageRef, current: &NewRow) -> Option<Zone> {
    let hours = record
        .rules
        .hours
        .as_ref()
        .filter(|hours| hours.by_recipient)?;
    let source = RowSource {
        copied_from: row.message().copied_from,
        ..RowSource::default()
    };
    let zone = zone_of(record, current, &source).ok()?;
    (zone != row.chunk().queue.zone()).then(|| zone.unwrap_or(hours.zone))
}
