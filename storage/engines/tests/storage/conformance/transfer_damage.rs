//! Damaged exports and interrupted imports: both are detected, and no incomplete store is served.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use zajil_model::message::Queue;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_storage::Store;
use zajil_storage::transfer::unfinished_row_key;
use zajil_storage_engines::transfer::{self, ExportError, ImportError};
use zajil_storage_engines::{MemoryStore, StageError};

use crate::conformance::transfer::{Origin, checked, file, import};
use crate::conformance::world::{Kind, SMALL, START, message, runtime};

/// Creates a small export.
async fn exported(file: &Path) -> Vec<u8> {
    let mut origin = Origin::new(Kind::Memory(SMALL));
    origin.fill_rows().await;
    let world = &mut origin.both.world;
    let chunk = world.chunk(1, Queue::Normal, (0..3).map(message).collect());
    world.accept(1, &chunk).await;
    world
        .record_events(1, vec![(chunk.id(0), MessageEvent::Attempt(1))])
        .await;
    origin.export(file).await;
    fs::read(file).unwrap()
}

#[test]
fn every_changed_byte_is_detected() {
    runtime().block_on(async {
        let (_folder, file) = file();
        let good = exported(&file).await;

        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0x10;
            fs::write(&file, &bad).unwrap();

            assert!(checked(&file).is_err(), "byte {at} of {}", good.len());
        }
    });
}

#[test]
fn truncated_and_extended_exports_are_refused() {
    runtime().block_on(async {
        let (_folder, file) = file();
        let good = exported(&file).await;

        for length in 0..good.len() {
            fs::write(&file, &good[..length]).unwrap();
            assert!(checked(&file).is_err(), "{length} bytes of {}", good.len());
        }
        fs::write(&file, [&good[..], b"more"].concat()).unwrap();
        let longer = checked(&file).unwrap_err();
        fs::write(&file, &good).unwrap();

        assert!(
            longer
                .to_string()
                .contains("data follows the end of the export")
        );
        assert!(checked(&file).is_ok());
    });
}

#[test]
fn other_versions_and_other_files_are_recognized() {
    runtime().block_on(async {
        let (_folder, file) = file();
        let mut newer = exported(&file).await;
        assert_eq!(newer[8..12], [zajil_model::format::FORMAT, 0, 0, 0]);
        newer[8] = 99;
        fs::write(&file, &newer).unwrap();
        let newer = checked(&file).unwrap_err();
        fs::write(&file, "something else entirely").unwrap();
        let foreign = checked(&file).unwrap_err();
        let missing = checked(&file.with_extension("no")).unwrap_err();

        assert!(matches!(newer, ImportError::Format(99)));
        assert!(matches!(foreign, ImportError::NotAnExport(_)));
        assert!(matches!(missing, ImportError::Read { .. }));
    });
}

#[test]
fn interrupted_import_is_recognized() {
    runtime().block_on(async {
        let (_folder, file) = file();
        let good = exported(&file).await;
        let (kind, checked) = (Kind::Memory(SMALL), checked(&file).unwrap());
        let store: Arc<dyn Store> = Arc::new(MemoryStore::new());

        // The file changes after it was verified.
        fs::write(&file, &good[..good.len() - 100]).unwrap();
        let cut = import(&file, &checked, &store, kind).await;
        fs::write(&file, &good).unwrap();
        let again = import(&file, &checked, &store, kind).await;

        assert!(matches!(cut, Err(ImportError::Damaged { .. })));
        assert!(store.row(&unfinished_row_key()).await.unwrap().is_some());
        assert!(matches!(again, Err(ImportError::Unfinished(_))));
    });
}

#[test]
fn failed_export_overwrites_nothing_and_leaves_no_file() {
    let (folder, file) = file();
    fs::write(&file, "dear to somebody").unwrap();
    let store = MemoryStore::new();
    let export = |file| transfer::export(&store.source(), file, START, &mut |_| {});

    let there = export(&file).unwrap_err();
    let nothing = export(&folder.path().join("other")).unwrap_err();

    assert!(matches!(there, ExportError::Stage(StageError::Exists(_))));
    assert!(matches!(nothing, ExportError::EmptyStore));
    assert_eq!(fs::read_to_string(&file).unwrap(), "dear to somebody");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}
