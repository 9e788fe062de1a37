//! Lets a large post outlast its request.
//!
//! A post with a thousand messages, or with a chat history, can take longer than a request may. So
//! the work goes on after the response has asked the channel to try again. The repeated post waits
//! for that same work, or is confirmed at once if the work is done. Without this, merely finding
//! out that every event is a repetition could take too long each time.

use std::hash::BuildHasher as _;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;
use tokio::sync::Semaphore;
use zajil_model::problem::Problem;
use zajil_model::time::Mono;

use super::dispatch::Verified;
use super::plain::Changes;
use super::{AppKey, Callbacks, SignedBody};
use crate::runtime::context::NodeContext;
use crate::runtime::read_cache::{Lifetime, ReadCache};

/// Size in bytes from which a post is large. A smaller one has a few dozen messages or statuses,
/// which even a slow database stores in time.
pub(super) const LARGE_POST: usize = 16 << 10;

/// Maximum size of the posts that go on without their requests, in KiB: four of the largest. Further
/// posts end with their requests, and keep the [parts](super::parts) that are stored by then.
const MAX_RUNNING_KIB: usize = 16 << 10;

/// Number of stored posts that a node remembers, in about 4 MB. If one is forgotten, its repetition
/// is recognized event by event.
const REMEMBERED_POSTS: usize = 10_000;

/// The app, the signature and a hash of the body.
type PostKey = (AppKey, Box<str>, u64);

#[derive(Debug)]
pub(super) struct LargePosts {
    stored: ReadCache<PostKey, (), Problem>,
    room: Arc<Semaphore>,
}

impl LargePosts {
    pub(super) fn new(node: &NodeContext) -> Self {
        let (clock, tasks) = (&node.clock, &node.tasks);
        Self {
            stored: ReadCache::new(REMEMBERED_POSTS, Lifetime::FOREVER, clock, tasks),
            room: Arc::new(Semaphore::new(MAX_RUNNING_KIB)),
        }
    }
}

impl Callbacks {
    /// Like [`Self::store_post`], but shares the work with the repetitions of the post.
    pub(super) async fn store_large_post(
        &self,
        app: AppKey,
        signed: impl SignedBody,
        arrived: Mono,
        verified: Verified,
    ) -> Result<(), Problem> {
        let (signature, body) = (signed.signature(), signed.body());
        let key = (app.clone(), signature.into(), FxBuildHasher.hash_one(body));
        let posts = &self.large_posts;
        if posts.stored.peek(&key).is_some() {
            return Ok(());
        }
        let kib = u32::try_from(body.len() >> 10).unwrap_or(u32::MAX);
        let Ok(room) = Arc::clone(&posts.room).try_acquire_many_owned(kib) else {
            return self
                .store_post(app, signed, arrived, verified, Changes::Unread)
                .await;
        };
        let (callbacks, copy) = (self.clone(), (signature.to_owned(), body.to_vec()));
        drop(signed);
        let store = || async move {
            let _room = room;
            Box::pin(callbacks.store_post(app, copy, arrived, verified, Changes::Unread)).await
        };
        posts.stored.get(&key, store).await
    }
}
