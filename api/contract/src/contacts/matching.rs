//! Routes that count and change all contacts that match a filter. Each request does one short step,
//! so that a client can show the progress, and the node keeps no state.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::contacts::column::DateOrder;
use zajil_model::id::ContactId;

use super::routes::{GROUP, ONLY, SEARCH};
use super::{Contact, MAX_WORDS};
use crate::causes::Cause;
use crate::lists::{Conditions, ListName, UncomparedCells, ValueCount};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, about, routes};
use crate::validate::request_body;
use crate::validate::typed::read_strictly;
use crate::validate::values::{Count, Text, Whole};

request_body! {
    /// All contacts that match a filter.
    #[schema(example = json!({ "only": ["label=Wholesale"], "expected": 1 }))]
    pub struct MatchingContacts {
        /// Only contacts with this text in their name, phone number or label.
        search: Option<Text<1, MAX_WORDS>>,
        /// Only contacts in this group.
        group_id: Option<i64>,
        /// Only contacts whose columns meet these conditions, written like `only` of a campaign.
        only: Option<Conditions>,
        /// How `only` reads a date such as 03/04/2027.
        date_order: Option<DateOrder>,
        /// Must be true if there is no filter, so that an empty one changes nobody by mistake.
        all: Option<bool>,
        /// Nothing is changed unless exactly so many contacts match. Required for a deletion.
        expected: Option<Count>,
        /// The `next_cursor` of the previous step.
        cursor: Option<String>,
    }
}

/// The columns that the contacts of an account have.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ContactColumnNames {
    /// Begins with `name` and `label`.
    pub columns: Vec<String>,
}

/// What one step of a scan has found. Add up the counts of all steps.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ContactScan {
    /// The first `limit` matches of this step, newest first.
    pub contacts: Vec<Contact>,
    /// Contacts that matched in this step.
    pub matched: u64,
    /// With `count_stops`: the matches of this step that have `stops_without_opt_out`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stops: Option<u64>,
    /// Contacts that this step has read.
    pub checked: u64,
    /// Contacts that all steps of a scan read together.
    pub total: u64,
    /// The values of `column` among the matches of this step. An empty value stands for the
    /// contacts without this column. A contact with several tags counts for each of them.
    pub values: Vec<ValueCount>,
    /// Whether the column has too many different values to list them all.
    pub has_more_values: bool,
    /// Cells that `only` cannot compare with a date or a number. Their contacts do not match.
    pub uncompared: Vec<UncomparedCells>,
    /// The `before` of the next step. Null after the last one.
    pub next_before: Option<u64>,
}

/// Progress of a change to all matching contacts. The counts include the earlier steps.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ContactProgress {
    /// The matches are counted first. Nothing is changed during that time.
    pub is_counting: bool,
    /// How much of `total` is done.
    pub checked: u64,
    /// Contacts to read while counting, and then contacts to change.
    pub total: u64,
    /// Contacts that matched when they were counted.
    pub matched: u64,
    /// Contacts that joined the group, left it, lost the column or were deleted.
    pub changed: u64,
    /// Repeat the request with this `cursor`. Null when all is done.
    pub next_cursor: Option<String>,
}

/// Returns the warning before the deletion of so many contacts with `stops_without_opt_out`.
pub fn stops_forgotten(contacts: u64) -> Option<Cause> {
    (contacts > 0).then(|| Cause::from(&zajil_model::problem::stops_forgotten(contacts)))
}

routes! {
    /// Lists the names of the columns that contacts have.
    ListContactColumns {
        list_contact_columns: GET "/contact-columns",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        returns: ContactColumnNames,
        reference: "Contacts" [200 = "The names."],
    }

    /// Counts matching contacts and their values, in steps.
    ///
    /// Repeat the request with `next_before` until that is null. The warnings `condition_unmet` and
    /// `condition_without_effect` hold for all contacts only if every step has them.
    ScanContacts {
        scan_contacts: GET "/contacts/scan",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        query: [
            search: Text<1, MAX_WORDS> = (SEARCH),
            group_id: i64 = (GROUP),
            only: Conditions = (ONLY),
            date_order: DateOrder = (about::DATE_ORDER),
            column: ListName = "Column whose values are counted",
            limit: Whole<u32, 0, 200> = "Matches to return: none by default, at most 200",
            before: ContactId = "Begins below this id, such as the next_before of the last step",
            count_stops: bool = "Whether to count the matches whose deletion would forget that \
                they get no marketing. Default: false",
        ],
        returns: ContactScan,
        reference: "Contacts" [200 = "The result of this step."],
    }

    /// Adds all matching contacts to a group, in steps.
    ///
    /// Repeat the request with `next_cursor` until that is null.
    AddMatchingContacts {
        add_matching_contacts: POST "/contact-groups/{id}/add-matching",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        audit: ContactGroupJoined,
        path: [id: i64 (example "5")],
        body: MatchingContacts,
        read_with: read_strictly,
        returns: ContactProgress,
        reference: "Contacts" [200 = "The progress."],
    }

    /// Removes all matching contacts from a group, in steps.
    ///
    /// Repeat the request with `next_cursor` until that is null.
    RemoveMatchingContacts {
        remove_matching_contacts: POST "/contact-groups/{id}/remove-matching",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        audit: ContactGroupLeft,
        path: [id: i64 (example "5")],
        body: MatchingContacts,
        read_with: read_strictly,
        returns: ContactProgress,
        reference: "Contacts" [200 = "The progress."],
    }

    /// Deletes all matching contacts, in steps.
    ///
    /// Give their number as `expected`. Repeat the request with `next_cursor` until that is null.
    /// To see the warnings of a filter before anybody is deleted, count with `GET /contacts/scan`.
    /// With `count_stops`, it also says how many contacts would lose what stops their marketing.
    DeleteMatchingContacts {
        delete_matching_contacts: POST "/contacts/delete-matching",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        audit: ContactDeleted,
        body: MatchingContacts,
        read_with: read_strictly,
        returns: ContactProgress,
        reference: "Contacts" [200 = "The progress."],
    }
}
