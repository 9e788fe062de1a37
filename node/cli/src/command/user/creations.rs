//! `zajil user creations`: lists the keys, users and webhooks that a user has created.

use anyhow::Result;
use zajil_contract::users::creations::{Creation, ListAllCreations, ListCreations};
use zajil_contract::words::Involvement;

use crate::client::{Client, NodeClient, NodeOptions};
use crate::output::{self, Column, columns, shown, shown_time};

const COLUMNS: &[Column<Creation>] = columns! { |one|
    "account" => one.account_name,
    "kind" => one.kind,
    "id" => one.id,
    "name" => one.name,
    "involvement" => one.involvement,
    "created" => shown_time(one.created_at),
};

const ADVICE: &str = "\
Nothing was revoked. To end an access, add --account ACCOUNT to one of these commands:
  zajil key rotate ID --overlap 0s
  zajil user disable ID
  zajil webhook delete ID";

pub(super) async fn list(client: &NodeClient, user: &str, target: &NodeOptions) -> Result<()> {
    let found = match target.account {
        Some(_) => client.call(ListCreations::call().user(user)).await?,
        None => client.call(ListAllCreations::call().user(user)).await?,
    };
    output::warnings(&found);
    if let Some(account) = &target.account {
        output::warning(&format!(
            "only the account {} was searched; for all accounts, leave out --account and \
             ZAJIL_ACCOUNT",
            shown(account)
        ));
    }
    output::print_table(&found, COLUMNS, target.json)?;
    if target.json || found.data.is_empty() {
        return Ok(());
    }
    let mut all = found.data.iter();
    if all.any(|one| one.involvement == Involvement::Unknown) {
        eprintln!("With `unknown`, the audit log does not say who it was.");
    }
    eprintln!("{ADVICE}");
    Ok(())
}
