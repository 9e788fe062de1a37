//! The answers to a Flow (a form in WhatsApp), which the API gives as a JSON object in a text.

use serde_json::{Map, Value};

/// The sender's own reference, which WhatsApp returns beside the answers.
const TOKEN: &str = "flow_token";

/// Returns a line for each answer, if a received message is a submitted Flow. Returns any other
/// text unchanged.
pub(crate) fn readable(kind: &str, text: &str) -> String {
    let answers = (kind == "interactive").then(|| serde_json::from_str(text).ok());
    let Some(Value::Object(mut answers)) = answers.flatten() else {
        return text.to_owned();
    };
    // A Flow that sends its answers to the sender's server returns only the token.
    if answers.len() > 1 {
        answers.remove(TOKEN);
    }
    named(&answers).join("\n")
}

fn named(answers: &Map<String, Value>) -> Vec<String> {
    let line = |(name, value): (&String, &Value)| format!("{name}: {}", shown(value));
    answers.iter().map(line).collect()
}

fn shown(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(shown)).join(", "),
        Value::Object(parts) => format!("({})", named(parts).join(", ")),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORM: &str = r#"{"days":["Mon","Tue"],"flow_token":"t7","guests":2,"name":"Sara"}"#;

    #[test]
    fn each_answer_has_a_line() {
        let expected = "days: Mon, Tue\nguests: 2\nname: Sara";
        assert_eq!(readable("interactive", FORM), expected);
    }

    #[test]
    fn typed_json_and_button_labels_stay_unchanged() {
        assert_eq!(readable("text", FORM), FORM);
        assert_eq!(readable("interactive", "42"), "42");
    }
}
