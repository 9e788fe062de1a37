//! Totals stay complete when a row is damaged, or while retention pauses.

use zajil_actors::directory::deleted_instances::DELETED;
use zajil_actors::reports::PeriodScope;
use zajil_actors::reports::kept::BLOCKS;
use zajil_actors::reports::kept::KEPT_DAYS;
use zajil_model::time::Day;

use super::{DAY, after_sending, delete_messages, keep, keep_as_an_earlier_version, totals};

/// MessagePack never uses this byte.
const DAMAGED: [u8; 1] = [0xc1];

#[tokio::test(start_paused = true)]
async fn damaged_deleted_number_stops_neither_lists_nor_retention() {
    let (world, clock, _) = after_sending().await;
    let row = DELETED.row(world.account, world.instance.id);
    let damage = vec![row.put_bytes(DAMAGED.to_vec())];
    world.store.write(damage).await.unwrap();
    clock.set_ahead_by(100 * DAY);

    keep(&world).await;
    delete_messages(&world).await;

    let directory = world.engine.directory();
    let listed = directory.instances_ever(world.account).await.unwrap();
    assert_eq!(listed.len(), 1);
    // The damaged row puts the number among the real ones, which each have their bucket.
    for by_day in [false, true] {
        let found = totals(&world, PeriodScope::Listed { by_day }, None).await;
        assert_eq!(found.total(), 4);
    }
}

#[tokio::test(start_paused = true)]
async fn damaged_sums_and_bounds_are_worked_out_from_days() {
    let (world, clock, _) = after_sending().await;
    let day = world.clock.now().day();
    let block = Day(day.0 - day.0 % 28);
    clock.set_ahead_by(100 * DAY);
    keep(&world).await;
    delete_messages(&world).await;
    // The sums are read once the rebuilt bounds cover their whole block.
    let sum = BLOCKS.row((world.account, block), 0);
    let bounds = KEPT_DAYS.row(world.account, ());
    for damage in [
        bounds.put_bytes(DAMAGED.to_vec()),
        sum.put_bytes(DAMAGED.to_vec()),
    ] {
        world.store.write(vec![damage]).await.unwrap();

        keep(&world).await;

        assert_eq!(totals(&world, PeriodScope::All, None).await.total(), 4);
    }
}

#[tokio::test(start_paused = true)]
async fn batch_of_an_earlier_version_counts_before_retention_runs() {
    let (world, clock, _) = after_sending().await;
    keep_as_an_earlier_version(&world).await;
    clock.set_ahead_by(100 * DAY);
    delete_messages(&world).await;

    world
        .engine
        .reports()
        .keep_earlier_totals_of(world.account)
        .await
        .unwrap();

    assert_eq!(totals(&world, PeriodScope::All, None).await.total(), 3);
    keep(&world).await;
    assert_eq!(totals(&world, PeriodScope::All, None).await.total(), 3);
}
