//! Options that people guess, and what to use instead.
//!
//! clap suggests the option with the most similar spelling, which often means something else. So a
//! guess with a known meaning gets a tip from this table.

use std::ffi::OsString;

use clap::CommandFactory;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::Cli;

const REPORTS: &str = "report,account usage";

/// Commands, the options that people guess for them, and the tip.
const TIPS: &[(&str, &str, &str)] = &[
    (
        REPORTS,
        "last-month previous-month",
        "use --period last_month",
    ),
    (
        REPORTS,
        "this-month this-year last-year days last",
        "use --period with this_month, last_30_days, this_year or last_year",
    ),
    (REPORTS, "since start after", "use --from DAY"),
    (REPORTS, "until end before", "use --to DAY"),
    (
        REPORTS,
        "csv excel xlsx format file out export",
        "use --output FILE for a spreadsheet, or --output - to print it",
    ),
    (
        "report",
        "by group-by per category country",
        "the report always has a table for campaigns, for numbers, and for categories and countries",
    ),
    (
        "report",
        "number campaign",
        "the report has a line for each number and each campaign; for one campaign, use \
         `zajil campaign show`",
    ),
    (
        "report",
        "all all-accounts accounts",
        "use `zajil account usage`",
    ),
    (
        "price set",
        "category country price amount marketing utility authentication service",
        "write the price as CATEGORY:COUNTRY=PRICE, as in `zajil price set marketing:SA=0.05`",
    ),
    (
        "price delete",
        "category country",
        "write the price as CATEGORY:COUNTRY, as in `zajil price delete marketing:SA`",
    ),
    (
        "price set,price delete",
        "since start date day effective valid-from",
        "use --from DAY",
    ),
    ("key create", "number numbers", "use --allowed-numbers"),
    (
        "key update",
        "number numbers allowed-numbers allowed-ips expires-at",
        "only the name, the permissions and the limit of a key can change; for other numbers, \
         create a new key with `zajil key create NAME --allowed-numbers NAME`",
    ),
    (
        "key create,key update",
        "rate-limit rate quota",
        "use --limit",
    ),
    (
        "account update",
        "daily-limit daily-cap daily cap",
        "use --max-daily-cap, which limits each number of the account",
    ),
    (
        "account update",
        "numbers number-limit",
        "use --max-numbers",
    ),
    (
        "account update",
        "rate-limit key-limit quota",
        "use --max-key-limit for requests, or --rate for the pace of campaigns",
    ),
    ("key create,key update", "scope scopes", "use --permissions"),
    (
        "key list",
        "created-by user",
        "use `zajil user creations EMAIL`",
    ),
    (
        "account update",
        "limit",
        "use --max-numbers, --max-daily-cap or --max-key-limit",
    ),
    ("account update", "name", "use `zajil account rename`"),
    (
        "account update",
        "price prices currency",
        "use `zajil price set`",
    ),
    (
        "account create,key create",
        "name",
        "write the name without --name",
    ),
    ("user create", "email", "write the address without --email"),
    ("template list", "sync", "use `zajil template sync`"),
    (
        "message send,campaign send,campaign update",
        "channel-template",
        "use --template",
    ),
    (
        "account update",
        "suspend suspended",
        "use `zajil account suspend`",
    ),
    (
        "number create,number update",
        "daily-limit",
        "use --daily-cap",
    ),
];

/// The same for subcommands. The program itself has the empty name.
const COMMAND_TIPS: &[(&str, &str, &str)] = &[
    ("", "usage billing", "use `zajil account usage`"),
    ("", "cost costs stats", "use `zajil report`"),
    (
        "account",
        "disable block pause",
        "use `zajil account suspend`",
    ),
    ("account", "price prices", "use `zajil price`"),
    (
        "number",
        "secrets",
        "use `zajil number update NAME --secret KEY=@FILE`",
    ),
    (
        "number",
        "options",
        "use `zajil number update NAME --option KEY=VALUE`",
    ),
    (
        "number",
        "pace rate",
        "use `zajil number update NAME --rate 10/s`",
    ),
];

/// Replaces clap's suggestion for an unknown option or subcommand, if the table has a better one.
pub(crate) fn with_tip(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let (table, word) = match error.kind() {
        ErrorKind::UnknownArgument => (TIPS, error.get(ContextKind::InvalidArg)),
        ErrorKind::InvalidSubcommand => (COMMAND_TIPS, error.get(ContextKind::InvalidSubcommand)),
        _ => return error,
    };
    if let Some(ContextValue::String(word)) = word
        && let Some(tip) = tip(table, &command_path(arguments), word)
    {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::SuggestedSubcommand);
        // The usage would show the suggested option as if it had been typed.
        error.remove(ContextKind::Usage);
        let tips = ContextValue::StyledStrs(vec![tip.into()]);
        error.insert(ContextKind::Suggested, tips);
    }
    error
}

fn tip(table: &[(&str, &str, &'static str)], command: &str, word: &str) -> Option<&'static str> {
    let word = word.trim_start_matches("--");
    let found = table.iter().find(|(commands, guesses, _)| {
        commands.split(',').any(|one| one == command) && guesses.split(' ').any(|one| one == word)
    });
    found.map(|(_, _, tip)| *tip)
}

/// Returns the main names of the subcommands in a command line, such as `key update`.
fn command_path(arguments: &[OsString]) -> String {
    let (root, mut names) = (Cli::command(), Vec::new());
    let mut command = &root;
    for word in arguments.iter().skip(1) {
        if let Some(inner) = command.find_subcommand(word) {
            names.push(inner.get_name());
            command = inner;
        }
    }
    names.join(" ")
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    fn refusal(line: &str) -> String {
        let words = Vec::from_iter(format!("zajil {line}").split(' ').map(OsString::from));
        with_tip(Cli::try_parse_from(&words).unwrap_err(), &words).to_string()
    }

    #[test]
    fn every_guess_gets_its_tip() {
        for (commands, guesses, tip) in TIPS {
            for command in commands.split(',') {
                for guess in guesses.split(' ') {
                    let text = refusal(&format!("{command} --{guess}"));

                    assert!(text.contains(tip), "{command} --{guess}: {text}");
                }
            }
        }
    }

    #[test]
    fn guessed_subcommand_gets_its_tip() {
        assert!(refusal("usage").contains("zajil account usage"));
        assert!(refusal("account disable shop").contains("zajil account suspend"));
    }

    #[test]
    fn tip_replaces_a_similar_option_that_means_something_else() {
        let text = refusal("accounts set shop --daily-limit=100");

        assert!(text.contains("--max-daily-cap") && !text.contains("--max-key-limit"));
    }
}
