//! Opens a campaign that has not begun in the steps of a draft. When that draft is sent, the engine
//! replaces the campaign with it.

use askama::Template;
use zajil_contract::batches::drafts::{CreateDraft, Draft, GetDraft, NewDraft};
use zajil_contract::batches::{BatchChange, GetBatch, GetBatchContent, UpdateBatch};
use zajil_contract::words::BatchState;

use super::{Step, origin, saved_text};
use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::visit::Visit;

/// The entry in which such a draft names its batch, and the file from which that took its rows.
pub(super) const EDITED: &str = "edited";

/// The batch that a draft replaces.
pub(super) struct Edited {
    pub(super) batch_id: u64,
    /// `None` if the batch had an audience and no list.
    pub(super) list_name: Option<String>,
}

/// Stands for the steps of an edit whose campaign has started or was replaced meanwhile.
#[derive(Template)]
#[template(path = "drafts/overtaken.html")]
pub(super) struct Overtaken<'a> {
    visit: &'a Visit,
    name: String,
    batch_id: u64,
}

pub(crate) async fn reopen(visit: &Visit) -> Outcome {
    // One key cannot serve several requests.
    let api = visit.api().without_key();
    let batch = api.get(GetBatch::call(&visit.id)).await?.batch;
    let content = api.get(GetBatchContent::call(batch.id)).await?;
    if batch.started_at.is_some() {
        return Err(has_begun(visit));
    }
    if batch.state != BatchState::Draft || !content.is_from_console {
        return visit.redirect(&format!("/console/campaigns/{}", batch.id));
    }
    let mut edited = Form::default();
    edited.set("batch_id", batch.id);
    edited.set(
        "list_name",
        content.list_name.as_deref().unwrap_or_default(),
    );
    let mut forms = origin::of_edited(&batch, &content);
    forms.insert(EDITED.to_owned(), edited.encoded_without(&[]));
    // The draft comes first, so that a campaign stays scheduled if the account has too many drafts.
    let earlier = match content.reopened_as {
        Some(id) => api.find(GetDraft::call(id)).await?,
        None => None,
    };
    let draft = match earlier {
        Some(draft) if draft.batch_id.is_none() => draft.id,
        _ => {
            api.get(CreateDraft::call(
                NewDraft::fields().forms(forms).reopens(batch.id),
            ))
            .await?
            .id
        }
    };
    // The old text must not leave while somebody corrects it.
    if batch.start_at.is_some() {
        let change = BatchChange::fields().start_at(None::<&str>);
        api.get(UpdateBatch::call(batch.id, change)).await?;
    }
    visit.redirect(&format!(
        "/console/drafts/{draft}?step={}&done=reopened",
        Step::Message.word()
    ))
}

impl Edited {
    pub(super) fn of(draft: &Draft) -> Option<Self> {
        let entry = Form::parse(saved_text(draft, EDITED).as_bytes());
        Some(Self {
            batch_id: entry.number("batch_id").as_u64()?,
            list_name: entry.optional("list_name").map(str::to_owned),
        })
    }
}

impl<'a> Overtaken<'a> {
    pub(super) async fn read(visit: &'a Visit, draft: &Draft) -> Result<Option<Self>, Failure> {
        let Some(Edited { batch_id, .. }) = Edited::of(draft) else {
            return Ok(None);
        };
        let found = visit.api().find(GetBatch::call(batch_id)).await?;
        let batch = found
            .map(|found| found.batch)
            .filter(|batch| batch.started_at.is_some() || batch.replaced_by.is_some());
        Ok(batch.map(|batch| Self {
            visit,
            name: batch.name,
            batch_id,
        }))
    }
}

fn has_begun(visit: &Visit) -> Failure {
    Failure::conflict(visit.translate(
        "This campaign has already started, so it can no longer be edited. You can pause or cancel it.",
    ))
}
