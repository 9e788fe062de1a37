//! Uploads a block of a list file, and repeats that after temporary errors.

use std::time::Duration;

use http::StatusCode;
use serde_json::Value;

use super::RowBlock;
use crate::client::{Client, RequestError};

/// Maximum number of attempts to upload a block of rows. With the delays between them, a node has
/// more than 100 seconds to restart or to recover from overload.
const MAX_ATTEMPTS: u32 = 16;

/// First delay between two attempts. It doubles up to `MAX_BACKOFF`.
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);

/// Maximum delay between two attempts, unless the node asks for a longer one.
const MAX_BACKOFF: Duration = Duration::from_secs(10);

/// Uploads a block of rows, with retries. The node skips rows that it already has, so a retry
/// duplicates none. Returns the response.
pub(in crate::command) async fn upload_block(
    client: &Client,
    path: &str,
    block: &RowBlock,
) -> Result<Value, RequestError> {
    let kind = "application/x-ndjson";
    let mut wait = INITIAL_BACKOFF;
    for _ in 1..MAX_ATTEMPTS {
        match client.upload(path, kind, block.body.clone()).await {
            Ok(answer) => return Ok(answer),
            Err(error) => tokio::time::sleep(retry_delay(error, wait)?).await,
        }
        wait = (wait * 2).min(MAX_BACKOFF);
    }
    client.upload(path, kind, block.body.clone()).await
}

/// Returns the delay before the next attempt, or the error if a retry cannot help.
fn retry_delay(error: RequestError, wait: Duration) -> Result<Duration, RequestError> {
    match error {
        RequestError::Unreachable { .. } | RequestError::ResponseLost { .. } => Ok(wait),
        RequestError::Refused {
            status,
            ref code,
            retry_after,
            ..
        } => {
            let later = [
                StatusCode::SERVICE_UNAVAILABLE,
                StatusCode::TOO_MANY_REQUESTS,
            ];
            // The node may still be reading the previous upload, whose connection broke.
            let still_reading = code == "row_gap";
            if later.contains(&status) || still_reading {
                Ok(retry_after.unwrap_or(wait))
            } else {
                Err(error)
            }
        }
        RequestError::NotZajil { .. }
        | RequestError::Tls { .. }
        | RequestError::TooLargeForProxy { .. }
        | RequestError::File(_) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(status: u16, code: &str, retry_after: Option<Duration>) -> RequestError {
        RequestError::Refused {
            status: StatusCode::from_u16(status).unwrap(),
            code: code.to_owned(),
            message: String::new(),
            text: String::new(),
            errors: None,
            retry_after,
        }
    }

    #[test]
    fn upload_waits_as_long_as_the_node_asks() {
        let retry_after = Some(Duration::from_secs(3));

        let wait = retry_delay(refused(503, "unavailable", retry_after), INITIAL_BACKOFF).unwrap();

        assert_eq!(wait, Duration::from_secs(3));
    }

    #[test]
    fn permanent_refusal_is_not_retried() {
        let error = refused(422, "validation", None);

        assert!(retry_delay(error, INITIAL_BACKOFF).is_err());
    }
}
