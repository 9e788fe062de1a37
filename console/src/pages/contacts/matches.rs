//! Finds and counts the contacts that match the filters of the list.
//!
//! A request reads one step of the contacts, so a page opens quickly however many there are. A script
//! then asks for the next steps, and passes on what has been found so far.

use serde::{Deserialize, Serialize};
use zajil_client::Client;
use zajil_contract::causes::{Cause, code};
use zajil_contract::contacts::{Contact, GetContact, ListContacts, ScanContacts};
use zajil_contract::lists::UncomparedCells;
use zajil_contract::route::Call;

use crate::failure::Failure;
use crate::view::filter::Filter;
use crate::view::paging::ROWS;
use crate::visit::Visit;

/// Warnings that no contact meets a condition. They hold only if every step has them.
const UNMET: [&str; 2] = [code::CONDITION_UNMET, code::CONDITION_WITHOUT_EFFECT];

#[derive(Default)]
pub(super) struct Matches {
    pub(super) rows: Vec<Contact>,
    pub(super) tally: Tally,
    /// The number of contacts to check.
    pub(super) total: u64,
    pub(super) next_cursor: Option<String>,
}

/// What the steps so far have found.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Tally {
    pub(super) matched: u64,
    pub(super) checked: u64,
    pub(super) uncompared: Vec<UncomparedCells>,
    /// The first warning with each code.
    pub(super) warnings: Vec<Cause>,
    /// The [`UNMET`] warnings that all steps so far have had.
    #[serde(default)]
    pub(super) unmet: Vec<Cause>,
    /// The contacts of the page.
    ids: Vec<u64>,
    /// Where the next step begins.
    before: Option<u64>,
}

impl Matches {
    pub(super) async fn read(
        visit: &Visit,
        filter: &Filter,
        earlier: Option<Tally>,
    ) -> Result<Self, Failure> {
        filter.check(visit)?;
        if !filter.is_empty() || visit.form.has("search") {
            return Self::read_step(visit, filter, earlier).await;
        }
        let call = ListContacts::call()
            .group_id(visit.form.optional("group_id"))
            .cursor(visit.form.optional("cursor"));
        let page = visit.get(call.per_page(ROWS)).await?;
        Ok(Self {
            rows: page.data,
            tally: Tally {
                matched: page.total,
                ..Tally::default()
            },
            total: page.total,
            next_cursor: page.next_cursor,
        })
    }

    pub(super) const fn is_counting(&self) -> bool {
        self.tally.before.is_some()
    }

    /// The query of the next step.
    pub(super) fn next_step(&self, visit: &Visit) -> String {
        let tally = serde_json::json!(self.tally).to_string();
        visit.form.query_with("tally", &tally)
    }

    async fn read_step(
        visit: &Visit,
        filter: &Filter,
        earlier: Option<Tally>,
    ) -> Result<Self, Failure> {
        // A cursor has the last contact of the previous page, and the number of matches up to it.
        let cursor = visit.form.text("cursor");
        let (last, passed) = cursor.split_once('.').unwrap_or_default();
        let passed = u64::from(passed.parse::<u32>().unwrap_or_default());
        let mut tally = earlier.unwrap_or_else(|| Tally {
            matched: passed,
            before: last.parse().ok(),
            ..Tally::default()
        });
        let (api, mut rows) = (visit.api(), Vec::new());
        for id in tally.ids.iter().take(ROWS) {
            rows.extend(api.find(GetContact::call(id)).await?);
        }
        let call = scan(visit)
            .only(filter.only())
            .date_order(visit.form.optional("date_order"));
        let reply = api.call(call.before(tally.before).limit(ROWS)).await?;
        let step = reply.data;
        rows.extend(step.contacts);
        rows.truncate(ROWS);
        tally.ids = rows.iter().map(|contact| contact.id).collect();
        tally.note(step.uncompared, reply.causes);
        tally.matched = tally.matched.saturating_add(step.matched);
        tally.checked = tally.checked.saturating_add(step.checked);
        tally.before = step.next_before;
        let shown = passed + rows.len() as u64;
        let last = rows.last().filter(|_| tally.matched > shown);
        Ok(Self {
            next_cursor: last.map(|contact| format!("{}.{shown}", contact.id)),
            rows,
            tally,
            total: step.total,
        })
    }
}

/// One step through the contacts that the search and the group of the list select.
pub(super) fn scan(visit: &Visit) -> Call<ScanContacts> {
    ScanContacts::call()
        .search(visit.form.optional("search"))
        .group_id(visit.form.optional("group_id"))
}

impl Tally {
    /// Only a script passes one on, so that a link cannot put its own figures on the page.
    pub(super) fn of(request: &Visit) -> Option<Self> {
        let tally = serde_json::from_str(request.form.text("tally")).ok();
        tally.filter(|_| request.is_poll())
    }

    /// Must be called before `checked` counts the step.
    fn note(&mut self, uncompared: Vec<UncomparedCells>, warnings: Vec<Cause>) {
        for new in uncompared {
            match self
                .uncompared
                .iter_mut()
                .find(|it| it.column == new.column)
            {
                Some(known) => known.cells = known.cells.saturating_add(new.cells),
                None => self.uncompared.push(new),
            }
        }
        let is_unmet = |cause: &Cause| UNMET.contains(&cause.code.as_str());
        let (mut unmet, others): (Vec<_>, Vec<_>) = warnings.into_iter().partition(is_unmet);
        for cause in &mut unmet {
            // The rest differs between steps, and would lengthen the address of the next one.
            cause.values.retain(|name, _| name == "condition");
            cause.message.clear();
        }
        unmet.retain(|cause| self.checked == 0 || self.unmet.contains(cause));
        self.unmet = unmet;
        for new in others {
            let is_known = self.warnings.iter().any(|known| known.code == new.code);
            if !is_known && new.code != code::CELLS_NOT_COMPARED {
                self.warnings.push(new);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unmet(condition: &str, values: &str) -> Cause {
        let values = [("condition", condition), ("values", values)];
        Cause {
            code: code::CONDITION_UNMET.to_owned(),
            values: values.map(|(name, text)| (name.into(), text.into())).into(),
            ..Cause::default()
        }
    }

    #[test]
    fn condition_is_unmet_only_if_no_step_meets_it() {
        let mut tally = Tally::default();

        tally.note(Vec::new(), vec![unmet("C=a", "b"), unmet("C=x", "b")]);
        tally.checked = 1_000;
        tally.note(Vec::new(), vec![unmet("C=b", "a"), unmet("C=x", "a")]);

        let conditions = tally.unmet.iter().map(|cause| &cause.values["condition"]);
        assert_eq!(Vec::from_iter(conditions), ["C=x"]);
    }
}
