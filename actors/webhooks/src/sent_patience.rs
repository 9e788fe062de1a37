//! Decides how long the event `sent` waits for Meta's own status. Later events of the person wait
//! behind it.

use std::time::Duration;

use zajil_actors_runtime::cache::Cache;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;

/// The longest wait after Meta has accepted a message.
pub(super) const SENT_PATIENCE: Duration = Duration::from_secs(10);

/// The wait if the person has written since. Meta's status usually takes no longer than this.
const BEFORE_REPLY: Duration = Duration::from_secs(2);

/// The people who write within the longest wait, at 1,000 replies a second.
const MAX_PEOPLE: usize = 10_000;

/// When people have last written.
pub(super) struct LastReplies(Cache<(AccountId, Address), Timestamp>);

impl LastReplies {
    pub(super) fn new() -> Self {
        Self(Cache::new(MAX_PEOPLE))
    }

    pub(super) fn add(&self, account: AccountId, person: &Address, at: Timestamp) {
        self.0.insert_written((account, person.clone()), at);
    }

    /// Returns until when the event of a message waits that was sent at `sent_at`.
    pub(super) fn end_of_wait(
        &self,
        account: AccountId,
        person: &Address,
        sent_at: Timestamp,
    ) -> Timestamp {
        match self.0.get(&(account, person.clone())) {
            Some(written_at) if written_at > sent_at => sent_at + BEFORE_REPLY,
            _ => sent_at + SENT_PATIENCE,
        }
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::id;

    use super::*;

    #[test]
    fn only_a_later_reply_shortens_the_wait() {
        let (replies, at) = (LastReplies::new(), Timestamp::from_seconds);
        let sara: Address = "+966501234567".parse().unwrap();

        replies.add(id(1), &sara, at(101));

        assert_eq!(replies.end_of_wait(id(1), &sara, at(100)), at(102));
        assert_eq!(replies.end_of_wait(id(1), &sara, at(102)), at(112));
        assert_eq!(replies.end_of_wait(id(2), &sara, at(100)), at(110));
    }
}
