//! The figures of a period as the report, the usage and the overview share them.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors::engine::{Breakdown, Origin};
use zajil_actors::reports::campaigns::{Campaigns, DatedFigures, Row};
use zajil_actors::reports::{PeriodQuery, SentTotals};
use zajil_contract::reports::{ReportDay, ReportFigures};
use zajil_contract::time::ApiDay;
use zajil_model::id::BatchId;
use zajil_model::reports::period::Period;
use zajil_model::reports::results::Prices;
use zajil_model::time::Day;
use zajil_tasks::boxed;

use super::show_figures;
use crate::auth::Caller;
use crate::batches::may_use;
use crate::edge::error::Answer;

pub(crate) struct SentPeriod {
    pub(crate) breakdown: Breakdown,
    period: Period,
    is_running: bool,
    waiting: BTreeMap<Origin, u64>,
    campaigns: Campaigns,
}

impl SentPeriod {
    /// Replaces the days of `query` with the period.
    #[boxed]
    pub(crate) async fn read(caller: &Caller, query: &PeriodQuery, period: Period) -> Answer<Self> {
        let totals = caller.reports().sent(&query.during(period)).await?;
        let SentTotals { breakdown, waiting } = totals;
        let mut batches = BTreeSet::from_iter(breakdown.batches());
        batches.extend(waiting.keys().filter_map(|origin| origin.batch()));
        Ok(Self {
            campaigns: read_campaigns(caller, batches).await?,
            is_running: period.contains(caller.now().day()),
            breakdown,
            period,
            waiting,
        })
    }

    pub(crate) fn waiting(&self) -> u64 {
        self.waiting.values().sum()
    }

    /// Counts the waiting messages whose campaign has not started.
    pub(crate) fn draft(&self) -> u64 {
        let waiting = self.waiting.iter();
        let drafts = waiting.filter(|(origin, _)| self.campaigns.is_draft(**origin));
        drafts.map(|(_, count)| count).sum()
    }

    /// A retry that waits now will not leave in a period that has ended.
    pub(crate) fn rows(&self) -> Vec<Row<'_>> {
        let nobody = BTreeMap::new();
        let waiting = if self.is_running {
            &self.waiting
        } else {
            &nobody
        };
        self.campaigns.rows(&self.breakdown, waiting)
    }

    pub(crate) fn totals(&self, prices: &Prices) -> ReportFigures {
        let not_reached = self.rows().iter().map(|row| row.not_reached).sum();
        show_figures(&self.breakdown.parts(), Some(not_reached), prices)
    }

    pub(crate) fn days(&self, prices: &Prices) -> Vec<ReportDay> {
        let mut by_day = BTreeMap::<Day, (Vec<DatedFigures<'_>>, u64)>::new();
        for part in self.breakdown.parts() {
            by_day.entry(part.0).or_default().0.push(part);
        }
        for (day, count) in self.rows().iter().flat_map(Row::not_reached_by_day) {
            by_day.entry(day).or_default().1 += count;
        }
        let show = |day: Day| {
            let (parts, not_reached) = by_day.remove(&day).unwrap_or_default();
            ReportDay {
                day: ApiDay(day),
                figures: show_figures(&parts, Some(not_reached), prices),
            }
        };
        let Period { from, to } = self.period;
        (from.0..to.0).map(Day).map(show).collect()
    }
}

async fn read_campaigns(caller: &Caller, ids: BTreeSet<BatchId>) -> Answer<Campaigns> {
    let may_see = |record: &_| may_use(caller, record);
    Ok(caller
        .reports()
        .campaigns(caller.account, ids, &may_see)
        .await?)
}
