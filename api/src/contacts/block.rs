//! Stores or previews the blocks of an import of contacts, and counts what their rows do.

use std::collections::HashMap;

use zajil_actors::directory::{ContactImport, ImportOptions, ImportOutcome, ImportRow, NewContact};
use zajil_contract::contacts::ImportedContacts;
use zajil_model::address::Address;
use zajil_model::column::Columns;
use zajil_model::column::consent::{Answers, Question, Reply};
use zajil_model::phone::Phone;

use super::group_column::GroupIds;
use crate::call::Context;
use crate::error::Answer;
use crate::lists::import::Mode;

/// Number of people whose stop marks a request remembers: about 30 MB.
const MAX_MARKED_PEOPLE: usize = 200_000;

/// A row that is taken, or that says no although it is not.
pub(super) struct ReadRow {
    pub(super) person: Address,
    pub(super) answers: Answers,
    pub(super) content: Content,
}

pub(super) enum Content {
    /// With the names of the contact's further groups.
    Taken(NewContact, Vec<String>),
    /// The cells that say no.
    NotTaken(Columns),
}

pub(super) struct BlockWriter<'a> {
    call: &'a Context,
    mode: Mode,
    options: ImportOptions,
    /// The group of the rows that name none.
    group: Option<i64>,
    group_ids: GroupIds,
    /// The stop marks in the rows so far, which no later row of the same person takes back.
    marks: HashMap<Phone, Answers>,
    /// False while a node of 0.6 runs, which would not obey a stored no.
    pub(super) keeps_refusals: bool,
    pub(super) contacts: ContactImport<'a>,
    pub(super) counts: ImportedContacts,
    pub(super) added: u64,
    pub(super) existing: u64,
}

/// What is counted of a row, beside its outcome.
struct Said {
    is_taken: bool,
    says_yes: bool,
    says_no_to_other_channel: bool,
    is_unclear: bool,
    is_lifted: bool,
}

impl<'a> BlockWriter<'a> {
    pub(super) async fn new(
        call: &'a Context,
        mode: Mode,
        options: ImportOptions,
        group: Option<i64>,
    ) -> Self {
        Self {
            call,
            mode,
            options,
            group,
            group_ids: GroupIds::new(mode),
            marks: HashMap::new(),
            keeps_refusals: call.is_upgraded().await,
            contacts: call.directory().import_contacts(call.account, options),
            counts: ImportedContacts::default(),
            added: 0,
            existing: 0,
        }
    }

    /// The opt-outs come first, so that no contact is stored without its opt-out.
    pub(super) async fn write(&mut self, block: Vec<ReadRow>) -> Answer<()> {
        let call = self.call;
        let answers = Vec::from_iter(block.iter().map(|row| (row.person.clone(), &row.answers)));
        let weighed = call
            .opt_outs()
            .weigh_answers(call.account, &answers)
            .await?;
        if matches!(self.mode, Mode::Store) && weighed.changes_opt_outs() {
            call.changed(format!("{} contacts", self.added), None);
            let applied = call.opt_outs().apply_answers(call.account, &weighed);
            applied.await.inspect_err(|_| call.may_have_changed())?;
        }
        let (mut rows, mut said, mut memberships) = (Vec::new(), Vec::new(), Vec::new());
        for mut row in block {
            self.counts.declined += u64::from(!row.answers.opt_outs().is_empty());
            let Some(phone) = row.person.phone() else {
                continue;
            };
            said.push(Said::of(&row, weighed.is_lifted(&row.person)));
            if let Some(refusals) = weighed.refusals_of(&row.person) {
                row.answers.include(refusals);
            }
            self.share_marks(phone, &mut row.answers);
            if !self.keeps_refusals {
                row.answers.lift_all();
            }
            let (contact, creates) = match row.content {
                Content::Taken(contact, names) => {
                    let placed = self.place(contact, names, &mut memberships);
                    (placed.await?, true)
                }
                Content::NotTaken(cells) => (with_cells(phone, cells, None), false),
            };
            rows.push(ImportRow {
                contact,
                answers: row.answers,
                creates,
            });
        }
        let before = self.changed_contacts();
        for (outcome, said) in self.apply(rows).await?.iter().zip(&said) {
            self.count(outcome, said);
        }
        if !memberships.is_empty() {
            let outcomes = Box::pin(self.apply(memberships)).await?;
            let failed = outcomes.iter().filter(|outcome| outcome.cannot_join);
            self.counts.not_joined += failed.count() as u64;
        }
        if self.changed_contacts() > before {
            call.changed(format!("{} contacts", self.added), None);
        }
        Ok(())
    }

