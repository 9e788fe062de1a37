//! Routes for people.

use zajil_model::access::Permission;
use zajil_model::access::Role::{Admin, Viewer};
use zajil_model::id::BatchId;
use zajil_model::people::phone::Country;

use super::{Erasure, PersonDetail, PersonExport};
use crate::page::PageSize;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, Nothing, about, routes};

routes! {
    /// Shows a person.
    ///
    /// Finds them under every notation of their phone number, and under their user id. For an address
    /// that you never wrote to or heard from, all lists are empty.
    GetPerson {
        get_person: GET "/people/{address}",
        access: KeyOrUser(Grant::READ, Viewer),
        path: [address: String = (about::ADDRESS) (example "+966501234567")],
        query: [
            country: Country = (about::COUNTRY),
            per_page: PageSize = "Messages on a page: 50 by default, at most 200",
            cursor: String = (about::CURSOR),
            by_sending: bool = "Orders messages by the time of sending, and leaves out the rows of \
                campaigns that never started. A page may then be short or empty",
            batch_id: BatchId = "Adds `batch`, which says why this campaign leaves the person out. \
                An API key also needs `manage_contacts`",
        ],
        returns: PersonDetail,
        reference: "People" [200 = "The person, with a page of their messages."],
    }

    /// Ends a person's mark.
    ///
    /// A status or tag such as `Blocked` then stops their marketing no longer, and is removed from
    /// their contact. Opt-outs stay. The response is 409 if the person has no mark.
    UnmarkPerson {
        unmark_person: DELETE "/people/{address}/marks",
        access: KeyOrUser(Grant::CONTACTS, Admin),
        audit: PersonUnmarked,
        path: [address: String = (about::ADDRESS) (example "+966501234567")],
        query: [country: Country = (about::COUNTRY)],
        returns: Nothing,
        message: "Mark ended",
        reference: "People" [200 = "The mark has ended."],
    }

    /// Erases a person.
    ///
    /// Cancels their waiting messages, and removes their messages, files, contact and rows from all
    /// responses, reports and webhooks. Totals and opt-outs stay. This cannot be undone.
    ///
    /// It includes what happened at a former phone number before the person left it. Erasing
    /// the next owner of a phone number also deletes what its former owners have left under it.
    ErasePerson {
        erase_person: DELETE "/people/{address}",
        access: KeyOrUser(Grant::CONTACTS.for_all_instances(), Admin),
        audit: PersonErased,
        path: [address: String = (about::ADDRESS) (example "+966509876543")],
        query: [country: Country = (about::COUNTRY)],
        returns: Erasure,
        message: "Person erased",
        reference: "People" [
            200 = "No node shows the person any more.",
            202 = "The erasure is stored. `missing` has the numbers and nodes that have not \
                confirmed it yet, and the steps that have failed. Repeat the request.",
        ],
    }

    /// Exports all that the account holds about a person.
    ///
    /// If a person has changed their phone number, ask for the new one. The export of the old one has
    /// only what came after the move.
    ///
    /// An API key needs `manage_contacts` and `read_messages`, for all numbers.
    ExportPerson {
        export_person: GET "/people/{address}/export",
        access: KeyOrUser(Grant::CONTACTS.for_all_instances().and(Permission::ReadMessages), Admin),
        class: NoTimeout,
        audit: PersonExported,
        path: [address: String = (about::ADDRESS) (example "+966509876543")],
        query: [country: Country = (about::COUNTRY)],
        returns: PersonExport,
        reference: "People" [200 = "The data of the person."],
    }
}
