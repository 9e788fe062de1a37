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
        let page = visit.api().get(call.per_page(ROWS)).await?;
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
        tally.matched = tally.matched.saturating_add(step.matched);
        tally.checked = tally.checked.saturating_add(step.checked);
        tally.before = step.next_before;
        tally.note(step.uncompared, reply.causes);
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
        for new in warnings {
            let is_known = self.warnings.iter().any(|known| known.code == new.code);
            if !is_known && new.code != code::CELLS_NOT_COMPARED {
                self.warnings.push(new);
            }
        }
    }
}
