//! Other words for commands: those of the API, and what people guess. The help shows none of them.

use clap::Command;

/// Words that mean the same command.
const NOUNS: &[&[&str]] = &[
    &["account", "accounts"],
    &["campaign", "campaigns", "batch"],
    &["contact", "contacts"],
    &["group", "groups"],
    &["key", "keys", "api-key"],
    &["media", "file"],
    &["message", "messages"],
    &["number", "numbers", "instance"],
    &["opt-out", "opt-outs", "optout", "suppression"],
    &["person", "people"],
    &["price", "prices", "pricing"],
    &["report", "reports"],
    &["template", "templates"],
    &["user", "users"],
    &["webhook", "webhooks"],
];

/// Words that mean the same subcommand. `create` is not `send`, and `stop` is neither `pause` nor
/// `cancel`, because a wrong guess could not be undone. `erase` promises more than `delete`.
const VERBS: &[&[&str]] = &[
    &["list", "ls"],
    &["show", "get", "info", "status"],
    &["create", "add", "new"],
    &["update", "edit", "set"],
    &["delete", "remove", "rm"],
    &["resume", "unpause"],
    &["retry", "resend", "replay"],
    &["export", "report"],
    &["import", "upload"],
    &["rotate", "rotate-secret"],
    &["replies", "inbox"],
    &["group", "groups"],
];

/// Adds the synonyms of a top-level command and of all its subcommands.
pub(super) fn add(command: Command) -> Command {
    add_verbs(with_aliases(command, NOUNS))
}

fn add_verbs(parent: Command) -> Command {
    // In `zajil backup new`, the word is the name of a file.
    if parent.get_positionals().next().is_some() {
        return parent;
    }
    // `contact group` has both `remove` and `delete`, so `rm` could mean either.
    let is_clear = |words: &&[&str]| {
        let names = parent.get_subcommands().map(Command::get_name);
        names.filter(|name| words.contains(name)).count() == 1
    };
    let verbs = Vec::from_iter(VERBS.iter().copied().filter(is_clear));
    parent.mut_subcommands(|command| add_verbs(with_aliases(command, &verbs)))
}

fn with_aliases(command: Command, synonyms: &[&[&'static str]]) -> Command {
    let name = command.get_name().to_owned();
    let own = synonyms
        .iter()
        .filter(|words| words.contains(&name.as_str()));
    let words = own.flat_map(|words| words.iter().copied());
    command.aliases(words.filter(|word| *word != name))
}
