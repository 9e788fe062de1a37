//! The valid rows that became no message because of their person. They are stored with the receipt
//! of their block, so that a report can say why somebody has got nothing.

use serde::{Deserialize, Serialize};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;

use super::RowSource;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeftOutRow {
    pub recipient: Address,
    pub why: LeftOut,
    /// `None` when it is read for a later draft, whose rows have other numbers.
    pub row: Option<u64>,
    pub line: Option<u64>,
    pub(super) is_from_list: bool,
    pub(super) origin_at: Option<Timestamp>,
}

zajil_model::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum LeftOut {
        Duplicate => "duplicate",
        Excluded => "excluded",
        OptedOut => "opted_out",
    }
}

impl LeftOutRow {
    pub(super) fn new(recipient: &Address, why: LeftOut, row: u64, source: &RowSource) -> Self {
        Self {
            recipient: recipient.clone(),
            why,
            row: Some(row),
            line: source.line,
            is_from_list: !source.is_from_audience(),
            origin_at: source.origin_at,
        }
    }
}
