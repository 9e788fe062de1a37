//! Operator commands that create and list accounts and users, and change accounts.

use axum::extract::{Request, State};
use http::StatusCode;
use serde_json::json;
use zajil_actors::directory::{Account, AccountDefaults, check_user};
use zajil_contract::operations::{AccountChange, NewAccount, NewAccountUser, Suspension};
use zajil_contract::operations::{
    AccountDetail, ChangeAccount, CreateAccount, CreateAccountUser, ListAccounts, ListAllUsers,
    SuspendAccount,
};
use zajil_contract::time::ApiTime;
use zajil_contract::users::AccountUser;
use zajil_contract::validate::field;
use zajil_contract::words::AuditAction;
use zajil_model::access::Role;
use zajil_model::problem;

use super::OpsState;
use crate::accounts::record;
use crate::auth::Operator;
use crate::auth::account::find_account;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::request::{RequestUrl, WriteRequest};
use crate::users::{self, show_user};
use crate::validate;
use crate::validate::field_errors;

pub(super) async fn list_accounts(
    State(ops): State<OpsState>,
    _operator: Operator<ListAccounts>,
) -> HandlerResult<Vec<AccountDetail>> {
    let accounts = ops.api.engine.directory().accounts().await?;
    envelope::data(accounts.iter().map(show_account).collect()).answer()
}

pub(super) async fn create_account(
    State(ops): State<OpsState>,
    operator: Operator<CreateAccount>,
    request: Request,
) -> HandlerResult<AccountDetail> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<NewAccount>()?;
    let warnings = report.into_warnings()?;
    let defaults = AccountDefaults {
        on_ambiguous: body.on_ambiguous.unwrap_or_default(),
        country: body.country,
    };
    let directory = ops.api.engine.directory();
    let account = directory.new_account(&body.name.0, defaults).await?;
    let caller = operator.acting_for(&ops.api, account.id).await?;
    let account = directory.add_account(account).await?;
    caller.changed(account.id, Some(account.name.clone()));
    envelope::data(show_account(&account))
        .status(StatusCode::CREATED)
        .message("Account created successfully")
        .warnings(warnings)
        .answer()
}

pub(super) async fn change_account(
    State(ops): State<OpsState>,
    operator: Operator<ChangeAccount>,
    request: Request,
) -> HandlerResult<AccountDetail> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<AccountChange>()?;
    if record::is_empty(&body) && report.is_clean() {
        report.add_error("on_ambiguous", problem::setting_needed());
    }
    let warnings = report.into_warnings()?;
    let named = body.account_id.as_ref().map(|named| named.0.as_str());
    let named = find_account(&ops.api, named, "account_id").await?;
    let caller = operator.acting_for(&ops.api, named.id).await?;
    let account = record::change(&ops.api, named.id, &body).await?;
    let (before, after) = (json!(show_account(&named)), json!(show_account(&account)));
    let changed = after
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, value)| before[name] != **value);
    let detail = Vec::from_iter(changed.map(|(name, value)| format!("{name} {value}"))).join(", ");
    caller.changed(account.id, Some(detail));
    envelope::data(show_account(&account))
        .message("Account updated successfully")
        .warnings(warnings)
        .answer()
}

pub(super) async fn suspend(
    State(ops): State<OpsState>,
    operator: Operator<SuspendAccount>,
    request: Request,
) -> HandlerResult<AccountDetail> {
    let api = &ops.api;
    let (
        Suspension {
            account_id,
            suspended,
        },
        report,
    ) = WriteRequest::json(api, request, MAX_BODY).await?.parse()?;
    let mut warnings = report.into_warnings()?;
    let id = find_account(api, Some(&account_id.0), "account_id")
        .await?
        .id;
    let caller = operator.acting_for(api, id).await?;
    if !suspended {
        caller
            .intends(api, Some(AuditAction::AccountResumed), id.to_string())
            .await?;
    }
    let account = api
        .engine
        .directory()
        .change_account(id, |account| account.suspended = suspended)
        .await?;
    caller.changed(
        id,
        Some("not for all instances: repeat the request".to_owned()),
    );
    let barrier = api.engine.instances().hold_account(id, suspended).await?;
    caller.changed(id, None);
    warnings.extend(barrier.missing.iter().map(problem::not_confirmed));
    envelope::data(show_account(&account))
        .warnings(warnings)
        .answer()
}

pub(super) async fn list_users(
    State(ops): State<OpsState>,
    _operator: Operator<ListAllUsers>,
    url: RequestUrl,
) -> HandlerResult<Vec<AccountUser>> {
    let named = validate::query(url.uri(), |form| {
        form.optional("account_id", field::instance)
    })?;
    let directory = ops.api.engine.directory();
    let accounts = match named {
        Some(named) => vec![find_account(&ops.api, Some(&named), "account_id").await?],
        None => directory.accounts().await?,
    };
    let mut all = Vec::new();
    for account in accounts {
        let users = directory.users(account.id).await?;
        all.extend(users.into_iter().map(show_user));
    }
    envelope::data(all).answer()
}

pub(super) async fn create_user(
    State(ops): State<OpsState>,
    operator: Operator<CreateAccountUser>,
    request: Request,
) -> HandlerResult<AccountUser> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewAccountUser>()?;
    let given_name = body.name.as_ref().map(|name| name.0.as_str());
    report.add_model_errors(field_errors(check_user(
        &body.email.0,
        given_name,
        &body.password.0,
    )));
    let warnings = report.into_warnings()?;
    let named = body.account_id.as_ref().map(|named| named.0.as_str());
    let account = find_account(&ops.api, named, "account_id").await?;
    let name = given_name.unwrap_or(&body.email.0);
    let (caller, role) = (
        operator.acting_for(&ops.api, account.id).await?,
        body.role.unwrap_or(Role::Admin),
    );
    users::create(
        &ops.api,
        &caller,
        (&body.email.0, name),
        &body.password.0,
        role,
    )
    .await?
    .warnings(warnings)
    .answer()
}

fn show_account(account: &Account) -> AccountDetail {
    AccountDetail {
        id: account.id.get(),
        name: account.name.clone(),
        created_at: ApiTime(account.created_at),
        on_ambiguous: account.on_ambiguous.into(),
        stop_words: account.stop_words.clone(),
        ambiguous_words_stop: account.ambiguous_words_stop.into(),
        possible_opt_outs_stop_marketing: Some(!account.sends_while_undecided),
        opt_out_confirmation: account.opt_out_confirmation.clone(),
        country: account.country.map(String::from),
        suspended: account.suspended,
        max_rate_limit: account.max_rate_limit,
    }
}
