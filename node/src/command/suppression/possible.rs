//! `zajil suppression possible`, `confirm` and `dismiss`: replies that probably ask to stop.

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::opt_outs::{
    ConfirmPossibleOptOut, ConfirmedOptOut, DismissPossibleOptOut, DismissedOptOut,
    ListPossibleOptOuts, PossibleOptOut,
};
use zajil_contract::words::OptOutScope;

use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown, shown_time};

const COLUMNS: &[Column<PossibleOptOut>] = &[
    ("recipient", |entry| shown(&entry.phone_number)),
    ("written", |entry| shown_time(entry.written_at)),
    ("stops marketing", |entry| shown(&entry.stops_marketing)),
    ("type", |entry| shown(&entry.message_type)),
    ("reply", |entry| shown(&entry.text)),
];

#[derive(Debug, Subcommand)]
pub enum PossibleAction {
    /// List possible opt-outs: replies that probably ask to stop, and wait for your decision.
    Possible {
        /// Maximum number of rows. A person has one for each of their addresses.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Turn a possible opt-out into the person's own. Only they can lift it.
    Confirm {
        #[command(flatten)]
        person: Person,
        /// Messages that the person opts out of.
        #[arg(long, default_value = "all", value_parser = OptOutScope::WORDS.to_vec())]
        scope: String,
    },
    /// Dismiss a possible opt-out: the reply did not ask to stop.
    Dismiss(Person),
}

#[derive(Args, Debug)]
pub struct Person {
    /// Phone number or user id.
    pub(super) recipient: String,
    /// Country of a phone number without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub(super) country: Option<String>,
}

pub(super) async fn run(client: &NodeClient, action: PossibleAction, json: bool) -> Result<()> {
    let (reply, done) = match action {
        PossibleAction::Possible { limit } => {
            let entries = client.list(ListPossibleOptOuts::call(), limit as usize);
            return Ok(output::print_table(&entries.await?, COLUMNS, json)?);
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
    let (recipient, missing) = (shown(&reply.data.phone_number), shown(&reply.data.missing));
    if !missing.is_empty() {
        output::warning(&format!("{missing} may not know the decision yet"));
    }
    let text = format!("the possible opt-out of {recipient} is {done}\n");
    Ok(output::print_either(&reply.json(), &text, json)?)
}
