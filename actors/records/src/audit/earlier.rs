//! The audit lines that versions 0.1 and 0.2 wrote, in one partition for each account.

use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedTable};
use zajil_model::id::AccountId;
use zajil_storage::Table;

use super::{AuditLine, Position};

pub const LINES: TypedTable<AccountId, Position, AuditLine> = TypedTable::new(
    Table::Audit,
    "audit line",
    Kept::Forever("the partition no longer grows"),
    Personal::Yes(
        Export::Omits("the audit log has only masked numbers"),
        OnErasure::Stays("it shows that the erasure took place"),
    ),
);
