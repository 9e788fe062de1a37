//! Keeps an older tab from overwriting what was saved in another one.
//!
//! Each save of a step gets a random version, which begins with the name of its tab. A form has the
//! name of its tab, and the version that it was opened with. It may replace that version, or one of
//! its own. So two people can still work on different steps at the same time.

use askama::Template;
use http::StatusCode;
use zajil_contract::batches::drafts::{Draft, DraftChange, GetDraft, UpdateDraft};

use super::{Step, saved_text, store_step};
use crate::failure::{Failure, Outcome};
use crate::form::random_text;
use crate::visit::Visit;

/// A save is repeated if the draft has changed in another step, or by its own upload of a list.
const MAX_ATTEMPTS: usize = 4;

#[derive(Template)]
#[template(path = "drafts/conflict.html")]
struct Conflict<'a> {
    visit: &'a Visit,
    step: Step,
}

/// Saves the submitted step. Returns `None` if another tab has changed that step in the meantime.
pub(super) async fn save_unless_changed(
    visit: &Visit,
    step: Step,
) -> Result<Option<Draft>, Failure> {
    let (api, mut entries, mut attempts) = (visit.api(), None, 0);
    loop {
        let draft = api.get(GetDraft::call(&visit.id)).await?;
        if draft.batch_id.is_some() {
            return Ok(Some(draft));
        }
        if !may_replace(visit, version(&draft, step)) {
            return Ok(None);
        }
        if entries.is_none() {
            entries = Some(store_step(visit, step).await?);
        }
        attempts += 1;
        let change = DraftChange::fields()
            .forms(&entries)
            .revision(draft.revision);
        match api.get(UpdateDraft::call(&visit.id, change)).await {
            Err(failure) if failure.status == StatusCode::CONFLICT && attempts < MAX_ATTEMPTS => {}
            saved => return saved.map(Some),
        }
    }
}

/// Asks the user which of the two versions to keep.
pub(super) fn conflict(visit: &Visit, step: Step) -> Outcome {
    let mut response = visit.render(&Conflict { visit, step })?;
    *response.status_mut() = StatusCode::CONFLICT;
    Ok(response)
}

pub(super) fn version(draft: &Draft, step: Step) -> &str {
    saved_text(draft, &entry_name(step))
}

/// Returns the entry of the draft for a save of this request.
pub(super) fn new_version(visit: &Visit, step: Step) -> (String, String) {
    let version = format!("{}.{}", visit.form.text("tab"), random_text());
    (entry_name(step), version)
}

/// The name of the tab that has sent a request, or a new name for a page that is being opened.
pub(super) fn tab_name(visit: &Visit) -> String {
    visit
        .form
        .optional("tab")
        .map_or_else(random_text, str::to_owned)
}

/// A form without a tab comes from a page that was opened before an upgrade.
fn may_replace(visit: &Visit, stored: &str) -> bool {
    let form = &visit.form;
    let is_own = |tab| stored.split('.').next() == Some(tab);
    form.has("overwrite") || form.text("seen") == stored || form.optional("tab").is_none_or(is_own)
}

fn entry_name(step: Step) -> String {
    format!("version.{}", step.word())
}
