//! Imports a list file through a route that can be repeated, and shows the progress.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::{Value, json};
use zajil_lists::ListOptions;

use super::upload::upload_block;
use super::{HiddenRows, RecipientFile};
use crate::client::{Client, encoded};
use crate::output::{self, Column};
use crate::progress::Progress;

const COUNTS: [&str; 4] = ["rows", "added", "existing", "refused"];

const COLUMNS: [Column; 6] = [
    ("rows", "/rows"),
    ("added", "/added"),
    ("existed already", "/existing"),
    ("refused", "/refused"),
    ("hidden", "/hidden"),
    ("not confirmed", "/missing"),
];

const REFUSAL_COLUMNS: [Column; 2] = [("line", "/line"), ("error", "/errors")];

/// Number of refused rows that are shown.
const SHOWN_REFUSALS: usize = 100;

/// The file of an import.
#[derive(Args, Debug)]
pub struct ImportFile {
    /// List with a header row: CSV, JSON lines or a workbook, or `-` for standard input.
    pub file: PathBuf,
    /// Column with the phone numbers [default: the only one with a usual name].
    #[arg(long = "column", value_name = "NAME")]
    pub recipient_column: Option<String>,
    /// Worksheet to read. Required if several have phone numbers.
    #[arg(long, value_name = "NAME")]
    pub worksheet: Option<String>,
    /// Hidden and filtered rows of a workbook [default: include for opt-outs, skip for contacts].
    #[arg(long, value_name = "CHOICE")]
    pub hidden_rows: Option<HiddenRows>,
}

impl ImportFile {
    /// Uploads the file to `route`, and prints the result. Fails if rows were refused; the others
    /// are imported all the same.
    pub async fn import(
        self,
        client: &Client,
        (route, query): (&str, &[(&str, Option<&str>)]),
        json: bool,
    ) -> Result<()> {
        let pair =
            |(name, value): &(&str, Option<&str>)| Some(format!("{name}={}", encoded((*value)?)));
        let query: Vec<_> = query.iter().filter_map(pair).collect();
        let path = format!("{route}?{}", query.join("&"));
        let options = ListOptions {
            recipient_column: self.recipient_column,
            worksheet: self.worksheet,
            includes_hidden_rows: self.hidden_rows == Some(HiddenRows::Include),
        };
        let mut rows = RecipientFile::open(&self.file, options, 0).await?;
        let (mut total, mut progress) = (json!({}), Progress::new(None, "rows read"));
        while let Some(block) = rows.block().await? {
            let answer = upload_block(client, &path, &block).await;
            let stopped = || format!("stopped after {} rows: run the command again", block.first);
            add(
                &mut total,
                &answer.with_context(stopped)?["data"],
                block.first,
            );
            progress.set(block.first + block.rows, "");
        }
        progress.finish();
        rows.print_warnings();
        total["hidden"] = rows.hidden.into();
        output::print_record(&total, &COLUMNS, json)?;
        let refused = total["refused"].as_u64().unwrap_or(0);
        if refused > 0 && !json {
            output::print_table(&total["first_refusals"], &REFUSAL_COLUMNS, json)?;
        }
        ensure!(
            refused == 0,
            "rows that were not imported: {refused}. Correct them, and import the file again"
        );
        Ok(())
    }
}

/// Adds the result of the block that begins with the row `first`.
fn add(total: &mut Value, block: &Value, first: u64) {
    let number = |value: &Value| value.as_u64().unwrap_or(0);
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    for name in COUNTS {
        total[name] = (number(&total[name]) + number(&block[name])).into();
    }
    let mut refusals = list(&total["first_refusals"]);
    for mut refusal in list(&block["first_refusals"]) {
        refusal["row"] = (first + number(&refusal["row"])).into();
        refusals.push(refusal);
    }
    refusals.truncate(SHOWN_REFUSALS);
    total["first_refusals"] = refusals.into();
    let mut missing = list(&block["missing"]);
    missing.retain(|name| !list(&total["missing"]).contains(name));
    total["missing"] = [list(&total["missing"]), missing].concat().into();
}
