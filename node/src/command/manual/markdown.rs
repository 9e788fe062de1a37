//! Writes the help of all commands as one page, `docs/reference/commands.md`.

use clap::{Arg, Command};

const WIDTH: usize = 100;

const INTRODUCTION: &str = "\
# Commands

This page lists every command of `zajil` with its options. `zajil COMMAND --help` prints the same
text. [The command line](../CLI.md) explains how to select a node and how to use commands in scripts.

```sh
zajil message send --number my-instance +966501234567 \"Hello\"
```

The page is generated from the program, so do not edit it. After you change a help text, renew the
page with this command:

```text
cargo zajil manual --markdown > docs/reference/commands.md
```
";

pub(super) fn page(root: &Command) -> String {
    let mut page = Vec::from_iter(INTRODUCTION.trim_end().split("\n\n").map(paragraph));
    let links = visible(root).map(|command| {
        let (name, about) = (command.get_name(), command.get_about());
        let about = about.map_or_default(ToString::to_string);
        item(&format!("[`{name}`](#zajil-{name})"), &about)
    });
    page.push(lines(links));
    page.push("## Common options".to_owned());
    page.push("Every command accepts these options:".to_owned());
    page.push(lines(root.get_arguments().map(argument)));
    page.push(wrapped(
        "Commands that call a node also accept the following options. `--key` is only for commands \
         that [an API key may use](../CLI.md#select-a-node).",
        "",
    ));
    let message = root.find_subcommand("message");
    let common = message.into_iter().flat_map(Command::get_arguments);
    page.push(lines(common.map(argument)));
    for command in visible(root) {
        describe(command, "zajil", &mut page);
    }
    page.join("\n\n") + "\n"
}

fn visible(parent: &Command) -> impl Iterator<Item = &Command> {
    parent
        .get_subcommands()
        .filter(|command| !command.is_hide_set())
}

/// Adds the paragraphs of a command and of its subcommands.
fn describe(command: &Command, parent: &str, page: &mut Vec<String>) {
    let name = format!("{parent} {}", command.get_name());
    let level = if parent == "zajil" { "##" } else { "###" };
    page.push(format!("{level} {name}"));
    let about = command.get_long_about().or_else(|| command.get_about());
    let about = about.map_or_default(ToString::to_string);
    page.extend(about.split("\n\n").map(|text| wrapped(&sentence(text), "")));
    let is_own = |argument: &&Arg| !argument.is_global_set() && !argument.is_hide_set();
    let arguments = Vec::from_iter(command.get_arguments().filter(is_own));
    if let Some(examples) = command.get_after_help() {
        let examples = examples.to_string();
        let commands = examples.lines().skip(1);
        let commands = commands.map(|line| line.strip_prefix("  ").unwrap_or(line).to_owned());
        page.push(format!("```sh\n{}\n```", lines(commands)));
    }
    if !arguments.is_empty() {
        page.push(lines(arguments.into_iter().map(argument)));
    }
    for inner in visible(command) {
        describe(inner, &name, page);
    }
}

fn argument(argument: &Arg) -> String {
    let takes_value = argument.get_action().takes_values();
    let names = argument.get_value_names().unwrap_or_default();
    let value = names.first().map_or_default(ToString::to_string);
    let spelling = match argument.get_long() {
        None => value,
        Some(long) if argument.is_require_equals_set() => format!("--{long}[={value}]"),
        Some(long) if takes_value => format!("--{long} {value}"),
        Some(long) => format!("--{long}"),
    };
    let help = argument.get_long_help().or_else(|| argument.get_help());
    let mut text = vec![sentence(&help.map_or_default(ToString::to_string))];
    let choices = argument.get_possible_values();
    if takes_value && !choices.is_empty() {
        let choices = choices.iter().map(|choice| match choice.get_help() {
            Some(help) => format!("`{}` ({help})", choice.get_name()),
            None => format!("`{}`", choice.get_name()),
        });
        text.push(format!("Values: {}.", Vec::from_iter(choices).join(", ")));
    }
    if let [default] = argument.get_default_values() {
        text.push(format!("Default: `{}`.", default.to_string_lossy()));
    }
    if let Some(variable) = argument.get_env() {
        text.push(format!(
            "Environment variable: `{}`.",
            variable.to_string_lossy()
        ));
    }
    if argument.is_required_set() {
        text.push("Required.".to_owned());
    }
    item(&format!("`{spelling}`"), &text.join(" "))
}

fn item(term: &str, text: &str) -> String {
    wrapped(&format!("- {term}: {}", sentence(text)), "  ")
}

/// Restores the final period that clap removes.
fn sentence(text: &str) -> String {
    format!("{}.", text.trim_end_matches('.'))
}

fn paragraph(text: &str) -> String {
    if text.starts_with("```") {
        return text.to_owned();
    }
    wrapped(text, "")
}

fn lines(lines: impl Iterator<Item = String>) -> String {
    Vec::from_iter(lines).join("\n")
}

fn wrapped(text: &str, indent: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => {
                line.push(' ');
                line.push_str(word);
            }
            Some(_) => lines.push(format!("{indent}{word}")),
            None => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}
