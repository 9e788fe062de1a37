//! Request, response and error types for batches.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_actors_contacts::Contacts;
use zajil_actors_limits::opt_outs::OptOutList;
use zajil_actors_records::batch_parts::BatchInstances;
use zajil_actors_records::directory::{Directory, DirectoryError};
use zajil_actors_records::identity::Identity;
use zajil_actors_records::latest_templates::LatestTemplates;
use zajil_actors_runtime::Barrier;
use zajil_actors_runtime::barrier_log::BarrierLog;
use zajil_actors_runtime::ids::{IdGenerator, ShardClocks};
use zajil_actors_runtime::metrics::AcceptedMetrics;
use zajil_actors_runtime::shard_router::{OwnerError, ShardRouter};
use zajil_cluster::ShardLocation;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::cohort::LanguageIndex;
use zajil_model::batch::machine::Rejection;
use zajil_model::batch::{BatchRecord, BatchRules, BatchText, Duplicates, Progress, WrongState};
use zajil_model::id::{BatchId, Epoch, InstanceId, Shard};
use zajil_model::instance::fault::Fault;
use zajil_model::instance::wait::WaitStatus;
use zajil_model::instance::{Instance, PauseCause};
use zajil_model::message::OnAmbiguous;
use zajil_model::message::refusal::{ChannelError, Failure};
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, ErrorCode, Problem};
use zajil_model::reports::results::ResultCounts;
use zajil_model::time::{Clock, Day, Timestamp};
use zajil_storage::{
    LanguageTotals, MessageLog, MessageQueries, RowStore, StatusCounts, StoreError,
};
use zajil_tasks::Tasks;

use crate::results::events::BatchEvents;
use crate::results::zones::ZoneRows;
use crate::start::check::CheckProgress;
use crate::start::order::OrderPorts;
use crate::upload::UploadReport;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum BatchError {
    #[error("no such campaign")]
    NotFound,
    /// A field of the request is not valid.
    #[error(transparent)]
    Field(Problem),
    /// The upload does not continue where the last one ended, or another upload is running.
    #[error("the next row is {expected}")]
    RowGap {
        /// Number of the next row.
        expected: u64,
    },
    #[error(transparent)]
    WrongState(#[from] WrongState),
    /// Another command changed the batch after this one was issued.
    #[error("the campaign was changed meanwhile")]
    Outdated,
    /// A retry or a change is not possible now. The problem says why, and what to do.
    #[error("{0}")]
    NotPossible(Problem),
    /// The batch is sealed, finished or cancelled.
    #[error("the campaign takes no more rows")]
    TakesNoRows,
    /// Another node owns the batch or is acquiring it.
    #[error("the campaign is moving to another node")]
    Moved,
    /// The batch is overloaded, or the node is stopping.
    #[error("{0}")]
    Unavailable(Problem),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<Problem> for BatchError {
    fn from(problem: Problem) -> Self {
        match problem.error_code() {
            ErrorCode::Validation => Self::Field(problem),
            ErrorCode::Unavailable => Self::Unavailable(problem),
            _ => Self::NotPossible(problem),
        }
    }
}

impl From<BatchError> for Problem {
    fn from(error: BatchError) -> Self {
        match error {
            BatchError::Field(problem)
            | BatchError::NotPossible(problem)
            | BatchError::Unavailable(problem) => problem,
            BatchError::NotFound => problem::not_found(),
            BatchError::RowGap { expected } => problem::row_gap(expected),
            BatchError::WrongState(WrongState { state, command }) => {
                problem::batch_in_wrong_state(state, command.participle())
            }
            BatchError::Outdated => problem::batch_outdated(),
            BatchError::TakesNoRows => problem::batch_takes_no_rows(),
            BatchError::Moved => problem::batch_moving(),
            BatchError::Store(error) => error.into(),
        }
    }
}

impl From<Rejection> for BatchError {
    fn from(rejection: Rejection) -> Self {
        match rejection {
            Rejection::WrongState(wrong) => wrong.into(),
            Rejection::Outdated => Self::Outdated,
            Rejection::TakesNoRows => Self::TakesNoRows,
            Rejection::Problem(problem) => problem.into(),
        }
    }
}

impl From<DirectoryError> for BatchError {
    fn from(error: DirectoryError) -> Self {
        match error {
            DirectoryError::Field(problem) => Self::Field(problem),
            DirectoryError::Store(error) => Self::Store(error),
            DirectoryError::NotFound(_) => Self::NotFound,
            DirectoryError::Busy => Self::Store(StoreError::Overloaded),
        }
    }
}

impl From<OwnerError> for BatchError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable => Self::Unavailable(problem::batch_owner_unreachable()),
            // Repeating the request is safe, so its outcome need not be known.
            OwnerError::Unknown => Self::Store(StoreError::Closed),
        }
    }
}

