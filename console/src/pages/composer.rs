//! The choice of a number and of a text or template, for a single message and for a campaign.

use askama::Template;
use zajil_client::Client;
use zajil_contract::channel_templates::ListedChannelTemplate;
use zajil_contract::media::{GetMedia, Media, UploadMedia};
use zajil_contract::words::TemplateStatus;

use super::numbers::NumberChoice;
use super::templates;
use crate::failure::{Failure, Outcome};
use crate::view::field::Field;
use crate::view::preview::Preview;
use crate::visit::Visit;

/// An ordinary business account has at most 250 templates. With more, the name is typed.
const MAX_CHOICES: usize = 250;

pub(crate) struct Composer {
    pub(crate) numbers: NumberChoice,
    pub(crate) template: Option<ListedChannelTemplate>,
    /// The template that the form names, if Meta has rejected or stopped it.
    pub(crate) stopped: Option<Box<ListedChannelTemplate>>,
    /// The template in all its languages, also those that are paused.
    pub(crate) translations: Vec<ListedChannelTemplate>,
    pub(crate) file: Option<Media>,
    pub(crate) approved: Vec<String>,
    /// The labels of the templates in review, which only a draft offers.
    in_review: Vec<String>,
}

#[derive(Template)]
#[template(path = "composer/refreshed.html")]
struct Refreshed<'a> {
    visit: &'a Visit,
    composer: Composer,
}

pub(crate) async fn refresh(visit: &Visit) -> Outcome {
    let composer = Composer::read(visit, uploaded_file(visit).await?).await?;
    visit.render(&Refreshed { visit, composer })
}

/// Stores the file of the request. Without one, returns the file that the form has already.
pub(super) async fn uploaded_file(visit: &Visit) -> Result<Option<Media>, Failure> {
    let Some(file) = visit.form.take_file() else {
        return chosen_file(visit).await;
    };
    let (api, name) = (visit.api(), visit.form.optional("filename"));
    let call = UploadMedia::call().filename(name);
    let reply = api.upload(call, "application/octet-stream", file).await?;
    Ok(Some(reply.data))
}

pub(super) async fn chosen_file(visit: &Visit) -> Result<Option<Media>, Failure> {
    match visit.form.number("media_id").as_u64() {
        Some(id) => visit.get(GetMedia::call(id)).await.map(Some),
        None => Ok(None),
    }
}

impl Composer {
    pub(crate) async fn read(visit: &Visit, file: Option<Media>) -> Result<Self, Failure> {
        Self::offering(visit, file, templates::can_be_sent).await
    }

    pub(crate) async fn of_draft(visit: &Visit) -> Result<Self, Failure> {
        Self::offering(visit, None, templates::can_be_drafted).await
    }

    async fn offering(
        visit: &Visit,
        file: Option<Media>,
        is_offered: fn(&ListedChannelTemplate) -> bool,
    ) -> Result<Self, Failure> {
        let numbers = NumberChoice::read(visit).await?;
        let mut all = templates::of(visit, &numbers.chosen).await?;
        let name = visit.form.text("template").split(' ').next();
        let translations = all.iter().filter(|it| name == Some(&*it.name));
        let translations = translations.cloned().collect();
        let stopped = all.iter().find(|template| {
            !matches!(
                template.status,
                TemplateStatus::Approved | TemplateStatus::Pending
            ) && templates::label(template) == visit.form.text("template")
        });
        let stopped = stopped.cloned().map(Box::new);
        all.retain(is_offered);
        let [approved, in_review] =
            [TemplateStatus::Approved, TemplateStatus::Pending].map(|status| {
                let found = all.iter().filter(|template| template.status == status);
                Vec::from_iter(found.map(templates::label))
            });
        let template = all
            .into_iter()
            .find(|template| templates::label(template) == visit.form.text("template"));
        let mut composer = Self {
            numbers,
            template,
            stopped,
            translations,
            file: None,
            approved,
            in_review,
        };
        composer.file = file.filter(|_| composer.takes_file());
        Ok(composer)
    }

    /// Reads a form that sends.
    pub(crate) async fn submitted(visit: &Visit) -> Result<Self, Failure> {
        let composer = Self::read(visit, chosen_file(visit).await?).await?;
        composer.check_template(visit)?;
        Ok(composer)
    }

    /// A template that is gone must not turn into a plain text.
    pub(crate) fn check_template(&self, visit: &Visit) -> Result<(), Failure> {
        if visit.form.has("template") && self.template.is_none() {
            let text =
                visit.translate("This template is not among this number’s approved templates.");
            return Err(Failure::field("template", text));
        }
        Ok(())
    }

    pub(crate) fn awaits_approval(&self) -> bool {
        let template = self.template.as_ref();
        template.is_some_and(|template| template.status == TemplateStatus::Pending)
    }

    /// The address of the editor for the stopped template, if that can be edited.
    pub(crate) fn editor_address(&self) -> Option<String> {
        let stopped = self.stopped.as_deref();
        let template = stopped.filter(|template| templates::can_be_edited(template))?;
        let query = templates::query_for(template, &self.numbers.chosen);
        Some(format!("/console/templates/editor?{query}"))
    }

