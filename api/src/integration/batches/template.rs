//! Channel template (a message template that WhatsApp approved) of a batch or bulk request.

use std::sync::Arc;

use zajil_actors::batch::{BatchText, ChosenTemplate};
use zajil_model::channel_template::{TemplateSlots, check_value};
use zajil_model::instance::Instance;
use zajil_model::template::Template;

use crate::error::ApiError;
use crate::integration::sends::template::find as find_one;
use crate::integration::sends::values::Parameters;
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::typed::request_body;

/// Start of the template's field names in errors.
const PATH_PREFIX: &str = "channel_template.";

request_body! {
    /// A template that WhatsApp approved, for all messages of the request.
    #[derive(utoipa::ToSchema)]
    pub(crate) struct BatchTemplate {
        /// Name of the template.
        #[schema(example = "order_update")]
        name: String,
        /// Language of the template. May be left out if the template has only one.
        #[schema(example = "en_US")]
        language: Option<String>,
        /// Values by the names of the template variables. `{{column}}` inserts the value of a
        /// column. A variable without a value here takes the column of its own name.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        parameters: Option<Parameters>,
    }
}

/// Finds the template, and checks the parameters. The template must be the same in all instances,
/// because any instance may send any row.
pub(crate) async fn find(
    api: &ApiState,
    instances: &[Arc<Instance>],
    chosen: BatchTemplate,
    report: &mut ValidationReport,
) -> Result<Option<BatchText>, ApiError> {
    let mut common = None;
    for instance in instances {
        let name = (chosen.name.as_str(), chosen.language.as_deref());
        let Some(template) = find_one(api, instance, name, PATH_PREFIX, report).await? else {
            return Ok(None);
        };
        let slots = TemplateSlots::of(&template);
        let (first, first_slots) = common.get_or_insert_with(|| (template.clone(), slots.clone()));
        if (&slots, &template.language, template.category)
            != (first_slots, &first.language, first.category)
        {
            let message = format!(
                "differs between the instances: {} has another one.",
                instance.name
            );
            report.add_error(format_args!("{PATH_PREFIX}name"), message);
            return Ok(None);
        }
    }
    let Some((template, slots)) = common else {
        return Ok(None);
    };
    if let Some(part) = slots.unsupported_part() {
        let error = format!(
            "names a template with {part}. Only single messages can have it: use components in \
             /messages/send-template."
        );
        report.add_error(format_args!("{PATH_PREFIX}name"), error);
        return Ok(None);
    }
    let parameters = chosen.parameters.unwrap_or_default().0;
    for (name, text) in &parameters {
        let path = format!("{PATH_PREFIX}parameters.{name}");
        if !slots.names().any(|slot| slot == name) {
            report.add_ignored(path);
        } else if let Err(error) = Template::strict(text) {
            report.add_error(path, format!("is not valid: {error}."));
        } else if let Err(error) = check_value(text) {
            // Refuse the request now. Otherwise, the channel would refuse every message.
            report.add_error(path, error);
        }
    }
    Ok(Some(BatchText {
        channel_template: Some(Box::new(ChosenTemplate {
            template,
            parameters,
        })),
        ..BatchText::default()
    }))
}
