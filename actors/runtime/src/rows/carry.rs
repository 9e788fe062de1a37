//! What a carry-over after a restore does with the rows of a table.
//!
//! Two stores have continued from one backup: the old store until it was replaced, and this store
//! since its start. So a row has three [versions](Versions), as a file has in a merge of Git.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::IgnoredAny;
use zajil_storage::RowKey;

use super::{Declaration, FromBytes as _, ToBytes as _, entry_of};

/// The engine's list of tables chooses one of these for each table.
#[derive(Clone, Copy, Debug)]
pub enum Carry {
    /// Each row of the old store is added, or replaces the row of this store. Nothing is deleted.
    /// This suits the records of what was sent and received, however many they are.
    Copied,
    /// The function decides about each row, and returns `None` to delete it. This suits settings,
    /// which people also change and delete while sending is on hold. The first start after a
    /// restore makes a copy of the whole table, so it should not grow with the messages.
    Merged(fn(Versions<'_>) -> Option<Vec<u8>>),
    /// Like `Merged`, for contacts and the names of their groups. Their writer stores each result.
    AsContact,
    /// The rows stay as they are. The text says why, and `docs/tools/reference/stored-data.toml`
    /// must quote it.
    No(&'static str),
}

/// The values of a row, or of one of its fields. `None` means that it is missing.
#[derive(Clone, Copy, Debug)]
pub struct Versions<'a> {
    /// In the backup, or in the old store of an earlier carry-over.
    pub base: Option<&'a [u8]>,
    /// In this store.
    pub ours: Option<&'a [u8]>,
    /// In the old store.
    pub theirs: Option<&'a [u8]>,
}

/// Returns the choice for the table of a row. A row of no known table is copied.
pub fn carry_of(tables: &[(Declaration, Carry)], key: &RowKey) -> Carry {
    entry_of(tables, key).map_or(Carry::Copied, |(_, carry)| *carry)
}

/// Keeps the changes of both stores. If both have changed the same field, the change of this store
/// wins, because it is the later one. A row that either store has deleted is deleted.
pub fn by_field(row: Versions<'_>) -> Option<Vec<u8>> {
    if row.base.is_some() {
        row.ours.and(row.theirs)?;
    }
    merge(row)
}

/// Adds up what both stores have counted since the backup.
pub fn as_count(row: Versions<'_>) -> Option<Vec<u8>> {
    if row.theirs.is_none() {
        return if_missing(row);
    }
    let count = |value: Option<&[u8]>| value.and_then(u64::from_bytes).unwrap_or(0);
    let sum = count(row.ours) + count(row.theirs);
    Some(sum.saturating_sub(count(row.base)).to_bytes())
}

/// Only adds the rows that this store lacks.
pub fn if_missing(row: Versions<'_>) -> Option<Vec<u8>> {
    row.ours.or(row.theirs).map(<[u8]>::to_vec)
}

fn merge(Versions { base, ours, theirs }: Versions<'_>) -> Option<Vec<u8>> {
    if ours == base {
        return theirs.map(<[u8]>::to_vec);
    }
    let [Some(base), Some(our_fields), Some(their_fields)] = [base, ours, theirs].map(fields)
    else {
        return ours.map(<[u8]>::to_vec);
    };
    let (mut count, mut merged) = (0, Vec::new());
    for name in BTreeSet::from_iter(our_fields.keys().chain(their_fields.keys())) {
        let field = Versions {
            base: base.get(name).copied(),
            ours: our_fields.get(name).copied(),
            theirs: their_fields.get(name).copied(),
        };
        if let Some(value) = merge(field) {
            merged.extend_from_slice(name);
            merged.extend(value);
            count += 1;
        }
    }
    let mut head = Vec::new();
    rmp::encode::write_map_len(&mut head, count).ok()?;
    Some([head, merged].concat())
}

/// Splits a structure in MessagePack into the encoded names and values of its fields. A map with a
/// single entry does not count: it may be a case of an enum, which cannot be mixed with another.
fn fields(value: Option<&[u8]>) -> Option<BTreeMap<&[u8], &[u8]>> {
    let mut rest = value?;
    let count = rmp::decode::read_map_len(&mut rest).ok()?;
    let mut next = || {
        let from = rest;
        zajil_msgpack::read::<IgnoredAny>(&mut rest).ok()?;
        Some(&from[..from.len() - rest.len()])
    };
    let fields = (0..count)
        .map(|_| next().zip(next()))
        .collect::<Option<_>>()?;
    (count > 1 && rest.is_empty()).then_some(fields)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::rows::{decode, encode};

    /// Null stands for a missing row.
    fn merged(versions: [Value; 3]) -> Value {
        let bytes = versions.map(|value| (!value.is_null()).then(|| encode(&value)));
        let [base, ours, theirs] = bytes.each_ref().map(Option::as_deref);
        let merged = by_field(Versions { base, ours, theirs });
        merged.map_or(Value::Null, |bytes| decode("row", &bytes).unwrap())
    }

    #[test]
    fn changes_of_different_fields_are_all_kept() {
        let row = merged([
            json!({ "id": 1, "used": 1, "note": "a", "pace": { "rate": 1, "burst": 1 } }),
            json!({ "id": 1, "used": 3, "note": "a", "pace": { "rate": 5, "burst": 1 } }),
            json!({ "id": 1, "used": 2, "revoked": true, "pace": { "rate": 1, "burst": 9 } }),
        ]);

        let pace = json!({ "rate": 5, "burst": 9 });
        assert_eq!(
            row,
            json!({ "id": 1, "used": 3, "revoked": true, "pace": pace })
        );
    }

    #[test]
    fn cases_of_an_enum_are_not_mixed() {
        let row = merged([json!({ "a": 1 }), json!({ "b": 1 }), json!({ "c": 1 })]);

        assert_eq!(row, json!({ "b": 1 }));
    }

    #[test]
    fn deletion_by_either_store_wins_over_a_change() {
        assert_eq!(merged([json!(1), json!(2), json!(null)]), json!(null));
        assert_eq!(merged([json!(1), json!(null), json!(2)]), json!(null));
    }

    #[test]
    fn new_row_of_either_store_is_kept() {
        assert_eq!(merged([json!(null), json!(null), json!(2)]), json!(2));
        assert_eq!(merged([json!(null), json!(3), json!(2)]), json!(3));
    }

    #[test]
    fn counts_of_both_stores_add_up() {
        let bytes = [10_u64, 12, 15].map(u64::to_be_bytes);
        let [base, ours, theirs] = bytes.each_ref().map(|bytes| Some(&bytes[..]));

        let count = as_count(Versions { base, ours, theirs });

        assert_eq!(count, Some(17_u64.to_bytes()));
    }
}
