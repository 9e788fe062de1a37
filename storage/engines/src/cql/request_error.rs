//! Errors of database requests, and whether the failed request may have had an effect.

use scylla::errors::{DbError, ExecutionError, RequestAttemptError};
use scylla::statement::Consistency;
use zajil_storage::StoreError;

use super::statements::RequestKind;

#[derive(Clone, Debug)]
pub(super) struct RequestError {
    /// The error text of the driver or the database.
    pub(super) reason: String,
    /// Whether the request certainly changed nothing. Otherwise the outcome is unknown.
    pub(super) had_no_effect: bool,
    /// Whether a server aborted a read. Cassandra does so if a read finds too many deleted rows.
    pub(super) is_read_failure: bool,
}

impl RequestError {
    pub(super) fn new(kind: RequestKind, error: &ExecutionError) -> Self {
        let is_read_failure = matches!(
            error,
            ExecutionError::LastAttemptError(RequestAttemptError::DbError(
                DbError::ReadFailure { .. },
                _
            ))
        );
        Self {
            reason: error.to_string(),
            had_no_effect: had_no_effect(kind, error),
            is_read_failure,
        }
    }

    /// Creates the error of a request that was executed, but whose response cannot be read.
    pub(super) fn unknown_outcome(error: &impl ToString) -> Self {
        Self {
            reason: error.to_string(),
            had_no_effect: false,
            is_read_failure: false,
        }
    }

    /// Creates the error of a read whose response has an unexpected form.
    pub(super) fn unreadable(error: &impl ToString) -> Self {
        Self {
            had_no_effect: true,
            ..Self::unknown_outcome(error)
        }
    }

    /// Converts the error for callers of the store.
    pub(super) fn of(self, operation: &'static str) -> StoreError {
        StoreError::io(operation, self.reason)
    }
}

/// Whether no server executed the failed request.
fn had_no_effect(kind: RequestKind, error: &ExecutionError) -> bool {
    match error {
        ExecutionError::BadQuery(_)
        | ExecutionError::EmptyPlan
        | ExecutionError::PrepareError(_)
        | ExecutionError::ConnectionPoolError(_)
        | ExecutionError::UseKeyspaceError(_) => true,
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, _)) => match error {
            DbError::Unavailable { consistency, .. } => is_before_agreement(kind, *consistency),
            DbError::SyntaxError
            | DbError::Invalid
            | DbError::Unauthorized
            | DbError::IsBootstrapping => true,
            _ => false,
        },
        _ => false,
    }
}

/// Returns whether a request certainly had no effect, after it failed because too few servers were
/// available. A conditional write needs enough servers in two steps: first to agree on the write,
/// with a serial consistency, and then to store it. If servers are missing in the second step, the
/// write may still take effect.
const fn is_before_agreement(kind: RequestKind, consistency: Consistency) -> bool {
    !matches!(kind, RequestKind::Conditional)
        || matches!(consistency, Consistency::Serial | Consistency::LocalSerial)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unavailable(consistency: Consistency) -> ExecutionError {
        let error = DbError::Unavailable {
            consistency,
            required: 2,
            alive: 1,
        };
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, String::new()))
    }

    #[test]
    fn missing_servers_after_agreement_leave_the_outcome_unknown() {
        let outcome =
            |kind, consistency| RequestError::new(kind, &unavailable(consistency)).had_no_effect;

        assert!(outcome(RequestKind::Conditional, Consistency::LocalSerial));
        assert!(!outcome(RequestKind::Conditional, Consistency::LocalQuorum));
        assert!(outcome(RequestKind::Append, Consistency::LocalQuorum));
    }
}
