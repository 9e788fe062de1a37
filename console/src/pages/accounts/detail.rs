//! One account as its operator sees it: name, limits, suspension and deletion.

use askama::Template;
use serde_json::Value;
use zajil_contract::managed_accounts::{
    DeleteManagedAccount, DeletionConfirmation, GetManagedAccount, ManagedAccountChange,
    ManagedSuspension, SuspendManagedAccount, UpdateManagedAccount,
};
use zajil_contract::operations::AccountDetail;

use super::{LIST, root};
use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// The value with which the API removes a limit.
const NO_LIMIT: u64 = 0;

#[derive(Template)]
#[template(path = "accounts/show.html")]
struct AccountPage<'a> {
    visit: &'a Visit,
    account: AccountDetail,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let account = visit.get(GetManagedAccount::call(&visit.id)).await?;
    visit.render(&AccountPage { visit, account })
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let change = ManagedAccountChange::fields()
        .name(visit.form.text("name").trim())
        .max_instances(entered_limit(visit, "max_instances")?)
        .max_daily_cap(entered_limit(visit, "max_daily_cap")?)
        .max_rate_limit(entered_limit(visit, "max_rate_limit")?);
    let call = UpdateManagedAccount::call(&visit.id, change);
    visit.submit(call, "change", visit.path()).await
}

pub(crate) async fn suspend(visit: &Visit) -> Outcome {
    set_suspended(visit, true).await
}

pub(crate) async fn resume(visit: &Visit) -> Outcome {
    set_suspended(visit, false).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let typed = DeletionConfirmation::fields().name(visit.form.text("name"));
    let call = DeleteManagedAccount::call(&visit.id, typed);
    visit.submit(call, "account_deleted", LIST).await
}

async fn set_suspended(visit: &Visit, is_suspended: bool) -> Outcome {
    let suspension = ManagedSuspension::fields().suspended(is_suspended);
    let call = SuspendManagedAccount::call(&visit.id, suspension);
    let next = format!("{LIST}/{}", visit.id);
    visit.submit(call, "change", &next).await
}

/// Somebody who types 0 means "nothing", which the API would take for "no limit".
fn entered_limit(visit: &Visit, name: &str) -> Result<Value, Failure> {
    match visit.form.number(name) {
        Value::Null => Ok(NO_LIMIT.into()),
        limit if limit.as_f64() == Some(0.0) => {
            let why = visit.translate("Enter 1 or more, or leave the field empty for no limit.");
            Err(Failure::field(name, why))
        }
        limit => Ok(limit),
    }
}

impl AccountPage<'_> {
    fn is_own(&self) -> bool {
        self.visit.own_account() == Some(self.account.id)
    }
}
