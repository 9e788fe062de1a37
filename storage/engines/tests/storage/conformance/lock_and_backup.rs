//! Embedded store: exclusive access to its directory, backups and restores.

use std::fs;
use std::sync::Arc;

use zajil_model::message::Queue;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_storage::{RowKey, Table};
use zajil_storage_engines::{
    Budgets, EmbeddedConfig, EmbeddedStore, OpenError, RestoreError, StageError, restore,
};

use crate::conformance::compare::assert_matches_model;
use crate::conformance::model::Naive;
use crate::conformance::world::{
    Kind, SMALL, START, Still, World, message, open_embedded, runtime,
};

#[test]
fn second_store_on_the_same_directory_is_refused() {
    let world = World::new(Kind::Embedded(Budgets::default()));

    let config = EmbeddedConfig::new(world.dir.path(), Arc::new(Still), Arc::new(|_| {}));
    let second = EmbeddedStore::open(config);

    let error = second.err().unwrap();
    assert!(matches!(error, OpenError::InUse(_)));
    assert!(
        error
            .to_string()
            .contains("already used by another process")
    );
}

#[test]
fn restored_backup_gives_the_same_results() {
    runtime().block_on(async {
        let mut world = World::new(Kind::Embedded(SMALL));
        let mut naive = Naive::default();
        for n in 0..30_u64 {
            let chunk = world.chunk(n % 3, Queue::Normal, (0..40).map(message).collect());
            naive.accept(&chunk);
            world.accept(n % 3, &chunk).await;
            let at = world.now;
            let (id, event) = (chunk.id(5), MessageEvent::Attempt(1));
            naive.outcome(zajil_model::message::lifecycle::Outcome { id, at, event });
            world.record_events(n % 3, vec![(id, event)]).await;
        }
        let old = world
            .epoch(crate::conformance::world::instance(1).shard())
            .await;
        let target = tempfile::tempdir().unwrap();
        let (file, dir) = (target.path().join("copy.bak"), target.path().join("data"));

        world.store.backup(&file).await.unwrap();
        let late = world.chunk(1, Queue::High, vec![message(99)]);
        world.accept(1, &late).await;
        restore(&file, &dir, Arc::new(Still), false, |_| Ok(())).unwrap();

        world.store = Arc::new(open_embedded(&dir, SMALL));
        assert_matches_model(&world, &naive).await;
        assert!(world.store.message(late.first).await.unwrap().is_none());
        assert!(
            world
                .epoch(crate::conformance::world::instance(1).shard())
                .await
                > old
        );
        let key = RowKey::new(Table::Meta, "restored", Vec::new());
        let row = world.store.row(&key).await.unwrap().unwrap();
        assert_eq!(row.value, START.as_micros().to_string().into_bytes());
        world.release();
    });
}

#[test]
fn restore_into_a_nonempty_directory_is_refused() {
    runtime().block_on(async {
        let world = World::new(Kind::Embedded(SMALL));
        let target = tempfile::tempdir().unwrap();
        let file = target.path().join("copy.bak");
        world.store.backup(&file).await.unwrap();

        let refused = restore(&file, target.path(), Arc::new(Still), false, |_| Ok(()));

        assert!(matches!(
            refused,
            Err(RestoreError::Target(StageError::NotEmpty(_)))
        ));
    });
}

#[test]
fn failed_restore_leaves_no_files() {
    runtime().block_on(async {
        let mut world = World::new(Kind::Embedded(SMALL));
        let chunk = world.chunk(1, Queue::Normal, vec![message(1)]);
        world.accept(1, &chunk).await;
        let target = tempfile::tempdir().unwrap();
        let file = target.path().join("copy.bak");
        world.store.backup(&file).await.unwrap();
        let good = fs::read(&file).unwrap();
        let dir = target.path().join("data");
        let try_restore = |bytes: &[u8]| {
            fs::write(&file, bytes).unwrap();
            restore(&file, &dir, Arc::new(Still), false, |_| Ok(()))
        };

        let mut flipped = good.clone();
        flipped[good.len() / 2] ^= 1;
        let damaged = try_restore(&flipped);
        let short = try_restore(&good[..good.len() - 30]);
        let mut newer = good.clone();
        assert_eq!(good[8..12], [zajil_model::format::FORMAT, 0, 0, 0]);
        newer[8] = 99;
        let newer = try_restore(&newer);
        let foreign = try_restore(b"something else entirely");

        assert!(matches!(damaged, Err(RestoreError::Damaged { .. })));
        assert!(matches!(short, Err(RestoreError::Damaged { .. })));
        assert!(matches!(newer, Err(RestoreError::Format(99))));
        assert!(matches!(foreign, Err(RestoreError::NotABackup(_))));
        assert_eq!(fs::read_dir(target.path()).unwrap().count(), 1);
        assert!(try_restore(&good).is_ok());
    });
}
