//! Helpers for tests of background work: its reports, and damaged rows.

use zajil_actors::engine::Engine;
use zajil_actors::runtime::duties::DutyReport;
use zajil_storage::{Row, RowKey, RowWrite, Store, Table};

const DAMAGE: &[u8] = b"not MessagePack";

pub(crate) fn report_of(engine: &Engine, duty: &str) -> DutyReport {
    let mut reports = engine.duties().reports().into_iter();
    reports.find(|report| report.name == duty).unwrap()
}

/// Stores a row that no duty can decode.
pub(crate) async fn damage(store: &dyn Store, key: RowKey) {
    let row = RowWrite::put(key, DAMAGE.to_vec());
    store.write(vec![row]).await.unwrap();
}

/// Returns the number of rows from [`damage`] that were set aside with all their bytes.
pub(crate) async fn set_aside(store: &dyn Store) -> usize {
    let rows = store.rows(Table::Checkpoints, b"damaged rows", None, 9, false);
    let has_bytes = |row: &Row| row.value.ends_with(DAMAGE);
    rows.await.unwrap().into_iter().filter(has_bytes).count()
}
