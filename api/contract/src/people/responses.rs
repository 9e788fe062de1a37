//! Responses about people.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::time::Timestamp;

use crate::batches::PersonInBatch;
use crate::causes::Cause;
use crate::contacts::Contact;
use crate::inbound::Inbound;
use crate::instances::InstanceName;
use crate::messages::MessageDetail;
use crate::opt_outs::{PossibleOptOut, Suppression};
use crate::time::ApiTime;
use crate::words::{Direction, OptOutScope, OptOutSource, RequestKind, Status};

/// A person, under all their addresses.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonDetail {
    /// The address that you asked for, then the phone numbers and user ids that WhatsApp has
    /// reported together with it.
    pub addresses: Vec<String>,
    /// The new phone number or user id, if WhatsApp has announced that the person left this
    /// address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_to: Option<String>,
    /// Name of their contact, or else the one that they have chosen in WhatsApp. An API key gets the
    /// first only with `manage_contacts`.
    pub name: Option<String>,
    /// Numbers that got one of the person's last 50 messages, the latest first. Deleted numbers are
    /// left out.
    #[serde(default)]
    pub written_to: Vec<InstanceName>,
    /// Opt-outs that are in force. The person's and yours are separate entries.
    pub opt_outs: Vec<Suppression>,
    /// A reply that probably asks to stop, and waits for your decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_opt_out: Option<PossibleOptOut>,
    /// Every reason why the person gets no marketing, apart from the cap. The codes are
    /// `stopped_by_person`, `marketing_stopped_by_person`, `stopped_by_account`,
    /// `stopped_until_decision` and `stopped_by_mark`, which names its `columns`. Only messages to
    /// the contact obey `contact_declined_sms`, `contact_never_asked` and `contact_has_not_agreed`.
    #[serde(default)]
    pub no_marketing: Vec<Cause>,
    /// Id of their contact. `null` also if the contact has left its phone number, and somebody has
    /// written from this address since. An API key gets the id, and the contact's reasons in `no_marketing`,
    /// only with `manage_contacts`.
    pub contact_id: Option<u64>,
    /// Whether the marketing cap of the account would skip a message now, on any of its numbers.
    #[serde(default)]
    pub capped: bool,
    /// Whether only simulated numbers would skip it, because only they count simulated messages.
    #[serde(default)]
    pub capped_by_simulation: bool,
    /// The numbers that may send the person free-form messages now, because the person wrote
    /// lately.
    pub windows: Vec<ReplyWindow>,
    /// Messages to and from the person, newest first.
    pub messages: Vec<PersonMessage>,
    /// Pass this as `cursor` to get older messages.
    pub next_cursor: Option<String>,
    /// Groups of their contact. An API key gets them only with `manage_contacts`.
    #[serde(default)]
    pub group_ids: Vec<i64>,
    /// Only with `batch_id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<PersonInBatch>,
}

/// The time in which a number may answer a person.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReplyWindow {
    /// The number to which the person wrote.
    pub instance: InstanceName,
    /// Time at which the person last wrote to it.
    pub last_message_at: ApiTime,
    /// Time at which the window closes.
    pub open_until: ApiTime,
}

/// A message to or from a person.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonMessage {
    /// Id of the message. Its details are at `/messages/{id}` or `/messages/inbound/{id}`.
    pub id: u64,
    /// `outbound` for a message to the person, `inbound` for one from them.
    pub direction: Direction,
    /// `true` for an outbound message that your business wrote without Zajil, for example in the
    /// WhatsApp Business app. It has no status, and its details are at `/messages/inbound/{id}`.
    #[serde(default)]
    pub echo: bool,
    /// The number that sends or received the message.
    pub instance: InstanceName,
    /// Type of the message, such as `text` or `template`.
    pub message_type: Box<str>,
    /// Text of the message. For other types, the caption, title, label or emoji.
    pub content: Option<Box<str>>,
    /// Status of an outbound message.
    pub status: Option<Status>,
    /// Whether the message is `failed` only because it was left out on purpose.
    #[serde(default)]
    pub skipped: bool,
    /// Campaign or bulk request to which an outbound message belongs.
    pub batch_id: Option<u64>,
    /// Id of your message that an inbound one replies to.
    pub reply_to: Option<u64>,
    /// Time at which the message was accepted or received.
    pub created_at: ApiTime,
    /// Time at which the person sent an inbound message, in whole seconds.
    pub written_at: Option<ApiTime>,
    /// Time at which the message was sent, or else at which it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_at: Option<ApiTime>,
}

