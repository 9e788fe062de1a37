//! Route that shows an account at a glance: its figures, its last days and its problems.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join;
use rustc_hash::FxHashMap;
use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::{StatusCounts, Totals, TotalsFilter};
use zajil_actors::runtime::read_cache::Lifetime;
use zajil_contract::instances::InstanceName;
use zajil_contract::overview::{CountedBatch, DayFigures, GetOverview, MinuteFigures, Overview};
use zajil_contract::stats::Counts;
use zajil_contract::time::ApiTime;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::message::lifecycle::Status;
use zajil_model::time::Day;

use crate::auth::Caller;
use crate::call::Call;
use crate::call::router::Router;
use crate::edge::error::Answer;
use crate::instances::lookup::{counted_ids, instances_with_deleted};
use crate::state::ApiState;
use crate::state::OverviewOptions;
use crate::stats::counts;
use instances::InstanceState;

mod batches;
pub(crate) mod instances;
mod messages;
mod recent;

/// Instances and batches that one screen has room for.
const LISTED: usize = 10;

/// Ended batches that are shown below those, and the newest batches among which they are sought.
const ENDED: usize = 5;
const SEARCHED: usize = 50;

/// Less than the shortest retention.
const DAYS: i32 = 30;

/// Many open pages of the console cost as much as one, which asks this often.
const LIFETIME: Duration = Duration::from_secs(2);

/// For each instance or batch that is read. This keeps the share of a core small, however many
/// there are.
const LIFETIME_PER_RECORD: Duration = Duration::from_millis(1);

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(get_overview)
        .serve(recent::get_recent_figures)
        .serve(batches::get_campaign)
        .serve(messages::list_sent_messages)
        .serve(batches::list_batch_progress)
        .serve(instances::list_instance_states);
}

struct AccountTotals {
    ever: Totals,
    today: Totals,
    drafts: FxHashMap<InstanceId, u64>,
}

async fn get_overview(call: &Call<GetOverview>) -> Answer<Overview> {
    let options = OverviewOptions {
        real_only: call.query.real_only,
        as_campaigns: call.query.as_campaigns == Some(true),
    };
    let (key, caller) = ((call.account, options), Arc::clone(&call.caller));
    let instances = call.overviews.peek(&key).map_or(0, |last| last.instances);
    let read = || async move {
        Box::pin(read_overview(&caller, options))
            .await
            .map(Arc::new)
    };
    let overview = call.overviews.get_within(&key, lifetime(instances), read);
    Ok(Overview::clone(&*overview.await?))
}

fn lifetime(records: usize) -> Lifetime {
    let by_size = LIFETIME_PER_RECORD.mul_f64(records as f64);
    Lifetime {
        fresh: LIFETIME.max(by_size),
        usable: LIFETIME.max(by_size * 3),
    }
}

async fn read_overview(caller: &Caller, options: OverviewOptions) -> Answer<Overview> {
    let (engine, account) = (&caller.engine, caller.account);
    let mut all = instances_with_deleted(caller).await?;
    let totals = AccountTotals::read(caller, account, counted_ids(&all, options.real_only)).await?;
    all.retain(|instance| !instance.is_deleted);
    let states = instances::states(caller, account, &all).await?;
    let timeline = engine.instances().timeline(account).await;
    let (mut newest, _) = engine.batches().page(account, None, None, SEARCHED).await?;
    let has_started_batch = newest
        .iter()
        .take(LISTED)
        .any(|batch| batch.life().started_at.is_some());
    let has_started_real_batch = newest
        .iter()
        .any(|batch| batch.life().started_at.is_some() && !batch.is_simulated());
    newest.retain(|batch| batch.life().started_at.and(batch.life().ended_at).is_some());
    newest.sort_by_key(|batch| Reverse(batch.life().ended_at));
    newest.truncate(ENDED);
    let under_way = engine.batches().under_way(account, LISTED).await?;
    let batches = options.show(caller, &under_way).await?;
    let mut ended_batches = options.show(caller, &newest).await?;
    ended_batches.retain(|ended| batches.iter().all(|open| open.batch.id != ended.batch.id));
    let name = |state: &InstanceState| InstanceName::from(&*state.instance);
    let is_simulated = |state: &InstanceState| state.instance.is_simulated();
    let troubled = states.iter().filter_map(InstanceState::trouble);
    Ok(Overview {
        today: counts(&totals.today.all),
        total: totals.ever.sum(),
        waiting: unsettled(&totals.ever.all).saturating_sub(totals.drafts.values().sum()),
        minutes: timeline
            .minutes
            .iter()
            .map(|(at, minute)| MinuteFigures {
                at: ApiTime(*at),
                sent: minute.sent,
                failed: minute.failed,
            })
            .collect(),
        is_partial: timeline.is_partial,
        instances: states.len(),
        troubled_count: troubled.clone().count(),
        troubled: troubled.take(LISTED).collect(),
        batches,
        has_started_batch,
        has_started_real_batch,
        ended_batches,
        days: totals.days(caller.now().day()),
        has_real_instance: !states.iter().all(is_simulated),
        simulator: states
            .iter()
            .find(|state| is_simulated(state) && state.summary.trouble().is_none())
            .map(name),
    })
}

impl OverviewOptions {
    async fn show(self, caller: &Caller, records: &[BatchRecord]) -> Answer<Vec<CountedBatch>> {
        if self.as_campaigns {
            batches::campaigns(caller, records, true).await
        } else {
            batches::counted(caller, records).await
        }
    }
}

impl AccountTotals {
    async fn read(api: &ApiState, account: AccountId, instances: Vec<InstanceId>) -> Answer<Self> {
        let ever = TotalsFilter {
            instances,
            by_sending: true,
            ..TotalsFilter::default()
        };
        let today = TotalsFilter {
            from: Some(api.now().day()),
            by_sending: false,
            ..ever.clone()
        };
        let drafts = api.batches().draft_messages(account, &ever).await?;
        let queries = api.queries();
        let (ever, today) = try_join(queries.totals(ever), queries.totals(today)).await?;
        Ok(Self {
            ever,
            today,
            drafts,
        })
    }

    fn days(&self, today: Day) -> Vec<DayFigures> {
        let figures = |day: Day| {
            let totals = self.ever.of_day(day);
            DayFigures {
                at: ApiTime(day.start()),
                by_status: that_left(&totals.counts),
                skipped: totals.skipped,
            }
        };
        (today.0 + 1 - DAYS..=today.0)
            .map(Day)
            .map(figures)
            .collect()
    }

    /// Today's counts of an instance, and how many of its messages wait.
    fn of(&self, id: InstanceId) -> (StatusCounts, u64) {
        (
            of_instance(&self.today, id),
            unsettled(&of_instance(&self.ever, id))
                .saturating_sub(self.drafts.get(&id).copied().unwrap_or(0)),
        )
    }
}

fn of_instance(totals: &Totals, id: InstanceId) -> StatusCounts {
    let found = totals.by_instance.iter().find(|entry| entry.0 == id);
    found.map(|entry| entry.1).unwrap_or_default()
}

fn that_left(counts: &StatusCounts) -> Counts {
    let statuses = Status::ALL.into_iter().filter(|status| status.has_left());
    Counts(
        statuses
            .map(|status| (status.into(), counts[status as usize]))
            .collect(),
    )
}

fn unsettled(counts: &StatusCounts) -> u64 {
    Status::ALL
        .into_iter()
        .filter(|status| !status.is_settled())
        .map(|status| counts[status as usize])
        .sum()
}
