//! The marks that earlier versions stored at the end of an upgrade. Nothing reads them, but a store
//! may still have their rows, so they stay in the list of tables.

use zajil_storage::Table;

use crate::rows::{Kept, Personal, TypedTable};

/// Version 0.6 stores this mark when all nodes before it have left.
pub(crate) const FORMAT_6: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.5",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("format_6");

/// Version 0.5 stores this mark when all nodes before it have left.
pub(crate) const FORMAT_5: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.4",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("format_5");

/// Versions 0.4 and 0.5 store this mark when all nodes before 0.4 have left.
pub(crate) const FORMAT_4: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of format 4",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("format_4");

/// Versions 0.3 to 0.5 store the number 3 here.
pub(crate) const FORMAT_3: TypedTable<(), (), u32> = TypedTable::plain(
    Table::Meta,
    "stored format",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("written_format");

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::assert_key;

    #[test]
    fn stored_keys_stay_the_same() {
        let (third, fourth) = (FORMAT_3.row((), ()).key, FORMAT_4.row((), ()).key);
        assert_key(&third, Table::Meta, &[b"written_format"], &[]);
        assert_key(&fourth, Table::Meta, &[b"format_4"], &[]);
        assert_key(&FORMAT_5.row((), ()).key, Table::Meta, &[b"format_5"], &[]);
        assert_key(&FORMAT_6.row((), ()).key, Table::Meta, &[b"format_6"], &[]);
    }
}
