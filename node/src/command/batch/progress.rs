//! Progress of a batch: a bar on a terminal, plain lines elsewhere.

use std::time::Duration;

use anyhow::{Result, ensure};
use zajil_contract::batches::{BatchDetail, GetBatch};
use zajil_contract::stats::Counts;
use zajil_contract::words::{BatchState, Status};

use super::screen;
use crate::client::{Client, NodeClient, RequestError};
use crate::command::unsettled;
use crate::output::{self, shown, shown_time};
use crate::progress::Progress;
use crate::signals::EXIT_AT_ONCE;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of failed requests in a row. While a node restarts, fewer fail.
const MAX_FAILURES: u32 = 60;

/// Shows the progress of a batch until it has ended or paused by itself, and then the batch.
///
/// # Errors
/// Also if the batch has paused by itself, or if all its messages have failed.
pub(super) async fn follow(client: &NodeClient, id: u64, json: bool) -> Result<()> {
    tokio::select! {
        ended = watch(client, id, json) => ended,
        Ok(()) = tokio::signal::ctrl_c() => {
            eprintln!("\nBatch {id} goes on.\n  To pause it: zajil batch pause {id}");
            eprintln!("  To follow it: zajil batch show {id} --follow");
            std::process::exit(EXIT_AT_ONCE)
        }
    }
}

async fn watch(client: &NodeClient, id: u64, json: bool) -> Result<()> {
    let mut progress = Progress::new(Some(0), "messages settled");
    let mut silent = 0;
    let reply = loop {
        match client.call(GetBatch::call(id)).await {
            Ok(reply) => {
                silent = 0;
                let batch = &reply.data;
                progress.set_total(batch.by_status.total());
                progress.set(settled(&batch.by_status), &note(batch));
                let is_ended = matches!(
                    batch.batch.state,
                    BatchState::Finished | BatchState::Cancelled
                );
                if is_ended || screen::own_pause(batch).is_some() {
                    break reply;
                }
            }
            Err(error) if is_transient(&error) && silent < MAX_FAILURES => silent += 1,
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    progress.finish();
    output::print_reply(&reply, json, screen::text)?;
    ensure!(
        screen::own_pause(&reply.data).is_none(),
        "batch {id} has paused by itself"
    );
    let counts = &reply.data.by_status;
    let failed = counts.of(&Status::Failed);
    if failed > 0 {
        ensure!(
            failed < counts.total(),
            "all messages of batch {id} have failed"
        );
        eprintln!("{failed} failed. The reasons: zajil batch report {id}");
    }
    Ok(())
}

/// Returns true for temporary errors: the node restarts, a shard moves, or a limit was reached.
fn is_transient(error: &RequestError) -> bool {
    match error {
        RequestError::Unreachable { .. } | RequestError::ResponseLost { .. } => true,
        RequestError::Refused { refusal, .. } => refusal.retry_after.is_some(),
        _ => false,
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
    use zajil_contract::words::ErrorCode;

    use super::*;
    use crate::command::sample;

    #[test]
    fn errors_with_retry_after_are_transient() {
        let refused = |retry_after| RequestError::sample(503, ErrorCode::Unavailable, retry_after);

        assert!(is_transient(&refused(Some(Duration::from_secs(1)))));
        assert!(!is_transient(&refused(None)));
    }

    #[test]
    fn waiting_messages_are_not_settled() {
        let by_status = json!({"pending": 2, "processing": 1, "sent": 3, "read": 4, "failed": 5});

        assert_eq!(settled(&sample(by_status)), 12);
    }
}
