//! Routes for contacts.

use zajil_model::access::Role::{Admin, Sender, Viewer};
use zajil_model::contacts::column::DateOrder;
use zajil_model::id::ContactId;
use zajil_model::people::phone::Country;

use super::{
    Contact, ContactChange, ContactGroup, ContactGroupName, ContactSelection, MAX_WORDS,
    MembersChanged, NewContact, SkippedColumns,
};
use crate::batches::ForExcel;
use crate::lists::{Conditions, Imported, IncludesHiddenRows, ListName};
use crate::page::Paged;
use crate::reports::FORMAT;
use crate::route::Access::KeyOrUser;
use crate::route::{Content, File, Grant, Nothing, about, routes};
use crate::validate::typed::read_strictly;
use crate::validate::values::{Count, Text};

pub(super) const SEARCH: &str = "Only contacts with this text in their name, phone number or label";
pub(super) const GROUP: &str = "Only contacts in this group";
pub(super) const ONLY: &str = "Only contacts whose columns meet a condition, such as `City=Jeddah` \
    or `Last order>=2026-12-01`. Can be repeated, like `only` of a campaign";
const CONSENT: &str = "Makes a column one of consent to marketing, and names its yes, as in \
    `Want offers?=Yes`. Later imports remember this, until `only` has `COLUMN=*`. Can be repeated";
const NO_MEANS: &str = "Decides what a plain no means in an opt-in column: `COLUMN=never asked`, \
    which also removes the noes that this column has stored, or `COLUMN=no`. Later imports remember \
    this. Can be repeated";
const UNRECORDED_NOES: &str = "Lets `no_means` also remove noes that were stored without their \
    column. Give the count `unrecorded_noes` of a preview. The import stops if it finds more";
const SKIP_COLUMNS: &str = "A column that is not stored. Can be repeated";

