//! The methods of [`TestServer`] as JSON.

use anyhow::Result;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{AccountKind, Fault, Group, Incoming, Limits, Person, Receipt, TestServer};

#[derive(Deserialize)]
#[serde(tag = "command", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Command {
    Scan {
        qr: String,
        number: String,
        #[serde(default)]
        kind: AccountKind,
    },
    Adopt {
        qr: String,
        number: String,
    },
    Unlink {
        number: String,
    },
    Fault {
        number: String,
        fault: Fault,
    },
    SetMinimumVersion {
        version: u32,
    },
    SetLimits {
        number: String,
        limits: Limits,
    },
    SetPerson {
        person: String,
        behaviour: Person,
    },
    SetGroup(Group),
    Write(Incoming),
    SyncHistory {
        number: String,
        people: Vec<String>,
    },
    Receipt {
        person: String,
        id: String,
        receipt: Receipt,
    },
    GivePrivacyToken {
        number: String,
        person: String,
    },
    RevealNumber {
        number: String,
        person: String,
    },
    Report {
        number: String,
    },
    Totals,
    Ledger,
    RootKey,
}

impl Command {
    pub(crate) async fn run(self, server: &TestServer) -> Result<Value> {
        match self {
            Self::Scan { qr, number, kind } => server.scan_as(&qr, &number, kind)?,
            Self::Adopt { qr, number } => server.adopt(&qr, &number)?,
            Self::Unlink { number } => server.unlink(&number),
            Self::Fault { number, fault } => server.fault(&number, fault),
            Self::SetMinimumVersion { version } => server.set_minimum_version(version),
            Self::SetLimits { number, limits } => server.set_limits(&number, limits),
            Self::SetPerson { person, behaviour } => server.set_person(&person, behaviour),
            Self::SetGroup(group) => server.set_group(group),
            Self::SyncHistory { number, people } => server.sync_history(&number, &people).await?,
            Self::Receipt {
                person,
                id,
                receipt,
            } => server.receipt(&person, &id, receipt)?,
            Self::GivePrivacyToken { number, person } => {
                server.give_privacy_token(&number, &person)
            }
            Self::RevealNumber { number, person } => server.reveal_number(&number, &person),
            Self::Write(message) => {
                let id = server.write(message).await?;
                return Ok(json!({ "id": id }));
            }
            Self::Report { number } => return Ok(json!(server.report(&number))),
            Self::Totals => return Ok(json!(server.totals())),
            Self::Ledger => return Ok(json!(server.ledger().await)),
            Self::RootKey => return Ok(json!(server.root_key())),
        }
        Ok(json!({}))
    }
}
