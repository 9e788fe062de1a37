use super::*;

fn read(fields: &[&str]) -> Filter {
    Filter::read(&Form::parse(fields.join("&").as_bytes()))
}

#[test]
fn conditions_become_rules_and_come_back_unchanged() {
    let only = [
        "A=x, y",
        "A=z",
        "A=",
        "B!=x",
        "B!=",
        "C>=2026-12-01",
        "D<9.5",
        "E=*",
        "wrong",
    ];

    let filter = read(&[&format!("only={}", only.join("&only="))]);

    let codes = Vec::from_iter(filter.rules.iter().map(|rule| rule.comparison.code));
    assert_eq!(
        codes,
        [
            "one_of",
            "empty",
            "not",
            "not_empty",
            "since",
            "less",
            "any"
        ]
    );
    assert_eq!(filter.only(), only);
}

#[test]
fn ambiguous_number_has_its_own_error() {
    let fault = |number: &str| {
        let value = format!("filter.0.number.Spent={number}");
        let filter = read(&["filter.0.column=Spent", "filter.0.comparison=less", &value]);
        filter.rules[0].fault().map(|cause| cause.code)
    };

    assert_eq!(fault("2,500").as_deref(), Some("bound_unreadable"));
    assert_eq!(fault("2500"), None);
}

#[test]
fn rule_takes_only_the_values_of_its_column() {
    let filter = read(&[
        "filter.3.column=City",
        "filter.3.value.Country=Oman",
        "filter.3.value.City=Jeddah",
        "filter.3.others.City=Abha%0D%0A%0AHail",
        "filter.4.column=",
    ]);

    assert_eq!(filter.only(), ["City=Jeddah", "City=Abha", "City=Hail"]);
}
