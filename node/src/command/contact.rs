//! `zajil contact`: lists, adds, imports, changes and removes contacts.

use anyhow::Result;
use clap::{Args, Subcommand};
use http::Method;
use serde_json::{Map, Value};

use super::list_file::import::ImportFile;
use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::output::{self, Column};

pub(super) mod group;

const COLUMNS: [Column; 6] = [
    ("id", "/id"),
    ("number", "/phone_number"),
    ("name", "/name"),
    ("label", "/label"),
    ("group", "/group_id"),
    ("created", "/created_at"),
];

/// Subcommands of `zajil contact`.
#[derive(Debug, Subcommand)]
pub enum ContactAction {
    /// List contacts, newest first.
    List {
        /// Show only contacts with this text in their name, phone number or label.
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
        /// Show only contacts of this group.
        #[arg(long, value_name = "GROUP", allow_negative_numbers = true)]
        group: Option<String>,
        /// Maximum number of contacts.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show a contact.
    Show {
        /// Id of the contact.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Add a contact.
    #[command(visible_alias = "create")]
    Add {
        /// Phone number, such as +966501234567.
        number: String,
        /// Other fields of the contact.
        #[command(flatten)]
        fields: Fields,
    },
    /// Add all people of a list file, with its columns `name`, `label` and `group_id`.
    ///
    /// Existing contacts stay as they are. Exits with 1 if rows were refused.
    Import {
        /// The list.
        #[command(flatten)]
        list: ImportFile,
        /// Group of the rows that name none.
        #[arg(long, allow_negative_numbers = true)]
        group: Option<String>,
        /// Country of phone numbers without a country code, such as SA [default: that of the
        /// account].
        #[arg(long)]
        country: Option<String>,
    },
    /// Change the given fields of a contact.
    Set {
        /// Id of the contact.
        #[arg(value_parser = id)]
        id: u64,
        /// New phone number.
        #[arg(long)]
        number: Option<String>,
        /// Other fields of the contact.
        #[command(flatten)]
        fields: Fields,
    },
    /// List, create, rename and delete named groups.
    #[command(subcommand)]
    Group(group::GroupAction),
    /// Remove a contact. Its messages stay.
    #[command(visible_alias = "delete")]
    Remove {
        /// Id of the contact.
        #[arg(value_parser = id)]
        id: u64,
    },
}

/// Fields of a contact that are optional.
#[derive(Args, Debug)]
pub struct Fields {
    /// Name of the person. An empty text clears it.
    #[arg(long)]
    pub name: Option<String>,
    /// Free-text label. An empty text clears it.
    #[arg(long)]
    pub label: Option<String>,
    /// Name or id of a group of contacts. An id is a whole number of your choice.
    #[arg(long, allow_negative_numbers = true)]
    pub group: Option<String>,
    /// Country of a phone number without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub country: Option<String>,
}

impl Fields {
    /// Returns the body of a request. It contains only the given fields, because `null` would clear
    /// a field.
    fn body(self, number: Option<String>, group: Option<i64>) -> Value {
        let fields = [
            ("phone_number", number.map(Value::from)),
            ("name", self.name.map(Value::from)),
            ("label", self.label.map(Value::from)),
            ("group_id", group.map(Value::from)),
            ("country", self.country.map(Value::from)),
        ];
        let fields = fields.into_iter();
        let present = fields.filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Value::Object(present.collect::<Map<String, Value>>())
    }
}

pub async fn run(settings: &Settings, args: SharedArgs<ContactAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    let (method, path, body) = match args.action {
        ContactAction::List {
            search,
            group,
            limit,
        } => {
            let group = group::find(&client, group.as_deref())
                .await?
                .map(|id| id.to_string());
            let filters = [("search", search), ("group_id", group)];
            let contacts = client.list("/contacts", &filters, limit).await?;
            output::print_table(&contacts, &COLUMNS, json)?;
            return Ok(());
        }
        ContactAction::Import {
            list,
            group,
            country,
        } => {
            let group = group::find(&client, group.as_deref())
                .await?
                .map(|id| id.to_string());
            let query = [
                ("group_id", group.as_deref()),
                ("country", country.as_deref()),
            ];
            return list
                .import(&client, ("/contacts/import", &query), json)
                .await;
        }
        ContactAction::Remove { id } => {
            let path = format!("/contacts/{id}");
            client.call_shared(Method::DELETE, &path, None).await?;
            output::print_done(&format!("contact {id} is removed"), json)?;
            return Ok(());
        }
        ContactAction::Group(action) => return group::run(&client, action, json).await,
        ContactAction::Show { id } => (Method::GET, format!("/contacts/{id}"), None),
        ContactAction::Add { number, fields } => {
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = fields.body(Some(number), group);
            (Method::POST, "/contacts".to_owned(), Some(body))
        }
        ContactAction::Set { id, number, fields } => {
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = fields.body(number, group);
            (Method::PATCH, format!("/contacts/{id}"), Some(body))
        }
    };
    let answer = client.call_shared(method, &path, body).await?;
    output::warnings(&answer);
    output::print_record(&answer["data"], &COLUMNS, json)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_that_are_not_given_stay_as_they_are() {
        let fields = Fields {
            name: Some("Sara".to_owned()),
            label: None,
            group: None,
            country: None,
        };

        assert_eq!(fields.body(None, None), json!({ "name": "Sara" }));
    }
}
