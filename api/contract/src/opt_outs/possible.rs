//! Possible opt-outs: replies that probably ask to stop, and wait for a decision.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Permission;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::MessageId;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;

use crate::page::Paged;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};
use crate::time::ApiTime;
use crate::validate::request_body;
use crate::validate::typed::read_strictly;
use crate::validate::values::WrittenAddress;

routes! {
    /// Lists replies that probably ask to stop.
    ///
    /// A person has one entry, by number if known: user ids first, then phone numbers in descending
    /// order. An API key needs `manage_contacts` and `read_messages`.
    ListPossibleOptOuts {
        list_possible_opt_outs: GET "/possible-opt-outs",
        access: KeyOrUser(Grant::CONTACTS.and(Permission::ReadMessages), Viewer),
        paged_by: Address,
        returns: Paged<PossibleOptOut>,
        reference: "Suppressions" [200 = "A page of possible opt-outs."],
    }

    /// Confirms a possible opt-out.
    ///
    /// It becomes the person's own opt-out, under all their addresses. Only they can lift it. The
    /// response is 409 if nothing waits for a decision.
    ConfirmPossibleOptOut {
        confirm_possible_opt_out: POST "/possible-opt-outs/confirm",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        audit: SuppressionConfirmed,
        body: ConfirmedOptOut,
        read_with: read_strictly,
        returns: OptOutDecision,
        reference: "Suppressions" [
            200 = "The opt-out is active.",
            202 = "The opt-out is stored. The numbers and nodes in `missing` have not \
                confirmed it yet.",
        ],
    }

    /// Dismisses a possible opt-out.
    ///
    /// It stops nothing any more, under any address of the person. The response is 409 if nothing
    /// waits for a decision.
    DismissPossibleOptOut {
        dismiss_possible_opt_out: POST "/possible-opt-outs/dismiss",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        audit: SuppressionDismissed,
        body: DismissedOptOut,
        read_with: read_strictly,
        returns: OptOutDecision,
        reference: "Suppressions" [
            200 = "The possible opt-out is dismissed.",
            202 = "The dismissal is stored. The numbers and nodes in `missing` have not \
                confirmed it yet.",
        ],
    }
}

/// A reply that probably asks to stop.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PossibleOptOut {
    /// Phone number or user id.
    pub phone_number: String,
    /// In the list: the name of their contact, or else the one that they have chosen in WhatsApp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Id of the inbound message. `null` if it is deleted, or you may not use its number.
    pub message_id: Option<u64>,
    /// What the person wrote or tapped. `null` like `message_id`, or if it could not be decrypted.
    pub text: Option<String>,
    /// Type of the inbound message, such as `text` or `undecryptable`. `null` like `message_id`.
    pub message_type: Option<Box<str>>,
    /// Time of the reply.
    pub written_at: ApiTime,
    /// Whether the person gets no marketing at present.
    pub stops_marketing: bool,
}

/// A stored decision about a possible or an ambiguous opt-out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct OptOutDecision {
    /// Phone number or user id.
    pub phone_number: String,
    /// With status 202: the numbers and nodes that have not confirmed the decision yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

request_body! {
    /// A person whose reply does ask to stop.
    #[schema(example = json!({ "phone_number": "+966507654321" }))]
    pub struct ConfirmedOptOut {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        country: Option<Country>,
        /// Phone number or user id.
        #[schema(example = "+966507654321")]
        phone_number: WrittenAddress,
        /// What the person opts out of: `all` messages (default) or `marketing` only.
        #[schema(example = "all")]
        scope: Option<OptOutScope>,
    }
}

request_body! {
    /// A person whose reply does not ask to stop.
    #[schema(example = json!({ "phone_number": "+966507654321" }))]
    pub struct DismissedOptOut {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        country: Option<Country>,
        /// Phone number or user id.
        #[schema(example = "+966507654321")]
        phone_number: WrittenAddress,
    }
}

/// A recipient whose reply probably asks to stop.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PossibleOptOutData {
    /// Phone number or user id. Empty if the person was erased since.
    pub recipient: String,
    /// Id of the inbound message.
    pub message_id: Option<u64>,
}

impl PossibleOptOutData {
    pub fn new(recipient: Option<&Address>, message: Option<MessageId>) -> Self {
        Self {
            recipient: recipient.map_or_default(Address::to_string),
            message_id: message.map(MessageId::get),
        }
    }
}
