//! Which quick replies of an existing template opt out. A change needs no review at Meta.

use askama::Template;
use zajil_client::Client;
use zajil_contract::accounts::{AccountSettings, GetAccount};
use zajil_contract::channel_templates::{
    DeclareStopButton, ListedChannelTemplate, NamedStopButton, NewStopButton, RemoveStopButton,
    TemplateComponents,
};

use crate::failure::Outcome;
use crate::view::field::Field;
use crate::view::notice::Notice;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "templates/stop_buttons.html")]
struct ButtonsPage<'a> {
    visit: &'a Visit,
    template: ListedChannelTemplate,
    account: AccountSettings,
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let template = super::chosen(visit).await?;
    let account = visit.get(GetAccount::call()).await?;
    visit.render(&ButtonsPage {
        visit,
        template,
        account,
    })
}

/// Makes a call for each button, so the form has no idempotency key.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let (api, template) = (visit.api(), super::chosen(visit).await?);
    let mut warnings = Vec::new();
    for label in quick_replies(&template.components) {
        let before = declared_scope(&template, &label);
        match visit.form.text(&format!("scope.{label}")) {
            "none" if !before.is_empty() => {
                let button = NamedStopButton::fields().name(&template.name).label(label);
                api.get(RemoveStopButton::call(button)).await?;
            }
            // An unchanged declaration is repeated, which completes the search for earlier taps.
            scope if !["", "none"].contains(&scope) => {
                let button = NewStopButton::fields().instance(template.instance.id);
                let button = button.name(&template.name).label(label).scope(scope);
                warnings.extend(api.call(DeclareStopButton::call(button)).await?.causes);
            }
            _ => {}
        }
    }
    let next = super::list_of_number(visit);
    Notice::of_warnings(visit, warnings, "change", &next).answer()
}

/// Empty if the button is not declared.
pub(super) fn declared_scope<'t>(template: &'t ListedChannelTemplate, label: &str) -> &'t str {
    let mut stops = template.stop_buttons.iter().flatten();
    let declared = stops.find(|stop| stop.declared && stop.label == label);
    declared.map_or("", |stop| stop.scope.as_str())
}

/// Returns the labels of the quick replies in alphabetical order.
pub(super) fn quick_replies(components: &TemplateComponents) -> Vec<String> {
    let mut labels = components.quick_replies();
    labels.sort();
    labels
}

impl ButtonsPage<'_> {
    /// Only an admin may remove a declaration.
    fn field(&self, label: &str) -> Field {
        let (visit, scope) = (self.visit, declared_scope(&self.template, label));
        let field = visit.field(format!("scope.{label}"), label).value(scope);
        let field = if !scope.is_empty() && !visit.is_admin() {
            field
        } else if self.account.is_stop_label(label) {
            field.option("none", visit.translate("Opts out (text is a stop word)"))
        } else {
            field.option("none", visit.translate("Does not opt out"))
        };
        field.words(visit, "stops", &["marketing", "all"])
    }
}
