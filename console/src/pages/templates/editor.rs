//! The editor of a template, with its preview.

use askama::Template;
use zajil_contract::channel_templates::{
    ChannelTemplateEdit, CreateChannelTemplate, EditChannelTemplate, ListedChannelTemplate,
    NewChannelTemplate,
};
use zajil_contract::media::Media;

use super::parts::Parts;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::{chosen_file, uploaded_file};
use crate::view::OrEmpty;
use crate::view::preview::Preview;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "templates/editor.html")]
struct EditorPage<'a> {
    visit: &'a Visit,
    existing: Option<ListedChannelTemplate>,
    parts: Parts,
    file: Option<Media>,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let mut page = EditorPage {
        visit,
        existing: None,
        parts: Parts::default(),
        file: None,
    };
    if let Some(label) = visit.form.optional("template") {
        page.existing = super::of(visit, visit.form.text("instance"))
            .await?
            .into_iter()
            .find(|template| super::label(template) == label);
        page.parts = page
            .existing
            .as_ref()
            .and_then(|template| Parts::of(&template.components))
            .ok_or_else(Failure::not_found)?;
    }
    visit.render(&page)
}

pub(crate) async fn refresh(visit: &Visit) -> Outcome {
    let file = uploaded_file(visit).await?;
    visit.render(&EditorPage {
        visit,
        existing: None,
        parts: Parts::entered(&visit.form),
        file,
    })
}

pub(crate) async fn submit(visit: &Visit) -> Outcome {
    let (form, file) = (&visit.form, chosen_file(visit).await?);
    let parts = Parts::entered(form);
    if form.has("exists") {
        let edit = ChannelTemplateEdit::fields()
            .instance(form.optional("instance"))
            .name(form.optional("name"))
            .language(form.optional("language"))
            .components(parts.components(file.as_ref()))
            .examples(parts.examples);
        return super::command(visit, EditChannelTemplate::call(edit), "submit").await;
    }
    let template = NewChannelTemplate::fields()
        .instance(form.optional("instance"))
        .name(form.optional("name"))
        .language(form.optional("language"))
        .category(form.optional("category"))
        .components(parts.components(file.as_ref()))
        .examples(parts.examples);
    super::command(visit, CreateChannelTemplate::call(template), "submit").await
}

impl EditorPage<'_> {
    fn preview(&self) -> Preview {
        let mut preview = Preview::of_template(&self.parts.components(self.file.as_ref()));
        for (name, value) in &self.parts.examples {
            preview.fill(name, value);
        }
        if let Some(file) = &self.file {
            preview.attach(file);
        }
        preview
    }
}
