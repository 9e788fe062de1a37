//! `zajil contact group`: lists, creates, renames and deletes named groups.

use anyhow::{Context, Result};
use clap::Subcommand;
use http::Method;
use serde_json::json;

use crate::client::Client;
use crate::output::{self, Column};

const GROUPS: &str = "/contact-groups";

const COLUMNS: [Column; 2] = [("id", "/id"), ("name", "/name")];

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

pub(super) async fn run(client: &Client, action: GroupAction, json: bool) -> Result<()> {
    let path_of =
        async |group: &str| anyhow::Ok(format!("{GROUPS}/{}", id_of(client, group).await?));
    let (method, path, name) = match action {
        GroupAction::List => {
            let answer = client.call_shared(Method::GET, GROUPS, None).await?;
            return Ok(output::print_table(&answer["data"], &COLUMNS, json)?);
        }
        GroupAction::Delete { group } => {
            client
                .call_shared(Method::DELETE, &path_of(&group).await?, None)
                .await?;
            return Ok(output::print_done(
                "the name of the group is deleted",
                json,
            )?);
        }
        GroupAction::Create { name } => (Method::POST, GROUPS.to_owned(), name),
        GroupAction::Rename { group, name } => (Method::PUT, path_of(&group).await?, name),
    };
    let answer = client
        .call_shared(method, &path, Some(json!({ "name": name })))
        .await?;
    Ok(output::print_record(&answer["data"], &COLUMNS, json)?)
}

/// Returns the id for the value of `--group`.
pub(in crate::command) async fn find(client: &Client, named: Option<&str>) -> Result<Option<i64>> {
    match named {
        Some(named) => id_of(client, named).await.map(Some),
        None => Ok(None),
    }
}

async fn id_of(client: &Client, named: &str) -> Result<i64> {
    if let Ok(id) = named.parse() {
        return Ok(id);
    }
    let answer = client.call_shared(Method::GET, GROUPS, None).await?;
    let (mut groups, wanted) = (
        answer["data"].as_array().into_iter().flatten(),
        named.trim().to_lowercase(),
    );
    let group = groups.find(|it| {
        it["name"]
            .as_str()
            .is_some_and(|name| name.to_lowercase() == wanted)
    });
    group
        .and_then(|group| group["id"].as_i64())
        .with_context(|| {
            format!("there is no group {named}: see `zajil contact group list`, or create it")
        })
}
