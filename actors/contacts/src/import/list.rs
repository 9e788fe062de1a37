//! Imports the blocks of a list with their opt-outs and groups, and counts what their rows do.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_model::contacts::column::Columns;
use zajil_model::contacts::column::consent::Answers;
use zajil_model::contacts::import::{ImportCounts, ImportRow, Said};
use zajil_model::contacts::{Change, ContactGroup, NewContact};
use zajil_model::message::Purpose;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::problem;
use zajil_tasks::boxed;

use super::{Decisions, Mode, PREVIEW_LIMITS, RowImport};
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
    pub decisions: Decisions,
    pub(super) rows: RowImport<'a>,
    /// Whether each person of a preview can get marketing, so that several rows count once.
    previewed: FxHashMap<Phone, bool>,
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
        being_erased: BTreeSet<Address>,
        group: Option<i64>,
        report: &'a (dyn Fn(ImportEffect) + Sync),
    ) -> ListImport<'a> {
        ListImport {
            counts: ImportCounts::default(),
            decisions: Decisions::default(),
            rows: self,
            previewed: FxHashMap::default(),
            being_erased,
            group,
            group_ids: None,
            report,
        }
    }
}

impl ListImport<'_> {
    /// The writer of contacts enters the opt-outs, except for people without a phone number.
    #[boxed]
    pub async fn import(&mut self, mut block: Vec<ListRow>) -> Result<(), ContactError> {
        let (account, opt_outs) = (self.rows.account, &self.rows.contacts.0.opt_outs);
        let (take_backs, weighed) = self.weigh(&mut block).await?;
        let opts_out = |row: &ListRow| !row.answers.opt_outs().is_empty();
        if self.rows.mode == Mode::Store && block.iter().any(opts_out) {
            self.report_change();
            let entered = opt_outs.suppress_many(account, &weighed.entries).await;
            entered.inspect_err(|_| self.report_doubt())?;
        }
        let suppressions = opt_outs.list().suppressions(account).await?;
        let (mut rows, mut said, mut reachable) = (Vec::new(), Vec::new(), Vec::new());
        for (mut row, take_back) in block.into_iter().zip(take_backs) {
            self.counts.declined += u64::from(!row.answers.opt_outs().is_empty());
            let Some(phone) = row.person.phone() else {
                continue;
            };
            let creates = matches!(row.content, RowContent::Taken(..));
            let is_lifted = weighed.is_lifted(&row.person);
            said.push(Said::of(phone, &row.answers, creates));
            if self.rows.mode == Mode::Preview {
                let is_stopped = if is_lifted {
                    suppressions.consent(&row.person).person.scope().is_some()
                } else {
                    // The previewed contact tells whether a mark stays.
                    let obstacle = suppressions.obstacle(&row.person, Purpose::Marketing);
                    obstacle.is_some_and(|obstacle| !obstacle.is_mark())
                };
                reachable.push(creates.then_some((phone, !is_stopped)));
                if let Some(refusals) = weighed.refusals_of(&row.person) {
                    row.answers.include(refusals);
                }
            }
            let (contact, further_groups) = match row.content {
                RowContent::Taken(contact, names) => self.place(contact, names).await?,
                RowContent::NotTaken(cells) => (NewContact::with_columns(phone, cells), Vec::new()),
            };
            rows.push(ImportRow {
                contact,
                further_groups,
                answers: row.answers,
                take_back,
                creates,
                is_lifted,
                after_erasure: suppressions.after_erasure(&row.person),
                left_at: suppressions.consent(&row.person).left_at(),
                is_being_erased: self.being_erased.contains(&row.person.consent_key()),
            });
        }
        let outcomes = self.rows.import(rows).await;
        let outcomes = outcomes.inspect_err(|_| self.report_doubt())?;
        for (outcome, person) in outcomes.iter().zip(reachable) {
            if let Some((phone, has_no_opt_out)) = person {
                self.count_reachable(phone, has_no_opt_out && outcome.agrees_to_marketing);
            }
        }
        for (outcome, said) in outcomes.into_iter().zip(&said) {
            self.counts.count(self.rows.options, said, outcome);
        }
        if self.counts.has_changed_contacts() {
            self.report_change();
        }
        Ok(())
    }

    /// The last row of a person counts.
    fn count_reachable(&mut self, phone: Phone, is_reachable: bool) {
        if self.previewed.len() >= PREVIEW_LIMITS.rows {
            self.previewed.clear();
        }
        let earlier = self.previewed.insert(phone.duplicate_key(), is_reachable);
        self.counts.can_get_marketing += u64::from(is_reachable);
        self.counts.can_get_marketing -= u64::from(earlier == Some(true));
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
