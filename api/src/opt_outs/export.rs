//! Route that downloads opt-outs as CSV, and the reading of its columns in an import.

use futures_util::stream;
use zajil_actors::directory::PageRequest;
use zajil_actors::opt_outs::{CONTACT_IMPORT, Suppression};
use zajil_actors::reading::OPT_OUT_SCOPE as SCOPE;
use zajil_actors::reading::{NewRow, RowErrors};
use zajil_contract::opt_outs::{ExportSuppressions, MAX_REASON};
use zajil_contract::route::File;
use zajil_contract::time::{self, ApiTime};
use zajil_model::contacts::column::are_same;
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{CHANNEL, OptOutRequest, OptOutScope, REPLY, Wish};
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_model::reports::download_name::download_name;
use zajil_model::time::Timestamp;

use crate::call::{Call, Reply};
use crate::edge::error::Answer;
use crate::edge::response::{StreamError, streamed};
use crate::lists::csv_text::{CsvText, broken};
use crate::state::ApiState;

const REASON: &str = "reason";
const SOURCE: &str = "source";
const CREATED_AT: &str = "created_at";

pub(super) const COLUMNS: [&str; 5] = ["recipient", SCOPE, REASON, SOURCE, CREATED_AT];

/// The source of a possible opt-out that stops marketing while it waits for a decision.
const POSSIBLE: &str = "possible";

/// Number of recipients that are read at a time.
const STEP: usize = 500;

/// What a row of an export says about its opt-out.
pub(super) struct ExportedRow {
    pub(super) scope: OptOutScope,
    pub(super) reason: Option<String>,
    source: String,
    created_at: Option<Timestamp>,
}

struct Export {
    api: ApiState,
    account: AccountId,
    csv: CsvText,
    /// Whether the opt-outs are written, so that the possible ones follow.
    is_at_possible: bool,
    below: Option<Address>,
}

pub(super) async fn export_suppressions(call: &Call<ExportSuppressions>) -> Answer<Reply<File>> {
    call.changed("opt-outs.csv", None);
    let export = Export {
        api: call.api.clone(),
        account: call.account,
        csv: CsvText::for_excel(call, call.account, call.query.format).await?,
        is_at_possible: false,
        below: None,
    };
    let parts = stream::try_unfold(Some(export), |rest| async move {
        let Some(mut export) = rest else {
            return Ok::<_, StreamError>(None);
        };
        let has_more = export.write_next().await?;
        Ok(Some((export.csv.take()?, has_more.then_some(export))))
    });
    let file_name = download_name(&["opt-outs"], call.now(), "csv");
    let response = streamed("text/csv; charset=utf-8", Some(&file_name), parts);
    Ok(Reply::unchecked(response))
}

impl Export {
    /// Returns whether more rows may follow.
    async fn write_next(&mut self) -> Result<bool, StreamError> {
        let (opt_outs, below) = (self.api.opt_outs(), self.below.take());
        let request = PageRequest {
            skip: 0,
            limit: STEP,
        };
        if !self.is_at_possible {
            if below.is_none() {
                self.csv.write(COLUMNS)?;
            }
            let page = opt_outs
                .list()
                .page_by_address(self.account, below.as_ref(), request);
            let page = page.await.map_err(broken)?;
            for entry in page.entries.into_iter().flatten() {
                self.csv.write(cells(entry))?;
            }
            (self.is_at_possible, self.below) = (page.next.is_none(), page.next);
            return Ok(true);
        }
        let page = opt_outs.possible_page(self.account, below.as_ref(), request);
        let page = page.await.map_err(broken)?;
        for possible in page
            .entries
            .into_iter()
            .filter(|possible| possible.stops_marketing)
        {
            self.csv.write(cells(Suppression {
                recipient: possible.recipient,
                scope: OptOutScope::Marketing,
                reason: None,
                source: POSSIBLE.to_owned(),
                created_at: possible.written_at,
            }))?;
        }
        self.below = page.next;
        Ok(self.below.is_some())
    }
}

impl ExportedRow {
    /// Returns `None` for a row that does not come from an export.
    pub(super) fn read(row: &NewRow) -> Result<Option<Self>, RowErrors> {
        let cell = |name: &str| {
            let found = row.variables.iter().find(|cell| are_same(&cell.0, name));
            found
                .map(|cell| cell.1.trim())
                .filter(|text| !text.is_empty())
        };
        let Some(written) = cell(SCOPE) else {
            return Ok(None);
        };
        let mut scopes = [OptOutScope::All, OptOutScope::Marketing].into_iter();
        let scope = scopes.find(|scope| scope.label().eq_ignore_ascii_case(written));
        let unknown = || vec![problem::not_a_choice("all, marketing").in_raw_field(SCOPE)];
        Ok(Some(Self {
            scope: scope.ok_or_else(unknown)?,
            reason: cell(REASON).map(|text| text.chars().take(MAX_REASON).collect()),
            source: cell(SOURCE).unwrap_or_default().to_lowercase(),
            created_at: cell(CREATED_AT)
                .and_then(|text| time::parse(text.trim_start_matches('\''))),
        }))
    }

    /// Returns the request of the person themselves, unless the row is an entry of the account. It
    /// keeps its time, so that any START since then lifts it.
    pub(super) fn own_request(&self, recipient: &Address, now: Timestamp) -> Option<OptOutRequest> {
        let (wish, source) = match self.source.as_str() {
            source @ (REPLY | CHANNEL) => (Wish::Stop(self.scope), source),
            POSSIBLE => (Wish::PossibleStop(None), REPLY),
            _ => return None,
        };
        Some(OptOutRequest {
            recipient: recipient.clone(),
            wish,
            at: self.created_at.map_or(now, |at| at.min(now)),
            source: source.to_owned(),
            reason: self.reason.clone(),
            is_copy: false,
        })
    }

    /// The no of an import of contacts stays one that a later yes lifts.
    pub(super) fn kept_source(&self) -> Option<&'static str> {
        (self.source == CONTACT_IMPORT).then_some(CONTACT_IMPORT)
    }
}

fn cells(entry: Suppression) -> [String; COLUMNS.len()] {
    [
        entry.recipient.to_string(),
        entry.scope.label().to_owned(),
        super::shown_reason(&entry.source, entry.reason.unwrap_or_default()),
        entry.source,
        ApiTime(entry.created_at).to_string(),
    ]
}
