//! Routes for the overview.

use zajil_model::access::Role::Viewer;

use super::{CountedBatches, CountedInstances, Overview};
use crate::route::Access::User;
use crate::route::{about, routes};

routes! {
    /// Shows the figures and problems of the account.
    ///
    /// They may be 2 seconds old, or a second for each 1,000 instances if that is more.
    GetOverview {
        get_overview: GET "/overview",
        access: User(Viewer),
        returns: Overview,
        reference: "General" [200 = "The overview."],
    }

    /// Lists batches with their progress, newest first.
    ///
    /// With `state`, a page may be short or empty. Read on until `next_cursor` is `null`.
    ListBatchProgress {
        list_batch_progress: GET "/overview/batches",
        access: User(Viewer),
        query: [
            state: String = "Only batches in this state, such as running",
            per_page: u64 = (about::PER_PAGE),
            cursor: String = (about::CURSOR),
        ],
        returns: CountedBatches,
        reference: "Batches" [200 = "A page of batches."],
    }

    /// Lists instances with their state and figures, oldest first.
    ListInstanceStates {
        list_instance_states: GET "/overview/instances",
        access: User(Viewer),
        query: [
            search: String = "A part of the name or of the phone number",
            attention: bool = "Only instances with a problem or a warning",
            per_page: u64 = (about::PER_PAGE),
            cursor: String = (about::CURSOR),
        ],
        returns: CountedInstances,
        reference: "Instances" [200 = "A page of instances."],
    }
}
