//! `zajil ready`: checks whether a node is ready, for health checks and start scripts.

use std::time::Duration;

use anyhow::{Result, bail};
use clap::Args;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use zajil_contract::operations::{Callbackz, Readiness};
use zajil_tasks::boxed;

use super::duration;
use crate::client::{Client, ClientConfig, NodeClient, NodeOptions};
use crate::output::{self, shown};
use crate::settings::Settings;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Check whether a node is ready for requests.
#[derive(Args, Debug)]
pub struct ReadyArgs {
    /// Node to connect to.
    #[command(flatten)]
    pub target: NodeOptions,
    /// How long to wait for the node to become ready [default: 0s].
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub wait: Option<Duration>,
    /// Check only that the node can receive Meta's callbacks. It can do so even while the database
    /// is down or the disk is full, so use this for the health check of a container.
    #[arg(long)]
    pub callbacks: bool,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: ReadyArgs) -> Result<()> {
    let config = settings.read_for_client()?;
    let mut checked = check(&config, &args).await;
    let retries = async {
        while checked.is_err() {
            sleep(POLL_INTERVAL).await;
            checked = check(&config, &args).await;
        }
    };
    // If the time passes before the node is ready, `checked` contains the last error.
    timeout(args.wait.unwrap_or_default(), retries).await.ok();
    match checked {
        Ok(readiness) if args.target.json => output::print_json(&readiness)?,
        Ok(_) => output::print("ready\n")?,
        // Convert the error to text. Its type would select another exit code, but health checks
        // need 1.
        Err(error) => bail!("not ready: {error:#}"),
    }
    Ok(())
}

/// Returns the checks of a node that is ready.
async fn check(config: &ClientConfig, args: &ReadyArgs) -> Result<Value> {
    let client = NodeClient::open_public(config, &args.target)?;
    if args.callbacks {
        client.call(Callbackz::call()).await?;
        return Ok(json!({ "ready": true }));
    }
    let readiness = client.readiness().await?;
    if !readiness.data.ready {
        bail!(failures(&readiness.data).join("; "));
    }
    Ok(readiness.json())
}

/// Describes the checks that failed.
pub(super) fn failures(readiness: &Readiness) -> Vec<String> {
    let failed = readiness.checks.iter().filter(|(_, check)| !check.ok);
    failed
        .map(|(name, check)| format!("{name}: {}", shown(&check.detail)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::sample;

    #[test]
    fn only_failed_checks_are_described() {
        let checks = json!({
            "store": { "ok": false, "detail": "read only: the disk is full" },
            "held": { "ok": true, "detail": "no" },
        });

        let readiness =
            sample(json!({ "ready": false, "checks": checks, "durability": "", "duties": [] }));

        assert_eq!(failures(&readiness), ["store: read only: the disk is full"]);
    }
}
