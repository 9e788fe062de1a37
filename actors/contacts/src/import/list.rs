//! Imports the blocks of a list with their opt-outs and groups, and counts what their rows do.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_actors_limits::opt_outs::OptOuts;
use zajil_model::address::Address;
use zajil_model::column::Columns;
use zajil_model::column::consent::Answers;
use zajil_model::contact::import::{ImportCounts, ImportRow, Said};
use zajil_model::contact::{Change, ContactGroup, NewContact};
use zajil_model::problem;
use zajil_tasks::boxed;

use super::{Mode, RowImport};
use crate::ContactError;

/// A row that is taken, or that says no although it is not.
#[derive(Debug)]
pub struct ListRow {
    pub person: Address,
    pub answers: Answers,
    pub content: RowContent,
}

#[derive(Debug)]
pub enum RowContent {
    /// With the names or ids of the contact's further groups.
    Taken(NewContact, Vec<String>),
    /// The cells that say no.
    NotTaken(Columns),
}

/// What an import has done to the store so far. The caller learns it at once, because an import can
/// be interrupted at any moment.
#[derive(Clone, Copy, Debug)]
pub enum ImportEffect {
    Changed {
        added: u64,
    },
    /// A step has failed, and may have changed something.
    Unknown,
}

#[derive(derive_more::Debug)]
#[debug("ListImport({rows:?})")]
pub struct ListImport<'a> {
    pub counts: ImportCounts,
    rows: RowImport<'a>,
    opt_outs: &'a OptOuts,
    /// The people whose erasure is unfinished, by [`Address::consent_key`].
    being_erased: BTreeSet<Address>,
    /// The group of the rows that name none.
    group: Option<i64>,
    /// By name in lower case. Read with the first name.
    group_ids: Option<FxHashMap<String, i64>>,
    report: &'a (dyn Fn(ImportEffect) + Sync),
}

impl<'a> RowImport<'a> {
    pub fn of_list(
        self,
        opt_outs: &'a OptOuts,
        being_erased: BTreeSet<Address>,
        group: Option<i64>,
        report: &'a (dyn Fn(ImportEffect) + Sync),
    ) -> ListImport<'a> {
        ListImport {
            counts: ImportCounts::default(),
            rows: self,
            opt_outs,
            being_erased,
            group,
            group_ids: None,
            report,
        }
    }
}

impl ListImport<'_> {
    /// The opt-outs come first, so that no contact is stored without its opt-out. They need no
    /// writer of contacts.
    #[boxed]
    pub async fn import(&mut self, block: Vec<ListRow>) -> Result<(), ContactError> {
        let account = self.rows.account;
        let answers = Vec::from_iter(block.iter().map(|row| (row.person.clone(), &row.answers)));
        let weighed = self.opt_outs.weigh_answers(account, &answers).await?;
        if self.rows.mode == Mode::Store && weighed.changes_opt_outs() {
            self.report_change();
            let applied = self.opt_outs.apply_answers(account, &weighed).await;
            applied.inspect_err(|_| self.report_doubt())?;
        }
        let erasures = self.opt_outs.list().suppressions(account).await?;
        let (mut rows, mut said) = (Vec::new(), Vec::new());
        for mut row in block {
            self.counts.declined += u64::from(!row.answers.opt_outs().is_empty());
            let Some(phone) = row.person.phone() else {
                continue;
            };
            let creates = matches!(row.content, RowContent::Taken(..));
            let is_lifted = weighed.is_lifted(&row.person);
            said.push(Said::of(phone, &row.answers, creates, is_lifted));
            if let Some(refusals) = weighed.refusals_of(&row.person) {
                row.answers.include(refusals);
            }
            let (contact, further_groups) = match row.content {
                RowContent::Taken(contact, names) => self.place(contact, names).await?,
                RowContent::NotTaken(cells) => (NewContact::with_columns(phone, cells), Vec::new()),
            };
            rows.push(ImportRow {
                contact,
                further_groups,
                answers: row.answers,
                creates,
                after_erasure: erasures.after_erasure(&row.person),
                is_being_erased: self.being_erased.contains(&row.person.consent_key()),
            });
        }
        let outcomes = self.rows.import(rows).await;
        let outcomes = outcomes.inspect_err(|_| self.report_doubt())?;
        for (outcome, said) in outcomes.into_iter().zip(&said) {
            self.counts.count(self.rows.options, said, outcome);
        }
        if self.counts.has_changed_contacts() {
            self.report_change();
        }
        Ok(())
    }

    /// Gives a contact its first group, and returns it with the further ones.
    async fn place(
        &mut self,
        mut contact: NewContact,
        names: Vec<String>,
    ) -> Result<(NewContact, Vec<i64>), ContactError> {
        contact.group_id = contact.group_id.or(self.group);
        self.counts.other_group +=
            u64::from(self.group.is_some() && contact.group_id != self.group);
        let mut further = Vec::new();
        for name in names {
            let group = self.group_id(name).await?;
            match contact.group_id {
                None => contact.group_id = Some(group),
                Some(_) => further.push(group),
            }
        }
        Ok((contact, further))
    }

    /// Creates a group that the account lacks. A preview gives it an id that no real group has.
    #[boxed]
    async fn group_id(&mut self, name: String) -> Result<i64, ContactError> {
        if let Ok(id) = name.parse() {
            return Ok(id);
        }
        let (contacts, account) = (self.rows.contacts, self.rows.account);
        let known = match &mut self.group_ids {
            Some(known) => known,
            unread => {
                let by_name = |group: ContactGroup| (group.name.to_lowercase(), group.id);
                let groups = contacts.groups(account).await?;
                unread.insert(groups.into_iter().map(by_name).collect())
            }
        };
        let key = name.to_lowercase();
        if let Some(id) = known.get(&key) {
            return Ok(*id);
        }
        let id = match self.rows.mode {
            Mode::Preview => i64::MIN.saturating_add_unsigned(known.len() as u64),
            Mode::Store => {
                (self.report)(ImportEffect::Unknown);
                let done = contacts.change(account, Change::EnsureGroup(name)).await?;
                done.group.ok_or(problem::internal())?.id
            }
        };
        known.insert(key, id);
        Ok(id)
    }

    fn report_change(&self) {
        if self.rows.mode == Mode::Store {
            let added = self.counts.added;
            (self.report)(ImportEffect::Changed { added });
        }
    }

    fn report_doubt(&self) {
        if self.rows.mode == Mode::Store {
            (self.report)(ImportEffect::Unknown);
        }
    }
}
