//! Checks template messages against the limits of Meta's Cloud API.
//!
//! An API request contains the values either in `parameters` or, in Meta's own format, in
//! `components`. Errors always name a value by its key in `parameters`.

use zajil_model::channel_templates::check_value;
use zajil_model::message::TemplateMessage;
use zajil_model::message::limits::FieldErrors;
use zajil_model::problem::{self, Problem};

use super::at_most;
use crate::json::{Scalar, meta_objects};
use crate::payload;

const MAX_NAME: usize = 512;

/// Maximum length of the text that a button copies.
const MAX_CODE: usize = 20;

const MAX_LATITUDE: f64 = 90.0;
const MAX_LONGITUDE: f64 = 180.0;

meta_objects! {
    struct Component<'a> {
        #[serde(rename = "type")]
        kind: Scalar<'a>,
        index: Scalar<'a>,
        parameters: Vec<Parameter<'a>>,
    }

    /// A parameter. The field with its value is named after its type.
    struct Parameter<'a> {
        #[serde(rename = "type")]
        kind: Scalar<'a>,
        parameter_name: Scalar<'a>,
        text: Scalar<'a>,
        coupon_code: Scalar<'a>,
        location: Option<Place<'a>>,
    }

    struct Place<'a> {
        latitude: Scalar<'a>,
        longitude: Scalar<'a>,
    }
}

pub(super) fn check(faults: &mut FieldErrors, template: &TemplateMessage) {
    at_most(faults, "name", &template.name, MAX_NAME);
    let Some(json) = template.components.as_deref() else {
        return;
    };
    if payload::components(json).is_none() {
        return faults.add("components", problem::components_not_array());
    }
    // Components of an unknown form are not checked here. Meta accepts or refuses them.
    let components: Vec<Component<'_>> = serde_json::from_str(json).unwrap_or_default();
    for component in &components {
        for (position, parameter) in component.parameters.iter().enumerate() {
            if let Some((part, error)) = parameter.fault() {
                let field = format!("parameters.{}{part}", component.key(position, parameter));
                faults.add(&field, error);
            }
        }
    }
}

impl Component<'_> {
    /// Returns the key of a value in `parameters`.
    fn key(&self, position: usize, parameter: &Parameter<'_>) -> String {
        match self.kind.text().to_ascii_lowercase().as_str() {
            "body" => {
                let name = parameter.parameter_name.get();
                name.map_or_else(|| (position + 1).to_string(), str::to_owned)
            }
            "button" => format!("button.{}", self.index.text()),
            other => other.to_owned(),
        }
    }
}

impl Parameter<'_> {
    /// Returns the error of the value, and the part of the value with the error, such as
    /// `.latitude`.
    fn fault(&self) -> Option<(&'static str, Problem)> {
        if let Err(error) = check_value(self.text.text()) {
            return Some(("", error));
        }
        if self.kind.text().eq_ignore_ascii_case("text") && self.text.text().trim().is_empty() {
            return Some(("", problem::empty()));
        }
        if self.coupon_code.text().chars().count() > MAX_CODE {
            return Some(("", problem::too_long(MAX_CODE)));
        }
        let place = self.location.as_ref()?;
        for (part, value, max) in [
            (".latitude", &place.latitude, MAX_LATITUDE),
            (".longitude", &place.longitude, MAX_LONGITUDE),
        ] {
            let degrees = value.number::<f64>();
            if degrees.is_none_or(|degrees| degrees.is_nan() || degrees.abs() > max) {
                return Some((part, problem::not_degrees(-max, max)));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::problem::code;

    use super::*;

    fn faults(components: &str) -> Vec<Problem> {
        let mut faults = FieldErrors::default();
        let template = TemplateMessage {
            name: "offer".into(),
            language: "ar".into(),
            components: Some(components.into()),
            header: None,
            raw: None,
        };
        check(&mut faults, &template);
        faults.into_vec()
    }

    fn fields(components: &str) -> Vec<String> {
        let faults = faults(components).into_iter();
        faults
            .map(|problem| problem.field().unwrap().to_owned())
            .collect()
    }

    #[test]
    fn parameters_must_be_an_array() {
        assert_eq!(fields("[{\"type\": \"body\"}]"), [""; 0]);
        for wrong in ["", "{}", "[{", "[] []"] {
            assert_eq!(fields(wrong), ["components"], "{wrong}");
        }
    }

    #[test]
    fn value_with_a_line_break_is_refused_by_its_name() {
        let components = r#"[
            {"type": "header", "parameters": [{"type": "text", "text": "a\tb"}]},
            {"type": "body", "parameters": [
                {"type": "text", "text": "Sara"},
                {"type": "text", "text": "Olaya St\nRiyadh"},
                {"type": "text", "parameter_name": "city", "text": "a     b"}
            ]},
            {"type": "button", "index": "1", "parameters": [{"type": "text", "text": "\r"}]}
        ]"#;

        let faults = faults(components);

        let fields: Vec<&str> = faults
            .iter()
            .map(|problem| problem.field().unwrap())
            .collect();
        let names = ["header", "2", "city", "button.1"];
        assert_eq!(fields, names.map(|name| format!("parameters.{name}")));
        assert_eq!(faults[1].code(), code::LINE_BREAKS);
    }

    #[test]
    fn empty_text_is_refused() {
        let components = r#"[{"type": "body", "parameters": [{"type": "text", "text": ""}]}]"#;

        assert_eq!(fields(components), ["parameters.1"]);
    }

    #[test]
    fn codes_and_coordinates_have_limits() {
        let code = |code: &str| {
            let parameter = format!(r#"{{"type": "coupon_code", "coupon_code": "{code}"}}"#);
            fields(&format!(
                r#"[{{"type": "button", "index": 0, "parameters": [{parameter}]}}]"#
            ))
        };
        assert_eq!(code(&"7".repeat(MAX_CODE)), [""; 0]);
        assert_eq!(code(&"7".repeat(MAX_CODE + 1)), ["parameters.button.0"]);

        let place = |latitude: &str, longitude: &str| {
            let place = format!(r#"{{"latitude": "{latitude}", "longitude": "{longitude}"}}"#);
            fields(&format!(
                r#"[{{"type": "header", "parameters": [{{"location": {place}}}]}}]"#
            ))
        };
        assert_eq!(place("24.7136", "-180"), [""; 0]);
        assert_eq!(place("24,7136", "46.7"), ["parameters.header.latitude"]);
        assert_eq!(place("24.7136", "190"), ["parameters.header.longitude"]);
    }

    #[test]
    fn unknown_forms_are_left_to_the_channel() {
        let carousel = r#"[{"type": "carousel", "cards": [{"card_index": 0}], "parameters": {}}]"#;
        assert_eq!(fields(carousel), [""; 0]);
    }
}
