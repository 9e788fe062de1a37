//! Sample messages of a preview, as their recipients would read them.

use zajil_actors::batch::ChosenTemplate;
use zajil_contract::batches::Sample;
use zajil_model::channel_template::{Component, TemplateComponents};
use zajil_model::message::{Message, Payload, TemplateMessage};
use zajil_model::template::Template;

/// `template` is the approved template, if the batch sends one.
pub(super) fn show_sample(
    row: u64,
    message: &Message,
    template: Option<&ChosenTemplate>,
) -> Sample {
    let text = match (&message.payload, template) {
        (Payload::Template(values), Some(chosen)) => filled(&chosen.template.components, values),
        (payload, _) => payload.headline().to_owned(),
    };
    Sample {
        row,
        recipient: message.recipient.to_string(),
        text,
    }
}

/// Fills the texts of an approved template with the values of a message. Each part of the template
/// becomes a paragraph.
fn filled(template: &str, message: &TemplateMessage) -> String {
    let given = TemplateComponents::parse(message.components.as_deref().unwrap_or_default());
    let template = TemplateComponents::parse(template);
    let texts = template
        .iter()
        .filter(|part| !part.text().is_empty())
        .map(|part| {
            let own = given.iter().filter(|values| values.kind() == part.kind());
            fill(
                part.text(),
                &Vec::from_iter(own.flat_map(Component::parameters)),
            )
        });
    texts.collect::<Vec<_>>().join("\n\n")
}

fn fill(text: &str, values: &[(String, &str)]) -> String {
    let names: Vec<&str> = values.iter().map(|(name, _)| name.as_str()).collect();
    let value = |at: usize| values.get(at).map(|(_, value)| *value);
    let template = Template::parse(text).bind(&names).ok();
    let filled = template.and_then(|template| template.render(value).ok());
    filled.unwrap_or_else(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_shows_values_in_its_text() {
        let template = r#"[{"type":"HEADER","format":"TEXT","text":"Sale"},
            {"type":"BODY","text":"Hi {{1}}, {{2}} off"},{"type":"BUTTONS","buttons":[]}]"#;
        let values = r#"[{"type":"body","parameters":[{"type":"text","text":"Sara {{2}}"},
            {"type":"text","text":"20 %"}]}]"#;
        let message = TemplateMessage {
            name: "sale".into(),
            language: "en".into(),
            components: Some(values.into()),
            header: None,
            raw: None,
        };

        assert_eq!(
            filled(template, &message),
            "Sale\n\nHi Sara {{2}}, 20 % off"
        );
    }
}
