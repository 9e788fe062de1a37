//! Imports a list file through a route that can be repeated, and shows the progress.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use clap::Args;
use serde_json::json;
use zajil_contract::contacts::{ChangedColumn, OverrulingColumn};
use zajil_contract::lists::{Imported, RefusedRowBody};
use zajil_contract::route::{Call, JsonRoute};
use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::{ListOptions, left_out_warning};

use super::upload::upload_block;
use super::warnings::BlockWarnings;
use super::{HiddenRows, RecipientFile, add_names, explain};
use crate::client::NodeClient;
use crate::command::filter::FilterArgs;
use crate::exit::Failure;
use crate::output::{self, Column, columns};
use crate::progress::Progress;

const COLUMNS: &[Column<Imported>] = columns! { |total|
    "rows" => total.rows,
    "added" => total.added,
    "existed already" => total.existing,
    "joined a group" => total.contacts.as_ref().map(|contacts| contacts.joined),
    "renamed" => total.contacts.as_ref().map(|contacts| contacts.renamed),
    "updated" => total.contacts.as_ref().map(|contacts| contacts.updated),
    "can get marketing" => {
        let contacts = total.contacts.as_ref();
        contacts.and_then(|contacts| contacts.can_get_marketing)
    },
    "refused" => total.refused,
    "hidden" => total.hidden,
    "left out" => total.left_out,
    "kept columns" => total.contacts.as_ref().map(|contacts| &contacts.columns),
    "ignored columns" => total.ignored_columns,
    "not confirmed" => total.missing,
};

const CHANGE_COLUMNS: &[Column<ChangedColumn>] = columns! { |changed|
    "column" => changed.column,
    "emptied" => changed.emptied,
    "replaced" => changed.replaced,
    "people whose rows differ" => changed.differing,
};

const OVERRULING_COLUMNS: &[Column<OverrulingColumn>] = columns! { |own|
    "column" => own.column,
    "says" => own.answer,
    "people who had said the opposite" => own.people,
    "for example" => own.examples,
};

const REFUSAL_COLUMNS: &[Column<RefusedRowBody>] = columns! { |row|
    "line" => row.line,
    "error" => explain(row),
};

/// Number of refused rows that are shown.
const SHOWN_REFUSALS: usize = 100;

/// The file of an import.
#[derive(Args, Debug)]
pub struct ImportFile {
    /// List with a header row: CSV, JSON lines or a workbook, or `-` for standard input.
    pub file: PathBuf,
    /// Column that contains the phone numbers [default: the column with a usual name, such as
    /// phone].
    #[arg(long = "column", value_name = "NAME")]
    pub recipient_column: Option<String>,
    /// Worksheet to read. Required if several worksheets contain phone numbers.
    #[arg(long, value_name = "NAME")]
    pub worksheet: Option<String>,
    /// Whether to import the hidden and filtered rows of a workbook [default: include for opt-outs,
    /// skip for contacts].
    #[arg(long, value_name = "CHOICE")]
    pub hidden_rows: Option<HiddenRows>,
    /// The filter.
    #[command(flatten)]
    pub filter: FilterArgs,
    /// Whether the rows become contacts.
    #[arg(skip)]
    pub has_contacts: bool,
    /// Whether the call is a preview.
    #[arg(skip)]
    pub is_preview: bool,
}

impl ImportFile {
    /// Uploads the file with `call`, and prints the result. Fails if rows were refused; the others
    /// are imported all the same. `call` gets the result of the blocks so far.
    pub async fn import<R: JsonRoute<Data = Imported>>(
        mut self,
        client: &NodeClient,
        call: impl Fn(&FilterArgs, &Imported) -> Call<R>,
        json: bool,
    ) -> Result<()> {
        let options = ListOptions {
            recipient_column: self.recipient_column,
            worksheet: self.worksheet,
            includes_hidden_rows: self.hidden_rows == Some(HiddenRows::Include),
            clarifies_values: self.has_contacts,
            ..ListOptions::default()
        };
        let mut rows = RecipientFile::open(&self.file, options, 0).await?;
        let (mut total, mut progress) = (Imported::default(), Progress::new(None, "rows read"));
        let mut warnings = BlockWarnings::default();
        while let Some(block) = rows.block().await? {
            let reply = loop {
                match upload_block(client, &call(&self.filter, &total), &block).await {
                    Ok(reply) => break Ok(reply),
                    Err(error) => {
                        if let Err(error) = self.filter.ask_date_order(error.into()) {
                            break Err(error);
                        }
                    }
                }
            };
            let reply = reply.map_err(|error| match (Failure::of(&error), block.first) {
                (Failure::Refused, 0) => error,
                (Failure::Refused, rows) => error.context(format!("stopped after {rows} rows")),
                (_, rows) => {
                    error.context(format!("stopped after {rows} rows: run the command again"))
                }
            })?;
            warnings.add(&reply.causes);
            add(&mut total, reply.data, block.first);
            progress.set(block.first + block.rows, "");
        }
        progress.finish();
        rows.print_warnings();
        let left_out = left_out_warning(
            total.left_out,
            &total.consent_columns,
            total.contacts.is_none(),
        );
        warnings.print();
        let of_contacts = total.contacts.clone().unwrap_or_default();
        for warning in left_out
            .into_iter()
            .chain(of_contacts.warnings(self.is_preview))
        {
            output::warning(&warning.to_string());
        }
        total.hidden = rows.hidden;
        let (mut text, refused) = (output::record(&total, COLUMNS), total.refused);
        if self.is_preview && !of_contacts.changed_columns.is_empty() {
            text += "\n";
            text += &output::table(&of_contacts.changed_columns, CHANGE_COLUMNS);
        }
        if !of_contacts.overruling_columns.is_empty() {
            text += "\n";
            text += &output::table(&of_contacts.overruling_columns, OVERRULING_COLUMNS);
        }
        if refused > 0 {
            text += "\n";
            text += &output::table(&total.first_refusals, REFUSAL_COLUMNS);
        }
        // Unlike a response, the result has `missing` even if it is empty.
        let result = output::merged(json!({ "missing": [] }), json!(total));
        output::print_either(&result, &text, json)?;
        if refused > SHOWN_REFUSALS as u64 {
            output::warning(&format!(
                "only the first {SHOWN_REFUSALS} refused rows are shown"
            ));
        }
        ensure!(
            refused == 0,
            "rows that were not imported: {refused}. Correct them, and import the file again"
        );
        ensure!(
            total.contacts.is_some() || total.left_out < total.rows,
            "no opt-out was imported, because every row is left out. Select the people who said no \
             with --only 'COLUMN=VALUE'"
        );
        Ok(())
    }
}

/// Adds the result of the block that begins with the row `first`.
fn add(total: &mut Imported, block: Imported, first: u64) {
    total.rows += block.rows;
    total.added += block.added;
    total.existing += block.existing;
    if let Some(contacts) = block.contacts {
        total.contacts.get_or_insert_default().include(contacts);
    }
    total.refused += block.refused;
    for mut refusal in block.first_refusals {
        refusal.row += first;
        total.first_refusals.push(refusal);
    }
    total.first_refusals.truncate(SHOWN_REFUSALS);
    add_names(&mut total.missing, block.missing);
    total.left_out += block.left_out;
    add_names(&mut total.consent_columns, block.consent_columns);
    add_names(&mut total.ignored_columns, block.ignored_columns);
    total
        .ignored_columns
        .retain(|name| !total.consent_columns.contains(name));
    total.ignored_columns.truncate(MAX_COLUMNS);
}
