//! Checks a template message against the definition of its template.

use serde_json::Value;

use crate::graph::ApiError;
use crate::templates::{Template, Templates};

/// Maximum lengths of texts whose variables are filled.
const MAX_LENGTHS: [(&str, usize); 2] = [("header", 60), ("body", 1_024)];

/// Finds the template and checks the parameters.
pub(super) fn check(templates: &Templates, content: &Value) -> Result<Template, ApiError> {
    let name = content["name"].as_str().unwrap_or_default();
    let language = content["language"]["code"].as_str().unwrap_or_default();
    let template = templates.find(name, language).ok_or_else(|| {
        let details = format!("template name ({name}) does not exist in {language}");
        ApiError::with_details(132_001, details)
    })?;
    match template.text("status") {
        "APPROVED" => {}
        "PAUSED" => return Err(ApiError::new(132_015)),
        "DISABLED" => return Err(ApiError::new(132_016)),
        _ => return Err(ApiError::new(132_001)),
    }
    header(template, content)?;
    body(template, content)?;
    buttons(template, content)?;
    if template.component("CAROUSEL").is_some() && component(content, "carousel").is_none() {
        let details = "carousel: the cards are missing";
        return Err(ApiError::with_details(132_012, details));
    }
    for (kind, max) in MAX_LENGTHS {
        let sent = parameters(component(content, kind));
        texts(sent)?;
        let part = template.component(&kind.to_uppercase());
        if part.is_some_and(|part| filled(part, sent).chars().count() > max) {
            let details = format!("{kind}: the filled text has more than {max} characters");
            return Err(ApiError::with_details(132_005, details));
        }
    }
    Ok(template.clone())
}

pub(super) fn header_parameter(content: &Value) -> Option<&Value> {
    parameters(component(content, "header")).first()
}

fn filled(part: &Value, sent: &[Value]) -> String {
    let mut text = part["text"].as_str().unwrap_or_default().to_owned();
    for (position, parameter) in (1_usize..).zip(sent) {
        let name = parameter["parameter_name"].as_str();
        let name = name.map_or_else(|| position.to_string(), str::to_owned);
        let value = parameter["text"].as_str().unwrap_or_default();
        text = text.replace(&format!("{{{{{name}}}}}"), value);
    }
    text
}

fn texts(parameters: &[Value]) -> Result<(), ApiError> {
    let mut texts = parameters
        .iter()
        .filter_map(|parameter| parameter["text"].as_str());
    if texts.any(|text| text.contains(['\n', '\r', '\t']) || text.contains("     ")) {
        let details = "Param text cannot have new-line/tab characters or more than 4 consecutive \
                       spaces";
        return Err(ApiError::with_details(132_018, details));
    }
    Ok(())
}

fn header(template: &Template, content: &Value) -> Result<(), ApiError> {
    let Some(header) = template.component("HEADER") else {
        return Ok(());
    };
    let sent = parameters(component(content, "header"));
    let format = header["format"].as_str().unwrap_or("TEXT");
    if format == "TEXT" {
        return count("header", &variables(header), sent);
    }
    let received = sent
        .first()
        .and_then(|parameter| parameter["type"].as_str());
    let received = received.unwrap_or("unknown").to_uppercase();
    if received != format {
        let details = format!("header: Format mismatch, expected {format}, received {received}");
        return Err(ApiError::with_details(132_012, details));
    }
    Ok(())
}

fn body(template: &Template, content: &Value) -> Result<(), ApiError> {
    let sent = parameters(component(content, "body"));
    let expected = template.component("BODY").map(variables);
    let expected = expected.unwrap_or_default();
    count("body", &expected, sent)?;
    if let Some(empty) = sent.iter().position(|parameter| !has_text(parameter)) {
        let details = format!("body: parameter {} has no text", empty + 1);
        return Err(ApiError::with_details(100, details));
    }
    if template.text("parameter_format") == "NAMED" {
        let is_missing = |name: &&str| {
            !sent
                .iter()
                .any(|parameter| parameter["parameter_name"] == **name)
        };
        if let Some(name) = expected.iter().find(|name| is_missing(name)) {
            let details = format!("Parameter name is missing for the parameter '{{{{{name}}}}}'");
            return Err(ApiError::with_details(100, details));
        }
    }
    Ok(())
}

/// Checks the parameters of buttons. Only two kinds of buttons require a parameter: those that open
/// a URL with a variable, and those that copy a code.
fn buttons(template: &Template, content: &Value) -> Result<(), ApiError> {
    let buttons = template.component("BUTTONS").map(|part| &part["buttons"]);
    let buttons = buttons.and_then(Value::as_array).map(Vec::as_slice);
    for (position, button) in buttons.unwrap_or_default().iter().enumerate() {
        let variable = button["url"].as_str().is_some_and(|url| url.contains("{{"));
        let index = position.to_string();
        // Meta accepts the index as a number and as a string.
        let is_for_button = |part: &&Value| {
            part["type"] == "button" && (part["index"] == position || part["index"] == index)
        };
        let sent = components(content).iter().find(is_for_button);
        let value = parameters(sent).first();
        let (kind, is_filled) = if button["type"] == "COPY_CODE" {
            let code = value.and_then(|value| value["coupon_code"].as_str());
            ("CopyCode", code.is_some_and(|code| !code.is_empty()))
        } else {
            ("Url", !variable || value.is_some_and(has_text))
        };
        if !is_filled {
            let details =
                format!("buttons: Button at index {position} of type {kind} requires a parameter");
            return Err(ApiError::with_details(131_008, details));
        }
        let end = value.and_then(|value| value["text"].as_str());
        let is_url = |end: &str| {
            end.bytes()
                .all(|byte| byte.is_ascii_graphic() && !b":|".contains(&byte))
        };
        if template.category() != "authentication" && !end.is_none_or(is_url) {
            let details = format!("buttons: Button at index {position} has an invalid URL");
            return Err(ApiError::with_details(100, details));
        }
    }
    Ok(())
}

fn count(part: &str, expected: &[&str], sent: &[Value]) -> Result<(), ApiError> {
    if expected.len() == sent.len() {
        return Ok(());
    }
    let details = format!(
        "{part}: number of localizable_params ({}) does not match the expected number of params ({})",
        sent.len(),
        expected.len()
    );
    Err(ApiError::with_details(132_000, details))
}

fn has_text(parameter: &Value) -> bool {
    // Only parameters of the type `text` can be empty. Currencies and dates always have a text.
    parameter["type"] != "text"
        || parameter["text"]
            .as_str()
            .is_some_and(|text| !text.is_empty())
}

fn components(content: &Value) -> &[Value] {
    let components = content["components"].as_array();
    components.map_or_default(Vec::as_slice)
}

fn component<'a>(content: &'a Value, kind: &str) -> Option<&'a Value> {
    components(content).iter().find(|part| {
        part["type"]
            .as_str()
            .is_some_and(|name| name.eq_ignore_ascii_case(kind))
    })
}

fn parameters(component: Option<&Value>) -> &[Value] {
    let parameters = component.and_then(|part| part["parameters"].as_array());
    parameters.map_or_default(Vec::as_slice)
}

/// Returns the distinct names between double braces.
fn variables(component: &Value) -> Vec<&str> {
    let text = component["text"].as_str().unwrap_or_default();
    let mut names = Vec::new();
    for part in text.split("{{").skip(1) {
        if let Some((name, _)) = part.split_once("}}")
            && !names.contains(&name)
        {
            names.push(name);
        }
    }
    names
}
