//! Subcommands of `zajil instance` for linked phones.

use anyhow::Result;
use clap::Subcommand;
use http::Method;
use serde_json::json;

use super::{pair, path_of, run_action};
use crate::client::{Client, encoded};
use crate::output::{self, Column};

const GROUPS: [Column; 4] = [
    ("id", "/id"),
    ("name", "/name"),
    ("members", "/size"),
    ("can send", "/can_send"),
];

const MEMBERS: [Column; 3] = [
    ("number", "/phone_number"),
    ("hidden id", "/user_id"),
    ("admin", "/admin"),
];

const NUMBERS: [Column; 3] = [
    ("number", "/phone_number"),
    ("on WhatsApp", "/exists"),
    ("hidden id", "/user_id"),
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
    Logout {
        /// Id or name of the instance.
        instance: String,
    },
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

pub(super) async fn run(client: &Client, action: PhoneAction, json: bool) -> Result<()> {
    let (path, body, rows, columns) = match action {
        PhoneAction::Pair { instance, number } => {
            return pair::run(client, &instance, number, json).await;
        }
        PhoneAction::Logout { instance } => {
            return run_action(client, &instance, "logout", json).await;
        }
        PhoneAction::Groups {
            instance,
            group: None,
        } => (
            format!("{}/groups", path_of(&instance)),
            None,
            "/data",
            &GROUPS[..],
        ),
        PhoneAction::Groups {
            instance,
            group: Some(id),
        } => {
            let path = format!("{}/groups/{}", path_of(&instance), encoded(&id));
            (path, None, "/data/participants", &MEMBERS[..])
        }
        PhoneAction::CheckNumbers { instance, numbers } => {
            let path = format!("{}/check-numbers", path_of(&instance));
            (
                path,
                Some(json!({ "phone_numbers": numbers })),
                "/data",
                &NUMBERS[..],
            )
        }
    };
    let method = body.as_ref().map_or(Method::GET, |_| Method::POST);
    let answer = client.call_shared(method, &path, body).await?;
    Ok(output::print_table(
        answer.pointer(rows).unwrap_or(&json!([])),
        columns,
        json,
    )?)
}
