//! Uploads a block of a list file, and repeats that after temporary errors.

use std::time::Duration;

use http::StatusCode;
use zajil_client::Reply;
use zajil_contract::route::{Call, JsonRoute};
use zajil_contract::words::ErrorCode;

use super::RowBlock;
use crate::client::{Client, NodeClient, RequestError};

/// Maximum number of attempts to upload a block of rows. With the delays between them, a node has
/// more than 100 seconds to restart or to recover from overload.
const MAX_ATTEMPTS: u32 = 16;

/// First delay between two attempts. It doubles up to `MAX_BACKOFF`.
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);

/// Maximum delay between two attempts, unless the node asks for a longer one.
const MAX_BACKOFF: Duration = Duration::from_secs(10);

/// Uploads a block of rows, with retries. The node skips rows that it already has, so a retry
/// duplicates none. Returns the response.
pub(in crate::command) async fn upload_block<R: JsonRoute>(
    client: &NodeClient,
    call: &Call<R>,
    block: &RowBlock,
) -> Result<Reply<R::Data>, RequestError> {
    let kind = "application/x-ndjson";
    let upload = || client.upload(call.clone(), kind, block.body.clone().into());
    let mut wait = INITIAL_BACKOFF;
    for _ in 1..MAX_ATTEMPTS {
        match upload().await {
            Ok(reply) => return Ok(reply),
            Err(error) => tokio::time::sleep(retry_delay(error, wait)?).await,
        }
        wait = (wait * 2).min(MAX_BACKOFF);
    }
    upload().await
}

/// Returns the delay before the next attempt, or the error if a retry cannot help.
fn retry_delay(error: RequestError, wait: Duration) -> Result<Duration, RequestError> {
    match error {
        RequestError::Unreachable { .. } | RequestError::ResponseLost { .. } => Ok(wait),
        RequestError::Refused { ref refusal, .. } => {
            let later = [
                StatusCode::SERVICE_UNAVAILABLE,
                StatusCode::TOO_MANY_REQUESTS,
            ];
            // The node may still be reading the previous upload, whose connection broke.
            let still_reading = refusal.failure.error_code == ErrorCode::RowGap;
            if later.contains(&refusal.status) || still_reading {
                let wait = refusal.retry_after.unwrap_or(wait);
                if wait >= MAX_BACKOFF {
                    let reason = crate::output::escaped_lines(&refusal.failure.message);
                    eprintln!("{reason} Next attempt in {} s.", wait.as_secs());
                }
                Ok(wait)
            } else {
                Err(error)
            }
        }
        _ => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upload_waits_as_long_as_the_node_asks() {
        let retry_after = Some(Duration::from_secs(3));

        let error = RequestError::sample(503, ErrorCode::Unavailable, retry_after);
        let wait = retry_delay(error, INITIAL_BACKOFF).unwrap();

        assert_eq!(wait, Duration::from_secs(3));
    }

    #[test]
    fn permanent_refusal_is_not_retried() {
        let error = RequestError::sample(422, ErrorCode::Validation, None);

        assert!(retry_delay(error, INITIAL_BACKOFF).is_err());
    }
}