    /// Whether a variable is the link to the file in the header.
    pub(crate) fn is_link(&self, name: &str) -> bool {
        name == "header" && self.takes_file()
    }

    pub(crate) fn variable_label(&self, visit: &Visit, name: &str) -> String {
        let shown = self.template.as_ref().map_or_default(templates::preview);
        let index = name
            .strip_prefix("button.")
            .and_then(|index| index.parse::<usize>().ok());
        match index.and_then(|index| shown.buttons.get(index)) {
            Some(label) => visit.translate_with("Value for the “{}” button", label),
            None if self.is_link(name) => visit
                .translate("Link to the image, video or document")
                .to_owned(),
            None if crate::texts::word("variable", name).is_some() => {
                visit.word("variable", name).to_owned()
            }
            None => visit.translate_with("Variable {}", format!("{{{{{name}}}}}")),
        }
    }

    pub(crate) fn template_field(&self, visit: &Visit) -> Field {
        let field = Field::new("template", visit.translate("Template")).kept(visit);
        if self.approved.len() + self.in_review.len() > MAX_CHOICES {
            return field
                .kind("code")
                .hint(visit.translate("Enter the name and language, like autumn_offer (en_US)."));
        }
        let mut field = field
            .option("", visit.translate("No template (write your own text)"))
            .options(&self.approved);
        for label in &self.in_review {
            let status = visit.word("template", "pending");
            field = field.option(label, format!("{label} · {status}"));
        }
        // Without its option, the form would be saved as one without a template.
        if let Some(template) = &self.stopped {
            let label = templates::label(template);
            let status = visit.word("template", template.status.as_str());
            field = field.option(&label, format!("{label} · {status}"));
        }
        let chosen = self.template.as_ref().or(self.stopped.as_deref());
        field.value(chosen.map_or_default(templates::label))
    }

    pub(crate) fn takes_file(&self) -> bool {
        self.template.as_ref().is_none_or(|template| {
            matches!(
                &*templates::preview(template).media,
                "image" | "video" | "document"
            )
        })
    }

    /// The other translations that a campaign can send. The rows of a paused one wait.
    pub(crate) fn other_languages(&self) -> impl Iterator<Item = &ListedChannelTemplate> {
        self.translations.iter().filter(|other| {
            let chosen = self.template.as_ref();
            chosen.is_some_and(|chosen| chosen.language != other.language)
                && matches!(
                    other.status,
                    TemplateStatus::Approved | TemplateStatus::Paused
                )
        })
    }

    /// Those of the other translations whose header takes the same kind of file.
    pub(crate) fn translations_with_file(&self) -> Vec<&ListedChannelTemplate> {
        let kind = |template: &ListedChannelTemplate| templates::preview(template).media;
        let wanted = self.template.as_ref().filter(|_| self.takes_file());
        let (wanted, others) = (wanted.map(kind), self.other_languages());
        others.filter(|other| Some(kind(other)) == wanted).collect()
    }

    pub(crate) fn file_label(&self, visit: &Visit) -> String {
        match &self.template {
            Some(template) if !self.translations_with_file().is_empty() => {
                visit.translate_with("File for {}", visit.language_name(&template.language))
            }
            _ => visit.translate("Image, video or document").to_owned(),
        }
    }

    /// The variables of the template that the file does not fill.
    pub(crate) fn variables(&self) -> Vec<&str> {
        let all = self
            .template
            .iter()
            .flat_map(|template| &template.parameters)
            .map(String::as_str);
        all.filter(|name| *name != "header" || self.file.is_none())
            .collect()
    }

    /// The template in one of its languages, with its variables.
    pub(crate) fn preview_in(&self, language: &str) -> Preview {
        let found = self
            .translations
            .iter()
            .find(|it| *it.language == *language);
        let mut preview = found.map_or_default(templates::preview);
        if let Some(file) = &self.file {
            preview.attach(file);
        }
        preview
    }

    pub(crate) fn preview(&self, visit: &Visit) -> Preview {
        let mut preview = self.template.as_ref().map_or_else(
            || Preview::of_text(visit.form.text("content")),
            templates::preview,
        );
        for name in self.variables() {
            if let Some(value) = parameter(visit, name) {
                preview.fill(name, &value);
            }
        }
        if let Some(file) = &self.file {
            preview.attach(file);
        }
        preview
    }
}

/// The value of a variable: a text, a column, or a column with a text for its empty cells.
pub(crate) fn parameter(visit: &Visit, name: &str) -> Option<String> {
    placeholder(
        visit.form.optional(&format!("column.{name}")),
        visit.form.optional(&format!("parameters.{name}")),
    )
}

pub(crate) fn placeholder(column: Option<&str>, text: Option<&str>) -> Option<String> {
    match (column, text) {
        (Some(column), Some(text)) => Some(format!("{{{{{column}|{text}}}}}")),
        (Some(column), None) => Some(format!("{{{{{column}}}}}")),
        (None, text) => text.map(str::to_owned),
    }
}
