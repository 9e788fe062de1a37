//! `zajil opt-out doubtful` and `lift`: opt-outs that only a word such as "Cancel" has caused.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::opt_outs::{
    DoubtfulOptOut, LiftDoubtfulOptOut, LiftedOptOut, ListDoubtfulOptOuts,
};

use super::possible::Person;
use crate::client::{Client, NodeClient};
use crate::command::at_least_one;
use crate::output::{self, Column, columns, shown, shown_time};

const COLUMNS: &[Column<DoubtfulOptOut>] = columns! { |entry|
    "recipient" => entry.phone_number,
    "written" => shown_time(entry.written_at),
    "scope" => entry.scope,
    "reply" => entry.text,
};

#[derive(Debug, Subcommand)]
pub enum DoubtfulAction {
    /// List ambiguous opt-outs, newest first. These were caused by a word such as "Cancel" or "No",
    /// which may have meant something else.
    #[command(alias = "ambiguous")]
    Doubtful {
        /// Maximum number of people.
        #[arg(long, default_value_t = 50, value_parser = at_least_one())]
        limit: u32,
    },
    /// Remove an opt-out that an ambiguous reply such as "Cancel" caused by mistake. If the person
    /// has also clearly asked you to stop, for example with STOP, they stay opted out.
    Lift(Person),
}

pub(super) async fn run(client: &NodeClient, action: DoubtfulAction, json: bool) -> Result<()> {
    match action {
        DoubtfulAction::Doubtful { limit } => {
            let entries = client.list(ListDoubtfulOptOuts::call(), limit as usize);
            output::print_table(&entries.await?, COLUMNS, json)
        }
        DoubtfulAction::Lift(person) => {
            let body = LiftedOptOut::fields()
                .phone_number(person.recipient)
                .country(person.country);
            let reply = client.call(LiftDoubtfulOptOut::call(body)).await?;
            let missing = shown(&reply.data.missing);
            if !missing.is_empty() {
                output::warning(&format!("{missing} may not know the change yet"));
            }
            let recipient = shown(&reply.data.phone_number);
            let text = format!("the ambiguous opt-out of {recipient} is lifted\n");
            output::print_either(&reply.json(), &text, json)
        }
    }
}