#[derive(Clone, Debug)]
pub struct NewBatch {
    /// 1 to 255 characters.
    pub name: String,
    /// 1 to 100 different instances.
    pub instances: Vec<Arc<Instance>>,
    /// Default for rows without their own content.
    pub text: BatchText,
    /// Time to live of each row in seconds, counted from the start of the batch: 60 to 604,800.
    /// `None` means 7 days.
    pub ttl_seconds: Option<u32>,
    /// Time of the automatic start, at most 30 days ahead.
    pub start_at: Option<Timestamp>,
    /// Target completion time. Only warnings depend on it.
    pub deadline: Option<Timestamp>,
    pub duplicates: Duplicates,
    pub on_ambiguous: OnAmbiguous,
    /// Country of phone numbers without a country code.
    pub country: Option<Country>,
    /// Column with the phone numbers. If `None`, the column is found by its name.
    pub recipient_column: Option<String>,
    pub rules: BatchRules,
    pub exclude: Audience,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BatchView {
    pub record: Arc<BatchRecord>,
    pub progress: Progress,
    /// Messages by status.
    pub counts: StatusCounts,
    /// Messages by status, for each instance that has any.
    pub by_instance: Vec<(InstanceId, StatusCounts)>,
    /// The `failed` messages that were left out on purpose, for each instance that has any.
    #[serde(default)]
    pub skipped: BTreeMap<InstanceId, u64>,
    /// Set while the audience is being checked.
    #[serde(default)]
    pub check: Option<CheckProgress>,
    /// Why the last attempt to copy its rows has failed. The copy goes on by itself.
    #[serde(default)]
    pub copy_error: Option<Problem>,
    /// Set for some minutes after the rows of a whole campaign were copied.
    #[serde(default)]
    pub copy_report: Option<Arc<UploadReport>>,
    /// Messages per second that were settled recently.
    pub rate: f64,
    /// Expected completion. `None` if the batch is paused or has ended, or if rows wait for
    /// something whose end is not known.
    pub eta: Option<Timestamp>,
    /// Rows that are expected to expire before their turn. They can be known without an `eta`.
    #[serde(default)]
    pub expiring: u64,
    /// For each instance: its rows outside of the sending hours, those of each paused translation,
    /// and its other unsettled rows.
    #[serde(default)]
    pub waiting: Vec<PartWait>,
    /// The most frequent first.
    #[serde(default)]
    pub failures: Vec<BatchFailure>,
    /// `sent` rows that the channel holds back.
    #[serde(default)]
    pub held_back: u64,
    /// Oldest first.
    #[serde(default)]
    pub retries: Vec<BatchId>,
    /// Its retries and follow-ups, and the attempts of those, oldest first.
    #[serde(default)]
    pub attempts: Vec<BatchId>,
    /// Oldest first.
    #[serde(default)]
    pub reminders: Vec<BatchId>,
    #[serde(default)]
    pub first_batch: Option<BatchId>,
    #[serde(default)]
    pub results: ResultCounts,
    /// The charges among the results, by the day on which their rows were accepted.
    #[serde(default)]
    pub charges_by_day: BTreeMap<Day, ResultCounts>,
    /// Unsettled rows, if the batch has sending hours.
    #[serde(default)]
    pub zones: Vec<ZoneRows>,
    /// Empty without a language column.
    #[serde(default)]
    pub languages: BTreeMap<LanguageIndex, LanguageTotals>,
}

/// What the unsettled rows of one instance wait for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PartWait {
    pub instance: InstanceId,
    /// Set if the rows wait for their translation.
    #[serde(default)]
    pub language: Option<Box<str>>,
    pub rows: u64,
    pub wait: WaitStatus,
    /// The limit of people, if it causes the wait.
    #[serde(default)]
    pub daily_limit: Option<u32>,
    /// That of the instance.
    #[serde(default)]
    pub pause_cause: Option<PauseCause>,
    #[serde(default)]
    pub faults: Vec<Fault>,
    pub error: Option<ChannelError>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BatchFailure {
    pub failure: Failure,
    pub count: u64,
    /// The channel's words for one of these rows.
    pub error: Option<ChannelError>,
}

/// Result of a command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BatchUpdate {
    pub view: BatchView,
    pub barrier: Barrier,
}

#[derive(Clone, Debug)]
pub struct BatchPorts {
    pub rows: Arc<dyn RowStore>,
    pub log: Arc<dyn MessageLog>,
    /// Must also read the messages that other nodes own.
    pub queries: Arc<dyn MessageQueries>,
    /// Returns a message with the text that it was stored with, even if another one was sent.
    pub as_accepted: Arc<dyn MessageQueries>,
    pub clock: Arc<dyn Clock>,
    /// Issues the ids of messages.
    pub clocks: Arc<ShardClocks>,
    /// Issues the ids of batches.
    pub ids: IdGenerator,
    pub directory: Directory,
    pub contacts: Contacts,
    pub templates: LatestTemplates,
    pub events: Arc<dyn BatchEvents>,
    pub opt_outs: OptOutList,
    pub identity: Identity,
    pub instances: Arc<dyn BatchInstances>,
    pub orders: Arc<dyn OrderPorts>,
    pub shard_router: ShardRouter,
    pub barriers: BarrierLog,
    pub tracker: Tasks,
    pub accepted: AcceptedMetrics,
}

impl BatchPorts {
    /// Returns the epoch (ownership period) in which this node owns a shard.
    pub(super) fn owned_epoch(&self, shard: Shard) -> Result<Epoch, BatchError> {
        match self.shard_router.ownership().locate(shard) {
            ShardLocation::Local(epoch) => Ok(epoch),
            ShardLocation::Remote(..) | ShardLocation::Moving | ShardLocation::Unowned => {
                Err(BatchError::Moved)
            }
        }
    }

    /// Whether this node may confirm what it did for a shard in an epoch. While the lease of this
    /// node is valid, no other node can have taken the shard over.
    pub(super) fn may_answer(&self, shard: Shard, epoch: Epoch) -> bool {
        let ownership = self.shard_router.ownership();
        ownership.may_answer_for(shard, epoch, self.clock.mono())
    }
}
