//! Limits the number of concurrent webhook posts of a node.
//!
//! If a receiver stops answering, the posts to it run until their time limit. Many receivers can
//! stop answering at the same moment, so each endpoint has a slot of its own. Only its further
//! posts need slots that all endpoints share: a few from a pool for everybody, and the rest from one
//! for bursts. So an endpoint with hundreds of posts leaves slots for the others.

use tokio::sync::{Semaphore, SemaphorePermit};

/// Number of shared slots. Each post has a connection of its own.
const MAX_SHARED: usize = 512;

/// Number of shared slots that one endpoint may use, so that 73 endpoints fit.
const SHARE: usize = 7;

/// Number of endpoints that can have their maximum of posts at the same time.
const BURSTS: usize = 4;

/// Number of slots that failing endpoints may use. Posts to failing endpoints can run until
/// the time limit, and posts to other endpoints must not wait for that.
const MAX_FAILING: usize = MAX_SHARED / 4;

/// Slots that all endpoints of a node share.
pub(super) struct PostSlots {
    shared: Semaphore,
    bursts: Semaphore,
    failing: Semaphore,
}

/// Slots of one endpoint.
pub(super) struct OwnSlots {
    /// It hardly increases the number of open files, because an endpoint has an idle connection
    /// after a post anyway.
    first: Semaphore,
    /// Permits to use a shared slot.
    share: Semaphore,
}

/// Permission to post, until it is dropped.
pub(super) type PostSlot<'a> = [Option<SemaphorePermit<'a>>; 3];

impl Default for PostSlots {
    fn default() -> Self {
        Self {
            shared: Semaphore::new(MAX_SHARED),
            bursts: Semaphore::new(0),
            failing: Semaphore::new(MAX_FAILING),
        }
    }
}

impl Default for OwnSlots {
    fn default() -> Self {
        Self {
            first: Semaphore::new(1),
            share: Semaphore::new(SHARE),
        }
    }
}

// The semaphores are never closed, so there is always a permit.
impl PostSlots {
    /// Fills the pool for bursts. `max_in_flight` is the limit of one endpoint.
    pub(super) fn allow_bursts(&self, max_in_flight: usize) {
        self.bursts.add_permits(max_in_flight * BURSTS);
    }

    /// Waits for any slot that an endpoint may use. `is_failing` says whether its last post found
    /// the receiver unavailable.
    pub(super) async fn wait<'a>(&'a self, own: &'a OwnSlots, is_failing: bool) -> PostSlot<'a> {
        let further = async {
            let failing = self.failing_permit(is_failing).await;
            let shared = async { (own.share.acquire().await, self.shared.acquire().await) };
            tokio::select! {
                biased;
                burst = self.bursts.acquire() => [burst.ok(), None, failing],
                (share, shared) = shared => [share.ok(), shared.ok(), failing],
            }
        };
        tokio::select! {
            biased;
            first = own.first.acquire() => [first.ok(), None, None],
            slot = further => slot,
        }
    }

    /// Waits for a slot for a test event. The receiver may not work yet, so it counts as failing.
    pub(super) async fn wait_for_test(&self) -> PostSlot<'_> {
        let failing = self.failing_permit(true).await;
        [self.shared.acquire().await.ok(), None, failing]
    }

    async fn failing_permit(&self, is_failing: bool) -> Option<SemaphorePermit<'_>> {
        if is_failing {
            self.failing.acquire().await.ok()
        } else {
            None
        }
    }

    /// Takes all slots that endpoints share.
    #[cfg(test)]
    pub(super) fn take_all(&self) -> PostSlot<'_> {
        let pools = [&self.shared, &self.bursts, &self.failing];
        pools.map(|pool| pool.try_acquire_many(pool.available_permits() as u32).ok())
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
        let own = OwnSlots::default();
        let _silent = slots.take_all();
        let first = slots.wait(&own, false).await;

        let end_first = async {
            sleep(SECOND).await;
            drop(first);
        };
        let second = async { tokio::join!(slots.wait(&own, false), end_first) };

        assert!(timeout(SECOND * 2, second).await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn endpoint_with_all_bursts_leaves_slots_for_others() {
        let slots = PostSlots::default();
        slots.allow_bursts(100);
        let endpoints = [(); 2].map(|()| OwnSlots::default());

        let mut taken = [Vec::new(), Vec::new()];
        for (own, taken) in endpoints.iter().zip(&mut taken) {
            while let Ok(slot) = timeout(SECOND, slots.wait(own, false)).await {
                taken.push(slot);
            }
        }

        assert_eq!([taken[0].len(), taken[1].len()], [408, 8]);
    }
}
