//! Progress of a batch: a bar on a terminal, plain lines elsewhere.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use tokio::time::{Instant, sleep};
use zajil_client::Reply;
use zajil_contract::batches::{BatchDetail, BatchSummary, GetBatch};
use zajil_contract::stats::Counts;
use zajil_contract::time::ApiTime;
use zajil_contract::words::{BatchState, Status};
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;
use zajil_node_host::signals::EXIT_AT_ONCE;

use super::attempts::{self, Scope};
use super::screen;
use crate::client::{Client, NodeClient, RequestError};
use crate::command::unsettled;
use crate::output::{self, shown, shown_time};
use crate::progress::Progress;

/// How long the node may be away. That is enough for a reboot or an upgrade, and for the quota of an
/// API key to be renewed.
const MAX_SILENCE: Duration = Duration::from_mins(70);

/// Interval between attempts to reach a node. They cost no quota.
const RECONNECT: Duration = Duration::from_secs(1);

/// Time after the expected end of a batch at which it is read, because its last answers follow.
const AFTER_END: Duration = Duration::from_secs(2);

/// Shows the progress of a batch until it has ended or paused by itself, and then the batch.
///
/// # Errors
/// Also if the batch was paused automatically, has not started, or if all its messages have failed.
pub(super) async fn follow(client: &NodeClient, id: u64, scope: Scope, json: bool) -> Result<()> {
    tokio::select! {
        ended = watch(client, id, scope, json) => ended,
        Ok(()) = tokio::signal::ctrl_c() => {
            eprintln!("\nCampaign {id} continues to send.");
            eprintln!("  To pause it: zajil campaign pause {id}");
            eprintln!("  To follow it: zajil campaign show {id} --follow");
            std::process::exit(EXIT_AT_ONCE)
        }
    }
}

async fn watch(client: &NodeClient, id: u64, scope: Scope, json: bool) -> Result<()> {
    let mut progress = Progress::new(Some(0), "messages settled");
    let (began, mut was_early) = (Instant::now(), false);
    let follow = format!("zajil campaign show {id} --follow");
    client.changes.continue_with(follow);
    let reply = loop {
        let reply = read(client, id).await?;
        let batch = &reply.data;
        progress.set_total(batch.by_status.total());
        progress.set(settled(&batch.by_status), &note(batch));
        let is_ended = matches!(
            batch.batch.state,
            BatchState::Finished | BatchState::Cancelled
        );
        let is_refused = batch.batch.start_refusal.is_some();
        if is_ended || is_refused || screen::own_pause(batch).is_some() {
            break reply;
        }
        // Look at the expected end, too. That time may keep moving, so not twice in a row.
        let usual = client.poll_delay(began.elapsed());
        let until_end = |eta: ApiTime| eta.0.since(SystemClock::new().now()) + AFTER_END;
        let early = batch.eta.map(until_end);
        let early = early.filter(|early| *early < usual && !was_early);
        was_early = early.is_some();
        sleep(early.unwrap_or(usual)).await;
    };
    progress.finish();
    let result = if json {
        output::print_reply(&reply, json, screen::text)?;
        reply.data.clone()
    } else {
        attempts::print_result(client, &reply.data, scope).await?
    };
    ensure!(
        screen::own_pause(&reply.data).is_none(),
        "campaign {id} was paused automatically"
    );
    let BatchSummary {
        start_refusal,
        replaced_by,
        ..
    } = &reply.data.batch;
    ensure!(start_refusal.is_none(), "campaign {id} has not started");
    if let Some(new) = replaced_by {
        bail!(
            "campaign {id} was replaced by a changed copy: run `zajil campaign show {new} --follow`"
        );
    }
    let counts = reply.data.shown_counts();
    let failed = counts.of(&Status::Failed);
    ensure!(
        failed == 0 || failed < counts.total(),
        "all messages of campaign {id} have failed"
    );
    if let failed @ 1.. = result.shown_counts().of(&Status::Failed) {
        let id = result.batch.id;
        eprintln!("{failed} failed. To see why: zajil campaign report {id}");
    }
    Ok(())
}

/// Reads the batch. While the node is away or busy, says so once, and tries again.
pub(super) async fn read(client: &NodeClient, id: u64) -> Result<Reply<BatchDetail>, RequestError> {
    let (began, mut has_said) = (Instant::now(), false);
    loop {
        let error = match client.call(GetBatch::call(id)).await {
            Err(error) if error.is_transient() && began.elapsed() < MAX_SILENCE => error,
            result => return result,
        };
        let refusal = error.refusal();
        if !std::mem::replace(&mut has_said, true) {
            let why = refusal.map_or("The node does not respond.", |why| &why.failure.message);
            output::warning(&format!(
                "{why} Still following campaign {id}. Ctrl-C stops only this command, \
                 not the campaign."
            ));
        }
        let asked = refusal.and_then(|refusal| refusal.retry_after);
        sleep(asked.unwrap_or_default().max(RECONNECT)).await;
    }
}

fn settled(counts: &Counts) -> u64 {
    counts.total() - unsettled(counts)
}

fn note(batch: &BatchDetail) -> String {
    let mut note = format!("{}, {:.1}/s", shown(&batch.batch.state), batch.rate_now);
    if let Some(eta) = batch.eta {
        note += &format!(", done by {}", shown_time(eta));
    }
    if let Some(rows) = screen::obstacles(batch).next() {
        let (name, why) = (shown(&rows.instance.name), shown(&rows.wait.message));
        note += &format!(". {name} waits: {why}");
    }
    note
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn waiting_messages_are_not_settled() {
        let by_status = json!({"pending": 2, "processing": 1, "sent": 3, "read": 4, "failed": 5});

        assert_eq!(settled(&sample(by_status)), 12);
    }
}
