//! Parses the rules of `--auto-pause`.

use serde_json::{Map, Value, json};

/// Reads rules such as `failed=25%,limited=50%,opt-out=2%,restriction`.
pub(super) fn parse(text: &str) -> Result<Map<String, Value>, String> {
    let wrong = || "must be rules such as failed=25%,limited=50%,opt-out=2%,restriction".to_owned();
    let rule = |rule: &str| {
        let (name, percent) = match rule.trim().split_once('=') {
            None if rule.trim() == "restriction" => return Some(("on_restriction", json!(true))),
            pair => pair?,
        };
        let field = match name.trim() {
            "failed" => "failed_percent",
            "limited" => "limited_percent",
            "opt-out" => "opt_out_percent",
            _ => return None,
        };
        let percent: f64 = percent.trim().trim_end_matches('%').parse().ok()?;
        percent.is_finite().then(|| (field, json!(percent)))
    };
    let rules = text.split(',').map(rule);
    let rules = rules.map(|rule| rule.map(|(field, value)| (field.to_owned(), value)));
    rules.collect::<Option<_>>().ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_become_the_fields_of_the_api() {
        let rules = parse("failed=25%, opt-out=0.5,restriction").map(Value::Object);

        let fields =
            json!({"failed_percent": 25.0, "opt_out_percent": 0.5, "on_restriction": true});
        assert_eq!(rules, Ok(fields));
        for wrong in ["", "faild=25", "failed", "failed=NaN", "restriction=1"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
