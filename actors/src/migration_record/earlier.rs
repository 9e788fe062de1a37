//! The marks that versions up to 0.8 stored at the end of an upgrade or a conversion. A store may
//! still have their rows, so they stay in the list of tables. Some of them spare a step its work.

use zajil_model::cluster::lease::NodeId;
use zajil_model::time::Timestamp;
use zajil_storage::Table;

use crate::rows::{Kept, Personal, TypedTable};

const KEPT: Kept = Kept::Forever("one row says that a step was done");

/// Versions 0.3 to 0.5 store the number 3 here.
pub(crate) const FORMAT_3: TypedTable<(), (), u32> =
    TypedTable::plain(Table::Meta, "stored format", KEPT, Personal::No).prefixed("written_format");

/// Stored when all nodes before 0.4 had left.
pub(crate) const FORMAT_4: TypedTable<(), (), ()> =
    TypedTable::plain(Table::Meta, "mark of format 4", KEPT, Personal::No).prefixed("format_4");

/// Stored when all nodes before 0.5 had left.
pub(crate) const FORMAT_5: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.4",
    KEPT,
    Personal::No,
)
.prefixed("format_5");

/// Stored when all nodes before 0.6 had left.
pub(crate) const FORMAT_6: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.5",
    KEPT,
    Personal::No,
)
.prefixed("format_6");

/// Stored when all nodes before 0.7 had left.
pub(crate) const FORMAT_7: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.6",
    KEPT,
    Personal::No,
)
.prefixed("format_7");

/// Stored when all nodes before 0.8 had left.
pub(crate) const UPGRADED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.7",
    KEPT,
    Personal::No,
)
.prefixed("format_8");

/// Versions 0.5 to 0.8 store this after they have converted the retries of 0.4.
pub(crate) const ATTEMPTS_CONVERTED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of converted attempts",
    KEPT,
    Personal::No,
)
.prefixed("attempts_converted");

/// Versions 0.6 to 0.8 store this after they have indexed the replies of 0.5.
pub(crate) const REPLIES_INDEXED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the index of messages without taps",
    KEPT,
    Personal::No,
)
.prefixed("without_taps");

/// Version 0.8 stores this when contacts are no longer written with conditions.
pub(crate) const CONTACT_WRITER: TypedTable<(), (), u16> = TypedTable::plain(
    Table::Meta,
    "mark of the one writer of contacts",
    KEPT,
    Personal::No,
)
.prefixed("appends_contacts");

/// Version 0.8 stores these before [`CONTACT_WRITER`].
pub(crate) const CONTACT_GATES: TypedTable<u64, (), u16> = TypedTable::plain(
    Table::Meta,
    "mark of the end of conditional writes of contacts",
    Kept::Forever("sixteen rows say that a step was done"),
    Personal::No,
)
.prefixed("appends_contacts");

/// Version 0.8 notes here since when it has waited for a node of 0.7.
pub(crate) const ABSENT_SINCE: TypedTable<(), (NodeId, u64), Timestamp> = TypedTable::new(
    Table::Members,
    "absence of a node during an upgrade",
    Kept::Forever("an upgrade adds about one row for each node"),
    Personal::No,
)
.prefixed("absent");
