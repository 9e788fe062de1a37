//! `zajil restore carry-over`: repeats opt-outs and erasures from the old data folder, or from lists.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use clap::Args;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;
use zajil_actors::directory::{Account, stored_accounts};
use zajil_actors::opt_outs::OptOutList;
use zajil_contract::operations::{
    CarriedOver, CarryOver, CarryOverRequests, ListAccounts, NoteSource, Source,
};
use zajil_contract::opt_outs::ImportSuppressions;
use zajil_contract::people::ErasePerson;
use zajil_lists::ListOptions;
use zajil_storage::RowStore;

use crate::cli::Settings;
use crate::client::{Client, NodeClient, NodeOptions};
use crate::clock::SystemClock;
use crate::command::connect;
use crate::command::export::open_folder;
use crate::command::list_file::import::ImportFile;
use crate::command::list_file::{HiddenRows, RecipientFile};
use crate::config::Config;
use crate::output::{self, Column, shown};
use crate::progress::Progress;

/// Requests in one call. With the longest reasons, they stay below the limit of 1 MiB for a body.
const AT_ONCE: usize = 500;

const COLUMNS: &[Column<CarriedOver>] = &[
    ("opt-outs", |total| shown(&total.opt_outs)),
    ("opt-ins", |total| shown(&total.opt_ins)),
    ("erasures", |total| shown(&total.erasures)),
];

#[derive(Args, Debug)]
pub struct CarryOverArgs {
    /// The data folder that the restore has replaced. No node may run on it.
    #[arg(required_unless_present_any = ["opt_outs", "erasures"])]
    folder: Option<PathBuf>,
    /// List of people who have opted out, as for `zajil suppression import`.
    #[arg(long, value_name = "FILE")]
    opt_outs: Option<PathBuf>,
    /// List of people to erase, in the same form.
    #[arg(long, value_name = "FILE")]
    erasures: Option<PathBuf>,
    /// Country of phone numbers without a country code, such as SA [default: that of the account].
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
    let note = async |name: &str, complete: bool| {
        let source = Source::fields().name(name).complete(complete);
        client.call(NoteSource::call(source)).await
    };
    // Both count as begun, because a fault in the first list keeps the second from being read.
    for (name, file) in [("opt-outs", &args.opt_outs), ("erasures", &args.erasures)] {
        if file.is_some() {
            note(name, false).await?;
        }
    }
    if let Some(data_dir) = args.folder {
        let old = open_folder(
            &Config {
                data_dir,
                ..settings.read()?
            },
            Arc::new(SystemClock::new()),
        )?;
        note("folder", false).await?;
        let total = from_store(&client, Arc::new(old)).await?;
        output::print_either(&json!(total), &output::record(&total, COLUMNS), json)?;
        note("folder", true).await?;
    }
    if let Some(file) = args.opt_outs {
        let list = ImportFile {
            file,
            recipient_column: None,
            worksheet: None,
            hidden_rows: Some(HiddenRows::Include),
        };
        let call = ImportSuppressions::call()
            .reason("carried over after a restore")
            .country(&args.country);
        list.import(&client, call, json).await?;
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

/// Sends all requests, because a late callback can make one look older than the backup.
async fn from_store(client: &NodeClient, old: Arc<dyn RowStore>) -> Result<CarriedOver> {
    let mut total = CarriedOver {
        opt_outs: 0,
        opt_ins: 0,
        erasures: 0,
    };
    let mut progress = Progress::new(None, "requests compared");
    let restored = client.call(ListAccounts::call()).await?.data;
    let is_restored = |account: &Account| restored.iter().any(|kept| kept.id == account.id.get());
    let (accounts, lost): (Vec<_>, Vec<_>) = stored_accounts(&*old)
        .await?
        .into_iter()
        .partition(is_restored);
    ensure!(
        !accounts.is_empty(),
        "the folder has none of this node's accounts: name the one that the restore has replaced"
    );
    for account in lost {
        output::warning(&format!(
            "the account {} is newer than the backup",
            account.name
        ));
    }
    let (list, mut done) = (OptOutList::new(old), 0);
    for account in accounts {
        let requests = Mutex::new(Vec::new());
        list.visit_stored(account.id, &|request| requests.lock().push(request))
            .await?;
        for some in requests.into_inner().chunks(AT_ONCE) {
            let body = CarryOverRequests {
                account_id: account.id,
                requests: some.to_vec(),
            };
            let reply = client.call(CarryOver::call((&body).into())).await;
            let counts = reply.context("interrupted: run the command again")?.data;
            total.opt_outs += counts.opt_outs;
            total.opt_ins += counts.opt_ins;
            total.erasures += counts.erasures;
            done += some.len() as u64;
            progress.set(done, "");
        }
    }
    progress.finish();
    Ok(total)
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
