//! `zajil account usage`: shows what each account has sent in a period, for billing.

use anyhow::Result;
use zajil_contract::managed_accounts::{DownloadUsage, GetUsage, Usage};
use zajil_contract::reports::{ReportFigures, days};
use zajil_contract::words::PriceCategory;

use crate::client::{Client, NodeClient};
use crate::command::download::{Readers, download};
use crate::command::report::ReportOptions;
use crate::output::{self, shown};

/// The counts of a report that matter for a bill.
const OUTCOMES: [&str; 2] = ["sent", "delivered"];

pub(super) async fn run(client: &NodeClient, options: ReportOptions, json: bool) -> Result<()> {
    if let Some(file) = options.output.as_deref() {
        let call = DownloadUsage::call()
            .period(options.period)
            .from(options.from)
            .to(options.to)
            .real_only(options.real_only)
            .format(options.semicolons.then_some("excel_semicolon"));
        return download(client, call, Some(file), Readers::Anybody).await;
    }
    let call = GetUsage::call()
        .period(options.period)
        .from(options.from)
        .to(options.to)
        .real_only(options.real_only);
    let usage = client.call(call).await?;
    output::print_reply(&usage, json, describe)
}

fn describe(usage: &Usage) -> String {
    let mut categories = PriceCategory::WORDS.to_vec();
    categories.retain(|word| usage.accounts.iter().any(|one| one.billable_in(word) > 0));
    let names = ["account", "name", "state", "active numbers"];
    let header = [
        &names[..],
        &OUTCOMES,
        &["not reached", "waiting", "billable"],
        &categories,
    ]
    .concat();
    let mut lines = vec![Vec::from_iter(header.into_iter().map(str::to_owned))];
    for account in &usage.accounts {
        let mut counts = vec![account.active_instances as u64];
        counts.extend(outcomes(&account.figures));
        let not_reached = account.figures.not_reached.unwrap_or_default();
        counts.extend([not_reached, account.waiting, account.figures.cost.billable]);
        counts.extend(categories.iter().map(|word| account.billable_in(word)));
        let mut line = vec![
            shown(&account.id),
            shown(&account.name),
            account.state().to_owned(),
        ];
        line.extend(counts.iter().map(u64::to_string));
        lines.push(line);
    }
    format!(
        "UTC days {}\n\n{}",
        days(usage.from, usage.to),
        output::grid(&lines)
    )
}

fn outcomes(figures: &ReportFigures) -> impl Iterator<Item = u64> {
    let counts = figures.counts().into_iter();
    counts.filter_map(|(name, count)| OUTCOMES.contains(&name).then_some(count))
}
