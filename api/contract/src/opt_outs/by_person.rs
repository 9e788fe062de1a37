//! Opt-outs by person, as the console lists them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Viewer;
use zajil_model::people::phone::Country;

use super::{ListedSource, Suppression};
use crate::causes::Cause;
use crate::page::PageSize;
use crate::route::Access::User;
use crate::route::{about, routes};

routes! {
    /// Lists the people who are opted out.
    ///
    /// Phone numbers come first, in descending order, and then the user ids of people whose phone
    /// number is unknown. A page may be short or empty: read on until `next_cursor` is `null`.
    ListOptedOutPeople {
        list_opted_out_people: GET "/suppressions/people",
        access: User(Viewer),
        query: [
            per_page: PageSize = (about::PER_PAGE),
            cursor: String = (about::CURSOR),
            source: ListedSource = "Only the people who have an opt-out with this `source`",
            address: String = "Only the person with this phone number or user id",
            country: Country = (about::COUNTRY),
        ],
        returns: OptedOutPeople,
        reference: "Suppressions" [200 = "A page of people."],
    }
}

/// A page of people who are opted out.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct OptedOutPeople {
    /// Entries of this page.
    pub data: Vec<OptedOutPerson>,
    /// Pass this as `cursor` to get the next page. `null` on the last page.
    pub next_cursor: Option<String>,
    /// Number of all people who are opted out, whatever the filters are.
    pub total: u64,
    /// `true` if the account has so many user ids that `total` counts only phone numbers.
    pub total_capped: bool,
}

/// A person who is opted out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct OptedOutPerson {
    /// Phone number, or the user id of somebody whose phone number is unknown.
    pub phone_number: String,
    /// Name of their contact, or else the one that they have chosen in WhatsApp.
    pub name: Option<String>,
    /// The person's own opt-out, your entry, or both.
    pub opt_outs: Vec<Suppression>,
    /// What stays in force if you remove your entry, like `no_marketing` of a person.
    pub after_removal: Vec<Cause>,
}
