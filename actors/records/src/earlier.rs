//! Gives the accounts of earlier versions today's default for words such as "cancel".
//!
//! Up to 0.4, these words stopped all messages by default, and an account that had chosen this was
//! stored like one that had not. Only the audit log tells them apart.

use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, WriteResult};
use zajil_tasks::boxed;

use crate::audit::{self, AuditLine};
use crate::directory::Account;
use crate::directory::accounts::ACCOUNTS;

const ACTION: &str = "account.updated";

const SETTING: &str = "ambiguous_words_stop";

/// The console sent these fields with the setting whenever its form was saved, for whatever reason.
const REST_OF_FORM: [&str; 3] = [
    "stop_words",
    "possible_opt_outs_stop_marketing",
    "opt_out_confirmation",
];

const NOTICE: &str = "words such as \"cancel\" are now possible opt-outs, which stop only marketing \
    until you decide. `zajil opt-out doubtful` lists the people whom they have opted out, and \
    `zajil account update --ambiguous-words-stop all` restores the old behaviour";

/// Changes an account that has `all` from an earlier version, unless somebody has chosen that.
#[boxed]
pub async fn settle_ambiguous_scope(
    store: &dyn RowStore,
    account: &Account,
    now: Timestamp,
) -> Result<(), StoreError> {
    let (id, row) = (account.id, ACCOUNTS.row((), account.id));
    if !account.has_earlier_ambiguous_default() {
        return Ok(());
    }
    let (stored, version) = row.get_with_version(store).await?;
    let Some(mut account) = stored.filter(Account::has_earlier_ambiguous_default) else {
        return Ok(());
    };
    let is_chosen = audit::earlier::has_line(store, id, shows_choice).await?;
    let (scope, mut writes) = if is_chosen {
        (OptOutScope::All, Vec::new())
    } else {
        let line = audit::earlier::rows_of_line(id, &line_of_change(&account, now));
        (OptOutScope::Marketing, line)
    };
    account.choose_ambiguous_scope(scope);
    writes.push(row.replace(version, &account));
    if store.write(writes).await? != WriteResult::Applied {
        return Err(StoreError::Overloaded);
    }
    if !is_chosen {
        tracing::warn!(account = %id, "{NOTICE}");
    }
    Ok(())
}

/// The value in the line does not matter: if it was `marketing`, somebody has changed it back since.
/// The operations API lists changed values after their names, and the Dashboard API only names.
fn shows_choice(line: &AuditLine) -> bool {
    let fields = Vec::from_iter(line.detail.iter().flat_map(|detail| detail.split(", ")));
    let is_whole_form = REST_OF_FORM.iter().all(|name| fields.contains(name));
    line.action == ACTION && !is_whole_form && fields.iter().any(|field| field.starts_with(SETTING))
}

fn line_of_change(account: &Account, at: Timestamp) -> AuditLine {
    AuditLine {
        at,
        actor: "system".to_owned(),
        actor_name: None,
        action: ACTION.to_owned(),
        subject: account.id.to_string(),
        address: None,
        detail: Some(format!("{SETTING} \"marketing\", the new default")),
    }
}
