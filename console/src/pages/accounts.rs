//! All accounts of the installation, for the users who manage them: figures, trouble and usage.
//!
//! The figures are for billing, so simulated numbers never count.

pub(crate) mod detail;

use askama::Template;
use zajil_client::Client;
use zajil_contract::managed_accounts::{
    CreateManagedAccount, DownloadUsage, ListManagedAccounts, ManagedAccount, ManagedAccounts,
};
use zajil_contract::operations::{AccountDetail, NewAccount};

use super::reports::cells::Cell;
use crate::failure::{Failure, Outcome};
use crate::view::counts::Quantity;
use crate::view::paging::ROWS;
use crate::view::period::PeriodChoice;
use crate::visit::Visit;

const LIST: &str = "/console/accounts";

/// The figures of a report that the list shows.
const FIGURES: [&str; 5] = ["sent", "delivered", "not_reached", "billable", "cost"];

#[derive(Template)]
#[template(path = "accounts/list.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    period: PeriodChoice,
    accounts: Option<ManagedAccounts>,
    troubled_count: usize,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let (period, accounts) = match read(visit).await {
        Ok(found) => (PeriodChoice::shown(found.from, found.to), Some(found)),
        Err(failure) => (PeriodChoice::refused(visit, failure)?, None),
    };
    let page = ListPage {
        visit,
        period,
        accounts,
        troubled_count: count_troubled(visit).await?,
    };
    page.period.answer(visit, &page)
}

pub(crate) async fn download(visit: &Visit) -> Outcome {
    let call = DownloadUsage::call()
        .from(visit.form.optional("first"))
        .to(visit.day_after_last()?)
        .real_only(true)
        .format("excel_local");
    visit.api().download(call).await
}

/// Leads to the limits of the new account.
pub(crate) async fn create(visit: &Visit) -> Outcome {
    let fields = NewAccount::fields()
        .name(visit.form.optional("name"))
        .country(visit.form.optional("country"));
    let account = visit.get(CreateManagedAccount::call(fields)).await?;
    visit.redirect(&format!("{LIST}/{}?done=create", account.id))
}

async fn read(visit: &Visit) -> Result<ManagedAccounts, Failure> {
    let form = &visit.form;
    let call = ListManagedAccounts::call()
        .period(form.optional("period"))
        .from(form.optional("first"))
        .to(visit.day_after_last()?)
        .real_only(true)
        .search(form.optional("search"))
        .attention(form.optional("attention"))
        .per_page(ROWS)
        .cursor(form.optional("cursor"));
    visit.get(call).await
}

/// Counts the accounts that need attention on all pages, unless the list shows only those.
async fn count_troubled(visit: &Visit) -> Result<usize, Failure> {
    if visit.form.text("attention") == "true" {
        return Ok(0);
    }
    let call = ListManagedAccounts::call().attention(true).per_page(1);
    Ok(visit.get(call).await?.total)
}

impl ListPage<'_> {
    fn cells(&self, row: &ManagedAccount) -> Vec<Cell> {
        Vec::from(FIGURES.map(|code| Cell::of(self.visit, &row.figures, code)))
    }
}

/// The address of an account's overview, below which its other pages are.
fn root(account: &AccountDetail) -> String {
    crate::scope::address(Some(account.id), "/console/")
}
