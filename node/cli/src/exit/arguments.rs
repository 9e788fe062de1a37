//! Names the argument of a command where the node's error names the field of a request.

use clap::{Arg, Command};
use zajil_model::problem;

use crate::client::RequestError;

/// Fields, with all their parts, whose option has another name.
const OPTIONS: [(&str, &str); 8] = [
    ("X-Account", "account"),
    ("account_id", "account"),
    ("rate_limit", "limit"),
    ("channel_template.name", "template"),
    ("template_id", "template"),
    ("audience.batches", "from-campaign"),
    ("exclude.batches", "exclude-campaign"),
    ("sending_hours.windows", "hours"),
];

/// Objects whose other fields each have an option of their own name.
const OBJECTS: [&str; 2] = ["channel_template.", "sending_hours."];

/// Like [`super::describe`], but says `--number` instead of "The instances.0 field". A field that
/// `command` has no argument for keeps its name.
pub fn describe_for(error: &anyhow::Error, command: &Command) -> String {
    let mut text = super::describe(error);
    let refusal = error.downcast_ref().and_then(RequestError::refusal);
    let errors = refusal.and_then(|refusal| refusal.failure.errors.as_ref());
    for path in errors.into_iter().flat_map(|errors| errors.keys()) {
        if let Some(argument) = argument_for(path, command) {
            text = renamed(&text, path, &argument);
        }
    }
    text
}

/// A sentence either begins with its field, or has the path of the field before it.
fn renamed(text: &str, path: &str, argument: &str) -> String {
    let rule = problem::quoted("");
    let beginnings = [rule.clone().in_field(path), rule.in_raw_field(path)];
    let text = text.replacen(&format!("{path}: "), &format!("{argument}: "), 1);
    beginnings.iter().fold(text, |text, beginning| {
        text.replace(&beginning.to_string(), &format!("{argument} "))
    })
}

fn argument_for(path: &str, command: &Command) -> Option<String> {
    let has = |long: &str| {
        let mut arguments = command.get_arguments();
        arguments.any(|each| each.get_long() == Some(long))
    };
    // Only the whole object is `--template`. Its parts have options of their own.
    if path == "channel_template" && has("template") {
        return Some("--template".to_owned());
    }
    let listed = OPTIONS
        .into_iter()
        .find(|&(field, long)| is_within(path, field) && has(long));
    if let Some((_, long)) = listed {
        return Some(format!("--{long}"));
    }
    let inner = OBJECTS.into_iter().find_map(|each| path.strip_prefix(each));
    let path = inner.unwrap_or(path);
    match path.strip_prefix("parameters.") {
        Some(key) => has("parameter").then(|| format!("--parameter {key}")),
        None => argument_named_like(path, command),
    }
}

fn is_within(path: &str, field: &str) -> bool {
    path.strip_prefix(field)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn argument_named_like(path: &str, command: &Command) -> Option<String> {
    let field = match path.rsplit_once('.') {
        Some((list, index)) if index.parse::<usize>().is_ok() => list,
        _ => path,
    };
    // An option that can be repeated is named after one item of its list. The name of a number is
    // only `name` in the commands for numbers. In a command that takes no name, `name` is that of
    // the template.
    let names = [
        field,
        field.trim_end_matches('s'),
        field.trim_start_matches("instance_"),
        if field == "name" { "template" } else { field },
    ];
    // Global options choose the node. Their `--url` is not that of a webhook.
    let own = || command.get_arguments().filter(|each| !each.is_global_set());
    let found = names
        .iter()
        .find_map(|name| own().find(|each| sets(each, name)))?;
    Some(match found.get_long() {
        Some(long) => format!("--{long}"),
        None => format!("<{}>", found.get_value_names()?.first()?),
    })
}

fn sets(argument: &Arg, field: &str) -> bool {
    let long = field.replace('_', "-");
    argument.get_id().as_str() == field || argument.get_long() == Some(long.as_str())
}

#[cfg(test)]
mod tests {
    use zajil_contract::words::ErrorCode;

    use super::*;

    fn command() -> Command {
        Command::new("send").args([
            Arg::new("instance").long("number"),
            Arg::new("start").long("start-at"),
            Arg::new("name").value_name("NAME"),
            Arg::new("url").long("url").global(true),
        ])
    }

    #[test]
    fn field_is_named_by_the_argument_that_sets_it() {
        let argument = |path| argument_for(path, &command());

        assert_eq!(argument("instances.0").as_deref(), Some("--number"));
        assert_eq!(argument("start_at").as_deref(), Some("--start-at"));
        assert_eq!(argument("instance_name").as_deref(), Some("<NAME>"));
        assert_eq!(argument("url"), None);
        assert_eq!(argument("messages.3.name"), None);
    }

    #[test]
    fn nested_field_is_named_by_its_option() {
        let longs = [
            "template",
            "language",
            "parameter",
            "from-campaign",
            "hours",
            "time-zone",
        ];
        let message = Command::new("send").args(longs.map(|long| Arg::new(long).long(long)));
        let campaign = message.clone().arg(Arg::new("name").long("name"));

        for (path, option) in [
            ("name", "--name"),
            ("template_id", "--template"),
            ("channel_template", "--template"),
            ("channel_template.name", "--template"),
            ("channel_template.language", "--language"),
            ("channel_template.parameters", "--parameter"),
            ("channel_template.parameters.2", "--parameter 2"),
            ("audience.batches.0.batch_id", "--from-campaign"),
            ("sending_hours.windows.0.from", "--hours"),
            ("sending_hours.time_zone", "--time-zone"),
        ] {
            assert_eq!(argument_for(path, &campaign).as_deref(), Some(option));
        }
        assert_eq!(
            argument_for("name", &message).as_deref(),
            Some("--template")
        );
        assert_eq!(argument_for("exclude.batches.0", &campaign), None);
    }

    #[test]
    fn argument_replaces_the_beginning_of_a_sentence() {
        let sentence = problem::required().in_field("start_at").to_string();

        let text = renamed(&sentence, "start_at", "--start-at");

        assert_eq!(text, format!("--start-at {}", problem::required()));
    }

    #[test]
    fn argument_replaces_the_path_before_a_sentence() {
        let error = RequestError::sample(422, ErrorCode::Validation, None);

        let text = describe_for(&anyhow::Error::from(error), &command());

        assert_eq!(text, "--number: It is unknown. (validation)");
    }
}