    fn share_marks(&mut self, phone: Phone, answers: &mut Answers) {
        let person = phone.duplicate_key();
        if let Some(earlier) = self.marks.get(&person) {
            answers.include(earlier);
        }
        let marks = answers.marks();
        if !marks.is_empty() && self.marks.len() < MAX_MARKED_PEOPLE {
            self.marks.insert(person, marks);
        }
    }

    /// Gives a contact its first group. Each further one is imported like a row of its own, after
    /// the contact exists.
    async fn place(
        &mut self,
        mut contact: NewContact,
        names: Vec<String>,
        memberships: &mut Vec<ImportRow>,
    ) -> Answer<NewContact> {
        contact.group_id = contact.group_id.or(self.group);
        self.counts.other_group +=
            u64::from(self.group.is_some() && contact.group_id != self.group);
        for name in names {
            let group = Some(Box::pin(self.group_ids.of(self.call, name)).await?);
            match contact.group_id {
                None => contact.group_id = group,
                Some(_) => {
                    memberships.push(with_cells(contact.phone, Columns::default(), group).into());
                }
            }
        }
        Ok(contact)
    }

    async fn apply(&mut self, rows: Vec<ImportRow>) -> Answer<Vec<ImportOutcome>> {
        Ok(match self.mode {
            Mode::Store => {
                let stored = self.contacts.store(rows).await;
                stored.inspect_err(|_| self.call.may_have_changed())?
            }
            Mode::Preview => self.contacts.preview(rows).await?,
        })
    }

    fn count(&mut self, outcome: &ImportOutcome, said: &Said) {
        let (counts, renames) = (&mut self.counts, self.options.updates_names);
        let obstacle = outcome.obstacle.as_ref();
        self.added += u64::from(outcome.is_new);
        self.existing += u64::from(said.is_taken && !outcome.is_new);
        counts.updated += u64::from(outcome.has_changed_columns);
        counts.over_limit += u64::from(outcome.has_dropped_columns);
        counts.joined += u64::from(outcome.has_joined);
        counts.not_joined += u64::from(outcome.cannot_join);
        counts.renamed += u64::from(outcome.has_other_name && renames);
        counts.not_renamed += u64::from(outcome.has_other_name && !renames);
        counts.kept_marks += u64::from(outcome.has_kept_mark);
        let had_no = outcome
            .obstacle_before
            .as_ref()
            .is_some_and(|before| before.reply == Reply::No && before.question != Question::Mark);
        counts.agreed_again +=
            u64::from(said.says_yes && obstacle.is_none() && (had_no || said.is_lifted));
        let by_other_channel = obstacle.is_some_and(|own| own.question.is_about_other_channel());
        counts.declined_other_channel +=
            u64::from(said.says_no_to_other_channel && by_other_channel);
        counts.unclear += u64::from(said.is_unclear);
        counts.still_declined += u64::from(said.says_yes && obstacle.is_some());
    }

    fn changed_contacts(&self) -> u64 {
        let counts = &self.counts;
        let answered = counts.agreed_again + counts.declined_other_channel;
        self.added + counts.updated + counts.joined + counts.renamed + answered
    }
}

impl Said {
    fn of(row: &ReadRow, is_lifted: bool) -> Self {
        let obstacle = row.answers.without_marks().obstacle();
        let mut answers = row.answers.iter();
        let says_yes = answers.any(|answer| {
            matches!(answer.reply, Reply::Yes | Reply::EarlierYes)
                && answer.question != Question::Mark
        });
        let reply = obstacle.as_ref().map(|obstacle| obstacle.reply);
        Self {
            is_taken: matches!(row.content, Content::Taken(..)),
            says_yes: says_yes && obstacle.is_none(),
            says_no_to_other_channel: reply == Some(Reply::No)
                && obstacle.is_some_and(|own| own.question.is_about_other_channel()),
            is_unclear: matches!(reply, Some(Reply::Unclear | Reply::Other)),
            is_lifted,
        }
    }
}

const fn with_cells(phone: Phone, columns: Columns, group_id: Option<i64>) -> NewContact {
    NewContact {
        phone,
        name: None,
        label: None,
        columns,
        group_id,
    }
}
