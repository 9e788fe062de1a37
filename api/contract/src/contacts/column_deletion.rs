//! Route that deletes a column from all contacts, in the same steps as a
//! [change to matching contacts](super::matching).

use zajil_model::access::Role::Sender;

use super::ContactProgress;
use crate::lists::ListName;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};
use crate::validate::request_body;
use crate::validate::typed::read_strictly;
use crate::validate::values::Count;

request_body! {
    /// A column to delete from all contacts.
    #[schema(example = json!({ "column": "City", "dry_run": true }))]
    pub struct ColumnDeletion {
        /// Name of the column. `name` and `label` cannot be deleted.
        column: ListName,
        /// Only count the contacts that have the column, as `matched`. Default: false.
        dry_run: Option<bool>,
        /// Nothing is changed unless exactly so many contacts have the column.
        expected: Option<Count>,
        /// The `next_cursor` of the previous step.
        cursor: Option<String>,
    }
}

routes! {
    /// Deletes a column from all contacts, in steps.
    ///
    /// Repeat the request with `next_cursor` until that is null. It is refused while an unfinished
    /// campaign filters contacts by the column.
    DeleteContactColumn {
        delete_contact_column: POST "/contact-columns/delete",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        audit: ContactColumnDeleted,
        body: ColumnDeletion,
        read_with: read_strictly,
        returns: ContactProgress,
        reference: "Contacts" [200 = "The progress."],
    }
}
