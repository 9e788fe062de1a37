//! Drafts: what the console keeps of a campaign until it becomes a batch.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_lists::limits::MAX_COLUMNS;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::BatchId;
use zajil_model::message::limits::MAX_FILE_NAME;
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};

use super::new_batch::read_new_batch;
use super::{Audience, BatchDetail, MAX_NAME, NewBatch, Preview, Recipients, TestMessage};
use crate::json::JsonValue;
use crate::lists::{EqualRefusals, IncludesHiddenRows, ListName, RowNumber, UploadResult};
use crate::route::Access::User;
use crate::route::{Content, Nothing, about, routes};
use crate::sends::Parameters;
use crate::time::ApiTime;
use crate::validate::field;
use crate::validate::typed::{FromValue, read_strictly};
use crate::validate::values::Text;
use crate::validate::{ObjectReader, request_body};

const ID: &str = "The id of the draft";

routes! {
    /// Lists the drafts of the console, newest first.
    ListDrafts {
        list_drafts: GET "/drafts",
        access: User(Viewer),
        returns: Vec<Draft>,
        reference: "Batches" [200 = "All drafts that have no campaign yet."],
    }

    /// Creates or copies a draft.
    CreateDraft {
        create_draft: POST "/drafts",
        access: User(Sender),
        adds_data: true,
        audit: DraftCreated,
        body: NewDraft,
        read_with: read_strictly,
        returns: Draft,
        reference: "Batches" [201 = "The new draft."],
    }

    /// Shows the forms and the list of a draft.
    GetDraft {
        get_draft: GET "/drafts/{id}",
        access: User(Viewer),
        path: [id: BatchId = ID],
        returns: Draft,
        reference: "Batches" [200 = "The draft."],
    }

    /// Saves forms of a draft, or names its campaign.
    ///
    /// A draft that has a campaign stays as it is.
    UpdateDraft {
        update_draft: PATCH "/drafts/{id}",
        access: User(Sender),
        adds_data: true,
        no_audit: Routine,
        path: [id: BatchId = ID],
        body: DraftChange,
        read_with: read_strictly,
        returns: Draft,
        reference: "Batches" [200 = "The draft."],
    }

    /// Deletes a draft with its list.
    DeleteDraft {
        delete_draft: DELETE "/drafts/{id}",
        access: User(Sender),
        audit: DraftDeleted,
        path: [id: BatchId = ID],
        returns: Nothing,
        message: "Draft deleted successfully",
        reference: "Batches" [200 = "The draft is deleted."],
    }

    /// Stores or replaces the list of a draft.
    UploadDraftList {
        upload_draft_list: PUT "/drafts/{id}/list",
        access: User(Sender),
        class: NoTimeout,
        adds_data: true,
        audit: DraftListStored,
        path: [id: BatchId = ID],
        query: [filename: Text<1, MAX_FILE_NAME> = "Name of the file"],
        upload: [Content::file("application/octet-stream").example("phone\n+966501234567")],
        returns: Draft,
        reference: "Batches" [200 = "The draft."],
    }

    /// Names the worksheets and columns of a draft's list.
    GetDraftColumns {
        get_draft_columns: GET "/drafts/{id}/columns",
        access: User(Viewer),
        path: [id: BatchId = ID],
        query: [
            worksheet: ListName = (about::WORKSHEET),
            recipient_column: ListName = "Column with the phone numbers",
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows. Default: \
                include",
        ],
        returns: DraftColumns,
        reference: "Batches" [200 = "The names, also if a preview would fail."],
    }

    /// Shows what a draft would send.
    PreviewDraft {
        preview_draft: POST "/drafts/{id}/preview",
        access: User(Sender),
        class: NoTimeout,
        timing: OfCampaign,
        repeatable: true,
        no_audit: ChangesNothing,
        path: [id: BatchId = ID],
        body: DraftTrial,
        read_with: read_draft_trial,
        returns: DraftPreview,
        reference: "Batches" [200 = "The preview."],
    }

    /// Sends the first message of a draft to up to five people.
    TestDraft {
        test_draft: POST "/drafts/{id}/test",
        access: User(Sender),
        class: AcceptsMessages,
        timing: OfCampaign,
        no_audit: Message,
        path: [id: BatchId = ID],
        body: DraftTrial,
        read_with: read_draft_trial,
        returns: Vec<TestMessage>,
        message: "Test messages queued",
        reference: "Batches" [201 = "The messages are stored durably."],
    }

    /// Sends or schedules the campaign of a draft.
    ///
    /// Zajil copies the recipients in the background, seals the campaign and starts it. A draft
    /// becomes only one campaign, however often this is called.
    StartDraft {
        start_draft: POST "/drafts/{id}/start",
        access: User(Sender),
        class: NoTimeout,
        timing: OfCampaign,
        adds_data: true,
        audit: BatchCreated,
        path: [id: BatchId = ID],
        body: DraftStart,
        read_with: read_draft_start,
        returns: BatchDetail,
        message: "Campaign created successfully",
        reference: "Batches" [201 = "The campaign of the draft."],
    }

    /// Uploads the list of a draft to a campaign.
    AddDraftRows {
        add_draft_rows: POST "/drafts/{id}/rows",
        access: User(Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: BatchRowsAdded,
        path: [id: BatchId = ID],
        query: [
            batch_id: TargetBatch = (about::BATCH) (required),
            worksheet: ListName = (about::WORKSHEET),
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows. Default: \
                skip",
            from_row: RowNumber = "Number of the first row of the list, from 0",
            recipient_column: ListName = "Column with the phone numbers. Default: the campaign's",
            country: Country = "Country (ISO 3166) of phone numbers without a country code. \
                Default: the campaign's country",
        ],
        returns: UploadResult,
        reference: "Batches" [200 = "The rows are stored durably."],
    }
}

/// A campaign that is being prepared. It has no rows.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Draft {
    /// Id of the draft.
    pub id: u64,
    /// Texts of the client, by their names.
    pub forms: BTreeMap<String, String>,
    /// The file with the recipients. `null` before the upload, and once the draft has a campaign.
    pub list: Option<DraftList>,
    /// Whether the list was deleted because of its age.
    pub has_lost_list: bool,
    /// Whether it, or the draft that it copies, comes from a backup. It may have been sent since.
    pub is_restored: bool,
    /// The campaign that it has become.
    pub batch_id: Option<u64>,
    /// Grows with each change.
    pub revision: u64,
    /// Time of the last change.
    pub updated_at: ApiTime,
    /// Without a change, the draft is deleted after this time.
    pub expires_at: ApiTime,
}

