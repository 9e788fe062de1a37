//! `zajil opt-out possible`, `confirm` and `dismiss`: replies that probably ask to stop.

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::opt_outs::{
    ConfirmPossibleOptOut, ConfirmedOptOut, DismissPossibleOptOut, DismissedOptOut,
    ListPossibleOptOuts, PossibleOptOut,
};
use zajil_contract::words::OptOutScope;

use crate::client::{Client, NodeClient};
use crate::command::{at_least_one, examples};
use crate::output::{self, Column, columns, shown, shown_time};

const COLUMNS: &[Column<PossibleOptOut>] = columns! { |entry|
    "recipient" => entry.phone_number,
    "written" => shown_time(entry.written_at),
    "stops marketing" => entry.stops_marketing,
    "type" => entry.message_type,
    "reply" => entry.text,
};

#[derive(Debug, Subcommand)]
pub enum PossibleAction {
    /// List possible opt-outs: replies that probably ask you to stop. Confirm or dismiss each of
    /// them.
    #[command(after_help = examples(&["zajil opt-out possible"]))]
    Possible {
        /// Maximum number of rows. A person with both a phone number and a user id has two rows.
        #[arg(long, default_value_t = 50, value_parser = at_least_one())]
        limit: u32,
    },
    /// Confirm that a reply was a request to stop. After that, only the person can undo the
    /// opt-out.
    #[command(after_help = examples(&["zajil opt-out confirm +966501234567"]))]
    Confirm {
        #[command(flatten)]
        person: Person,
        /// Whether the opt-out blocks all messages or only marketing.
        #[arg(long, default_value = "all", value_parser = OptOutScope::WORDS.to_vec())]
        scope: String,
    },
    /// Dismiss a possible opt-out, because the reply was not a request to stop.
    #[command(after_help = examples(&["zajil opt-out dismiss +966501234567"]))]
    Dismiss(Person),
}

#[derive(Args, Debug)]
pub struct Person {
    /// Phone number or WhatsApp user id of the person.
    pub(super) recipient: String,
    /// Country to assume if the phone number has no country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    pub(super) country: Option<String>,
}

pub(super) async fn run(client: &NodeClient, action: PossibleAction, json: bool) -> Result<()> {
    let (reply, done) = match action {
        PossibleAction::Possible { limit } => {
            let entries = client.list(ListPossibleOptOuts::call(), limit as usize);
            return output::print_table(&entries.await?, COLUMNS, json);
        }
        PossibleAction::Confirm { person, scope } => {
            let body = ConfirmedOptOut::fields()
                .phone_number(person.recipient)
                .country(person.country)
                .scope(scope);
            (
                client.call(ConfirmPossibleOptOut::call(body)).await?,
                "confirmed",
            )
        }
        PossibleAction::Dismiss(person) => {
            let body = DismissedOptOut::fields()
                .phone_number(person.recipient)
                .country(person.country);
            (
                client.call(DismissPossibleOptOut::call(body)).await?,
                "dismissed",
            )
        }
    };
    output::warnings(&reply);
    let (recipient, missing) = (shown(&reply.data.phone_number), shown(&reply.data.missing));
    if !missing.is_empty() {
        output::warning(&format!("{missing} may not know the decision yet"));
    }
    let text = format!("the possible opt-out of {recipient} is {done}\n");
    output::print_either(&reply.json(), &text, json)
}
