//! Routes with which the operator, and users who have the right, manage all accounts.

use zajil_actors::directory::Account;
use zajil_contract::managed_accounts::{
    CreateManagedAccount, DeleteManagedAccount, GetManagedAccount, SuspendManagedAccount,
    UpdateManagedAccount,
};
use zajil_contract::operations::{AccountChange, AccountDetail};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_model::problem;

use crate::accounts::record;
use crate::auth::Visitor;
use crate::auth::account::present_account;
use crate::call::Call;
use crate::call::router::Router;
use crate::edge::error::{Answer, ApiError};

pub(crate) mod changes;
mod list;
mod usage;

/// Accounts that a request reads at the same time. This hides the latency of a database, and leaves
/// room for the queries of the accounts themselves.
pub(crate) const ACCOUNTS_AT_ONCE: usize = 8;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list::list_accounts)
        .serve(create_account)
        .serve(get_account)
        .serve(update_account)
        .serve(suspend_account)
        .serve(delete_account)
        .serve(usage::get_usage)
        .serve(usage::download_usage);
}

pub(crate) fn show_account(account: &Account) -> AccountDetail {
    AccountDetail {
        id: account.id.get(),
        name: account.name.clone(),
        created_at: ApiTime(account.created_at),
        on_ambiguous: account.on_ambiguous.into(),
        stop_words: account.stop_words.clone(),
        ambiguous_words_stop: account.ambiguous_scope().into(),
        possible_opt_outs_stop_marketing: Some(!account.sends_while_undecided),
        opt_out_confirmation: account.opt_out_confirmation.clone(),
        country: account.country.map(String::from),
        suspended: account.suspended,
        max_rate_limit: account.max_rate_limit,
        max_instances: account.max_instances,
        max_daily_cap: account.max_daily_cap,
    }
}

async fn create_account(call: &Call<CreateManagedAccount, Visitor>) -> Answer<AccountDetail> {
    changes::create(call, call.body()?).await
}

async fn get_account(call: &Call<GetManagedAccount, Visitor>) -> Answer<AccountDetail> {
    Ok(show_account(&present_account(call, &call.id).await?))
}

async fn update_account(call: &Call<UpdateManagedAccount, Visitor>) -> Answer<AccountDetail> {
    let account = present_account(call, &call.id).await?;
    let body = call.body()?;
    let change = AccountChange {
        name: body.name,
        max_rate_limit: body.max_rate_limit,
        max_instances: body.max_instances,
        max_daily_cap: body.max_daily_cap,
        ..AccountChange::default()
    };
    if record::is_empty(&change) {
        return Err(ApiError::field("name", problem::setting_needed()));
    }
    changes::change(call, &account, &change).await
}

async fn suspend_account(call: &Call<SuspendManagedAccount, Visitor>) -> Answer<AccountDetail> {
    let account = present_account(call, &call.id).await?;
    changes::suspend(call, account.id, call.body()?.suspended).await
}

async fn delete_account(call: &Call<DeleteManagedAccount, Visitor>) -> Answer<Nothing> {
    let account = present_account(call, &call.id).await?;
    if call.body()?.name.trim() != account.name {
        return Err(ApiError::field("name", problem::account_name_differs()));
    }
    let caller = call.acting_for(account.id).await?;
    call.account_deletion().delete(account.id).await?;
    caller.changed(account.id, Some(account.name));
    Ok(())
}
