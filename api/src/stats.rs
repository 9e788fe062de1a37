//! Route that counts messages by status, in total and for each instance, and sums up their cost.

use zajil_actors::engine::{StatusCounts, TotalsFilter};
use zajil_contract::instances::InstanceName;
use zajil_contract::stats::{Counts, GetStats, InstanceStats, Stats};
use zajil_model::id::InstanceId;
use zajil_model::lifecycle::Status;

use crate::call::Call;
use crate::cost::cost_if_billed;
use crate::error::Answer;
use crate::instances::lookup::{InstanceNames, counted_ids, selected_instances};
use crate::router::Router;

pub(crate) fn serve(router: &mut Router) {
    router.serve(get_stats);
}

pub(crate) fn show_instance_stats(
    instance: InstanceName,
    by_status: &StatusCounts,
    skipped: u64,
    draft: u64,
) -> InstanceStats {
    InstanceStats {
        instance,
        total: by_status.iter().sum(),
        by_status: counts(by_status),
        skipped,
        draft,
    }
}

pub(crate) fn counts(by_status: &StatusCounts) -> Counts {
    let count = |status: Status| (status.into(), by_status[status as usize]);
    Counts(Status::ALL.map(count).into())
}

async fn get_stats(call: &Call<GetStats>) -> Answer<Stats> {
    let instances = selected_instances(call, call.query.instance.as_deref()).await?;
    let filter = TotalsFilter {
        instances: counted_ids(&instances, call.query.real_only),
        batch: None,
        from: call.query.from,
        to: call.query.to,
        by_sending: false,
    };
    let batches = call.batches();
    let drafts = batches.draft_messages(call.account, &filter).await?;
    let totals = call.queries().totals(filter).await?;
    let names = InstanceNames::of(&instances);
    let of_instance = |(id, counts): &(InstanceId, StatusCounts)| {
        let draft = drafts.get(id).copied().unwrap_or_default();
        let skipped = totals.skipped.get(id).copied().unwrap_or_default();
        show_instance_stats(names.name(*id), counts, skipped, draft)
    };
    let mut charges = totals.single_charges.clone();
    charges.add_all(&totals.results);
    let cost = cost_if_billed(call, call.account, &charges).await;
    Ok(Stats {
        cost,
        total: totals.sum(),
        by_status: counts(&totals.all),
        skipped: totals.all_skipped(),
        draft: drafts.values().sum(),
        instances: totals.by_instance.iter().map(of_instance).collect(),
    })
}