/// The file of a draft. No route returns its content.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DraftList {
    /// Name of the file.
    pub filename: String,
    /// The file is deleted after this time.
    pub expires_at: ApiTime,
}

/// The choices for reading a list.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct DraftColumns {
    /// Empty unless the file is a workbook.
    pub worksheets: Vec<String>,
    /// If several columns may have the phone numbers, only these.
    pub columns: Vec<String>,
}

/// What a draft would send.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DraftPreview {
    /// As for a campaign.
    pub preview: Preview,
    /// Whether rows may be unread, because of `quick`.
    pub partial: bool,
    /// The people whom Meta lets the business reach in a day, if that applies and is known.
    pub daily_limit: Option<u32>,
    /// The same as `preview.refusals`.
    pub refusals: Vec<EqualRefusals>,
}

/// The campaign that gets the rows of a draft. As in a path, a text that is no id counts as an
/// unknown campaign: the value is then `None`, and the response is 404.
#[derive(Clone, Copy, Debug)]
pub struct TargetBatch(pub Option<BatchId>);

impl FromValue for TargetBatch {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Ok(Self(BatchId::from_value(value).ok()))
    }

    fn value_schema() -> RefOr<Schema> {
        BatchId::value_schema()
    }
}

request_body! {
    /// The forms and the list with which a draft begins.
    #[schema(example = json!({ "forms": { "message": "name=Autumn" } }))]
    pub struct NewDraft {
        /// Texts by their names, of up to 128 KiB together.
        forms: Option<Parameters>,
        /// Id of a draft whose list it gets.
        list_of: Option<i64>,
        /// Id of a campaign that has not begun, and that is edited in this draft.
        reopens: Option<i64>,
    }
}

