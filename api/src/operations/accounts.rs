//! Operator commands that create and list accounts and users, and change accounts.

use zajil_actors::directory::check_user;
use zajil_contract::operations::{
    AccountDetail, ChangeAccount, CreateAccount, CreateAccountUser, ListAccounts, ListAllUsers,
    SuspendAccount,
};
use zajil_contract::users::AccountUser;
use zajil_model::access::Role;
use zajil_model::problem;

use super::OpsCall;
use crate::access::users;
use crate::access::users::show_user;
use crate::accounts::record;
use crate::auth::account::find_account;
use crate::edge::error::{Answer, field_errors};
use crate::managed_accounts::{changes, show_account};

pub(super) async fn list_accounts(call: &OpsCall<ListAccounts>) -> Answer<Vec<AccountDetail>> {
    let accounts = call.directory().present_accounts().await?;
    Ok(accounts.iter().map(show_account).collect())
}

pub(super) async fn create_account(call: &OpsCall<CreateAccount>) -> Answer<AccountDetail> {
    changes::create(call, call.body()?).await
}

pub(super) async fn change_account(call: &OpsCall<ChangeAccount>) -> Answer<AccountDetail> {
    let (body, mut report) = call.body_and_report()?;
    if record::is_empty(&body) && report.is_clean() {
        report.add_error("on_ambiguous", problem::setting_needed());
    }
    call.validate(report)?;
    let named = body.account_id.as_deref();
    let named = find_account(call, named, "account_id").await?;
    changes::change(call, &named, &body).await
}

pub(super) async fn suspend(call: &OpsCall<SuspendAccount>) -> Answer<AccountDetail> {
    let body = call.body()?;
    let account = find_account(call, Some(&body.account_id.0), "account_id").await?;
    changes::suspend(call, account.id, body.suspended).await
}

pub(super) async fn list_users(call: &OpsCall<ListAllUsers>) -> Answer<Vec<AccountUser>> {
    let directory = call.directory();
    let accounts = match &call.query.account_id {
        Some(named) => vec![find_account(call, Some(named), "account_id").await?],
        None => directory.present_accounts().await?,
    };
    let mut all = Vec::new();
    for account in accounts {
        let users = directory.users(account.id).await?;
        all.extend(users.into_iter().map(show_user));
    }
    Ok(all)
}

pub(super) async fn create_user(call: &OpsCall<CreateAccountUser>) -> Answer<AccountUser> {
    let (body, mut report) = call.body_and_report()?;
    let given_name = body.name.as_deref();
    report.add_model_errors(field_errors(check_user(
        &body.email,
        given_name,
        &body.password,
    )));
    call.validate(report)?;
    let named = body.account_id.as_deref();
    let account = find_account(call, named, "account_id").await?;
    let name = given_name.unwrap_or(&body.email);
    let caller = call.acting_for(account.id).await?;
    call.warn(body.role.is_none().then_some(problem::role_assumed()));
    users::create(
        &caller,
        (&body.email, name),
        &body.password,
        body.role.unwrap_or(Role::Admin),
    )
    .await
}
