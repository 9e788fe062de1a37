//! `zajil contact`: lists, adds, imports, exports, changes and removes contacts.

use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, Subcommand};
use zajil_contract::contacts::{
    Contact, ContactAnswer, ContactChange, ContactColumns, CreateContact, DeleteContact,
    GetContact, ImportContacts, ListContactColumns, NewContact, PreviewContactImport,
    UpdateContact,
};
use zajil_contract::lists::Imported;
use zajil_contract::route;
use zajil_tasks::boxed;

use self::choice::Choice;
use self::column_deletion::DeletedColumn;
use self::matching::Matching;
use super::filter::FilterArgs;
use super::list_file::import::ImportFile;
use super::{SharedArgs, at_least_one, connect_with_key, examples, given, lookup};
use crate::client::Client;
use crate::output::{self, Column, columns, shown, shown_time};
use crate::settings::Settings;

mod choice;
mod column_deletion;
pub mod group;
mod matching;

const COLUMNS: &[Column<Contact>] = columns! { |contact|
    "id" => contact.id,
    "phone number" => contact.phone_number,
    "name" => contact.name,
    "label" => contact.label,
    "group" => contact.group_ids,
    "created" => shown_time(contact.created_at),
};

const CELL_COLUMNS: &[Column<(String, String)>] = &[
    ("column", |(name, _)| shown(name)),
    ("value", |(_, text)| shown(text)),
];

const ANSWER_COLUMNS: &[Column<ContactAnswer>] = columns! { |answer|
    "consent to" => answer.question,
    "answer" => answer.answer,
};

/// Subcommands of `zajil contact`.
#[derive(Debug, Subcommand)]
pub enum ContactAction {
    /// List contacts, newest first.
    #[command(after_help = examples(&["zajil contact list --group Regulars"]))]
    List {
        /// The contacts.
        #[command(flatten)]
        choice: Choice,
        /// Maximum number of contacts.
        #[arg(long, default_value_t = 50, value_parser = at_least_one())]
        limit: u32,
    },
    /// Count contacts, in total or by the values of a column.
    #[command(after_help = examples(&[
        "zajil contact count --only 'Last order>=2026-12-01' --by City",
    ]))]
    Count {
        /// The contacts.
        #[command(flatten)]
        choice: Choice,
        /// Count the contacts for each value of this column.
        #[arg(long, value_name = "COLUMN")]
        by: Option<String>,
    },
    /// List the names of the columns that contacts have.
    #[command(after_help = examples(&["zajil contact columns"]))]
    Columns,
    /// Download contacts with all their columns, as a CSV file that you can import again.
    #[command(after_help = examples(&["zajil contact export jeddah.csv --only City=Jeddah"]))]
    Export {
        /// File to create [default: standard output].
        file: Option<PathBuf>,
        /// The contacts.
        #[command(flatten)]
        choice: Choice,
    },
    /// Show a contact with its columns and its answers about consent.
    #[command(after_help = examples(&["zajil contact show +966501234567"]))]
    Show {
        /// Phone number (with + and the country code), name or id of the contact.
        contact: String,
    },
    /// Create a contact.
    #[command(after_help = examples(&[
        "zajil contact create +966501234567 --name Sara --group Regulars",
    ]))]
    #[command(name = "create")]
    Add {
        /// Phone number, such as +966501234567.
        #[arg(value_name = "PHONE")]
        number: String,
        /// Other fields of the contact.
        #[command(flatten)]
        fields: Fields,
    },
    /// Create a contact for each row of a file. The contacts keep the columns of the file.
    ///
    /// If a person is a contact already, the existing contact gets the cells of its row and keeps
    /// its other columns. It also joins the group that you give in --group or in the row's
    /// `group_id`. The exit code is 1 if some rows were refused.
    #[command(after_help = examples(&["zajil contact import customers.xlsx --group Regulars"]))]
    Import {
        /// The list.
        #[command(flatten)]
        list: ImportFile,
        /// Group for the rows that have no `group_id`.
        #[arg(long, allow_negative_numbers = true)]
        group: Option<String>,
        /// Country to assume for phone numbers without a country code, such as SA [default: the
        /// account's country].
        #[arg(long)]
        country: Option<String>,
        /// Replace the names of existing contacts with the names in the file.
        #[arg(long)]
        update_names: bool,
        /// Do not store this column. Can be repeated.
        #[arg(long = "skip-column", value_name = "NAME")]
        skip_columns: Vec<String>,
        /// Read a column as consent to marketing, with this value as its yes, as in
        /// 'Want offers?=Yes'. Later imports remember it. Can be repeated.
        #[arg(long, value_name = "COLUMN=VALUE")]
        consent: Vec<String>,
        /// Decide what a plain no means in an opt-in column: 'COLUMN=never asked', which also
        /// removes the noes that this column has stored, or 'COLUMN=no'. Later imports remember it.
        /// Can be repeated.
        #[arg(long, value_name = "COLUMN=MEANING")]
        no_means: Vec<String>,
        /// Also remove up to this many noes that were stored without their column, as version 0.7 did.
        /// The import tells you the count.
        #[arg(long, value_name = "COUNT")]
        unrecorded_noes: Option<u64>,
        /// Show what the import would do, and change nothing.
        #[arg(long)]
        dry_run: bool,
    },
    /// Change a contact. Fields that you do not give keep their values.
    #[command(after_help = examples(&["zajil contact update +966501234567 --column City=Jeddah"]))]
    #[command(name = "update")]
    Set {
        /// Phone number (with + and the country code), name or id of the contact.
        contact: String,
        /// New phone number.
        #[arg(long = "phone", alias = "number", value_name = "PHONE")]
        number: Option<String>,
        /// Other fields of the contact.
        #[command(flatten)]
        fields: Fields,
    },
    /// Manage groups of contacts. You can send a campaign to a group.
    #[command(subcommand)]
    Group(group::GroupAction),
    /// Delete a contact. The messages to and from this person are kept.
    #[command(after_help = examples(&["zajil contact delete +966501234567"]))]
    #[command(name = "delete")]
    Remove {
        /// Phone number (with + and the country code), name or id of the contact.
        contact: String,
    },
    /// Delete all contacts that match a filter.
    ///
    /// Zajil counts them and asks first. A script must give their number with --expect.
    #[command(after_help = examples(&["zajil contact delete-matching --only 'Last order<2020-01-01'"]))]
    DeleteMatching(Matching),
    /// Delete a column from all contacts. The contacts themselves are not deleted.
    ///
    /// Zajil counts the contacts that have the column, and asks first. A script must give their
    /// number with --expect. If the command is interrupted, run it again.
    #[command(after_help = examples(&["zajil contact delete-column 'National ID'"]))]
    DeleteColumn(DeletedColumn),
}