request_body! {
    /// Changes of a draft.
    #[schema(example = json!({ "forms": { "message": "name=Winter" } }))]
    pub struct DraftChange {
        /// Replaces the forms of these names.
        forms: Option<Parameters>,
        /// The campaign that has its rows. This deletes the list, and after a day the draft.
        batch_id: Option<i64>,
        /// With `batch_id`: the name of the file from which its rows came, for display.
        list_name: Option<Text<1, MAX_FILE_NAME>>,
        /// The change gets 409 unless the draft still has this revision.
        revision: Option<i64>,
    }
}

request_body! {
    /// The campaign that a draft would become.
    #[schema(example = json!({
        "batch": { "name": "Autumn", "instance": "my-instance", "content": "Hello" },
        "recipients": ["+966501234567"],
    }))]
    pub struct DraftTrial {
        /// As in `POST /batches`.
        #[schema(required)]
        batch: Option<NewBatch>,
        /// Is read in place of the list.
        audience: Option<Audience>,
        /// Name of the worksheet, if several have phone numbers.
        worksheet: Option<Text<1, MAX_NAME>>,
        /// Whether hidden and filtered rows are read, too.
        with_hidden_rows: Option<bool>,
        /// Id of the campaign whose place this one takes. It must not have begun.
        replaces: Option<i64>,
        /// With `replaces`: whether the campaign goes to the same people, in place of the list.
        same_people: Option<bool>,
        /// Whether to stop after the first 1,000 rows that have a message.
        quick: Option<bool>,
        /// Columns of an audience for which a filter is being chosen. The preview has their values,
        /// even if the campaign does not use them yet and you may not export contacts.
        filter_columns: Option<FilterColumns>,
        /// For a test: 1 to 5 phone numbers.
        #[schema(max_items = 5)]
        recipients: Option<Recipients>,
    }
}

#[derive(Debug, Default)]
pub struct FilterColumns(pub Vec<String>);

impl FromValue for FilterColumns {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::list_of(value, MAX_COLUMNS, String::from_value).map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        <Vec<String> as utoipa::PartialSchema>::schema()
    }
}

/// Reads the campaign of a trial with the same checks as a new campaign.
fn read_draft_trial(form: &mut ObjectReader<'_, '_>) -> DraftTrial {
    if !form.has("batch") {
        form.error("batch", problem::required());
    }
    let batch = form.nested("batch", read_new_batch);
    DraftTrial {
        batch,
        ..DraftTrial::read(form)
    }
}

request_body! {
    /// The campaign that a draft becomes.
    #[schema(example = json!({
        "campaign": { "batch": { "name": "Autumn", "instance": "my-instance", "content": "Hello" } },
    }))]
    pub struct DraftStart {
        /// As in the preview of the draft. Without a `start_at`, the campaign starts at once.
        #[schema(required)]
        campaign: Option<DraftTrial>,
        /// The start gets 409 unless the draft still has this revision.
        revision: Option<i64>,
    }
}

fn read_draft_start(form: &mut ObjectReader<'_, '_>) -> DraftStart {
    if !form.has("campaign") {
        form.error("campaign", problem::required());
    }
    let campaign = form.nested("campaign", read_draft_trial);
    let batch = campaign
        .as_ref()
        .and_then(|campaign| campaign.batch.as_ref());
    if batch.is_some_and(|batch| batch.start_now == Some(false) && batch.start_at.is_none()) {
        form.error("campaign.batch.start_now", problem::draft_starts_now());
    }
    DraftStart {
        campaign,
        ..DraftStart::read(form)
    }
}
