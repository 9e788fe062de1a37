//! Judges all waiting rows of a batch, skips those that must not leave, and adds new members.

use std::collections::BTreeMap;

use rustc_hash::FxHashSet;
use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::batch::audience::SourceKind;
use zajil_model::batch::turn::{EarlierOutcome, History, RowVerdict, Tally};
use zajil_model::contacts::Contact;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::refusal::Reason;
use zajil_model::people::phone::Phone;
use zajil_storage::{ListFilter, ListRequest, MessageQueries, MessageRecord};

use super::Check;
use crate::rows::people::Person;
use crate::turn::RowJudge;
use crate::types::BatchError;
use crate::upload::Uploader;

#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) tally: Tally,
    /// The rows of each instance, newest first, each with whether it is only suspect.
    skips: BTreeMap<InstanceId, Vec<(MessageId, Reason, bool)>>,
    pub(super) new_members: FxHashSet<Phone>,
}

impl Check {
    /// Leaves out erased people, whose rows are cancelled at their turn.
    pub(super) async fn read_findings(&self) -> Result<Findings, BatchError> {
        let (batches, record) = (&self.batches, &*self.record);
        let mut judge = RowJudge::new(batches, record).await?;
        judge.read_earlier(&|rows| self.note_progress(rows)).await?;
        let filter = ListFilter {
            instances: record.instances(),
            batch: Some(record.id),
            ..ListFilter::default()
        };
        let mut request = ListRequest::new(filter, None, BLOCK_ROWS);
        let seeks_new_members = record.life().is_counting() && record.adds_new_members();
        let (mut findings, mut people) = (Findings::default(), FxHashSet::default());
        loop {
            let mut page = batches.shown().list(request.clone()).await?;
            self.note_progress(page.messages.len());
            // Somebody whose row was cancelled by hand must not come back as a new member.
            if seeks_new_members {
                let rows = page.messages.iter();
                let addresses = Vec::from_iter(rows.map(|row| row.message().recipient.clone()));
                let known = batches.people(record.account, &addresses).await?;
                people.extend(known.iter().flat_map(Person::keys));
            }
            page.messages.retain(|row| !row.state.status.is_settled());
            let rows = Vec::from_iter(page.messages.iter().map(MessageRecord::to_ref));
            for (row, judged) in rows.iter().zip(judge.judge(&rows).await?) {
                findings.tally.add(&judged.verdict);
                if let Some(reason) = judged.verdict.reason_to_skip() {
                    let skips = findings.skips.entry(row.chunk().instance).or_default();
                    skips.push((row.id(), reason, judged.verdict.is_suspect()));
                }
            }
            let Some(next) = page.next else { break };
            request.before = Some(next);
        }
        if seeks_new_members {
            findings.new_members = self.find_new_members(judge, people).await?;
        }
        Ok(findings)
    }

    pub(super) async fn are_groups_empty(&self) -> Result<bool, BatchError> {
        let (contacts, account) = (&self.batches.0.ports.contacts, self.record.account);
        for group in self.record.checked_audience().groups_to_read() {
            let mut members = contacts.scan(account, group, None).await?;
            if !members.next_page(1).await?.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) async fn skip_rows(
        &self,
        findings: &Findings,
        spares_suspects: bool,
    ) -> Result<(), BatchError> {
        for (instance, rows) in &findings.skips {
            // The oldest rows come first, because they are the next to leave.
            let rows = rows
                .iter()
                .rev()
                .filter(|(.., is_suspect)| !(spares_suspects && *is_suspect));
            for page in
                Vec::from_iter(rows.map(|(id, reason, _)| (*id, *reason))).chunks(BLOCK_ROWS)
            {
                self.check_ownership()?;
                self.batches
                    .0
                    .ports
                    .instances
                    .skip_rows(*instance, page.to_vec())
                    .await?;
                self.note_progress(page.len());
            }
        }
        Ok(())
    }

    /// Reads the groups again for the columns of the new members. Somebody who has joined since the
    /// people were counted is not added, so the batch stays within its limit.
    pub(super) async fn add_new_members(
        &self,
        mut missing: FxHashSet<Phone>,
    ) -> Result<(), BatchError> {
        if missing.is_empty() {
            return Ok(());
        }
        let (account, id) = (self.record.account, self.record.id);
        let contacts = self.record.audience.only_contacts();
        let mut reader = self
            .batches
            .read_audience(account, &contacts)
            .for_batch(&self.record);
        let mut judge = RowJudge::new(&self.batches, &self.record).await?;
        let mut upload = self
            .batches
            .begin_upload_by(Uploader::Check, account, id)
            .await?;
        while !missing.is_empty() {
            let mut takes = |contact: &Contact, _: &[String]| {
                missing.remove(&contact.phone)
                    && judge.judge_contact(Some(contact), History::default()) == RowVerdict::Send
            };
            let Some(mut rows) = reader.next_block_with(&mut takes).await? else {
                break;
            };
            self.note_progress(rows.len());
            rows.retain(|row| row.row.is_ok());
            // The lines of the copy are taken.
            let copied = upload.progress().progress.rows_received;
            for (line, row) in (copied + 1..).zip(&mut rows) {
                row.source.line = Some(line);
            }
            if !rows.is_empty() {
                Box::pin(upload.append_rows(rows)).await?;
            }
        }
        Ok(())
    }

    /// `known` has the people who have a row. Somebody whom an earlier batch brings is never new,
    /// even if they are in a group too: the copy has left them out, perhaps for a column of consent.
    async fn find_new_members(
        &self,
        mut judge: RowJudge<'_>,
        mut known: FxHashSet<u64>,
    ) -> Result<FxHashSet<Phone>, BatchError> {
        let (ports, account) = (&self.batches.0.ports, self.record.account);
        let mut found = FxHashSet::default();
        let Some(earlier) = judge
            .earlier
            .take()
            .filter(|earlier| !earlier.has_lost_exclusions())
        else {
            return Ok(found);
        };
        let opt_outs = ports.opt_outs.suppressions(account).await?;
        let text = &self.record.text;
        let obeys = |obstacle| text.obeys(obstacle, Some(SourceKind::Group));
        for group in self.record.audience.groups_to_read() {
            let mut members = ports.contacts.scan(account, group, None).await?;
            while let contacts @ [_, ..] = &members.next_page(BLOCK_ROWS).await?[..] {
                self.note_progress(contacts.len());
                let addresses = Vec::from_iter(contacts.iter().map(|contact| contact.phone.into()));
                let people = self.batches.people(account, &addresses).await?;
                for (contact, person) in contacts.iter().zip(people) {
                    let history = earlier.history(&person);
                    if !person.keys().any(|key| known.contains(&key))
                        && history.outcome != EarlierOutcome::Wanted
                        && !opt_outs
                            .obstacle(&contact.phone.into(), text.purpose())
                            .is_some_and(obeys)
                        && judge.judge_contact(Some(contact), history) == RowVerdict::Send
                    {
                        known.extend(person.keys());
                        found.insert(contact.phone);
                    }
                }
            }
        }
        Ok(found)
    }
}
