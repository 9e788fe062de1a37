//! Route that shows an account at a glance: its figures, its last hour and its problems.

pub(crate) mod batches;
pub(crate) mod instances;
pub(crate) mod recent;

use axum::extract::State;
use rustc_hash::FxHashMap;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::engine::{StatusCounts, Totals, TotalsFilter};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::TransportKind;
use zajil_model::lifecycle::Status;

use crate::api_time::ApiTime;
use crate::auth::{AnyKeyGrant, Authorized, Caller};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::InstanceName;
use crate::integration::message_views::instances_of;
use crate::integration::stats::{Counts, counts};
use crate::state::ApiState;
use batches::CountedBatch;
use instances::InstanceState;

/// Instances and batches that one screen has room for.
const LISTED: usize = 10;

/// An account at a glance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Overview {
    /// Messages that were created on this UTC day, by status.
    #[schema(value_type = std::collections::BTreeMap<String, u64>)]
    today: Counts,
    /// Number of all messages.
    total: u64,
    /// Messages without a final status, except those of drafts.
    waiting: u64,
    /// The last hour, oldest first. A node forgets its counts when it ends.
    minutes: Vec<MinuteFigures>,
    /// Whether `minutes` lacks the counts of a node that does not respond.
    is_partial: bool,
    /// Number of instances.
    instances: usize,
    /// The first ten instances with a problem or a warning.
    troubled: Vec<TroubledInstance>,
    /// Number of all such instances.
    troubled_count: usize,
    /// Up to ten batches: those that paused by themselves, then running, paused and scheduled ones.
    batches: Vec<CountedBatch>,
    /// Whether one of the newest ten batches was started.
    has_started_batch: bool,
    /// Whether an instance is not simulated.
    has_real_instance: bool,
    /// A simulated instance that can send.
    simulator: Option<InstanceName>,
}

/// The outcomes of one minute.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MinuteFigures {
    /// Start of the minute.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
    /// Messages that the channel has confirmed.
    sent: u64,
    /// Messages that have failed.
    failed: u64,
}

/// An instance that needs attention.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct TroubledInstance {
    /// The instance.
    instance: InstanceName,
    /// The first of its `problems`, or else of its `warning_kinds`.
    problem: &'static str,
}

struct AccountTotals {
    ever: Totals,
    today: Totals,
    drafts: FxHashMap<InstanceId, u64>,
}

/// Shows the figures and problems of the account.
///
/// They may be 2 seconds old, or a second for each 1,000 instances if that is more.
#[utoipa::path(
    get, path = "/overview", operation_id = "get_overview", tag = "General",
    responses((status = 200, body = Data<Overview>, description = "The overview."))
)]
pub(crate) async fn get_overview(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    envelope::data(api.overviews.get(&api, &caller).await?).answer()
}

impl Overview {
    async fn read(api: &ApiState, caller: &Caller) -> Result<Self, ApiError> {
        let (engine, account) = (&api.engine, caller.account);
        let states = instances::states(api, account, &instances_of(api, caller).await?).await?;
        let totals = AccountTotals::read(api, account, &states).await?;
        let timeline = engine.instances().timeline(account).await;
        let (newest, _) = engine.batches().page(account, None, None, LISTED).await?;
        let batches =
            batches::counted(api, &engine.batches().under_way(account, LISTED).await?).await?;
        let name = |it: &InstanceState| InstanceName::from(&*it.instance);
        let is_simulated = |it: &InstanceState| it.instance.transport == TransportKind::SIMULATOR;
        let troubled = states.iter().filter_map(|it| {
            it.summary.trouble().map(|problem| TroubledInstance {
                instance: name(it),
                problem,
            })
        });
        Ok(Self {
            today: counts(&totals.today.all),
            total: totals.ever.sum(),
            waiting: unsettled(&totals.ever.all).saturating_sub(totals.drafts.values().sum()),
            minutes: timeline
                .minutes
                .iter()
                .map(|(at, it)| MinuteFigures {
                    at: ApiTime(*at),
                    sent: it.sent,
                    failed: it.failed,
                })
                .collect(),
            is_partial: timeline.is_partial,
            instances: states.len(),
            troubled_count: troubled.clone().count(),
            troubled: troubled.take(LISTED).collect(),
            batches,
            has_started_batch: newest.iter().any(|it| it.life.started_at.is_some()),
            has_real_instance: !states.iter().all(is_simulated),
            simulator: states
                .iter()
                .find(|it| is_simulated(it) && it.summary.trouble().is_none())
                .map(name),
        })
    }
}

impl AccountTotals {
    async fn read(
        api: &ApiState,
        account: AccountId,
        states: &[InstanceState],
    ) -> Result<Self, ApiError> {
        let ever = TotalsFilter {
            instances: states.iter().map(|it| it.instance.id).collect(),
            ..TotalsFilter::default()
        };
        let today = TotalsFilter {
            from: Some(api.now().day()),
            ..ever.clone()
        };
        Ok(Self {
            drafts: api.engine.batches().draft_messages(account, &ever).await?,
            ever: api.engine.queries().totals(ever).await?,
            today: api.engine.queries().totals(today).await?,
        })
    }

    /// Today's counts of an instance, and how many of its messages wait.
    fn of(&self, id: InstanceId) -> (StatusCounts, u64) {
        let own = |totals: &Totals| {
            totals
                .by_instance
                .iter()
                .find(|it| it.0 == id)
                .map(|it| it.1)
                .unwrap_or_default()
        };
        (
            own(&self.today),
            unsettled(&own(&self.ever)).saturating_sub(self.drafts.get(&id).copied().unwrap_or(0)),
        )
    }
}

fn unsettled(counts: &StatusCounts) -> u64 {
    Status::ALL
        .into_iter()
        .filter(|it| !it.is_settled())
        .map(|it| counts[it as usize])
        .sum()
}
