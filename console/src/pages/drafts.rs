//! The steps of a new campaign. Each is a page, whose form is saved in a draft at every input.
//!
//! A draft becomes a batch only when it is started, so a correction leaves nothing behind.

mod clicks;
pub(crate) mod edit;
mod files;
mod languages;
mod origin;
mod page;
mod plan;
mod schedule;
pub(crate) mod start;
mod tabs;

use std::collections::BTreeMap;

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::drafts::{
    CreateDraft, DeleteDraft, Draft, GetDraft, ListDrafts, NewDraft, UploadDraftList,
};
use zajil_contract::overview::Search;

use super::composer::uploaded_file;
use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::visit::Visit;
use plan::Plan;

/// Fields of a form that concern only one request, so a draft does not keep them.
const UNSAVED_FIELDS: [&str; 10] = [
    "key",
    "step",
    "next",
    "origin",
    "filename",
    "file_field",
    "typing",
    "tab",
    "seen",
    "overwrite",
];

/// A draft keeps each form under the name of its step. This further entry names the step at which
/// the draft opens next time.
const LAST_STEP: &str = "step";

/// The drafts above the list of campaigns.
#[derive(Template)]
#[template(path = "drafts/shelf.html")]
pub(crate) struct Shelf<'a> {
    visit: &'a Visit,
    drafts: Vec<Draft>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Message,
    Recipients,
    Schedule,
    Review,
}

/// Shows the first step of a new campaign. It stores nothing: the first input creates the draft.
pub(crate) async fn blank(visit: &Visit) -> Outcome {
    let forms = Box::pin(origin::forms(visit, &visit.form)).await?;
    let draft = Draft {
        forms,
        ..Draft::default()
    };
    page::render(visit, draft, Step::Message).await
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let link = Form::parse(visit.form.text("origin").as_bytes());
    let mut forms = Box::pin(origin::forms(visit, &link)).await?;
    forms.extend(store_step(visit, Step::Message).await?);
    // Send no idempotency key: a form keeps its key while the user types, and the API refuses a key
    // that is used again with other fields.
    let api = visit.api().without_key();
    let draft = api
        .get(CreateDraft::call(NewDraft::fields().forms(forms)))
        .await?;
    if visit.form.has("next") {
        return visit.redirect(&Step::Recipients.address(&draft));
    }
    page::render(visit, draft, Step::Message).await
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let draft = visit.get(GetDraft::call(&visit.id)).await?;
    let step = visit.form.optional("step");
    let step = Step::named(step.unwrap_or(saved_text(&draft, LAST_STEP)));
    page::render(visit, draft, step).await
}

/// Saves the form of a step, even if it is invalid. It is checked only when the user moves on.
pub(crate) async fn save(visit: &Visit) -> Outcome {
    let step = Step::named(visit.form.text("step"));
    let Some(draft) = Box::pin(tabs::save_unless_changed(visit, step)).await? else {
        return tabs::conflict(visit, step);
    };
    if !visit.form.has("next") || draft.batch_id.is_some() {
        return page::render(visit, draft, step).await;
    }
    let plan = Box::pin(Plan::read(visit, draft, step)).await?;
    plan.check(step)?;
    if step != Step::Message {
        plan.preview(step, true).await?;
    }
    visit.redirect(&step.next().address(&plan.draft))
}

pub(crate) async fn copy(visit: &Visit) -> Outcome {
    let mut draft = visit.get(GetDraft::call(&visit.id)).await?;
    let mut message = Step::Message.form(&draft);
    message.set("name", origin::name_of_copy(visit, &name(visit, &draft)));
    draft.forms.extend([Step::Message.entry(&message)]);
    // The copy of an edit is a campaign of its own, which needs its own list.
    draft.forms.remove(edit::EDITED);
    let mut people = Step::Recipients.form(&draft);
    if people.text("source") == plan::KEPT_LIST {
        people.set("source", "file");
        draft.forms.extend([Step::Recipients.entry(&people)]);
    }
    let new = NewDraft::fields().forms(draft.forms).list_of(draft.id);
    let copy = visit.get(CreateDraft::call(new)).await?;
    visit.redirect(&Step::Message.address(&copy))
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteDraft::call(&visit.id);
    visit.submit(call, "delete", "/console/campaigns").await
}