/// Fields of a contact that are optional.
#[derive(Args, Debug)]
pub struct Fields {
    /// Name of the person. An empty value ("") clears it.
    #[arg(long)]
    pub name: Option<String>,
    /// Free-text label. An empty value ("") clears it.
    #[arg(long)]
    pub label: Option<String>,
    /// Name or id of a group to put the contact in. If the contact is in groups already, this group
    /// replaces the first of them, and the contact stays in the others. If you give an id that no
    /// group has yet, such as 7, the contact becomes the first member of a group with that id.
    #[arg(long, allow_negative_numbers = true)]
    pub group: Option<String>,
    /// Country to assume if the phone number has no country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    pub country: Option<String>,
    /// Text of a column, such as City=Jeddah. An empty text removes the column. Can be repeated.
    #[arg(long = "column", value_name = "NAME=TEXT", value_parser = super::instance::pair)]
    pub columns: Vec<(String, String)>,
}

impl Fields {
    /// Returns only the given fields, because `null` would clear a field.
    fn change(self, number: Option<String>, group: Option<i64>) -> route::Fields<ContactChange> {
        given!(
            ContactChange::fields(),
            phone_number = number,
            name = self.name,
            label = self.label,
            group_id = group,
            country = self.country,
            columns = columns(self.columns)
        )
    }
}

/// Returns `None` for no columns, so that the request leaves the field out.
fn columns(given: Vec<(String, String)>) -> Option<ContactColumns> {
    (!given.is_empty()).then_some(ContactColumns(given))
}

