//! Ambiguous opt-outs: those that only a word such as "Cancel" has caused.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Permission;
use zajil_model::access::Role::{Admin, Viewer};
use zajil_model::people::phone::Country;

use super::OptOutDecision;
use crate::page::{MessageCursor, PageOf, PageSize};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, about, routes};
use crate::time::ApiTime;
use crate::validate::request_body;
use crate::validate::typed::read_strictly;
use crate::validate::values::WrittenAddress;
use crate::words;

routes! {
    /// Lists ambiguous opt-outs.
    ///
    /// The list has the opt-outs that only a word such as "Cancel" has caused.
    /// It also has those that came from a keyword that a message offered, and the earlier
    /// replies to which a stop word or stop button was applied, once you have removed that again.
    /// The latest reply comes first. A page may be short or empty: read on until `next_cursor` is
    /// `null`. An API key needs `manage_contacts` and `read_messages`.
    ListDoubtfulOptOuts {
        list_doubtful_opt_outs: GET "/doubtful-opt-outs",
        access: KeyOrUser(Grant::CONTACTS.and(Permission::ReadMessages), Viewer),
        query: [
            per_page: PageSize = (about::PER_PAGE),
            cursor: MessageCursor = (about::CURSOR),
        ],
        returns: DoubtfulOptOuts,
        reference: "Suppressions" [200 = "A page of ambiguous opt-outs."],
    }

    /// Lifts an ambiguous opt-out.
    ///
    /// It ends under all addresses of the person. Your own entry stays, and so does whatever the
    /// person has clearly stopped. The response is 409 if they have no ambiguous opt-out.
    LiftDoubtfulOptOut {
        lift_doubtful_opt_out: POST "/doubtful-opt-outs/lift",
        access: KeyOrUser(Grant::CONTACTS, Admin),
        audit: SuppressionLifted,
        body: LiftedOptOut,
        read_with: read_strictly,
        returns: OptOutDecision,
        reference: "Suppressions" [
            200 = "The opt-out is lifted.",
            202 = "The change is stored. The numbers and nodes in `missing` have not \
                confirmed it yet.",
        ],
    }
}

/// A page of ambiguous opt-outs.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DoubtfulOptOuts {
    /// Entries of this page.
    pub data: Vec<DoubtfulOptOut>,
    /// Pass this as `cursor` to get the next page. `null` on the last page.
    pub next_cursor: Option<String>,
}

/// An opt-out whose reply may have meant something else.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DoubtfulOptOut {
    /// Phone number or user id.
    pub phone_number: String,
    /// What the reply has stopped: `all` messages or `marketing` only.
    pub scope: words::OptOutScope,
    /// Id of the inbound message. `null` if you may not use its number.
    pub message_id: Option<u64>,
    /// What the person wrote. `null` like `message_id`.
    pub text: Option<String>,
    /// Time of the reply.
    pub written_at: ApiTime,
}

impl PageOf for DoubtfulOptOuts {
    type Entry = DoubtfulOptOut;

    fn into_entries(self) -> (Vec<DoubtfulOptOut>, Option<String>) {
        (self.data, self.next_cursor)
    }
}

request_body! {
    /// A person whose reply did not ask to stop.
    #[schema(example = json!({ "phone_number": "+966507654321" }))]
    pub struct LiftedOptOut {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        country: Option<Country>,
        /// Phone number or user id.
        #[schema(example = "+966507654321")]
        phone_number: WrittenAddress,
    }
}
