//! A store tells which of many partitions have rows.

use zajil_storage::{RowKey, RowWrite, Table};

use crate::conformance::store_guarantees::on_every_kind;
use crate::conformance::world::Ending;

fn row(partition: u16, sort: &str) -> RowKey {
    RowKey::new(Table::Inbound, partition.to_be_bytes(), sort)
}

#[test]
fn partitions_with_rows_are_found_among_empty_ones() {
    on_every_kind(|mut world| async move {
        let stored = [(0, "a"), (7, ""), (8, "a"), (8, "b"), (20, "a"), (41, "a")];
        let puts = stored.map(|(partition, sort)| RowWrite::put(row(partition, sort), vec![1]));
        world.store.write(puts.to_vec()).await.unwrap();
        world.reopen(Ending::Dropped).await;
        let changes = vec![
            RowWrite::delete(row(20, "a")),
            RowWrite::put(row(99, "a"), vec![1]),
        ];
        world.store.write(changes).await.unwrap();

        for asked in [
            Vec::from_iter(0..100),
            Vec::from_iter((0..200).step_by(2)),
            Vec::from_iter((0..100).rev()),
            vec![6, 8, 8, 9, 7, 42],
            vec![],
        ] {
            let partitions = asked.iter().map(|partition| row(*partition, ""));
            let found = world.store.have_rows(partitions.collect()).await.unwrap();

            let has_rows = |partition| [0, 7, 8, 41, 99].contains(partition);
            assert_eq!(
                found,
                Vec::from_iter(asked.iter().map(has_rows)),
                "{asked:?}"
            );
        }
    });
}
