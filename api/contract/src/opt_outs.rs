//! Opt-outs, which the routes call suppressions.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::{Admin, Sender, Viewer};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;

use crate::batches::ForExcel;
use crate::lists::{Conditions, DateOrder, Imported, IncludesHiddenRows, ListName};
use crate::page::Paged;
use crate::reports::FORMAT;
use crate::route::Access::{KeyOrUser, User};
use crate::route::{Content, File, Grant, Nothing, about, routes};
use crate::time::ApiTime;
use crate::validate::request_body;
use crate::validate::values::{Text, WrittenAddress, choice};
use crate::words::{self, OptOutSource};

pub mod by_person;
pub mod doubtful;
pub mod possible;

pub use by_person::*;
pub use doubtful::*;
pub use possible::*;

routes! {
    /// Lists recipients who opted out.
    ///
    /// User ids come first, then phone numbers in descending order.
    ListSuppressions {
        list_suppressions: GET "/suppressions",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        paged_by: Address,
        query: [
            source: ListedSource = "Only the opt-outs with this `source`, such as `contact_import`. \
                Follow `next_cursor` until it is null, because a page can then be short or empty, \
                and `total` counts all sources",
        ],
        returns: Paged<Suppression>,
        reference: "Suppressions" [200 = "A page of opt-outs."],
    }

    /// Downloads all opt-outs as a CSV file.
    ///
    /// Spreadsheets show the file correctly, and an import reads it back.
    ExportSuppressions {
        export_suppressions: GET "/suppressions/export",
        access: KeyOrUser(Grant::CONTACTS, Admin),
        audit: SuppressionExported,
        query: [format: ForExcel = (FORMAT)],
        returns: File,
        reference: "Suppressions" [
            200 as (Content::file("text/csv")) = "The opt-outs, and then the possible ones.",
        ],
    }

    /// Opts a recipient out.
    ///
    /// After a 201 response, the recipient gets no more messages of the given `scope`. After a 202
    /// response, the numbers and nodes in `missing` may still send one.
    CreateSuppression {
        create_suppression: POST "/suppressions",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        audit: SuppressionCreated,
        body: NewSuppression,
        returns: Suppression,
        message: "Recipient suppressed",
        reference: "Suppressions" [
            201 = "The opt-out is active.",
            202 = "The opt-out is stored. The numbers and nodes in `missing` have not \
                confirmed it yet.",
        ],
    }

    /// Removes an opt-out.
    ///
    /// Removes your entry and any no that the recipient's contact has stored, and the recipient gets
    /// messages again. If they have also opted out themselves, that stays, and the response is 409.
    DeleteSuppression {
        delete_suppression: DELETE "/suppressions/{phone}",
        access: KeyOrUser(Grant::CONTACTS, Admin),
        audit: SuppressionDeleted,
        path: [phone: String = (about::ADDRESS) (example "+966507654321")],
        query: [country: Country = (about::COUNTRY)],
        returns: Nothing,
        message: "Suppression removed",
        reference: "Suppressions" [200 = "The opt-out is removed."],
    }

    /// Opts out all recipients of a list.
    ///
    /// The list is read like that of a campaign, and may have 64 MiB. Recipients whom you have
    /// entered before keep their entry, so an interrupted import can be repeated. After a 201
    /// response, none of the recipients gets a message of their `scope` any more.
    ///
    /// A row whose only answer is the date of an opt-in is rejected. Use `only` to select the rows
    /// that say no.
    ImportSuppressions {
        import_suppressions: POST "/suppressions/import",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: SuppressionCreated,
        query: [
            scope: OptOutScope = (SCOPE_OF_IMPORT),
            reason: Text<0, MAX_REASON> = "Reason for the opt-outs, for your records",
            recipient_column: ListName = (about::LIST_COLUMN),
            only: Conditions = (about::ONLY),
            worksheet: ListName = (about::WORKSHEET),
            country: Country = (about::COUNTRY),
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows of \
                a workbook. Default: include",
            date_order: DateOrder = (about::DATE_ORDER),
        ],
        upload: [
            Content::file("application/x-ndjson").example(r#"{"recipient": "+966507654321"}"#),
            Content::file("text/csv").example("phone\n+966507654321"),
            Content::file(about::WORKBOOK),
        ] = about::LIST,
        returns: Imported,
        message: "Recipients suppressed",
        reference: "Suppressions" [
            201 = "The opt-outs are active.",
            202 = "The opt-outs are stored. The numbers and nodes in `missing` have not \
                confirmed them yet.",
        ],
    }

    /// Shows what an import of opt-outs would do.
    PreviewSuppressionImport {
        preview_suppression_import: POST "/suppressions/import/preview",
        access: User(Sender),
        class: NoTimeout,
        repeatable: true,
        no_audit: ChangesNothing,
        query: [
            scope: OptOutScope = (SCOPE_OF_IMPORT),
            recipient_column: ListName = (about::LIST_COLUMN),
            only: Conditions = (about::ONLY),
            worksheet: ListName = (about::WORKSHEET),
            country: Country = (about::COUNTRY),
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows of \
                a workbook. Default: include",
            reason: Text<0, MAX_REASON> = "Reason for the opt-outs. A preview does not store it",
            date_order: DateOrder = (about::DATE_ORDER),
        ],
        upload: [
            Content::file("application/x-ndjson").example(r#"{"recipient": "+966507654321"}"#),
            Content::file("text/csv").example("phone\n+966507654321"),
            Content::file(about::WORKBOOK),
        ] = about::LIST,
        returns: Imported,
        reference: "Suppressions" [200 = "What the import would do."],
    }
}

pub const MAX_REASON: usize = 255;

const SCOPE_OF_IMPORT: &str = "What the recipients opt out of. Default: `marketing` for a no in a \
    column such as `Accepts Marketing` or `Want offers?`, and `all` for other rows";

/// A recipient who opted out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Suppression {
    /// Phone number, or the user id of a recipient who hides it.
    pub phone_number: String,
    /// What the recipient opted out of: `all` messages or `marketing` only.
    pub scope: words::OptOutScope,
    /// Reason for the opt-out, for your records.
    pub reason: Option<String>,
    /// Origin of the opt-out: `api`, `dashboard` or `operator`; `reply` or `channel` if the
    /// recipient chose it.
    pub source: OptOutSource,
    /// Time of the opt-out.
    pub created_at: ApiTime,
    /// With status 202: the numbers and nodes that have not confirmed the opt-out yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

request_body! {
    /// A recipient who opts out.
    #[schema(example = json!({ "phone_number": "+966507654321", "reason": "Asked by phone" }))]
    pub struct NewSuppression {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        country: Option<Country>,
        /// Phone number, or the user id of a recipient who hides it.
        #[schema(example = "+966507654321")]
        phone_number: WrittenAddress,
        /// Reason for the opt-out, for your records.
        reason: Option<Text<0, MAX_REASON>>,
        /// What the recipient opts out of: `all` messages (default) or `marketing` only.
        #[schema(example = "all")]
        scope: Option<OptOutScope>,
    }
}

choice!(OptOutScope, "OptOutScope", words::OptOutScope::CHOICES);

/// The parameter `source` of the list of opt-outs.
#[derive(Clone, Copy, Debug)]
pub struct ListedSource(pub &'static str);

const SOURCES: &[(&str, ListedSource)] = &{
    let mut sources = [("", ListedSource("")); OptOutSource::WORDS.len()];
    let mut place = 0;
    while place < sources.len() {
        let word = OptOutSource::WORDS[place];
        sources[place] = (word, ListedSource(word));
        place += 1;
    }
    sources
};

choice!(ListedSource, "OptOutSource", SOURCES);