impl<'a> Shelf<'a> {
    pub(crate) async fn read(visit: &'a Visit) -> Result<Self, Failure> {
        let mut drafts = Vec::new();
        let has_tab = matches!(visit.form.text("state"), "" | "draft");
        if has_tab && visit.may_send() && !visit.form.has("cursor") {
            drafts = visit.get(ListDrafts::call()).await?;
        }
        let search = Search::new(visit.form.text("search"));
        drafts.retain(|draft| search.is_in_text(&name(visit, draft)));
        Ok(Self { visit, drafts })
    }

    /// Whether a draft has changes to a campaign, which is in the list, too.
    fn is_edit(draft: &Draft) -> bool {
        edit::Edited::of(draft).is_some()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.drafts.is_empty()
    }
}

impl askama::filters::HtmlSafe for Shelf<'_> {}

impl Step {
    const ALL: [Self; 4] = [
        Self::Message,
        Self::Recipients,
        Self::Schedule,
        Self::Review,
    ];

    fn named(word: &str) -> Self {
        let found = Self::ALL.into_iter().find(|step| step.word() == word);
        found.unwrap_or(Self::Message)
    }

    const fn word(self) -> &'static str {
        ["message", "recipients", "schedule", "review"][self as usize]
    }

    fn label(self, visit: &Visit) -> &'static str {
        match self {
            Self::Message => visit.translate("Message"),
            Self::Recipients => visit.translate("Recipients"),
            Self::Schedule => visit.translate("Schedule"),
            Self::Review => visit.translate("Review"),
        }
    }

    fn next(self) -> Self {
        *Self::ALL.get(self as usize + 1).unwrap_or(&self)
    }

    const fn previous(self) -> Self {
        Self::ALL[(self as usize).saturating_sub(1)]
    }

    fn address(self, draft: &Draft) -> String {
        format!("/console/drafts/{}?step={}", draft.id, self.word())
    }

    fn form(self, draft: &Draft) -> Form {
        Form::parse(saved_text(draft, self.word()).as_bytes())
    }

    /// Returns the name and the text under which a draft keeps the form of this step.
    fn entry(self, form: &Form) -> (String, String) {
        (
            self.word().to_owned(),
            form.encoded_without(&UNSAVED_FIELDS),
        )
    }
}

/// Returns the entry of a draft with this name, such as the encoded form of a step.
fn saved_text<'a>(draft: &'a Draft, name: &str) -> &'a str {
    draft.forms.get(name).map_or("", String::as_str)
}

fn name(visit: &Visit, draft: &Draft) -> String {
    let (form, unnamed) = (Step::Message.form(draft), visit.translate("New campaign"));
    form.optional("name").unwrap_or(unnamed).to_owned()
}

/// Uploads the list or the media file of a submitted step, if it has one. Returns the entries that
/// the caller must save in the draft: the form of the step, who wrote it, and the step to open next.
async fn store_step(visit: &Visit, step: Step) -> Result<BTreeMap<String, String>, Failure> {
    let mut form = Form::parse(visit.form.encoded_without(&[]).as_bytes());
    if step == Step::Recipients
        && let Some(file) = visit.form.take_file()
    {
        let call = UploadDraftList::call(&visit.id).filename(form.optional("filename"));
        visit
            .api()
            .upload(call, "application/octet-stream", file)
            .await?;
        form.set("worksheet", "");
        form.set("date_order", "");
        form.set("recipient_column", "");
    } else if form.has("filename")
        && let Some(file) = uploaded_file(visit).await?
    {
        form.set(files::uploading_field(&visit.form), file.id);
    }
    let own = match step {
        Step::Schedule => schedule::entered(visit),
        _ => step.entry(&form),
    };
    let last = if form.has("next") { step.next() } else { step };
    Ok([
        own,
        tabs::new_version(visit, step),
        (LAST_STEP.to_owned(), last.word().to_owned()),
    ]
    .into())
}
