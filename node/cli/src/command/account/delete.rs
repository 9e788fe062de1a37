//! `zajil account delete`: deletes a suspended account, after its name has been typed.

use std::io;

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::managed_accounts::{
    DeleteManagedAccount, DeletionConfirmation, GetManagedAccount,
};
use zajil_contract::operations::AccountDetail;
use zajil_model::problem;

use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, shown};

/// Options of `zajil account delete`.
#[derive(Args, Debug)]
pub struct DeleteArgs {
    /// Name or id of the account.
    #[arg(value_name = "ACCOUNT")]
    named: String,
    /// The exact name of the account. A script needs this option, and a person is asked instead.
    #[arg(id = "name", long = "confirm", value_name = "NAME")]
    confirmation: Option<String>,
}

pub(super) async fn run(client: &NodeClient, args: DeleteArgs, json: bool) -> Result<()> {
    let account = client
        .call(GetManagedAccount::call(&args.named))
        .await?
        .data;
    let name = match args.confirmation {
        None if !json && input::has_person() => Some(ask_name(&account)?),
        given => given,
    };
    let body = DeletionConfirmation::fields().name(name);
    client
        .call(DeleteManagedAccount::call(account.id, body))
        .await?;
    let done = format!("account {} is deleted", account.id);
    output::print_done(&done, json)
}

fn ask_name(account: &AccountDetail) -> Result<String> {
    ensure!(account.suspended, problem::account_not_suspended());
    eprint!(
        "This deletes all data of {}, except its usage and its audit log. It cannot be undone.\n\
         Delivery statuses and STOP replies that arrive after the deletion are lost, so wait a \
         few days after the suspension.\n\
         Save its opt-outs first: zajil opt-out export opt-outs.csv --account {}\n\
         Type the name of the account to delete it: ",
        shown(&account.name),
        account.id
    );
    let mut name = String::new();
    io::stdin().read_line(&mut name)?;
    ensure!(name.trim() == account.name, "nothing was deleted");
    Ok(account.name.clone())
}
