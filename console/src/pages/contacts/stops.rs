//! Counts the selected contacts whose deletion would forget that they get no marketing.

use askama::Template;
use zajil_contract::causes::Cause;
use zajil_contract::contacts::{ContactProgress, GetContact, stops_forgotten};

use super::matches::scan;
use super::selection::Unfinished;
use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// Begins the cursor of this count, which the API's own cursors never do.
const COUNTING: &str = "stops";

#[derive(Template)]
#[template(path = "contacts/stops.html")]
struct Question<'a> {
    visit: &'a Visit,
    warning: Cause,
}

/// Returns the question to ask first, or `None` if the deletion can go on.
pub(super) async fn of_ticked(visit: &Visit, ids: &[u64]) -> Result<Option<Outcome>, Failure> {
    let mut stops = 0;
    for id in ids {
        let contact = visit.api().find(GetContact::call(id)).await?;
        stops += u64::from(contact.is_some_and(|own| own.stops_without_opt_out));
    }
    Ok(question(visit, stops))
}

/// Like [`of_ticked`], for all matches. It can also return the progress of the count.
pub(super) async fn of_matches(visit: &Visit) -> Result<Option<Outcome>, Failure> {
    let mut parts = visit.form.optional("cursor").unwrap_or(COUNTING).split('.');
    if parts.next() != Some(COUNTING) {
        return Ok(None);
    }
    let mut number = || parts.next().and_then(|part| part.parse::<u64>().ok());
    let (before, stops, checked) = (number(), number().unwrap_or(0), number().unwrap_or(0));
    let call = scan(visit)
        .only(visit.form.all("only"))
        .date_order(visit.form.optional("date_order"));
    let step = visit.get(call.before(before).count_stops(true)).await?;
    let stops = stops.saturating_add(step.stops.unwrap_or(0));
    let checked = checked.saturating_add(step.checked);
    let Some(before) = step.next_before else {
        return Ok(question(visit, stops));
    };
    let cursor = format!("{COUNTING}.{before}.{stops}.{checked}");
    Ok(Some(visit.render(&Unfinished {
        visit,
        fields: visit.form.query_at(&cursor),
        progress: ContactProgress {
            is_counting: true,
            checked,
            total: step.total,
            ..ContactProgress::default()
        },
    })))
}

pub(super) fn is_own_cursor(cursor: &str) -> bool {
    cursor.starts_with(COUNTING)
}

fn question(visit: &Visit, stops: u64) -> Option<Outcome> {
    let warning = stops_forgotten(stops)?;
    Some(visit.render(&Question { visit, warning }))
}
