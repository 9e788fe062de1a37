//! `zajil restore carry-over`: repeats what came after the backup, from the old data folder, or from lists.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result};
use clap::Args;
use serde::Deserialize;
use serde_json::json;
use zajil_actors::restore::Contacts;
use zajil_contract::operations::CarriedOver;
use zajil_contract::opt_outs::ImportSuppressions;
use zajil_contract::people::ErasePerson;
use zajil_contract::words::OptOutScope;
use zajil_lists::ListOptions;
use zajil_node_cli::client::{Client, NodeClient, NodeOptions};
use zajil_node_cli::command::connect;
use zajil_node_cli::command::list_file::import::ImportFile;
use zajil_node_cli::command::list_file::{HiddenRows, RecipientFile};
use zajil_node_cli::output::{self, Column, columns};
use zajil_node_cli::progress::Progress;
use zajil_node_cli::settings::Settings;
use zajil_node_host::clock::SystemClock;
use zajil_storage_engines::embedded::last_backup_time;

use super::old_store;
use crate::command::export::open_folder;
use crate::config::Config;

const COLUMNS: &[Column<CarriedOver>] = columns! { |total|
    "opt-outs" => total.opt_outs,
    "opt-ins" => total.opt_ins,
    "erasures" => total.erasures,
    "outcomes" => total.outcomes,
    "messages" => total.messages,
};

#[derive(Args, Debug)]
pub struct CarryOverArgs {
    /// The old data folder, from before the restore. Stop any node that runs on it first.
    #[arg(required_unless_present_any = ["opt_outs", "erasures"])]
    folder: Option<PathBuf>,
    /// Keep the contacts and the members of groups as they are in the backup. Use this to undo a
    /// wrong import or deletion. People who were erased stay erased.
    #[arg(long, requires = "folder")]
    keep_backup_contacts: bool,
    /// File with the people who have opted out, in the same format as for `zajil opt-out import`.
    #[arg(long, value_name = "FILE")]
    opt_outs: Option<PathBuf>,
    /// Whether the opt-outs in --opt-outs block all messages or only marketing [default: as in
    /// `zajil opt-out import`].
    #[arg(long, requires = "opt_outs", value_parser = OptOutScope::WORDS.to_vec())]
    scope: Option<String>,
    /// File with the people whose data must be erased, in the same format as --opt-outs.
    #[arg(long, value_name = "FILE")]
    erasures: Option<PathBuf>,
    /// Country to assume for phone numbers without a country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    country: Option<String>,
    /// Node to connect to.
    #[command(flatten)]
    target: NodeOptions,
}

/// A row of a list, as [`RecipientFile`] writes it. One that cannot be read has no recipient.
#[derive(Deserialize)]
struct Row {
    recipient: Option<String>,
}

pub(super) async fn run(settings: &Settings, args: CarryOverArgs) -> Result<()> {
    let (client, json) = (connect(settings, &args.target)?, args.target.json);
    let note = async |name: &str, complete| old_store::note(&client, name, complete).await;
    // Both count as begun, because a fault in the first list keeps the second from being read.
    for (name, file) in [("opt-outs", &args.opt_outs), ("erasures", &args.erasures)] {
        if file.is_some() {
            note(name, false).await?;
        }
    }
    if let Some(data_dir) = args.folder {
        let last_backup = last_backup_time(&data_dir);
        let config = Config {
            data_dir,
            ..Config::read(settings)?
        };
        let old = open_folder(&config, Arc::new(SystemClock::new()))?;
        let contacts = if args.keep_backup_contacts {
            Contacts::OfBackup
        } else {
            Contacts::CarriedOver
        };
        let total = old_store::carry_over(&client, Arc::new(old), last_backup, contacts).await?;
        output::print_either(&json!(total), &output::record(&total, COLUMNS), json)?;
    }
    if let Some(file) = args.opt_outs {
        let list = ImportFile {
            has_contacts: false,
            is_preview: false,
            file,
            recipient_column: None,
            worksheet: None,
            hidden_rows: Some(HiddenRows::Include),
            filter: Default::default(),
        };
        let call = ImportSuppressions::call()
            .scope(&args.scope)
            .reason("carried over after a restore")
            .country(&args.country);
        list.import(&client, |_, _: &_| call.clone(), json).await?;
        note("opt-outs", true).await?;
    }
    if let Some(file) = args.erasures {
        let erasures = erase_all(&client, &file, args.country).await?;
        let text = format!("erasures  {erasures}\n");
        output::print_either(&json!({ "erasures": erasures }), &text, json)?;
        note("erasures", true).await?;
    }
    Ok(())
}

async fn erase_all(client: &NodeClient, file: &Path, country: Option<String>) -> Result<u64> {
    let options = ListOptions {
        includes_hidden_rows: true,
        ..ListOptions::default()
    };
    let mut rows = RecipientFile::open(file, options, 0).await?;
    let (mut done, mut progress) = (0, Progress::new(None, "people erased"));
    while let Some(block) = rows.block().await? {
        for row in serde_json::Deserializer::from_slice(&block.body).into_iter::<Row>() {
            let address = row?.recipient.unwrap_or_default();
            let call = ErasePerson::call(&address).country(&country);
            let erasure = client
                .call(call)
                .await
                .with_context(|| {
                    format!(
                        "stopped at \"{address}\", after {done} people; the command can be repeated"
                    )
                })?
                .data;
            if erasure.outbound + erasure.inbound + erasure.contacts == 0 {
                output::warning(&format!(
                    "nothing was found for {address}: list the other addresses of this person, too"
                ));
            }
            done += 1;
            progress.set(done, "");
        }
    }
    progress.finish();
    Ok(done)
}
