//! The editor of a template, with its preview.

use askama::Template;

use super::ChannelTemplate;
use super::parts::Parts;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::StoredFile;
use crate::view::preview::Preview;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "templates/editor.html")]
struct EditorPage<'a> {
    v: &'a Visit,
    existing: Option<ChannelTemplate>,
    parts: Parts,
    file: Option<StoredFile>,
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    let mut page = EditorPage {
        v,
        existing: None,
        parts: Parts::default(),
        file: None,
    };
    if let Some(label) = v.form.optional("template") {
        page.existing = super::of(v, v.form.text("instance"))
            .await?
            .into_iter()
            .find(|it| it.label() == label);
        page.parts = page
            .existing
            .as_ref()
            .and_then(|it| Parts::of(&it.components))
            .ok_or_else(Failure::not_found)?;
    }
    v.render(&page)
}

pub(crate) async fn refresh(v: &Visit) -> Outcome {
    let file = StoredFile::upload(v).await?;
    v.render(&EditorPage {
        v,
        existing: None,
        parts: Parts::entered(&v.form),
        file,
    })
}

pub(crate) async fn submit(v: &Visit) -> Outcome {
    let (parts, file) = (Parts::entered(&v.form), StoredFile::chosen(v).await?);
    let mut body = v.form.object(&["instance", "name", "language", "category"]);
    body["components"] = parts.components(file.as_ref());
    body["examples"] = parts.examples.into_iter().collect();
    let route = if v.form.has("exists") {
        "/channel-templates/edit"
    } else {
        "/channel-templates"
    };
    v.done(
        &v.post(route, body).await?,
        "submit",
        &format!("/console/templates?{}", v.form.query(&["instance"])),
    )
}

impl EditorPage<'_> {
    fn preview(&self) -> Preview {
        let mut preview = Preview::of_template(&self.parts.components(self.file.as_ref()));
        for (name, value) in &self.parts.examples {
            preview.fill(name, value);
        }
        if let Some(file) = &self.file {
            file.show_in(&mut preview);
        }
        preview
    }
}