routes! {
    /// Lists contacts, newest first.
    ListContacts {
        list_contacts: GET "/contacts",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        paged_by: ContactId,
        query: [
            search: Text<1, MAX_WORDS> = (SEARCH),
            group_id: i64 = (GROUP),
            only: Conditions = (ONLY),
            date_order: DateOrder = (about::DATE_ORDER),
        ],
        returns: Paged<Contact>,
        reference: "Contacts" [200 = "A page of contacts."],
    }

    /// Downloads contacts and their columns as a CSV file.
    ///
    /// Spreadsheets show the file correctly, and an import reads it back.
    ExportContacts {
        export_contacts: GET "/contacts/export",
        access: KeyOrUser(Grant::CONTACTS, Admin),
        class: NoTimeout,
        audit: ContactExported,
        query: [
            search: Text<1, MAX_WORDS> = (SEARCH),
            group_id: i64 = (GROUP),
            only: Conditions = (ONLY),
            date_order: DateOrder = (about::DATE_ORDER),
            format: ForExcel = (FORMAT),
        ],
        returns: File,
        reference: "Contacts" [200 as (Content::file("text/csv")) = "The contacts, newest first."],
    }

    /// Creates a contact.
    ///
    /// Returns 422 if the phone number already exists in the account.
    CreateContact {
        create_contact: POST "/contacts",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        adds_data: true,
        no_audit: Routine,
        body: NewContact,
        returns: Contact,
        message: "Contact created successfully",
        reference: "Contacts" [201 = "The new contact."],
    }

    /// Shows a contact.
    GetContact {
        get_contact: GET "/contacts/{id}",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        path: [id: ContactId],
        returns: Contact,
        reference: "Contacts" [200 = "The contact."],
    }

    /// Updates the given fields of a contact, exactly like PATCH.
    ///
    /// Prefer `PATCH /contacts/{id}`. Here, too, omitted fields keep their values.
    ReplaceContact {
        replace_contact: PUT "/contacts/{id}",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        adds_data: true,
        no_audit: Routine,
        path: [id: ContactId],
        body: ContactChange,
        returns: Contact,
        message: "Contact updated successfully",
        reference: "Contacts" [200 = "The contact."],
    }

    /// Updates the given fields of a contact.
    ///
    /// `null` clears `name`, `label` or `group_id`.
    UpdateContact {
        update_contact: PATCH "/contacts/{id}",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        adds_data: true,
        no_audit: Routine,
        path: [id: ContactId],
        body: ContactChange,
        returns: Contact,
        message: "Contact updated successfully",
        reference: "Contacts" [200 = "The contact."],
    }

    /// Deletes a contact.
    DeleteContact {
        delete_contact: DELETE "/contacts/{id}",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        audit: ContactDeleted,
        path: [id: ContactId],
        returns: Nothing,
        message: "Contact deleted successfully",
        reference: "Contacts" [200 = "The contact is deleted."],
    }

    /// Lists the named groups with their sizes, ordered by name.
    ListContactGroups {
        list_contact_groups: GET "/contact-groups",
        access: KeyOrUser(Grant::CONTACTS, Viewer),
        returns: Vec<ContactGroup>,
        reference: "Contacts" [200 = "At most 1,000 groups."],
    }

    /// Creates a group.
    ///
    /// Give its id to contacts as their `group_id`.
    CreateContactGroup {
        create_contact_group: POST "/contact-groups",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        adds_data: true,
        audit: ContactGroupCreated,
        body: ContactGroupName,
        returns: ContactGroup,
        message: "Group created successfully",
        reference: "Contacts" [201 = "The new group."],
    }

    /// Renames a group, or names an id of your choice.
    NameContactGroup {
        name_contact_group: PUT "/contact-groups/{id}",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        audit: ContactGroupNamed,
        path: [id: i64 (example "5")],
        body: ContactGroupName
            (example r#"{"name": "Newsletter"}"#),
        returns: ContactGroup,
        message: "Group updated successfully",
        reference: "Contacts" [200 = "The group."],
    }

    /// Deletes a named group.
    ///
    /// Gets 409 while a scheduled, running or paused campaign sends to the group or excludes it.
    /// Any other draft that names the group then needs a new audience or exclusion before it can
    /// start. No contact is deleted.
    DeleteContactGroup {
        delete_contact_group: DELETE "/contact-groups/{id}",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        audit: ContactGroupDeleted,
        path: [id: i64 (example "5")],
        query: [clear: bool = "Whether its contacts leave it. By default, they keep its id"],
        query_rule: |_, form| form.ignore_unknown(&["clear"]),
        returns: Nothing,
        message: "Group deleted successfully",
        reference: "Contacts" [200 = "The group is deleted."],
    }

    /// Adds contacts to a group.
    ///
    /// They stay in their other groups. A contact can be in 100.
    AddToContactGroup {
        add_to_contact_group: POST "/contact-groups/{id}/add",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: ContactGroupJoined,
        path: [id: i64 (example "5")],
        body: ContactSelection,
        read_with: read_strictly,
        returns: MembersChanged,
        message: "Group updated successfully",
        reference: "Contacts" [200 = "The number of changes, and the size of the group."],
    }

    /// Removes contacts from a group.
    ///
    /// They stay contacts, and stay in their other groups.
    RemoveFromContactGroup {
        remove_from_contact_group: POST "/contact-groups/{id}/remove",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: ContactGroupLeft,
        path: [id: i64 (example "5")],
        body: ContactSelection,
        read_with: read_strictly,
        returns: MembersChanged,
        message: "Group updated successfully",
        reference: "Contacts" [200 = "The number of changes, and the size of the group."],
    }

    /// Removes all contacts from a group.
    ///
    /// They stay contacts, and the group keeps its name. Repeat an interrupted request.
    ClearContactGroup {
        clear_contact_group: POST "/contact-groups/{id}/clear",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: ContactGroupCleared,
        path: [id: i64 (example "5")],
        returns: MembersChanged,
        message: "Group updated successfully",
        reference: "Contacts" [200 = "The number of changes, and the size of the group."],
    }

    /// Adds all people of a list as contacts, and to a group.
    ///
    /// The list is read like that of a campaign, and may have 64 MiB. Columns of names and of
    /// consent are used, and `label`, `group_id` and `contact_groups`. Contacts keep the other
    /// columns. An existing contact gets the cells of its row, keeps its other columns and groups,
    /// and joins the group. An interrupted import can be repeated. A contact also keeps its answers
    /// about consent, and only a yes to the same question lifts a no. A no to WhatsApp or to
    /// marketing in general opts the person out of marketing.
    ///
    /// `contact_groups` has the names of groups, as in `Regulars | Staff`. If a name itself
    /// contains a vertical bar, write that bar twice.
    ImportContacts {
        import_contacts: POST "/contacts/import",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: ContactImported,
        query: [
            group_id: i64 = "Group of the rows that name none",
            recipient_column: ListName = (about::LIST_COLUMN),
            only: Conditions = (about::ONLY),
            worksheet: ListName = (about::WORKSHEET),
            country: Country = (about::COUNTRY),
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows of \
                a workbook. Default: skip",
            update_names: bool = "Whether existing contacts get the names of the list. \
                Default: false",
            import_id: ListName = "For a list that is sent in several requests: a text that is \
                the same in all of them, and new for each import. They count as one import, unless \
                more than 7 days pass between two of them. Only an import that began after a no \
                or a status such as Blocked can end it",
            skip_columns: SkippedColumns = (SKIP_COLUMNS),
            date_order: DateOrder = (about::DATE_ORDER_OF_IMPORT),
            consent: Conditions = (CONSENT),
            no_means: Conditions = (NO_MEANS),
            unrecorded_noes: Count = (UNRECORDED_NOES),
        ],
        upload: [
            Content::file("application/x-ndjson")
                .example(r#"{"recipient": "+966505550101", "variables": {"name": "Sara"}}"#),
            Content::file("text/csv").example("phone,name\n+966505550101,Sara"),
            Content::file(about::WORKBOOK),
        ] = about::LIST,
        returns: Imported,
        message: "Contacts imported",
        reference: "Contacts" [201 = "The contacts are stored."],
    }

    /// Shows what an import of contacts would do.
    PreviewContactImport {
        preview_contact_import: POST "/contacts/import/preview",
        access: KeyOrUser(Grant::CONTACTS, Sender),
        class: NoTimeout,
        repeatable: true,
        no_audit: ChangesNothing,
        query: [
            group_id: i64 = "Group of the rows that name none",
            recipient_column: ListName = (about::LIST_COLUMN),
            only: Conditions = (about::ONLY),
            worksheet: ListName = (about::WORKSHEET),
            country: Country = (about::COUNTRY),
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows of \
                a workbook. Default: skip",
            update_names: bool = "Whether existing contacts get the names of the list. \
                Default: false",
            skip_columns: SkippedColumns = (SKIP_COLUMNS),
            date_order: DateOrder = (about::DATE_ORDER_OF_IMPORT),
            consent: Conditions = (CONSENT),
            no_means: Conditions = (NO_MEANS),
            unrecorded_noes: Count = (UNRECORDED_NOES),
        ],
        upload: [
            Content::file("application/x-ndjson")
                .example(r#"{"recipient": "+966505550101", "variables": {"name": "Sara"}}"#),
            Content::file("text/csv").example("phone,name\n+966505550101,Sara"),
            Content::file(about::WORKBOOK),
        ] = about::LIST,
        returns: Imported,
        reference: "Contacts" [200 = "What the import would do."],
    }
}
