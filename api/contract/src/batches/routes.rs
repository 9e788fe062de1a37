//! Routes for batches.

use zajil_model::access::Permission;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::batch::LeftOut;
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::phone::Country;
use zajil_model::people::zone::Zone;
use zajil_model::problem;

use super::{
    AsInList, Audience, AudiencePreviewRequest, BatchChange, BatchContent, BatchDetail,
    BatchReplacement, BatchStart, BatchSummary, BatchTest, ForExcel, LeftOutRows, NewBatch,
    NewRetry, Preview, PreviewRequest, RetryPreview, TemplateAcceptance, TestMessage,
    read_added_audience, read_audience_preview, read_batch_change, read_new_batch,
    read_replacement, read_retry,
};
use crate::lists::{IncludesHiddenRows, ListName, RowNumber, UploadResult};
use crate::messages::MessageSummary;
use crate::page::{MessageCursor, PageSize, Paged, Position};
use crate::route::Access::{KeyOrUser, User};
use crate::route::{Content, File, Grant, about, routes};
use crate::validate::typed::read_strictly;

const FORMAT: &str = "`excel` for a file that spreadsheets show correctly, `excel_semicolon` for \
    one with semicolons, or `excel_local` to choose between them by the `list_language` of the \
    account, or else of the campaign";

const WITH_ATTEMPTS: &str = "Whether to include its retries and follow-ups. Each row then counts \
    once, with its best outcome. This reads all rows, so do not poll it";

