//! `zajil contact`: lists, adds, imports, changes and removes contacts.

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::contacts::{
    Contact, ContactChange, CreateContact, DeleteContact, GetContact, ImportContacts, ListContacts,
    NewContact, PreviewContactImport, UpdateContact,
};
use zajil_contract::route;

use super::list_file::import::ImportFile;
use super::{SharedArgs, connect_with_key, id};
use crate::cli::Settings;
use crate::client::Client;
use crate::output::{self, Column, shown, shown_time};

pub(super) mod group;

const COLUMNS: &[Column<Contact>] = &[
    ("id", |contact| shown(&contact.id)),
    ("number", |contact| shown(&contact.phone_number)),
    ("name", |contact| shown(&contact.name)),
    ("label", |contact| shown(&contact.label)),
    ("group", |contact| shown(&contact.group_ids)),
    ("created", |contact| shown_time(contact.created_at)),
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
    /// Add all people of a list file, with their names and the columns `label` and `group_id`.
    ///
    /// Existing contacts join the group, too. Exits with 1 if rows were refused.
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
        /// Give existing contacts the names of the list.
        #[arg(long)]
        update_names: bool,
        /// Show what the import would do, and change nothing.
        #[arg(long)]
        dry_run: bool,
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
    /// Manage groups and their members.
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
    /// Name or id of its first group. An id is a whole number of your choice.
    #[arg(long, allow_negative_numbers = true)]
    pub group: Option<String>,
    /// Country of a phone number without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub country: Option<String>,
}

impl Fields {
    /// Returns only the given fields, because `null` would clear a field.
    fn change(self, number: Option<String>, group: Option<i64>) -> route::Fields<ContactChange> {
        ContactChange::fields()
            .given(number, |body, number| body.phone_number(number))
            .given(self.name, |body, name| body.name(name))
            .given(self.label, |body, label| body.label(label))
            .given(group, |body, id| body.group_id(id))
            .given(self.country, |body, country| body.country(country))
    }
}

pub async fn run(settings: &Settings, args: SharedArgs<ContactAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    let contact = match args.action {
        ContactAction::List {
            search,
            group,
            limit,
        } => {
            let group = group::find(&client, group.as_deref()).await?;
            let call = ListContacts::call().search(search).group_id(group);
            let contacts = client.list(call, limit as usize).await?;
            return Ok(output::print_table(&contacts, COLUMNS, json)?);
        }
        ContactAction::Import {
            list,
            group,
            country,
            update_names,
            dry_run,
        } => {
            let group = group::find(&client, group.as_deref()).await?;
            let update_names = update_names.then_some(true);
            if dry_run {
                output::warning("This is a dry run: no contact is added or changed.");
                let call = PreviewContactImport::call()
                    .only(&list.only)
                    .group_id(group)
                    .country(country);
                return list
                    .import(&client, call.update_names(update_names), json)
                    .await;
            }
            let call = ImportContacts::call()
                .only(&list.only)
                .group_id(group)
                .country(country);
            return list
                .import(&client, call.update_names(update_names), json)
                .await;
        }
        ContactAction::Remove { id } => {
            client.call(DeleteContact::call(id)).await?;
            output::print_done(&format!("contact {id} is removed"), json)?;
            return Ok(());
        }
        ContactAction::Group(action) => return group::run(&client, action, json).await,
        ContactAction::Show { id } => client.call(GetContact::call(id)).await?,
        ContactAction::Add { number, fields } => {
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = NewContact::fields()
                .phone_number(number)
                .name(fields.name)
                .label(fields.label)
                .group_id(group)
                .country(fields.country);
            client.call(CreateContact::call(body)).await?
        }
        ContactAction::Set { id, number, fields } => {
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = fields.change(number, group);
            client.call(UpdateContact::call(id, body)).await?
        }
    };
    output::warnings(&contact);
    Ok(output::print_record(&contact, COLUMNS, json)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_that_are_not_given_stay_as_they_are() {
        let fields = Fields {
            name: Some("Sara".to_owned()),
            label: None,
            group: None,
            country: None,
        };

        assert_eq!(fields.change(None, None).into_json(), r#"{"name":"Sara"}"#);
    }
}
