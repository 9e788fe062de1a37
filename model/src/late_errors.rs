//! Detects an outage in which the channel accepts messages, and then reports that its service
//! failed. Each such message is lost, so the instance waits as it does after errors in responses.

use std::time::Duration;

/// Errors in a row that may be chance.
const MAX_IN_A_ROW: u32 = 10;

/// How long the instance waits. The next messages then show whether the outage has ended.
const WAIT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
pub struct LateErrors(u32);

impl LateErrors {
    /// Counts an error. Returns how long to send nothing, if it is one too many.
    pub fn on_error(&mut self) -> Option<Duration> {
        self.0 = self.0.saturating_add(1);
        (self.0 > MAX_IN_A_ROW).then_some(WAIT)
    }

    pub const fn on_delivered(&mut self) {
        self.0 = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delivery_ends_a_run_of_errors() {
        let mut errors = LateErrors::default();
        let first_wait = (1..).find(|_| errors.on_error().is_some());

        errors.on_delivered();

        assert_eq!((first_wait, errors.on_error()), (Some(11), None));
    }
}
