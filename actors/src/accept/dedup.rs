//! Deduplicates requests that other nodes repeat after a lost response.
//!
//! The messages are accepted once, and every repetition gets the same response. Refusals are
//! cached, too: a late repetition must not accept messages that were already refused.

use std::sync::Arc;

use tokio::sync::OnceCell;
use zajil_model::id::RequestId;
use zajil_tasks::Tasks;

use crate::accept::AcceptError;
use crate::runtime::cache::Cache;
use crate::runtime::ids::ReservedIds;

/// Maximum number of cached responses. At least the newest half of them is always kept. Nodes
/// repeat a request for up to 10 s, so this half is enough for 13,000 requests per second.
const CACHE_CAPACITY: usize = 262_144;

type DedupReply = Result<ReservedIds, AcceptError>;

#[derive(Clone, Debug)]
pub(super) struct RequestDedup(Arc<Cache<RequestId, Arc<OnceCell<DedupReply>>>>);

impl Default for RequestDedup {
    fn default() -> Self {
        Self(Arc::new(Cache::new(CACHE_CAPACITY)))
    }
}

impl RequestDedup {
    /// Runs `work`, and returns its result. If the same request has already run or is running,
    /// returns that result instead. The work continues if the caller stops waiting.
    pub(super) async fn once(
        &self,
        tasks: &Tasks,
        request: RequestId,
        work: impl Future<Output = DedupReply> + Send + 'static,
    ) -> DedupReply {
        let cell = self.0.get_or_insert(request, Arc::default);
        let cells = Arc::clone(&self.0);
        let answer = tasks.spawn(async move {
            let done = cell.get_or_init(|| work).await.clone();
            if matches!(done, Err(AcceptError::Moved | AcceptError::Sealed)) {
                // Do not cache these refusals. After `Moved`, this node may own the shard again and
                // accept the request. After `Sealed`, a repetition is refused in any case, because
                // its reserved ids stay invalid.
                cells.forget(&request);
            }
            done
        });
        answer.await.unwrap_or(Err(AcceptError::OutcomeUnknown))
    }
}