#[boxed(?Send)]
pub async fn run_group(settings: &Settings, args: SharedArgs<group::GroupAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    group::run(&client, args.action, args.target.json).await
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<ContactAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    let contact = match args.action {
        ContactAction::List { choice, limit } => {
            let contacts = choice.list(&client, limit as usize).await?;
            output::warnings(&contacts);
            return output::print_table(&contacts, COLUMNS, json);
        }
        ContactAction::Count { choice, by } => {
            return choice.print_count(&client, by.as_deref(), json).await;
        }
        ContactAction::Columns => {
            let names = client.call(ListContactColumns::call()).await?;
            return output::print_reply(&names, json, |names| {
                names
                    .columns
                    .iter()
                    .map(|name| shown(name) + "\n")
                    .collect()
            });
        }
        ContactAction::Export { file, choice } => {
            return choice.export(&client, file.as_deref()).await;
        }
        ContactAction::DeleteMatching(matching) => return matching.delete(&client, json).await,
        ContactAction::DeleteColumn(column) => return column.delete(&client, json).await,
        ContactAction::Import {
            mut list,
            group,
            country,
            update_names,
            skip_columns,
            consent,
            no_means,
            unrecorded_noes,
            dry_run,
        } => {
            let group = group::find(&client, group.as_deref()).await?;
            (list.has_contacts, list.is_preview) = (true, dry_run);
            let update_names = update_names.then_some(true);
            // The count is for the whole list, and each block of it is a request.
            let still_confirmed = |so_far: &Imported| {
                let used = so_far
                    .contacts
                    .as_ref()
                    .map(|own| own.unrecorded_taken_back);
                unrecorded_noes.map(|all| all.saturating_sub(used.unwrap_or_default()))
            };
            // The two routes take the same parameters, but each has its own methods for them.
            macro_rules! import_call {
                ($call:expr) => {
                    |filter: &FilterArgs, so_far: &Imported| {
                        $call
                            .only(&filter.only)
                            .date_order(&filter.date_order)
                            .skip_columns(&skip_columns)
                            .consent(&consent)
                            .no_means(&no_means)
                            .unrecorded_noes(still_confirmed(so_far))
                            .group_id(group)
                            .country(&country)
                            .update_names(update_names)
                    }
                };
            }
            if dry_run {
                output::warning("This is a dry run: no contact is added or changed.");
                let call = import_call!(PreviewContactImport::call());
                return list.import(&client, call, json).await;
            }
            let id = jiff::Timestamp::now().to_string();
            let call = import_call!(ImportContacts::call().import_id(&id));
            return list.import(&client, call, json).await;
        }
        ContactAction::Remove { contact } => {
            let id = lookup::contact(&client, &contact).await?;
            let reply = client.call(DeleteContact::call(id)).await?;
            for cause in &reply.causes {
                output::warning(&cause.message);
            }
            return output::print_done(&format!("contact {id} is removed"), json);
        }
        ContactAction::Group(action) => return group::run(&client, action, json).await,
        ContactAction::Show { contact } => {
            let id = lookup::contact(&client, &contact).await?;
            client.call(GetContact::call(id)).await?
        }
        ContactAction::Add { number, fields } => {
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = NewContact::fields()
                .phone_number(number)
                .name(fields.name)
                .label(fields.label)
                .group_id(group)
                .country(fields.country)
                .given(columns(fields.columns), |body, columns| {
                    body.columns(columns)
                });
            client.call(CreateContact::call(body)).await?
        }
        ContactAction::Set {
            contact,
            number,
            fields,
        } => {
            let id = lookup::contact(&client, &contact).await?;
            let group = group::find(&client, fields.group.as_deref()).await?;
            let body = fields.change(number, group);
            client.call(UpdateContact::call(id, body)).await?
        }
    };
    output::warnings(&contact);
    output::print_reply(&contact, json, describe)
}

fn describe(contact: &Contact) -> String {
    let mut parts = vec![output::record(contact, COLUMNS)];
    if !contact.columns.0.is_empty() {
        parts.push(output::table(&contact.columns.0, CELL_COLUMNS));
    }
    if !contact.consent.is_empty() {
        parts.push(output::table(&contact.consent, ANSWER_COLUMNS));
    }
    parts.join("\n")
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
            columns: Vec::new(),
        };

        assert_eq!(fields.change(None, None).into_json(), r#"{"name":"Sara"}"#);
    }
}
