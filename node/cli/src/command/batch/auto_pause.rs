//! Parses the rules of `--auto-pause`.

use zajil_contract::batches::AutoPauseRules;

/// Reads rules such as `failed=25%,limited=50%,opt-out=2%,restriction`.
pub(super) fn parse(text: &str) -> Result<AutoPauseRules, String> {
    let rules = text
        .split(',')
        .try_fold(AutoPauseRules::default(), with_rule);
    rules.ok_or_else(|| {
        "must be rules such as failed=25%,limited=50%,opt-out=2%,restriction".to_owned()
    })
}

fn with_rule(mut rules: AutoPauseRules, rule: &str) -> Option<AutoPauseRules> {
    if rule.trim() == "restriction" {
        rules.on_restriction = true;
        return Some(rules);
    }
    let (name, percent) = rule.split_once('=')?;
    let percent: f64 = percent.trim().trim_end_matches('%').parse().ok()?;
    match name.trim() {
        "failed" => rules.failed_percent = Some(percent),
        "limited" => rules.limited_percent = Some(percent),
        "opt-out" => rules.opt_out_percent = Some(percent),
        _ => return None,
    }
    percent.is_finite().then_some(rules)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_become_the_fields_of_the_api() {
        let rules = parse("failed=25%, opt-out=0.5,restriction").unwrap();

        let percents = [
            rules.failed_percent,
            rules.limited_percent,
            rules.opt_out_percent,
        ];
        assert_eq!(percents, [Some(25.0), None, Some(0.5)]);
        assert!(rules.on_restriction);
        for wrong in ["", "faild=25", "failed", "failed=NaN", "restriction=1"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
