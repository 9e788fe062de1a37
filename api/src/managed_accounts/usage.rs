//! Routes that report the usage of all accounts at once, for billing.

use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_actors::directory::Account;
use zajil_contract::batches::ForExcel;
use zajil_contract::managed_accounts::{AccountUsage, DownloadUsage, GetUsage, Usage};
use zajil_contract::reports::ReportFigures;
use zajil_contract::route::File;
use zajil_contract::time::{ApiDay, optional_time};
use zajil_contract::words::PriceCategory;
use zajil_lists::CsvCell;
use zajil_model::instance::Instance;
use zajil_model::reports::period::Period;
use zajil_model::reports::results::Prices;
use zajil_tasks::{boxed, try_join_some_at_a_time};

use super::ACCOUNTS_AT_ONCE;
use crate::auth::{Caller, Visitor};
use crate::call::{Call, Reply};
use crate::edge::error::Answer;
use crate::instances::lookup::instances_with_deleted;
use crate::lists::csv_text::CsvText;
use crate::reports::figures::SentPeriod;
use crate::reports::spreadsheet::{count_cell, counts_of, download_period};
use crate::reports::{period_of, show_categories};
use crate::stats::period::{bill_of, query_of};

pub(super) async fn get_usage(call: &Call<GetUsage, Visitor>) -> Answer<Usage> {
    let query = &call.query;
    let period = period_of(query.period, query.from, query.to, call.now().day())?;
    read(call, period, query.real_only).await
}

pub(super) async fn download_usage(call: &Call<DownloadUsage, Visitor>) -> Answer<Reply<File>> {
    let query = &call.query;
    let period = period_of(query.period, query.from, query.to, call.now().day())?;
    let usage = read(call, period, query.real_only).await?;
    let csv = match call.own_account() {
        Some(account) => CsvText::for_excel(call, account, query.format).await?,
        None => CsvText::new(query.format.or(Some(ForExcel::Commas)), None),
    };
    download_period(csv, "usage", [usage.from, usage.to], rows_of(&usage))
}

/// `instances` are all of the caller's account, including deleted ones.
pub(super) async fn read_period(
    caller: &Caller,
    instances: &[Arc<Instance>],
    period: Period,
    real_only: Option<bool>,
) -> Answer<(SentPeriod, Prices)> {
    let (query, prices) = query_of(caller, instances, real_only).await?;
    Ok((SentPeriod::read(caller, &query, period).await?, prices))
}

async fn read(visitor: &Visitor, period: Period, real_only: Option<bool>) -> Answer<Usage> {
    let mut accounts = visitor.directory().accounts().await?;
    accounts.retain(|account| account.deleted_at.is_none_or(|at| at.day() >= period.from));
    let unfinished = visitor.account_deletion().unfinished().await?;
    let reads = Vec::from_iter(accounts.into_iter().map(|account| {
        let is_being_deleted = unfinished.contains(&account.id);
        read_account(visitor, account, is_being_deleted, period, real_only)
    }));
    Ok(Usage {
        from: ApiDay(period.from),
        to: ApiDay(period.to),
        accounts: try_join_some_at_a_time(reads, ACCOUNTS_AT_ONCE).await?,
    })
}

#[boxed]
async fn read_account(
    visitor: &Visitor,
    account: Account,
    is_being_deleted: bool,
    period: Period,
    real_only: Option<bool>,
) -> Answer<AccountUsage> {
    let caller = visitor.caller_in(account.id)?;
    let instances = instances_with_deleted(&caller).await?;
    let (sent, prices) = read_period(&caller, &instances, period, real_only).await?;
    let active = BTreeSet::from_iter(sent.breakdown.by_instance.keys().filter_map(|(id, _)| *id));
    let parts = sent.breakdown.parts();
    Ok(AccountUsage {
        id: account.id.get(),
        name: account.name,
        suspended: account.suspended,
        deleted_at: optional_time(account.deleted_at),
        is_being_deleted,
        active_instances: active.len(),
        figures: sent.totals(&prices),
        waiting: sent.waiting(),
        categories: show_categories(&bill_of(&parts, &prices), &prices),
    })
}

/// Every month has the same columns, so that formulas keep working. The file has no amounts, because
/// each account sets its own prices.
fn rows_of(usage: &Usage) -> Vec<Vec<CsvCell>> {
    let mut names = vec!["account", "id", "state", "active_numbers"];
    names.extend(
        counts_of(&ReportFigures::default())
            .iter()
            .map(|(name, _)| *name),
    );
    names.push("billable");
    let mut header = Vec::from_iter(names.into_iter().map(str::to_owned));
    let categories = PriceCategory::WORDS;
    header.extend(categories.iter().map(|word| format!("billable_{word}")));
    header.extend(["not_reached", "waiting"].map(str::to_owned));
    let mut rows = vec![Vec::from_iter(header.into_iter().map(CsvCell::Text))];
    for account in &usage.accounts {
        let mut counts = vec![account.active_instances as u64];
        counts.extend(counts_of(&account.figures).iter().map(|(_, count)| count));
        counts.push(account.figures.cost.billable);
        counts.extend(categories.iter().map(|word| account.billable_in(word)));
        counts.extend([
            account.figures.not_reached.unwrap_or_default(),
            account.waiting,
        ]);
        let texts = [
            account.name.clone(),
            account.id.to_string(),
            account.state().to_owned(),
        ];
        let cells = texts.map(CsvCell::Text).into_iter();
        rows.push(cells.chain(counts.into_iter().map(count_cell)).collect());
    }
    rows
}
