//! `zajil contact delete-column`: deletes a column from all contacts, and shows the progress.

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::contacts::{ColumnDeletion, ContactProgress, DeleteContactColumn};
use zajil_contract::route::Fields;

use super::matching::print_result;
use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, shown};
use crate::progress::Progress;

/// Options of `zajil contact delete-column`.
#[derive(Args, Debug)]
pub struct DeletedColumn {
    /// Name of the column, as `zajil contact columns` lists it.
    name: String,
    /// Change nothing unless exactly so many contacts have the column.
    #[arg(long, value_name = "COUNT")]
    expect: Option<u64>,
}

impl DeletedColumn {
    pub(super) async fn delete(self, client: &NodeClient, json: bool) -> Result<()> {
        let expected = match self.expect {
            Some(expected) => expected,
            None => self.confirmed_count(client, json).await?,
        };
        let last = run_steps(client, self.body().expected(expected)).await?;
        print_result(&last, json)
    }

    /// Counts the contacts that have the column, and fails unless a person agrees to the deletion.
    async fn confirmed_count(&self, client: &NodeClient, json: bool) -> Result<u64> {
        let matched = run_steps(client, self.body().dry_run(true)).await?.matched;
        let count = format!("Contacts with the column {}: {matched}.", shown(&self.name));
        let question = format!("{count} Delete the column? This cannot be undone.");
        ensure!(
            !json && input::has_person() && input::confirm(&question)?,
            "nothing was deleted. {count} To delete the column, add --expect {matched}"
        );
        Ok(matched)
    }

    fn body(&self) -> Fields<ColumnDeletion> {
        ColumnDeletion::fields().column(&self.name)
    }
}

/// Returns the progress after the last step.
async fn run_steps(
    client: &NodeClient,
    mut body: Fields<ColumnDeletion>,
) -> Result<ContactProgress> {
    let mut progress = Progress::new(Some(0), "contacts");
    loop {
        let reply = client.call(DeleteContactColumn::call(body.clone())).await?;
        let step = &reply.data;
        let Some(cursor) = &step.next_cursor else {
            drop(progress);
            output::warnings(&reply);
            return Ok(reply.data);
        };
        body = body.cursor(cursor);
        progress.set_total(step.total);
        progress.set(
            step.checked,
            if step.is_counting { "counted" } else { "done" },
        );
    }
}
