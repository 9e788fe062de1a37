//! Lookup of an account by id or name, for operators.

use zajil_actors::directory::Account;
use zajil_model::problem;

use crate::error::{Answer, ApiError};
use crate::state::ApiState;

/// Maximum number of accounts that an error message lists.
const SHOWN_ACCOUNTS: usize = 10;

/// Finds the account with the id or name `named`. If `named` is `None`, returns the only account,
/// or an error if there are several. `field` is the field or header that the error names.
pub(crate) async fn find_account(
    api: &ApiState,
    named: Option<&str>,
    field: &'static str,
) -> Answer<Account> {
    let accounts = api.directory().accounts().await?;
    let by_id = named.and_then(|named| named.parse().ok());
    let names = accounts.iter().map(|account| account.name.as_str());
    let names: Vec<&str> = names.take(SHOWN_ACCOUNTS).collect();
    let error = match (named, accounts.len()) {
        (_, 0) => problem::no_account_yet(),
        (Some(_), _) => problem::unknown_account(names.join(", ")),
        (None, count) => problem::account_needed(count, names.join(", ")),
    };
    let account = match named {
        Some(named) => accounts
            .into_iter()
            .find(|account| Some(account.id) == by_id || account.name == named),
        None if accounts.len() == 1 => accounts.into_iter().next(),
        None => None,
    };
    account.ok_or_else(|| ApiError::field(field, error))
}
