//! Routes that report what was sent in a period, what it cost and what it earned.

use std::collections::BTreeMap;

use futures_util::future::try_join;
use zajil_actors::engine::{Breakdown, Figures};
use zajil_actors::reports::campaigns::{self, DatedFigures};
use zajil_contract::instances::InstanceName;
use zajil_contract::reports::{
    DownloadPeriodReport, GetPeriodReport, MAX_REPORT_DAYS, PeriodReport, ReportAmount,
    ReportBatch, ReportCategory, ReportComparison, ReportCost, ReportCountry, ReportFigures,
    ReportInstance,
};
use zajil_contract::route::File;
use zajil_contract::time::ApiDay;
use zajil_model::problem;
use zajil_model::reports::period::{NamedPeriod, Period};
use zajil_model::reports::results::{Bill, BillLine, MessageResult, Money, Prices};
use zajil_model::time::Day;

use crate::auth::Caller;
use crate::call::router::Router;
use crate::call::{Call, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::instances::lookup::{InstanceNames, instances_with_deleted};
use crate::lists::csv_text::CsvText;
use crate::stats::counts;
use crate::stats::period::{bill_of, query_of, sum_of};
use figures::SentPeriod;

pub(crate) mod conversions;
pub(crate) mod figures;
pub(crate) mod overview;
pub(crate) mod spreadsheet;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(get_period_report)
        .serve(download_period_report);
}

async fn get_period_report(call: &Call<GetPeriodReport>) -> Answer<PeriodReport> {
    let query = &call.query;
    let period = period_of(query.period, query.from, query.to, call.now().day())?;
    read(call, period, query.real_only).await
}

async fn download_period_report(call: &Call<DownloadPeriodReport>) -> Answer<Reply<File>> {
    let query = &call.query;
    let period = period_of(query.period, query.from, query.to, call.now().day())?;
    let report = read(call, period, query.real_only).await?;
    let csv = CsvText::for_excel(call, call.account, query.format).await?;
    let rows = spreadsheet::rows_of(&report);
    spreadsheet::download_period(csv, "report", [report.from, report.to], rows)
}

pub(crate) fn period_of(
    named: Option<NamedPeriod>,
    from: Option<Day>,
    to: Option<Day>,
    today: Day,
) -> Answer<Period> {
    let named = named.map(|named| named.on(today));
    let from = from.or(named.map(|days| days.from));
    let period = Period::new(from, to.or(named.map(|days| days.to)), today);
    if period.days() <= 0 {
        return Err(ApiError::field("to", problem::period_empty()));
    }
    if period.days() > MAX_REPORT_DAYS {
        let too_long = problem::period_too_long(MAX_REPORT_DAYS);
        return Err(ApiError::field("from", too_long));
    }
    Ok(period)
}

async fn read(caller: &Caller, period: Period, real_only: Option<bool>) -> Answer<PeriodReport> {
    let instances = instances_with_deleted(caller).await?;
    let (query, prices) = query_of(caller, &instances, real_only).await?;
    let before = query.during(period.previous());
    let read_before = async { Ok(caller.reports().sent(&before).await?.breakdown) };
    let (sent, previous) = try_join(SentPeriod::read(caller, &query, period), read_before).await?;
    let account = caller.directory().account(caller.account).await?;
    let show_campaign = |row: campaigns::Row<'_>| {
        let with_messages = row.parts.iter().filter(|(_, figures)| figures.total() > 0);
        ReportBatch {
            id: row.id.map(|id| id.get()),
            first_day: with_messages.map(|(day, _)| ApiDay(*day)).min(),
            name: Some(row.name).filter(|name| !name.is_empty()),
            is_single_messages: row.is_single_messages,
            figures: show_figures(&row.parts, Some(row.not_reached), &prices),
        }
    };
    let compared = period.compared(caller.now().day());
    let show_compared = || {
        let mut parts = previous.parts();
        parts.retain(|(day, _)| compared.contains(*day));
        ReportComparison {
            to: ApiDay(compared.to),
            figures: show_figures(&parts, None, &prices),
        }
    };
    Ok(PeriodReport {
        account: account.ok_or(ApiError::NOT_FOUND)?.name,
        from: ApiDay(period.from),
        to: ApiDay(period.to),
        totals: sent.totals(&prices),
        waiting: sent.waiting(),
        draft: sent.draft(),
        previous_from: ApiDay(period.previous().from),
        previous: show_figures(&previous.parts(), None, &prices),
        previous_so_far: (compared != period.previous()).then(show_compared),
        days: sent.days(&prices),
        batches: sent.rows().into_iter().map(show_campaign).collect(),
        instances: show_instances(&sent.breakdown, &InstanceNames::of(&instances), &prices),
        categories: show_categories(&bill_of(&sent.breakdown.parts(), &prices), &prices),
    })
}

