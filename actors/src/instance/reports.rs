//! Passes the statuses of a callback to the actor of their instance, and slows sending down while
//! they back up.

use std::sync::Arc;

use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_transport::TransportEvent;

use super::Instances;
use super::actor::handle::InstanceHandle;
use super::actor::pending_reports::{Report, ReportsDue};
use crate::identity::recent::RecentLinks;
use crate::runtime::EngineError;
use crate::runtime::shard_router::CONFIRM_TIMEOUT;

impl Instances {
    /// Counts opt-outs for the batches that pause at a share of them.
    pub(crate) fn count_opt_outs(&self, instance: &Instance, people: usize) {
        if people > 0 {
            let totals = self.context.totals.of(instance.id);
            totals.add_opt_outs(people as u64);
        }
    }

    pub(crate) fn recent_links(&self) -> &RecentLinks {
        &self.context.recent_links
    }

    /// Returns when the outcomes that events report are durable.
    pub(crate) async fn report(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        let (guard, begun) = (self.owned_guard(instance)?, self.node.clock.mono());
        let (stored, reply) = oneshot::channel();
        let report = Report { events, stored };
        if let Some(at) = guard.reports.add(report, || self.node.clock.mono()) {
            let due = ReportsDue(Arc::<InstanceHandle>::clone(&guard));
            self.context.timer.at(at, Arc::new(due));
        }
        let stored = timeout(CONFIRM_TIMEOUT, reply).await;
        let stored = stored.ok().and_then(Result::ok);
        let (now, claim_delay) = (self.node.clock.mono(), self.node.store.claim_delay());
        let mut brake = self.context.callback_brake.lock();
        let was_slowing = brake.is_slowing(now);
        if brake
            .on_stored(now.since(begun), claim_delay, now)
            .is_some()
        {
            self.node.metrics.slowed.increment(1);
            if !was_slowing {
                tracing::warn!(
                    "statuses arrive faster than they are stored, so sending slows down"
                );
            }
        }
        stored.ok_or(EngineError::Unavailable(problem::events_not_stored()))
    }
}
