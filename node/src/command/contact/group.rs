//! `zajil contact group`: lists, creates, renames and deletes named groups.

use anyhow::{Context, Result};
use clap::Subcommand;
use zajil_contract::contacts::{
    ContactGroup, ContactGroupName, CreateContactGroup, DeleteContactGroup, ListContactGroups,
    NameContactGroup,
};

use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown};

const COLUMNS: &[Column<ContactGroup>] = &[
    ("id", |group| shown(&group.id)),
    ("name", |group| shown(&group.name)),
];

/// Subcommands of `zajil contact group`.
#[derive(Debug, Subcommand)]
pub enum GroupAction {
    /// List the groups that have a name.
    List,
    /// Create a group.
    Create {
        /// Its name.
        name: String,
    },
    /// Rename a group, or name an id that contacts have already.
    Rename {
        /// Name or id of the group.
        #[arg(allow_negative_numbers = true)]
        group: String,
        /// New name.
        name: String,
    },
    /// Delete the name of a group. Its contacts stay.
    Delete {
        /// Name or id of the group.
        #[arg(allow_negative_numbers = true)]
        group: String,
    },
}

pub(super) async fn run(client: &NodeClient, action: GroupAction, json: bool) -> Result<()> {
    let group = match action {
        GroupAction::List => {
            let groups = client.call(ListContactGroups::call()).await?;
            return Ok(output::print_table(&groups, COLUMNS, json)?);
        }
        GroupAction::Delete { group } => {
            let id = id_of(client, &group).await?;
            client.call(DeleteContactGroup::call(id)).await?;
            output::print_done("the name of the group is deleted", json)?;
            return Ok(());
        }
        GroupAction::Create { name } => {
            let body = ContactGroupName::fields().name(name);
            client.call(CreateContactGroup::call(body)).await?
        }
        GroupAction::Rename { group, name } => {
            let id = id_of(client, &group).await?;
            let body = ContactGroupName::fields().name(name);
            client.call(NameContactGroup::call(id, body)).await?
        }
    };
    Ok(output::print_record(&group, COLUMNS, json)?)
}

/// Returns the id for the value of `--group`.
pub(in crate::command) async fn find(
    client: &NodeClient,
    named: Option<&str>,
) -> Result<Option<i64>> {
    match named {
        Some(named) => id_of(client, named).await.map(Some),
        None => Ok(None),
    }
}

async fn id_of(client: &NodeClient, named: &str) -> Result<i64> {
    if let Ok(id) = named.parse() {
        return Ok(id);
    }
    let groups = client.call(ListContactGroups::call()).await?.data;
    let wanted = named.trim().to_lowercase();
    let group = groups
        .iter()
        .find(|group| group.name.to_lowercase() == wanted);
    group.map(|group| group.id).with_context(|| {
        format!("there is no group {named}: see `zajil contact group list`, or create it")
    })
}
