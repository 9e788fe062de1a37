//! `zajil restore carry-over`: repeats opt-outs and erasures from the old data folder, or from lists.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use clap::Args;
use http::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_actors::directory::{Account, stored_accounts};
use zajil_actors::opt_outs::OptOutList;
use zajil_lists::ListOptions;
use zajil_storage::RowStore;

use crate::cli::Settings;
use crate::client::{Client, NodeOptions};
use crate::clock::SystemClock;
use crate::command::connect;
use crate::command::export::open_folder;
use crate::command::list_file::import::ImportFile;
use crate::command::list_file::{HiddenRows, RecipientFile};
use crate::command::person::Person;
use crate::config::Config;
use crate::output::{self, Column};
use crate::progress::Progress;

/// Requests in one call. With the longest reasons, they stay below the limit of 1 MiB for a body.
const AT_ONCE: usize = 500;

const COLUMNS: [Column; 3] = [
    ("opt-outs", "/opt_outs"),
    ("opt-ins", "/opt_ins"),
    ("erasures", "/erasures"),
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

pub(super) async fn run(settings: &Settings, args: CarryOverArgs) -> Result<()> {
    let (client, json) = (connect(settings, &args.target)?, args.target.json);
    let note = async |name: &str, complete: bool| {
        client
            .operations(
                "/restore/source",
                json!({ "name": name, "complete": complete }),
            )
            .await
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
        output::print_record(&from_store(&client, Arc::new(old)).await?, &COLUMNS, json)?;
        note("folder", true).await?;
    }
    if let Some(file) = args.opt_outs {
        let list = ImportFile {
            file,
            recipient_column: None,
            worksheet: None,
            hidden_rows: Some(HiddenRows::Include),
        };
        let query = [
            ("reason", Some("carried over after a restore")),
            ("country", args.country.as_deref()),
        ];
        list.import(&client, ("/suppressions/import", &query), json)
            .await?;
        note("opt-outs", true).await?;
    }
    if let Some(file) = args.erasures {
        let erasures = erase_all(&client, &file, args.country).await?;
        output::print_record(&json!({ "erasures": erasures }), &COLUMNS, json)?;
        note("erasures", true).await?;
    }
    Ok(())
}

/// Sends all requests, because a late callback can make one look older than the backup.
async fn from_store(client: &Client, old: Arc<dyn RowStore>) -> Result<Value> {
    let (mut total, mut progress) = (
        json!({ "opt_outs": 0, "opt_ins": 0, "erasures": 0 }),
        Progress::new(None, "requests compared"),
    );
    let restored = client.get_operations("/accounts").await?;
    let is_restored = |account: &Account| {
        restored["data"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|it| it["id"] == account.id.get())
    };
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
            let answer = client
                .operations(
                    "/restore/carry-over",
                    json!({ "account_id": account.id, "requests": some }),
                )
                .await
                .context("interrupted: run the command again")?;
            for (name, count) in total.as_object_mut().into_iter().flatten() {
                *count = (count.as_u64().unwrap_or(0) + answer["data"][name].as_u64().unwrap_or(0))
                    .into();
            }
            done += some.len() as u64;
            progress.set(done, "");
        }
    }
    progress.finish();
    Ok(total)
}

async fn erase_all(client: &Client, file: &Path, country: Option<String>) -> Result<u64> {
    let options = ListOptions {
        includes_hidden_rows: true,
        ..ListOptions::default()
    };
    let mut rows = RecipientFile::open(file, options, 0).await?;
    let (mut done, mut progress) = (0, Progress::new(None, "people erased"));
    while let Some(block) = rows.block().await? {
        for row in serde_json::Deserializer::from_slice(&block.body).into_iter::<Value>() {
            let person = Person {
                address: row?["recipient"].as_str().unwrap_or_default().to_owned(),
                country: country.clone(),
            };
            let answer = client
                .call_shared(Method::DELETE, &person.path(""), None)
                .await;
            let answer = answer.with_context(|| {
                format!(
                    "stopped at \"{}\", after {done} people; the command can be repeated",
                    person.address
                )
            })?;
            if ["outbound", "inbound", "contacts"]
                .iter()
                .all(|it| answer["data"][it] == 0)
            {
                output::warning(&format!(
                    "nothing was found for {}: list the other addresses of this person, too",
                    person.address
                ));
            }
            done += 1;
            progress.set(done, "");
        }
    }
    progress.finish();
    Ok(done)
}
