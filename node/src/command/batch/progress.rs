//! Progress of a batch: a bar on a terminal, plain lines elsewhere.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;
use zajil_model::time::Clock;

use super::{read, screen};
use crate::client::{Client, RequestError};
use crate::clock::SystemClock;
use crate::command::UNSETTLED;
use crate::output;
use crate::progress::Progress;
use crate::signals::EXIT_AT_ONCE;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of failed requests in a row. While a node restarts, fewer fail.
const MAX_FAILURES: u32 = 60;

/// Shows the progress of a batch until it has ended or paused by itself, and then the batch.
///
/// # Errors
/// Also if the batch has paused by itself, or if all its messages have failed.
pub(super) async fn follow(client: &Client, id: u64, json: bool) -> Result<()> {
    tokio::select! {
        ended = watch(client, id, json) => ended,
        Ok(()) = tokio::signal::ctrl_c() => {
            eprintln!("\nBatch {id} goes on.\n  To pause it: zajil batch pause {id}");
            eprintln!("  To follow it: zajil batch show {id} --follow");
            std::process::exit(EXIT_AT_ONCE)
        }
    }
}

async fn watch(client: &Client, id: u64, json: bool) -> Result<()> {
    let mut progress = Progress::new(Some(0), "messages settled");
    let mut silent = 0;
    let batch = loop {
        match read(client, id).await {
            Ok(batch) => {
                silent = 0;
                let (settled, total) = counts(&batch["by_status"]);
                progress.set_total(total);
                progress.set(settled, &note(&batch));
                let is_ended = matches!(batch["state"].as_str(), Some("finished" | "cancelled"));
                if is_ended || batch["pause"]["by"] == "rule" {
                    break batch;
                }
            }
            Err(error) if is_transient(&error) && silent < MAX_FAILURES => silent += 1,
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    progress.finish();
    screen::print(&batch, json)?;
    ensure!(
        batch["pause"]["by"] != "rule",
        "batch {id} has paused by itself"
    );
    let (failed, (_, all)) = (
        batch["by_status"]["failed"].as_u64(),
        counts(&batch["by_status"]),
    );
    ensure!(
        all == 0 || failed != Some(all),
        "all messages of batch {id} have failed"
    );
    if let Some(failed @ 1..) = failed {
        eprintln!("{failed} failed. The reasons: zajil batch report {id}");
    }
    Ok(())
}

/// Returns true for temporary errors: the node restarts, a shard moves, or a limit was reached.
const fn is_transient(error: &RequestError) -> bool {
    match error {
        RequestError::Unreachable { .. } | RequestError::ResponseLost { .. } => true,
        RequestError::Refused { retry_after, .. } => retry_after.is_some(),
        RequestError::NotZajil { .. }
        | RequestError::Tls { .. }
        | RequestError::TooLargeForProxy { .. }
        | RequestError::File(_) => false,
    }
}

/// Returns the number of settled messages and of all messages.
fn counts(by_status: &Value) -> (u64, u64) {
    let all = by_status.as_object().into_iter().flatten();
    let all = all.map(|(status, count)| (status.as_str(), count.as_u64().unwrap_or(0)));
    all.fold((0, 0), |(settled, total), (status, count)| {
        let is_settled = !UNSETTLED.contains(&status);
        (settled + if is_settled { count } else { 0 }, total + count)
    })
}

fn note(batch: &Value) -> String {
    let (state, rate) = (
        output::format_value(batch, "/state"),
        batch["rate_now"].as_f64().unwrap_or(0.0),
    );
    let eta = output::relative_time(&batch["eta"], SystemClock::new().now());
    let until = eta
        .map(|eta| format!(", done by {eta}"))
        .unwrap_or_default();
    let wait = screen::obstacles(batch).next().map(|wait| {
        let [name, why] = ["/instance/name", "/message"].map(|at| output::format_value(wait, at));
        format!(". {name} waits: {why}")
    });
    format!("{state}, {rate:.1}/s{until}{}", wait.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn errors_with_retry_after_are_transient() {
        let refused = |retry_after| RequestError::Refused {
            status: http::StatusCode::SERVICE_UNAVAILABLE,
            code: "unavailable".to_owned(),
            message: "the window of the key is overloaded".to_owned(),
            text: String::new(),
            errors: None,
            retry_after,
        };

        assert!(is_transient(&refused(Some(Duration::from_secs(1)))));
        assert!(!is_transient(&refused(None)));
    }

    #[test]
    fn waiting_messages_are_not_settled() {
        let by_status = json!({"pending": 2, "processing": 1, "sent": 3, "read": 4, "failed": 5});

        assert_eq!(counts(&by_status), (12, 15));
    }
}
