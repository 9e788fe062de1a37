//! `zajil contact group`: manages groups and their members.

use anyhow::{Context, Result, ensure};
use clap::{Args, Subcommand};
use zajil_client::Reply;
use zajil_contract::contacts::{
    AddMatchingContacts, AddToContactGroup, ClearContactGroup, ContactGroup, ContactGroupName,
    ContactSelection, CreateContactGroup, DeleteContactGroup, ListContactGroups, MembersChanged,
    NameContactGroup, RemoveFromContactGroup, RemoveMatchingContacts,
};
use zajil_contract::route::Fields;

use super::matching::Matching;
use crate::client::{Client, NodeClient};
use crate::command::examples;
use crate::output::{self, Column, columns};

const COLUMNS: &[Column<ContactGroup>] = columns! { |group|
    "id" => group.id,
    "name" => group.name,
    "size" => group.size,
};

const CHANGE_COLUMNS: &[Column<MembersChanged>] = columns! { |result|
    "changed" => result.changed,
    "size" => result.size,
    "not found" => result.not_found,
};

/// Subcommands of `zajil contact group`.
#[derive(Debug, Subcommand)]
pub enum GroupAction {
    /// List the named groups, and how many contacts each has.
    #[command(after_help = examples(&["zajil contact group list"]))]
    List,
    /// Create a group.
    #[command(after_help = examples(&["zajil contact group create Regulars"]))]
    Create {
        /// Name of the group.
        name: String,
    },
    /// Rename a group, or give a name to a group that has only an id so far.
    Rename {
        /// Name or id of the group.
        #[arg(allow_negative_numbers = true)]
        group: String,
        /// New name.
        name: String,
    },
    /// Add contacts to a group. They also stay in their other groups.
    #[command(after_help = examples(&[
        "zajil contact group add Regulars +966501234567 +966507654321",
    ]))]
    Add(Members),
    /// Remove contacts from a group. The contacts themselves are not deleted.
    #[command(after_help = examples(&["zajil contact group remove Regulars +966501234567"]))]
    Remove(Members),
    /// Add all contacts that match a filter to a group.
    #[command(after_help = examples(&["zajil contact group add-matching West --only City=Jeddah"]))]
    AddMatching(MatchingMembers),
    /// Remove all contacts that match a filter from a group.
    #[command(after_help = examples(&["zajil contact group remove-matching West --only City=Abha"]))]
    RemoveMatching(MatchingMembers),
    /// Remove all contacts from a group. The contacts themselves are not deleted.
    Clear {
        /// Name or id of the group.
        #[arg(allow_negative_numbers = true)]
        group: String,
    },
    /// Delete a group that no unfinished campaign uses. The contacts themselves are not deleted.
    Delete {
        /// Name or id of the group.
        #[arg(allow_negative_numbers = true)]
        group: String,
    },
}

/// A group, and some contacts.
#[derive(Args, Debug)]
pub struct Members {
    /// Name or id of the group.
    #[arg(allow_negative_numbers = true)]
    group: String,
    /// Phone numbers of up to 1,000 contacts.
    #[arg(required_unless_present = "ids", value_name = "PHONE")]
    numbers: Vec<String>,
    /// Id of a contact. Can be repeated.
    #[arg(long = "id", value_name = "ID", value_parser = crate::command::id)]
    ids: Vec<u64>,
    /// Country to assume for phone numbers without a country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    country: Option<String>,
}

/// A group, and a filter for contacts.
#[derive(Args, Debug)]
pub struct MatchingMembers {
    /// Name or id of the group to change.
    #[arg(allow_negative_numbers = true, value_name = "GROUP")]
    changed: String,
    #[command(flatten)]
    matching: Matching,
}

impl Members {
    fn selection(self) -> Fields<ContactSelection> {
        ContactSelection::fields()
            .contact_ids(self.ids)
            .phone_numbers(self.numbers)
            .country(self.country)
    }
}

pub(super) async fn run(client: &NodeClient, action: GroupAction, json: bool) -> Result<()> {
    let group = match action {
        GroupAction::List => {
            let groups = client.call(ListContactGroups::call()).await?;
            return output::print_table(&groups, COLUMNS, json);
        }
        GroupAction::Add(members) => {
            let id = id_of(client, &members.group).await?;
            let call = AddToContactGroup::call(id, members.selection());
            return print_change(&client.call(call).await?, json);
        }
        GroupAction::Remove(members) => {
            let id = id_of(client, &members.group).await?;
            let call = RemoveFromContactGroup::call(id, members.selection());
            return print_change(&client.call(call).await?, json);
        }
        GroupAction::AddMatching(members) => {
            let id = id_of(client, &members.changed).await?;
            let call = |body| AddMatchingContacts::call(id, body);
            return members.matching.change(client, &call, json).await;
        }
        GroupAction::RemoveMatching(members) => {
            let id = id_of(client, &members.changed).await?;
            let call = |body| RemoveMatchingContacts::call(id, body);
            return members.matching.change(client, &call, json).await;
        }
        GroupAction::Clear { group } => {
            let call = ClearContactGroup::call(id_of(client, &group).await?);
            return print_change(&client.call(call).await?, json);
        }
        GroupAction::Delete { group } => {
            let id = id_of(client, &group).await?;
            client
                .call(DeleteContactGroup::call(id).clear(true))
                .await?;
            return output::print_done("the group is deleted", json);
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
    output::print_record(&group, COLUMNS, json)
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

fn print_change(reply: &Reply<MembersChanged>, json: bool) -> Result<()> {
    output::print_record(reply, CHANGE_COLUMNS, json)?;
    let unknown = reply.data.not_found.len();
    ensure!(
        unknown == 0,
        "{unknown} of these ids and phone numbers belong to no contact: see `zajil contact list`"
    );
    Ok(())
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