fn show_instances(
    totals: &Breakdown,
    names: &InstanceNames,
    prices: &Prices,
) -> Vec<ReportInstance> {
    let mut by_instance = BTreeMap::<_, Vec<(Day, &Figures)>>::new();
    for ((id, day), figures) in &totals.by_instance {
        // The row without an instance comes last.
        let parts = by_instance.entry((id.is_none(), *id)).or_default();
        parts.push((*day, figures));
    }
    let is_deleted = |name: &InstanceName| name.deleted.is_some() || name.name.is_empty();
    let mut rows = Vec::new();
    for ((_, id), parts) in by_instance {
        let instance = id.map(|id| names.name(id));
        rows.push(ReportInstance {
            is_deleted: instance.as_ref().is_some_and(is_deleted),
            instance,
            figures: show_figures(&parts, None, prices),
        });
    }
    rows
}

pub(crate) fn show_categories(bill: &Bill, prices: &Prices) -> Vec<ReportCategory> {
    let mut lines = bill.lines.clone();
    lines.sort_by_key(|line| line.charge);
    let cost = |lines: &[BillLine]| show_cost(&Bill::of_lines(lines.to_vec(), Some(prices)));
    let show_country = |lines: &[BillLine]| ReportCountry {
        country: lines[0].charge.country().map(str::to_owned),
        cost: cost(lines),
    };
    let show_category = |lines: &[BillLine]| ReportCategory {
        category: lines[0].charge.category.into(),
        cost: cost(lines),
        countries: lines
            .chunk_by(|one, next| one.charge == next.charge)
            .map(show_country)
            .collect(),
    };
    lines
        .chunk_by(|one, next| one.charge.category == next.charge.category)
        .map(show_category)
        .collect()
}

pub(crate) fn show_figures(
    parts: &[DatedFigures<'_>],
    not_reached: Option<u64>,
    prices: &Prices,
) -> ReportFigures {
    let sum = sum_of(parts);
    let results = &sum.results;
    ReportFigures {
        total: sum.total(),
        by_status: counts(&sum.counts),
        skipped: sum.skipped,
        not_reached,
        replies: results.of(MessageResult::Replied),
        written_replies: results.written_replies(),
        taps: results.taps().map(|(_, count)| count).sum(),
        opt_outs: results.of(MessageResult::OptedOut),
        clicks: results.of(MessageResult::Clicked),
        conversions: results.of(MessageResult::Converted),
        cost: show_cost(&bill_of(parts, prices)),
        revenue: results.revenue().into_iter().map(show_amount).collect(),
    }
}

fn show_cost(bill: &Bill) -> ReportCost {
    let mut amounts = Vec::new();
    if bill.unpriced() < bill.billable() {
        amounts.extend(bill.totals.iter().copied().map(show_amount));
    }
    ReportCost {
        billable: bill.billable(),
        reported: bill.reported(),
        unpriced: bill.unpriced(),
        amounts,
    }
}

fn show_amount(money: Money) -> ReportAmount {
    ReportAmount {
        amount: money.amount().to_string(),
        currency: money.currency.to_string(),
    }
}
