//! Subcommands of `zajil number` for linked phones.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::instances::LogoutInstance;
use zajil_contract::linked_phones::{
    CheckNumbers, CheckedNumber, GetGroup, Group, ListGroups, NumbersToCheck, Participant,
};

use super::{Named, pair, show};
use crate::client::{Client, NodeClient};
use crate::command::examples;
use crate::output::{self, Column, columns};

const GROUPS: &[Column<Group>] = columns! { |group|
    "id" => group.id,
    "name" => group.name,
    "members" => group.size,
    "can send" => group.can_send,
};

const MEMBERS: &[Column<Participant>] = columns! { |member|
    "phone number" => member.phone_number,
    "hidden id" => member.user_id,
    "admin" => member.admin,
};

const NUMBERS: &[Column<CheckedNumber>] = columns! { |number|
    "phone number" => number.phone_number,
    "on WhatsApp" => number.exists,
    "hidden id" => number.user_id,
};

/// Subcommands for linked phones.
#[derive(Debug, Subcommand)]
pub enum PhoneAction {
    /// Link a phone to a number by scanning a QR code.
    ///
    /// The exit code is 0 only if the phone was linked. With --json, the command prints one line
    /// for each QR code.
    #[command(after_help = examples(&["zajil number pair shop"]))]
    Pair {
        /// Name or id of the number.
        #[arg(value_name = "NAME")]
        instance: String,
        /// Accept only a phone that has this phone number.
        #[arg(long = "phone", alias = "number", value_name = "PHONE")]
        number: Option<String>,
    },
    /// Unlink the phone, and delete the keys of its session.
    Logout(Named),
    /// List the WhatsApp groups of a linked phone, or the members of one group.
    Groups {
        /// Name or id of the number.
        #[arg(value_name = "NAME")]
        instance: String,
        /// Id of a group, such as 120363000000000001@g.us.
        group: Option<String>,
    },
    /// Use a linked phone to check whether phone numbers are on WhatsApp. You can check 50 at once,
    /// and 500 a day.
    CheckNumbers {
        /// Name or id of the number.
        #[arg(value_name = "NAME")]
        instance: String,
        /// Phone numbers, such as +966501234567.
        #[arg(required = true, value_name = "PHONE")]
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
                output::print_table(&groups, GROUPS, json)
            }
        },
        PhoneAction::CheckNumbers { instance, numbers } => {
            let body = NumbersToCheck::fields().phone_numbers(numbers);
            let numbers = client.call(CheckNumbers::call(instance, body)).await?;
            output::print_table(&numbers, NUMBERS, json)
        }
    }
}

async fn members(client: &NodeClient, instance: &str, id: &str, json: bool) -> Result<()> {
    let group = client.call(GetGroup::call(instance, id)).await?;
    let text = output::table(&group.data.participants, MEMBERS);
    let members = output::items(&group, "participants");
    output::print_either(&members.into(), &text, json)
}
