//! Subcommands of `zajil instance` for linked phones.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::instances::LogoutInstance;
use zajil_contract::linked_phones::{
    CheckNumbers, CheckedNumber, GetGroup, Group, ListGroups, NumbersToCheck, Participant,
};

use super::{Named, pair, show};
use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown};

const GROUPS: &[Column<Group>] = &[
    ("id", |group| shown(&group.id)),
    ("name", |group| shown(&group.name)),
    ("members", |group| shown(&group.size)),
    ("can send", |group| shown(&group.can_send)),
];

const MEMBERS: &[Column<Participant>] = &[
    ("number", |member| shown(&member.phone_number)),
    ("hidden id", |member| shown(&member.user_id)),
    ("admin", |member| shown(&member.admin)),
];

const NUMBERS: &[Column<CheckedNumber>] = &[
    ("number", |number| shown(&number.phone_number)),
    ("on WhatsApp", |number| shown(&number.exists)),
    ("hidden id", |number| shown(&number.user_id)),
];

/// Subcommands for linked phones.
#[derive(Debug, Subcommand)]
pub enum PhoneAction {
    /// Link a phone by QR code. Exits with 0 only if it is linked. With --json, prints a line for
    /// each code.
    Pair {
        /// Id or name of the instance.
        instance: String,
        /// The number that the phone must have.
        #[arg(long)]
        number: Option<String>,
    },
    /// Unlink the phone, and delete the keys of its session.
    Logout(Named),
    /// List the groups of a linked phone, or the members of one.
    Groups {
        /// Id or name of the instance.
        instance: String,
        /// Id of a group, such as 120363000000000001@g.us.
        group: Option<String>,
    },
    /// Ask a linked phone whether numbers are on WhatsApp: 50 at once, 500 a day.
    CheckNumbers {
        /// Id or name of the instance.
        instance: String,
        /// Phone numbers, such as +966501234567.
        #[arg(required = true)]
        numbers: Vec<String>,
    },
}

pub(super) async fn run(client: &NodeClient, action: PhoneAction, json: bool) -> Result<()> {
    match action {
        PhoneAction::Pair { instance, number } => pair::run(client, &instance, number, json).await,
        PhoneAction::Logout(Named { instance }) => {
            show(client, LogoutInstance::call(instance), json).await
        }
        PhoneAction::Groups { instance, group } => match group {
            Some(id) => members(client, &instance, &id, json).await,
            None => {
                let groups = client.call(ListGroups::call(instance)).await?;
                Ok(output::print_table(&groups, GROUPS, json)?)
            }
        },
        PhoneAction::CheckNumbers { instance, numbers } => {
            let body = NumbersToCheck::fields().phone_numbers(numbers);
            let numbers = client.call(CheckNumbers::call(instance, body)).await?;
            Ok(output::print_table(&numbers, NUMBERS, json)?)
        }
    }
}

async fn members(client: &NodeClient, instance: &str, id: &str, json: bool) -> Result<()> {
    let group = client.call(GetGroup::call(instance, id)).await?;
    let text = output::table(&group.data.participants, MEMBERS);
    let members = output::items(&group, "participants");
    Ok(output::print_either(&members.into(), &text, json)?)
}
