//! The editor of a template, with its preview.

use askama::Template;
use zajil_contract::accounts::{AccountSettings, GetAccount};
use zajil_contract::channel_templates::{
    ChannelTemplateEdit, CreateChannelTemplate, DeclaredStopButton, EditChannelTemplate,
    ListStopButtons, ListedChannelTemplate, NewChannelTemplate, is_same_label, name_for_meta,
};
use zajil_contract::media::Media;
use zajil_contract::words::TemplateStatus;

use super::button::{Button, ButtonKind};
use super::fields::EditorFields;
use super::stop_buttons::declared_scope;
use crate::failure::{Failure, Outcome};
use crate::pages::composer::{chosen_file, uploaded_file};
use crate::view::preview::Preview;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "templates/editor.html")]
struct EditorPage<'a> {
    visit: &'a Visit,
    existing: Option<ListedChannelTemplate>,
    /// The template from which one in another language starts.
    original: Option<ListedChannelTemplate>,
    fields: EditorFields,
    file: Option<Media>,
    account: AccountSettings,
    declared: Vec<DeclaredStopButton>,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let mut page = EditorPage::read(visit, EditorFields::default(), None).await?;
    if visit.form.has("template") {
        let template = super::chosen(visit).await?;
        page.fields = EditorFields::of(&template.components).ok_or_else(Failure::not_found)?;
        for button in &mut page.fields.buttons {
            if button.kind == ButtonKind::Reply
                && !declared_scope(&template, &button.label).is_empty()
            {
                button.kind = ButtonKind::OptOut;
            }
        }
        if visit.form.has("translate") {
            page.original = Some(template);
        } else {
            page.file = super::sample(visit, &template).await?;
            page.existing = Some(template);
        }
    }
    visit.render(&page)
}

pub(crate) async fn refresh(visit: &Visit) -> Outcome {
    let (fields, file) = (
        EditorFields::entered(&visit.form),
        uploaded_file(visit).await?,
    );
    visit.render(&EditorPage::read(visit, fields, file).await?)
}

pub(crate) async fn submit(visit: &Visit) -> Outcome {
    let (form, file) = (&visit.form, chosen_file(visit).await?);
    let fields = EditorFields::entered(form);
    if fields.needs_file && file.is_none() {
        return Err(Failure::field("file", visit.translate("Choose a file.")));
    }
    let components = fields.components(file.as_ref());
    let outcome = if form.has("exists") {
        let edit = ChannelTemplateEdit::fields()
            .instance(form.optional("instance"))
            .name(form.optional("name"))
            .language(form.optional("language"))
            .category(form.optional("category"))
            .components(&components)
            .stop_buttons(fields.stop_buttons())
            .examples(&fields.examples);
        super::command(visit, EditChannelTemplate::call(edit), "submit").await
    } else {
        let template = NewChannelTemplate::fields()
            .instance(form.optional("instance"))
            .name(form.optional("name"))
            .language(form.optional("language"))
            .category(form.optional("category"))
            .components(&components)
            .stop_buttons(fields.stop_buttons())
            .examples(&fields.examples);
        super::command(visit, CreateChannelTemplate::call(template), "submit").await
    };
    outcome.map_err(|failure| fields.place_errors(&components, failure))
}

impl<'a> EditorPage<'a> {
    async fn read(
        visit: &'a Visit,
        fields: EditorFields,
        file: Option<Media>,
    ) -> Result<Self, Failure> {
        let account = visit.get(GetAccount::call()).await?;
        let declared = visit.get(ListStopButtons::call()).await?;
        Ok(Self {
            visit,
            existing: None,
            original: None,
            fields,
            file,
            account,
            declared,
        })
    }

    /// Says whether a tap opts out, which a plain quick reply can do, too.
    fn effect(&self, button: &Button) -> &'static str {
        let (visit, label) = (self.visit, &button.label);
        let name = name_for_meta(visit.form.text("name").trim());
        let is_this =
            |stop: &DeclaredStopButton| stop.name == name && is_same_label(&stop.label, label);
        let is_declared = self.declared.iter().any(is_this);
        match button.kind {
            ButtonKind::Link | ButtonKind::Call => "",
            ButtonKind::OptOut => visit.translate("Tapping this button opts the person out."),
            ButtonKind::Reply if label.is_empty() => "",
            ButtonKind::Reply if is_declared => {
                visit.translate("Tapping this button still opts the person out. Change this under “Opt-out buttons”.")
            }
            ButtonKind::Reply if self.account.is_stop_label(label) => {
                visit.translate("Tapping this button opts the person out, because its text is a stop word.")
            }
            ButtonKind::Reply => visit.translate("Tapping this button does not opt the person out."),
        }
    }

    fn preview(&self) -> Preview {
        let mut preview = Preview::of_template(&self.fields.components(self.file.as_ref()));
        for (name, value) in &self.fields.examples {
            preview.fill(name, value);
        }
        if let Some(file) = &self.file {
            preview.attach(file);
        }
        preview
    }
}
