//! The templates of a number at Meta.

mod button;
pub(crate) mod editor;
mod fields;
pub(crate) mod stop_buttons;

use std::collections::BTreeMap;

use askama::Template;
use zajil_contract::channel_templates::{
    DeleteChannelTemplate, ListChannelTemplates, ListedChannelTemplate, NamedChannelTemplate,
    SyncChannelTemplates, SyncTemplates, UnpauseChannelTemplate,
};
use zajil_contract::media::{GetMedia, Media};
use zajil_contract::route::{Call, Fields, JsonRoute, encoded};
use zajil_contract::words::{TemplateCategory, TemplateStatus};

use super::numbers::NumberChoice;
use crate::failure::{Failure, Outcome};
use crate::view::OrEmpty;
use crate::view::paging::Page;
use crate::view::preview::Preview;
use crate::visit::Visit;

/// Three rows of cards, each with a text of up to 1,024 characters.
const CARDS: usize = 9;

#[derive(Template)]
#[template(path = "templates/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<ListedChannelTemplate>,
    numbers: NumberChoice,
    /// The pictures and videos of the cards, by the labels of their templates.
    samples: BTreeMap<String, Media>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let numbers = NumberChoice::read(visit).await?;
    let mut all = of(visit, &numbers.chosen).await?;
    let search = visit.form.text("search").trim().to_lowercase();
    all.retain(|template| template.name.contains(&search));
    let (page, mut samples) = (visit.page_of(all, CARDS), BTreeMap::new());
    for template in &page.rows {
        let file = sample(visit, template).await?;
        samples.extend(file.map(|file| (label(template), file)));
    }
    visit.render(&ListPage {
        visit,
        page,
        numbers,
        samples,
    })
}

impl ListPage<'_> {
    fn card(&self, template: &ListedChannelTemplate) -> Preview {
        let mut card = preview(template);
        if let Some(file) = self.samples.get(&label(template)) {
            card.attach(file);
        }
        card
    }
}

pub(crate) async fn sync(visit: &Visit) -> Outcome {
    let number = SyncTemplates::fields().instance(visit.form.optional("instance"));
    command(visit, SyncChannelTemplates::call(number), "sync").await
}

pub(crate) async fn unpause(visit: &Visit) -> Outcome {
    command(visit, UnpauseChannelTemplate::call(named(visit)), "unpause").await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    command(visit, DeleteChannelTemplate::call(named(visit)), "delete").await
}

/// A number that is gone, or whose channel has no templates, has none.
pub(super) async fn of(visit: &Visit, number: &str) -> Result<Vec<ListedChannelTemplate>, Failure> {
    // Without a number, the API would list the templates of all.
    if number.is_empty() {
        return Ok(Vec::new());
    }
    let call = ListChannelTemplates::call().instance(number);
    Ok(visit.api().find(call).await?.unwrap_or_default())
}

/// Forms and links name a template by this text.
pub(super) fn label(template: &ListedChannelTemplate) -> String {
    format!("{} ({})", template.name, template.language)
}

pub(super) fn preview(template: &ListedChannelTemplate) -> Preview {
    Preview::of_template(&template.components)
}

pub(super) fn can_be_sent(template: &ListedChannelTemplate) -> bool {
    template.status == TemplateStatus::Approved && can_be_drafted(template)
}

/// A draft can wait for the review of its template. The cards of a carousel need parameters in
/// Meta's format, which no form here has.
pub(super) fn can_be_drafted(template: &ListedChannelTemplate) -> bool {
    matches!(
        template.status,
        TemplateStatus::Approved | TemplateStatus::Pending
    ) && preview(template).media != "carousel"
}

/// The picture or video that was uploaded with a template, while the account has it.
async fn sample(visit: &Visit, template: &ListedChannelTemplate) -> Result<Option<Media>, Failure> {
    match template.sample_media_id {
        Some(id) => visit.api().find(GetMedia::call(id)).await,
        None => Ok(None),
    }
}

/// The template that the form names.
async fn chosen(visit: &Visit) -> Result<ListedChannelTemplate, Failure> {
    let mut all = of(visit, visit.form.text("instance")).await?.into_iter();
    let found = all.find(|template| label(template) == visit.form.text("template"));
    found.ok_or_else(Failure::not_found)
}

pub(super) fn can_be_edited(template: &ListedChannelTemplate) -> bool {
    fits_editor(template)
        && !matches!(
            template.status,
            TemplateStatus::Pending | TemplateStatus::Disabled | TemplateStatus::Archived
        )
}

fn fits_editor(template: &ListedChannelTemplate) -> bool {
    template.category != TemplateCategory::Authentication
        && fields::EditorFields::of(&template.components).is_some()
}

pub(super) fn query_for(template: &ListedChannelTemplate, number: &str) -> String {
    let label = encoded(&label(template));
    format!("instance={}&template={label}", encoded(number))
}

fn named(visit: &Visit) -> Fields<NamedChannelTemplate> {
    NamedChannelTemplate::fields()
        .instance(visit.form.optional("instance"))
        .name(visit.form.optional("name"))
        .language(visit.form.optional("language"))
}

/// Makes a call, and leads back to the templates of the form's number.
async fn command(visit: &Visit, call: Call<impl JsonRoute>, done: &str) -> Outcome {
    visit.submit(call, done, &list_of_number(visit)).await
}

fn list_of_number(visit: &Visit) -> String {
    let number = encoded(visit.form.text("instance").trim());
    format!("/console/templates?instance={number}")
}
