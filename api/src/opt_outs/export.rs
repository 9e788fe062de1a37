//! Route that downloads opt-outs as CSV, and the reading of its columns in an import.

use futures_util::stream;
use zajil_actors::batch::{NewRow, RowErrors};
use zajil_actors::directory::PageRequest;
use zajil_actors::opt_outs::{Suppression, SuppressionSet};
use zajil_contract::batches::ForExcel;
use zajil_contract::opt_outs::{ExportSuppressions, MAX_REASON};
use zajil_contract::route::File;
use zajil_contract::time::ApiTime;
use zajil_contract::words::OptOutSource;
use zajil_model::address::Address;
use zajil_model::message::Purpose;
use zajil_model::problem;
use zajil_model::suppression::OptOutScope;

use crate::call::{Call, Reply};
use crate::error::Answer;
use crate::lists::csv_text::{CsvText, broken};
use crate::response::{StreamError, streamed};

/// Only an export has a column of this name, so an import recognises an export by it.
const SCOPE: &str = "zajil_scope";
const REASON: &str = "reason";
const SOURCE: &str = "source";

pub(super) const COLUMNS: [&str; 5] = ["recipient", SCOPE, REASON, SOURCE, "created_at"];

/// Number of recipients that are read at a time.
const STEP: usize = 500;

/// What a row of an export says about its opt-out.
pub(super) struct ExportedRow {
    pub(super) scope: OptOutScope,
    pub(super) reason: Option<String>,
    /// Whether the person opted out themselves, so that their START lifts the opt-out.
    is_own: bool,
}

pub(super) async fn export_suppressions(call: &Call<ExportSuppressions>) -> Answer<Reply<File>> {
    call.changed("opt-outs.csv", None);
    let account = call.account;
    let begin = (
        call.api.clone(),
        CsvText::new(Some(ForExcel)),
        None::<Address>,
    );
    let parts = stream::try_unfold(Some(begin), move |rest| async move {
        let Some((api, mut csv, below)) = rest else {
            return Ok::<_, StreamError>(None);
        };
        if below.is_none() {
            csv.write(COLUMNS)?;
        }
        let request = PageRequest {
            skip: 0,
            limit: STEP,
        };
        let page = api.opt_outs().list().page(account, below.as_ref(), request);
        let page = page.await.map_err(broken)?;
        for entry in page.entries {
            csv.write(cells(entry))?;
        }
        let text = csv.take()?;
        Ok(Some((text, page.next.map(|next| (api, csv, Some(next))))))
    });
    let response = streamed("text/csv; charset=utf-8", Some("opt-outs.csv"), parts);
    Ok(Reply::unchecked(response))
}

impl ExportedRow {
    /// Returns `None` for a row that does not come from an export.
    pub(super) fn read(row: &NewRow) -> Result<Option<Self>, RowErrors> {
        let cell = |name: &str| {
            let found = row.variables.iter().find(|cell| cell.0 == name);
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
        let source = OptOutSource::from(cell(SOURCE).unwrap_or_default());
        Ok(Some(Self {
            scope: scope.ok_or_else(unknown)?,
            reason: cell(REASON).map(|text| text.chars().take(MAX_REASON).collect()),
            is_own: matches!(source, OptOutSource::Reply | OptOutSource::Channel),
        }))
    }

    /// Whether this is an opt-out of the person themselves that is in force already.
    pub(super) fn is_own_and_in(&self, opt_outs: &SuppressionSet, recipient: &Address) -> bool {
        let purpose = match self.scope {
            OptOutScope::All => Purpose::Service,
            OptOutScope::Marketing => Purpose::Marketing,
        };
        self.is_own && opt_outs.has_opted_out(recipient, purpose)
    }
}

fn cells(entry: Suppression) -> [String; COLUMNS.len()] {
    [
        entry.recipient.to_string(),
        entry.scope.label().to_owned(),
        entry.reason.unwrap_or_default(),
        entry.source,
        ApiTime(entry.created_at).to_string(),
    ]
}
