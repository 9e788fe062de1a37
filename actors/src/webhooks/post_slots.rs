//! Limits the number of concurrent webhook posts of a node.
//!
//! If a receiver stops answering, the posts to it run until their time limit. Many receivers can
//! stop answering at the same moment, so each endpoint has a slot of its own. Only its further
//! posts need slots that all endpoints share.

use tokio::sync::{Semaphore, SemaphorePermit};

/// Maximum number of concurrent posts beside the first one of each endpoint. Each has a connection
/// of its own, and a process may often open only 1,024 files.
pub(super) const MAX_SHARED: usize = 512;

/// Number of shared slots that failing endpoints may use. Posts to failing endpoints can run until
/// the time limit, and posts to other endpoints must not wait for that.
const MAX_FAILING: usize = MAX_SHARED / 4;

/// Slots that all endpoints of a node share.
pub(super) struct PostSlots {
    shared: Semaphore,
    failing: Semaphore,
}

/// Slot that belongs to one endpoint. It hardly increases the number of open files, because an
/// endpoint has an idle connection after a post anyway.
pub(super) struct OwnSlot(Semaphore);

/// Permission to post, until it is dropped.
pub(super) type PostSlot<'a> = (Option<SemaphorePermit<'a>>, Option<SemaphorePermit<'a>>);

impl Default for PostSlots {
    fn default() -> Self {
        Self {
            shared: Semaphore::new(MAX_SHARED),
            failing: Semaphore::new(MAX_FAILING),
        }
    }
}

impl Default for OwnSlot {
    fn default() -> Self {
        Self(Semaphore::new(1))
    }
}

// The semaphores are never closed, so there is always a permit.
impl PostSlots {
    /// Waits for the own slot of an endpoint or a shared one, whichever is free first. `is_failing`
    /// says whether the last post to the endpoint failed.
    pub(super) async fn wait<'a>(&'a self, own: &'a OwnSlot, is_failing: bool) -> PostSlot<'a> {
        tokio::select! {
            biased;
            permit = own.0.acquire() => (permit.ok(), None),
            slot = self.wait_shared(is_failing) => slot,
        }
    }

    /// Waits for a shared slot.
    pub(super) async fn wait_shared(&self, is_failing: bool) -> PostSlot<'_> {
        let failing = if is_failing {
            self.failing.acquire().await.ok()
        } else {
            None
        };
        (self.shared.acquire().await.ok(), failing)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{sleep, timeout};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn waiting_post_gets_the_slot_of_an_earlier_one() {
        let slots = PostSlots::default();
        let [own, other] = [(); 2].map(|()| OwnSlot::default());
        let mut silent = Vec::new();
        for _ in 0..=MAX_SHARED {
            silent.push(slots.wait(&other, false).await);
        }
        let first = slots.wait(&own, false).await;

        let end_first = async {
            sleep(SECOND).await;
            drop(first);
        };
        let second = async { tokio::join!(slots.wait(&own, false), end_first) };

        assert!(timeout(SECOND * 2, second).await.is_ok());
    }
}