impl PersonMessage {
    /// `written_at` is rounded and from another clock, so it counts only for a message this late.
    const LATE_AFTER: Duration = Duration::from_secs(60);

    /// The time under which people look for it.
    pub fn at(&self) -> ApiTime {
        let is_late = |at: &ApiTime| at.0 + Self::LATE_AFTER < self.created_at.0;
        self.left_at
            .or(self.written_at.filter(is_late))
            .unwrap_or(self.created_at)
    }

    /// Orders messages as Zajil has got them. Ids alone do not, because those of a busy number run
    /// ahead of the clock.
    pub const fn arrival(&self) -> (Timestamp, u64) {
        (self.created_at.0, self.id)
    }

    /// Returns what was written after the message `last_seen`, oldest first and without the
    /// messages of campaigns. If that message is not among them, nothing counts as seen.
    pub fn unseen(mut messages: Vec<Self>, last_seen: u64) -> Vec<Self> {
        let seen = messages.iter().find(|message| message.id == last_seen);
        let seen = seen.map(Self::arrival);
        messages.retain(|message| message.batch_id.is_none() && Some(message.arrival()) > seen);
        messages.sort_by_key(Self::arrival);
        messages
    }
}

/// What an erasure has removed.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Erasure {
    /// Everything up to this time is erased.
    /// If a node's clock was ahead, this time is in the future. Until then, new data other than
    /// messages, such as a contact, is treated as erased.
    pub erased_at: ApiTime,
    /// Messages to the person.
    pub outbound: usize,
    /// Those of them that were waiting.
    pub cancelled: usize,
    /// Messages from the person.
    pub inbound: usize,
    /// Contacts with their phone number.
    pub contacts: usize,
    /// Whether an opt-out is in force. Without one, new messages reach the person.
    pub opted_out: bool,
    /// With status 202: the numbers and nodes that have not confirmed the erasure yet, and the
    /// steps that have failed, such as `contacts`. With `contacts`, the contact stays until a node
    /// has taken over the account.
    pub missing: Vec<String>,
}

/// All that the account holds about a person.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonExport {
    /// The address that you asked for, those that WhatsApp has reported together with it, and those
    /// that the person had before.
    pub addresses: Vec<String>,
    /// Contacts with their phone number.
    pub contacts: Vec<Contact>,
    /// Opt-outs, opt-ins, marks and erasures.
    pub requests: Vec<PersonRequest>,
    /// Rows of lists that became no message.
    pub refused_rows: Vec<PersonRow>,
    /// Rows of lists that became messages.
    #[serde(default)]
    pub list_rows: Vec<PersonRow>,
    /// Messages from the person and echoes of those to them, newest first. Their files are at
    /// `media.url`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub inbound: Vec<Inbound>,
    /// Messages to each address, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub outbound: Vec<MessageDetail>,
    /// What Meta posted about the person, as far as it is stored for webhooks in Meta's format. If
    /// a callback also names other people, its `value` has only `withheld` and `received_at`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub callbacks: Vec<serde_json::Value>,
}

/// An opt-out, opt-in, mark or erasure.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonRequest {
    /// Phone number or user id.
    pub address: String,
    /// `opt_out`, `opt_in`, `erasure`, `possible_opt_out`, your `dismissal` of one, `mark` for a
    /// status or tag such as `Blocked`, or `mark_ended`.
    /// `number_left` and `number_regained` are changes of the phone number that WhatsApp has reported.
    #[schema(value_type = String)]
    pub kind: RequestKind,
    /// The messages that it concerns.
    pub scope: Option<OptOutScope>,
    /// Who asked for it.
    pub source: OptOutSource,
    /// The reason that you gave, or the columns of a mark.
    pub reason: Option<String>,
    /// Time of the request.
    pub at: ApiTime,
}

/// A row of a list.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PersonRow {
    /// Id of the campaign.
    pub batch_id: u64,
    /// Texts by their column.
    pub cells: BTreeMap<String, String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_late_message_is_dated_by_its_writing() {
        let is_by_arrival = |written_at: &str| {
            let message = serde_json::json!({
                "id": 1,
                "direction": "inbound",
                "instance": { "id": 2, "name": "shop" },
                "message_type": "text",
                "created_at": "2027-01-05T12:00:00Z",
                "written_at": written_at,
            });
            let message: PersonMessage = serde_json::from_str(&message.to_string()).unwrap();
            message.at() == message.created_at
        };
        assert!(is_by_arrival("2027-01-05T11:59:58Z"));
        assert!(!is_by_arrival("2027-01-04T09:00:00Z"));
    }
}
