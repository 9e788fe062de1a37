//! Finds the figures of a campaign that has retries, in which each row counts once.

use zajil_actors::batch::{BatchRecord, Retried};
use zajil_actors::engine::{Totals, TotalsFilter};
use zajil_contract::overview::ListSentMessages;
use zajil_model::id::InstanceId;

use crate::call::Call;
use crate::edge::error::Answer;

pub(super) struct MergedRows {
    pub(super) retried: Retried,
    /// The instance that the query names, if any.
    pub(super) instance: Option<InstanceId>,
    pub(super) totals: Totals,
}

impl MergedRows {
    /// Returns `None` if the batch is shown with its own figures.
    pub(super) async fn find(
        call: &Call<ListSentMessages>,
        batch: Option<&BatchRecord>,
        filter: &TotalsFilter,
    ) -> Answer<Option<Self>> {
        let Some(batch) = batch else { return Ok(None) };
        let retried = call.batches().retried(batch).await?;
        let Some(mut totals) = retried.merged.as_deref().cloned() else {
            return Ok(None);
        };
        let instance = filter.instances.first().copied();
        let instance = instance.filter(|_| call.query.instance.is_some());
        if let Some(id) = instance {
            totals.all = crate::reports::overview::of_instance(&totals, id);
            totals.skipped.retain(|instance, _| *instance == id);
        }
        Ok(Some(Self {
            retried,
            instance,
            totals,
        }))
    }
}
