//! Says which rows are *plain*: written with a timestamp, and never with a condition or a lock.

use zajil_storage::{Condition, RowKey, RowWrite, Table, idempotency};

/// Tables without conditional writes: rows that one owner overwrites often, and rows that are only
/// added.
pub(crate) const UNCONDITIONAL_TABLES: [Table; 19] = [
    Table::Checkpoints,
    Table::Audit,
    Table::RefusedRows,
    Table::Inbound,
    Table::ChannelIds,
    Table::Conversations,
    Table::ChannelTemplates,
    Table::Events,
    Table::IdempotencyDays,
    Table::EndpointProgress,
    Table::Deliveries,
    Table::MediaParts,
    Table::ChannelMedia,
    Table::MediaDownloads,
    Table::People,
    Table::DeviceRows,
    Table::Places,
    Table::StatusBodies,
    Table::SentIds,
];

/// Whether a row is written without compare-and-set.
///
/// This requires that the row is never written conditionally. The database orders conditional
/// writes by its own clock, and other writes by the clock of this node. If both were mixed in a
/// row, a write could be lost when the clocks differ.
pub(crate) fn is_plain(key: &RowKey) -> bool {
    UNCONDITIONAL_TABLES.contains(&key.table) || idempotency::is_owner_row(key)
}

pub(super) fn needs_no_lock(row: &RowWrite) -> bool {
    is_plain(&row.key) && row.condition == Condition::None
}
