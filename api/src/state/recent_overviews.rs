//! Keeps the overview of each account for a moment, so that many open pages cost as much as one.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_contract::overview::Overview;
use zajil_model::id::AccountId;
use zajil_model::time::{Clock, Mono};

use crate::error::ApiError;

/// As often as a page of the console asks.
const LIFETIME: Duration = Duration::from_secs(2);

/// An overview reads every instance. This keeps its share of a core small, however many there are.
const LIFETIME_PER_INSTANCE: Duration = Duration::from_millis(1);

/// Each takes about 10 KiB. With more, all are forgotten.
const MAX_ACCOUNTS: usize = 1_000;

/// An overview and the end of its lifetime. It is locked while it is computed.
type Slot = Arc<tokio::sync::Mutex<Option<(Arc<Overview>, Mono)>>>;

#[derive(Debug, Default)]
pub(crate) struct RecentOverviews(Mutex<FxHashMap<AccountId, Slot>>);

impl RecentOverviews {
    pub(crate) async fn get(
        &self,
        account: AccountId,
        clock: &dyn Clock,
        read: impl Future<Output = Result<Overview, ApiError>>,
    ) -> Result<Arc<Overview>, ApiError> {
        let mut slot = self.slot(account).lock_owned().await;
        if let Some((overview, end)) = &*slot
            && clock.mono() < *end
        {
            return Ok(Arc::clone(overview));
        }
        let overview = Arc::new(read.await?);
        let lifetime = LIFETIME.max(LIFETIME_PER_INSTANCE.mul_f64(overview.instances as f64));
        *slot = Some((Arc::clone(&overview), clock.mono() + lifetime));
        Ok(overview)
    }

    fn slot(&self, account: AccountId) -> Slot {
        let mut slots = self.0.lock();
        if slots.len() > MAX_ACCOUNTS {
            slots.clear();
        }
        Arc::clone(slots.entry(account).or_default())
    }
}
