//! Routes for the overview.

use zajil_model::access::Role::Viewer;
use zajil_model::batch::BatchState;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::limits::MAX_CALLBACK_DATA;
use zajil_model::message::refusal::Reason;
use zajil_model::time::Day;

use super::{
    CampaignDetail, CountedBatches, CountedInstances, Figure, Overview, RecentFigures, SentMessages,
};
use crate::page::{IdCursor, PageSize, PairsCursor};
use crate::route::Access::{KeyOrUser, User};
use crate::route::{Grant, about, routes};
use crate::validate::values::{Text, Whole, choice};
use crate::words;

/// No name of a number or a campaign is longer.
const MAX_SEARCH: usize = 255;

/// The error codes of channels have 32 bits.
const MAX_CODE: i64 = u32::MAX as i64;

const AS_CAMPAIGNS: &str = "Counts retries with their original campaign instead of listing them, and \
    leaves out campaigns whose place another has taken";

routes! {
    /// Shows the figures and problems of the account.
    ///
    /// For the totals of a period, prefer `GET /stats/report`. These figures may be 2 seconds old,
    /// or a second for each 1,000 numbers if that is more.
    GetOverview {
        get_overview: GET "/overview",
        access: User(Viewer),
        query: [
            real_only: bool = "Leaves simulated numbers out of today, total, waiting and days",
            as_campaigns: bool = (AS_CAMPAIGNS),
        ],
        returns: Overview,
        reference: "General" [200 = "The overview."],
    }

    /// Shows the figures of this month and of the last 30 days.
    ///
    /// They are those of `GET /stats/report`, which is the preferred route for totals. They may be 2
    /// seconds old, or a second for each 1,000 numbers and campaigns if that is more.
    GetRecentFigures {
        get_recent_figures: GET "/overview/recent",
        access: User(Viewer),
        query: [real_only: bool = (about::REAL_ONLY)],
        returns: RecentFigures,
        reference: "General" [200 = "The figures."],
    }

    /// Shows a campaign together with its retries.
    ///
    /// This is the preferred route for the result of a campaign. The id may also be that of a retry.
    /// While the figures change, they may be a second old for each 10,000 rows.
    GetCampaign {
        get_campaign: GET "/overview/batches/{id}",
        access: KeyOrUser(Grant::SEND, Viewer),
        path: [id: BatchId],
        returns: CampaignDetail,
        reference: "Batches" [200 = "The campaign."],
    }

    /// Lists campaigns with their progress, newest first.
    ///
    /// With `state` or `search`, a request looks at up to 1,000 campaigns, so a page may be short
    /// or empty. Read on until `next_cursor` is `null`.
    ListBatchProgress {
        list_batch_progress: GET "/overview/batches",
        access: KeyOrUser(Grant::SEND, Viewer),
        query: [
            state: BatchState = "Only campaigns in this state, such as running",
            search: Text<1, MAX_SEARCH> = "A part of the name. Case, accents, Arabic vowel marks \
                and spaces do not matter",
            as_campaigns: bool = (AS_CAMPAIGNS),
            per_page: PageSize = (about::PER_PAGE),
            cursor: IdCursor<BatchId> = (about::CURSOR),
        ],
        returns: CountedBatches,
        reference: "Batches" [200 = "A page of campaigns."],
    }

    /// Lists messages by the time of their sending, latest first.
    ///
    /// This is the order of the console. A program should prefer `GET /messages`.
    /// One that has not left has the time of its creation. Such rows of campaigns are listed only
    /// with `status`, `client_ref` or `batch_id`, and those of a campaign that never started only
    /// with its `batch_id`. A page may be short or empty. Read on until `next_cursor` is `null`.
    ListSentMessages {
        list_sent_messages: GET "/overview/messages",
        access: User(Viewer),
        query: [
            status: Figure = "A status, or accepted (sent, delivered, read), reached (delivered, \
                read), not_read, not_reached (failed, expired, unknown) or waiting. \
                With batch_id also replied, opted_out, tapped, \
                last_tapped, clicked or converted",
            skipped: bool = "true lists only the failed messages that were left out on purpose, \
                and false lists only the other messages",
            batch_id: BatchId = "Only rows of this campaign",
            with_retries: bool = "With batch_id: each row with its best outcome among the \
                retries, in the order of the list. Days and client_ref are then ignored",
            button: String = "With tapped or last_tapped: the label of the button",
            reason: Reason = "With batch_id: only rows that failed for this reason",
            code: Whole<u64, 0, MAX_CODE> = "With reason: the error code of the channel, if it \
                gave one",
            instance: String = (about::ONE_INSTANCE),
            real_only: bool = (about::REAL_ONLY),
            from: Day = "Sent on this UTC day or later",
            to: Day = "Sent before this UTC day",
            client_ref: Text<1, MAX_CALLBACK_DATA> = "Only messages with this client_ref",
            per_page: PageSize = (about::PER_PAGE),
            cursor: PairsCursor = (about::CURSOR),
        ],
        query_rule: |query, form| {
            form.check_period(query.from, query.to);
            let is_of_batch = matches!(
                query.status,
                Some(Figure::Result(_) | Figure::Taps | Figure::LastTaps)
            );
            if (is_of_batch || query.reason.is_some()) && query.batch_id.is_none() {
                form.require("batch_id");
            }
        },
        returns: SentMessages,
        reference: "Messages" [200 = "A page of messages."],
    }

    /// Lists numbers with their state and figures, oldest first.
    ListInstanceStates {
        list_instance_states: GET "/overview/instances",
        access: User(Viewer),
        query: [
            search: Text<1, MAX_SEARCH> = "A part of the name or of the phone number",
            attention: bool = "Only numbers with a problem or a warning",
            per_page: PageSize = (about::PER_PAGE),
            cursor: IdCursor<InstanceId> = (about::CURSOR),
        ],
        returns: CountedInstances,
        reference: "Instances" [200 = "A page of numbers."],
    }
}

choice!(BatchState, words::BatchState::CHOICES);
choice!(Reason, words::FailureReason::CHOICES);