routes! {
    /// Shows the text or template of a campaign.
    ///
    /// For a draft, the response has the warnings that its start would give.
    GetBatchContent {
        get_batch_content: GET "/batches/{id}/content",
        access: User(Viewer),
        path: [id: BatchId],
        returns: BatchContent,
        reference: "Batches" [200 = "The content."],
    }

    /// Lists campaigns, newest first.
    ///
    /// Prefer `GET /overview/batches`, which has their progress and can search by name.
    ListBatches {
        list_batches: GET "/batches",
        access: KeyOrUser(Grant::SEND, Viewer),
        paged_by: Position,
        returns: Paged<BatchSummary>,
        reference: "Batches" [200 = "A page of campaigns."],
    }

    /// Shows one attempt of a campaign with its progress.
    ///
    /// For the result of a campaign, prefer `GET /overview/batches/{id}`, which includes its
    /// retries.
    GetBatch {
        get_batch: GET "/batches/{id}",
        access: KeyOrUser(Grant::SEND, Viewer),
        path: [id: BatchId],
        query: [with_attempts: bool = (WITH_ATTEMPTS)],
        query_rule: |_, form| form.ignore_unknown(&["with_attempts"]),
        returns: BatchDetail,
        reference: "Batches" [200 = "The campaign."],
    }

    /// Starts a campaign.
    ///
    /// It starts at once, and unknown fields are refused. To schedule it, set its `start_at` instead.
    /// You can upload more recipients after the start. A campaign with an audience or exclusions
    /// sends nothing until it has checked who still belongs to it.
    StartBatch {
        start_batch: POST "/batches/{id}/start",
        access: KeyOrUser(Grant::SEND, Sender),
        timing: Stored,
        audit: BatchStarted,
        path: [id: BatchId],
        query_rule: |_, form| form.refuse_others(&problem::timing_misplaced()),
        body: BatchStart,
        body_kind: OptionalJson,
        read_with: read_strictly,
        returns: BatchDetail,
        message: "Campaign started",
        reference: "Batches" [
            200 = "The campaign has started. If its first check has paused it, a warning says why.",
            202 = "Accepted. Either the campaign is still a draft that counts its people, or the \
                numbers in `missing` have not confirmed yet."
        ],
    }

    /// Seals a campaign, so that it accepts no more rows.
    ///
    /// Only a sealed campaign can finish.
    SealBatch {
        seal_batch: POST "/batches/{id}/seal",
        access: KeyOrUser(Grant::SEND, Sender),
        timing: Stored,
        audit: BatchSealed,
        path: [id: BatchId],
        returns: BatchDetail,
        message: "Campaign sealed",
        reference: "Batches" [200 = "The campaign is sealed.", 202 = (about::BATCH_UNCONFIRMED)],
    }

    /// Pauses a campaign.
    ///
    /// After a 200 response, no further messages of the campaign are sent until it is resumed. A
    /// draft that starts after its copy can be paused, too.
    PauseBatch {
        pause_batch: POST "/batches/{id}/pause",
        access: KeyOrUser(Grant::SEND, Sender),
        audit: BatchPaused,
        path: [id: BatchId],
        returns: BatchDetail,
        message: "Campaign paused",
        reference: "Batches" [200 = "The campaign is paused.", 202 = (about::BATCH_UNCONFIRMED)],
    }

    /// Resumes a paused campaign.
    ResumeBatch {
        resume_batch: POST "/batches/{id}/resume",
        access: KeyOrUser(Grant::SEND, Sender),
        timing: AtOnce,
        audit: BatchResumed,
        path: [id: BatchId],
        returns: BatchDetail,
        message: "Campaign resumed",
        reference: "Batches" [
            200 = "The campaign has resumed. If a check has paused it again, a warning says why.",
            202 = (about::BATCH_UNCONFIRMED)
        ],
    }

    /// Lets a campaign send the edited text of its template.
    ///
    /// A campaign that the edit has paused resumes, and a draft whose start it has refused starts.
    /// Any other campaign keeps its state.
    AcceptBatchTemplate {
        accept_batch_template: POST "/batches/{id}/accept-template",
        access: KeyOrUser(Grant::SEND, Sender),
        timing: AtOnce,
        audit: BatchUpdated,
        path: [id: BatchId],
        body: TemplateAcceptance,
        returns: BatchDetail,
        message: "Template accepted",
        reference: "Batches" [200 = "The campaign has the new text.", 202 = (about::BATCH_UNCONFIRMED)],
    }

    /// Cancels a campaign.
    ///
    /// It cannot be started again. After a 200 response, no further messages of the campaign are
    /// sent. The cancel of a first campaign or of an automatic retry also cancels all automatic
    /// retries, whether they are planned or have begun. The cause `auto_retry_stopped` names each
    /// one that had begun. A finished campaign stays finished, and its cancel succeeds only if it has
    /// such a retry, or if that was cancelled before.
    CancelBatch {
        cancel_batch: POST "/batches/{id}/cancel",
        access: KeyOrUser(Grant::SEND, Sender),
        audit: BatchCancelled,
        path: [id: BatchId],
        returns: BatchDetail,
        message: "Campaign cancelled",
        reference: "Batches" [200 = "The campaign is cancelled.", 202 = (about::BATCH_UNCONFIRMED)],
    }

    /// Adds contacts and rows of earlier campaigns as rows.
    ///
    /// It also needs the permission `manage_contacts`. The campaign keeps the audience, and skips
    /// people who have left it before their turn. If the request is interrupted, the copy goes on.
    AddBatchAudience {
        add_batch_audience: POST "/batches/{id}/audience",
        access: KeyOrUser(Grant::SEND.and(Permission::ManageContacts), Sender),
        class: NoTimeout,
        timing: Stored,
        adds_data: true,
        audit: BatchRowsAdded,
        path: [id: BatchId],
        body: Audience,
        read_with: read_added_audience,
        returns: UploadResult,
        reference: "Batches" [200 = "The rows are stored durably."],
    }

    /// Shows what a campaign would send to an audience.
    ///
    /// It also needs the permission `manage_contacts`. Nothing is stored or sent.
    PreviewBatchAudience {
        preview_batch_audience: POST "/batches/audience/preview",
        access: KeyOrUser(Grant::SEND.and(Permission::ManageContacts), Sender),
        class: NoTimeout,
        timing: OfCampaign,
        repeatable: true,
        no_audit: ChangesNothing,
        body: AudiencePreviewRequest,
        read_with: read_audience_preview,
        returns: Preview,
        reference: "Batches" [200 = "The preview."],
    }

    /// Creates a campaign.
    ///
    /// With `audience`, one request describes the whole campaign: Zajil copies the recipients,
    /// seals the campaign and starts it. Otherwise, upload its recipients, and then start it.
    CreateBatch {
        create_batch: POST "/batches",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        timing: OfCampaign,
        adds_data: true,
        audit: BatchCreated,
        body: NewBatch,
        read_with: read_new_batch,
        returns: BatchDetail,
        message: "Campaign created successfully",
        reference: "Batches" [201 = "The new campaign."],
    }

    /// Shows how a list is read, and what a campaign would send.
    ///
    /// Nothing is stored or sent.
    PreviewBatch {
        preview_batch: POST "/batches/preview",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        repeatable: true,
        no_audit: ChangesNothing,
        upload: [Content::form::<PreviewRequest>()],
        returns: Preview,
        reference: "Batches" [200 = "The preview."],
    }

    /// Makes a new draft of the rows that can be sent again.
    ///
    /// The campaign must have ended. Start the draft to send its rows. No row is taken twice, and
    /// none that the person may have got. If the request is interrupted, the copy goes on.
    RetryBatch {
        retry_batch: POST "/batches/{id}/retry",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        timing: OfCampaign,
        adds_data: true,
        audit: BatchRetried,
        path: [id: BatchId],
        body: NewRetry,
        body_kind: OptionalJson,
        read_with: read_retry,
        returns: BatchDetail,
        message: "Campaign created successfully",
        reference: "Batches" [201 = "The new campaign."],
    }

    /// Shows how many rows a retry would take.
    ///
    /// Nothing is stored or sent.
    PreviewBatchRetry {
        preview_batch_retry: POST "/batches/{id}/retry/preview",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        no_audit: ChangesNothing,
        path: [id: BatchId],
        body: NewRetry,
        body_kind: OptionalJson,
        read_with: read_retry,
        returns: RetryPreview,
        reference: "Batches" [200 = "The preview."],
    }

    /// Sends the message of one row to up to five people.
    ///
    /// These are ordinary messages: opt-outs apply, and Meta bills them. They ignore the state and
    /// the rules of the campaign, and are not in its figures. The row of a contact has the current
    /// values, unless `audience_mode` is `fixed`.
    TestBatch {
        test_batch: POST "/batches/{id}/test",
        access: KeyOrUser(Grant::SEND, Sender),
        class: AcceptsMessages,
        timing: AtOnce,
        no_audit: Message,
        path: [id: BatchId],
        body: BatchTest,
        read_with: read_strictly,
        returns: Vec<TestMessage>,
        message: "Test messages queued",
        reference: "Batches" [201 = "The messages are stored durably."],
    }

    /// Changes a draft, or the rules of a campaign under way.
    ///
    /// After a 200 response, every number follows the new rules.
    UpdateBatch {
        update_batch: PATCH "/batches/{id}",
        access: KeyOrUser(Grant::SEND, Sender),
        timing: OfCampaign,
        audit: BatchUpdated,
        path: [id: BatchId],
        body: BatchChange,
        read_with: read_batch_change,
        returns: BatchDetail,
        message: "Campaign updated successfully",
        reference: "Batches" [200 = "The campaign is changed.", 202 = (about::BATCH_UNCONFIRMED)],
    }

    /// Gives a draft another text, audience or exclusion.
    ///
    /// A new campaign takes the place of the draft, with its start time and its rules, and the
    /// draft is cancelled. If the draft begins first, the response is 409, and the draft is sent as
    /// it was.
    ReplaceBatch {
        replace_batch: POST "/batches/{id}/replace",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        timing: Stored,
        adds_data: true,
        audit: BatchUpdated,
        path: [id: BatchId],
        body: BatchReplacement,
        read_with: read_replacement,
        returns: BatchDetail,
        message: "Campaign replaced successfully",
        reference: "Batches" [201 = "The new campaign."],
    }

    /// Adds rows to a campaign.
    ///
    /// Every 1,000 rows are stored together. Rows below `rows_received` are skipped, so an interrupted
    /// upload can be repeated safely.
    UploadRecipients {
        upload_recipients: POST "/batches/{id}/recipients",
        access: KeyOrUser(Grant::SEND, Sender),
        class: NoTimeout,
        adds_data: true,
        repeatable: true,
        audit: BatchRowsAdded,
        path: [id: BatchId],
        query: [
            from_row: RowNumber = "Number of the first row in the body, from 0",
            recipient_column: ListName = "Column with the phone numbers. Default: the campaign's \
                column, else the only one with a usual name",
            worksheet: ListName = (about::WORKSHEET),
            country: Country = "Country (ISO 3166) of phone numbers without a country code. \
                Default: the campaign's country",
            hidden_rows: IncludesHiddenRows = "What happens to hidden and filtered rows of \
                a workbook. Default: skip",
        ],
        upload: [
            Content::file("application/x-ndjson")
                .example(r#"{"recipient": "+966501234567", "variables": {"name": "Sara"}}"#),
            Content::file("text/csv").example("recipient,name\n+966501234567,Sara"),
            Content::file(about::WORKBOOK),
        ] = about::LIST,
        returns: UploadResult,
        reference: "Batches" [200 = "The rows are stored durably."],
    }

    /// Lists all messages of a campaign at once, newest first.
    ///
    /// Prefer `GET /messages?batch_id=`, which has pages, or `GET /batches/{id}/report.csv`.
    ListBatchMessages {
        list_batch_messages: GET "/batches/{id}/messages",
        access: KeyOrUser(Grant::SEND, Viewer),
        audit: BatchDownloaded,
        path: [id: BatchId],
        query: [
            status: Status = "Only messages with this status",
            cursor: MessageCursor = "The next_cursor of a list of messages, to get only older ones",
        ],
        returns: Vec<MessageSummary>,
        reference: "Batches" [200 = "All messages of the campaign."],
    }

    /// Downloads a report of a campaign as CSV.
    ///
    /// It has one row for each message. The people who have none because the list says no for them
    /// follow, with the error `no_consent` and without a `message_id`.
    ///
    /// With `flow_answers`, a row shows the person's latest answers. `flow_message_id` is the
    /// inbound message that has them, and `flow_submissions` counts how often the Flow was
    /// submitted. Up to 100 fields get a column, and `flow_other_fields` has the rest as JSON. A
    /// cell with more than 4,096 characters ends with `[cut]`.
    GetBatchReport {
        get_batch_report: GET "/batches/{id}/report.csv",
        access: KeyOrUser(Grant::SEND, Viewer),
        audit: BatchDownloaded,
        path: [id: BatchId],
        query: [
            format: ForExcel = (FORMAT),
            status: Status = "Only messages with this status",
            order: AsInList = "`list` for the order of the list. Default: newest first",
            columns: AsInList = "`list` to add the columns of the list, and to use its order. \
                Columns of contacts that the campaign does not use need the right to export contacts",
            time_zone: Zone = "An IANA zone, for local times that spreadsheets understand",
            with_attempts: bool = (WITH_ATTEMPTS),
            with_retries: bool = "Whether to report on the whole campaign, as \
                `GET /overview/batches/{id}` counts it: with its retries, and without follow-ups",
            left_out: bool = "Whether to add every row that was left out, with the error \
                `duplicate`, `excluded`, `not_in_filter`, `no_consent`, `never_asked` or \
                `opted_out`. Each line of the list is then either here or in `refused.csv`",
            conversions: bool = "Whether to add the columns `clicked`, `converted`, \
                `attributed_by`, `revenue` and `revenue_currency`, which your site reports",
            flow_answers: bool = "Whether to add the answers to a Flow behind all other columns, \
                with a column `answer_NAME` for each field. An API key also needs `read_messages`",
        ],
        query_rule: |_, form| {
            let known = [
                "format", "status", "order", "columns", "time_zone", "with_attempts",
                "with_retries", "left_out", "conversions", "flow_answers",
            ];
            form.ignore_unknown(&known);
        },
        returns: File,
        reference: "Batches" [200 as (Content::file("text/csv")) = "The report."],
    }

    /// Lists the rows that a campaign has left out.
    ///
    /// They are in the order of the list. Contacts that did not meet the filter are only counted. A
    /// page may be short or empty. Read on until `next_cursor` is `null`.
    ListLeftOutRows {
        list_left_out_rows: GET "/batches/{id}/left-out",
        access: User(Viewer),
        path: [id: BatchId],
        query: [
            reason: LeftOut = "Only rows with this reason, such as duplicate. As in the counts of \
                a campaign, no_consent includes never_asked",
            per_page: PageSize = (about::PER_PAGE),
            cursor: RowNumber = (about::CURSOR),
        ],
        returns: LeftOutRows,
        reference: "Batches" [200 = "A page of rows."],
    }

    /// Downloads the rows that a campaign refused, as CSV.
    ///
    /// Each row has its errors. Correct the rows, and upload the file again. If a row appears on
    /// several lines, make your corrections in the first line.
    GetBatchRefusals {
        get_batch_refusals: GET "/batches/{id}/refused.csv",
        access: KeyOrUser(Grant::SEND, Viewer),
        audit: BatchDownloaded,
        path: [id: BatchId],
        query: [format: ForExcel = (FORMAT)],
        query_rule: |_, form| form.ignore_unknown(&["format"]),
        returns: File,
        reference: "Batches" [200 as (Content::file("text/csv")) = "The refused rows."],
    }
}
