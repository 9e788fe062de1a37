//! The choice of a number and of a text or template, for a single message and for a campaign.

use askama::Template;
use serde::Deserialize;

use super::numbers::NumberChoice;
use super::templates::{self, ChannelTemplate};
use crate::failure::{Failure, Outcome};
use crate::view::field::Field;
use crate::view::preview::Preview;
use crate::view::preview::is_picture;
use crate::visit::Visit;

/// An ordinary business account has at most 250 templates. With more, the name is typed.
const MAX_CHOICES: usize = 250;

pub(crate) struct Composer {
    pub(crate) numbers: NumberChoice,
    pub(crate) template: Option<ChannelTemplate>,
    pub(crate) file: Option<StoredFile>,
    approved: Vec<String>,
}

#[derive(Deserialize)]
pub(crate) struct StoredFile {
    pub(crate) id: u64,
    pub(crate) mime_type: String,
    #[serde(default)]
    pub(crate) filename: String,
}

#[derive(Template)]
#[template(path = "composer/refreshed.html")]
struct Refreshed<'a> {
    v: &'a Visit,
    composer: Composer,
}

pub(crate) async fn refresh(v: &Visit) -> Outcome {
    let composer = Composer::read(v, StoredFile::upload(v).await?).await?;
    v.render(&Refreshed { v, composer })
}

impl StoredFile {
    /// Stores the file of the request. Without one, returns the file that the form has already.
    pub(crate) async fn upload(v: &Visit) -> Result<Option<Self>, Failure> {
        let Some(file) = v.form.take_file() else {
            return Self::chosen(v).await;
        };
        let path = format!("/media?{}", v.form.query(&["filename"]));
        v.upload(&path, "application/octet-stream", file)
            .await?
            .read()
    }

    pub(crate) async fn chosen(v: &Visit) -> Result<Option<Self>, Failure> {
        match v.form.number("media_id").as_u64() {
            Some(id) => v.get(&format!("/media/{id}")).await,
            None => Ok(None),
        }
    }

    pub(crate) fn kind(&self) -> &str {
        self.mime_type
            .split('/')
            .next()
            .filter(|kind| matches!(*kind, "image" | "video" | "audio"))
            .unwrap_or("document")
    }

    pub(crate) fn show_in(&self, preview: &mut Preview) {
        self.kind().clone_into(&mut preview.media);
        preview.picture = is_picture(&self.mime_type).then_some(self.id);
    }
}

impl Composer {
    pub(crate) async fn read(v: &Visit, file: Option<StoredFile>) -> Result<Self, Failure> {
        let numbers = NumberChoice::read(v).await?;
        let mut all = templates::of(v, &numbers.chosen).await?;
        all.retain(ChannelTemplate::can_be_sent);
        let approved = all.iter().map(ChannelTemplate::label).collect();
        let template = all
            .into_iter()
            .find(|it| it.label() == v.form.text("template"));
        let mut composer = Self {
            numbers,
            template,
            file: None,
            approved,
        };
        composer.file = file.filter(|_| composer.takes_file());
        Ok(composer)
    }

    /// Reads a form that sends. A template that is gone must not turn into a plain text.
    pub(crate) async fn submitted(v: &Visit) -> Result<Self, Failure> {
        let composer = Self::read(v, StoredFile::chosen(v).await?).await?;
        if v.form.has("template") && composer.template.is_none() {
            return Err(Failure::field(
                "template",
                v.t("This number has no such approved template."),
            ));
        }
        Ok(composer)
    }

    pub(crate) fn template_field(&self, v: &Visit) -> Field {
        let field = Field::new("template", v.t("Template")).kept(v);
        if self.approved.len() > MAX_CHOICES {
            return field
                .kind("code")
                .hint(v.t("Name and language, such as autumn_offer (en_US)."));
        }
        field
            .option("", v.t("None: write a text"))
            .options(&self.approved)
    }

    pub(crate) fn takes_file(&self) -> bool {
        self.template
            .as_ref()
            .is_none_or(|it| matches!(&*it.preview().media, "image" | "video" | "document"))
    }

    /// The variables of the template that the file does not fill.
    pub(crate) fn variables(&self) -> Vec<&str> {
        let all = self
            .template
            .iter()
            .flat_map(|it| &it.parameters)
            .map(String::as_str);
        all.filter(|name| *name != "header" || self.file.is_none())
            .collect()
    }

    pub(crate) fn preview(&self, v: &Visit) -> Preview {
        let mut preview = self.template.as_ref().map_or_else(
            || Preview::of_text(v.form.text("content")),
            ChannelTemplate::preview,
        );
        for name in self.variables() {
            if let Some(value) = parameter(v, name) {
                preview.fill(name, &value);
            }
        }
        if let Some(file) = &self.file {
            file.show_in(&mut preview);
        }
        preview
    }
}

/// The value of a variable: a text, a column, or a column with a text for its empty cells.
pub(crate) fn parameter(v: &Visit, name: &str) -> Option<String> {
    match (
        v.form.optional(&format!("column.{name}")),
        v.form.optional(&format!("parameters.{name}")),
    ) {
        (Some(column), Some(text)) => Some(format!("{{{{{column}|{text}}}}}")),
        (Some(column), None) => Some(format!("{{{{{column}}}}}")),
        (None, text) => text.map(str::to_owned),
    }
}
