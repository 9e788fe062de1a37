//! Finds the worksheets of .ods workbooks, the format of LibreOffice.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use super::archive::{Allowance, Archive};
use super::sheet::{Sheet, SheetReceiver, Workbook, check_count};
use super::xml::{Node, each_node};
use crate::error::ListError;

mod cell;
mod table;

use table::SheetTable;

/// The part with all worksheets.
pub(super) const CONTENT: &str = "content.xml";

pub(super) struct Ods<'a>(pub(super) &'a Archive<'a>);

impl Workbook for Ods<'_> {
    fn read(&self, receiver: &mut dyn SheetReceiver) -> Result<(), ListError> {
        let content = self.0.open(CONTENT, &mut Allowance::for_worksheets())?;
        // Styles are kept as hashes, because their names can have any length.
        let (hasher, mut hidden_styles, mut style) = (RandomState::new(), HashSet::new(), 0);
        let (mut table, mut sheets) = (None::<SheetTable>, 0);
        each_node(content, |node| {
            if let Some(open) = &mut table {
                if !open.read(node, receiver)? {
                    table = None;
                }
                return Ok(true);
            }
            match node {
                Node::Start("style", tag) => style = hasher.hash_one(tag.text("name")),
                Node::Start("table-properties", tag)
                    if tag.text("display").as_deref() == Some("false") =>
                {
                    hidden_styles.insert(style);
                    check_count(hidden_styles.len())?;
                }
                Node::Start("table", tag) => {
                    let is_hidden =
                        hidden_styles.contains(&hasher.hash_one(tag.text("style-name")));
                    let sheet =
                        Sheet::new(sheets, &tag.text("name").unwrap_or_default(), !is_hidden)?;
                    table = receiver.begin(&sheet).then(SheetTable::default);
                    sheets += 1;
                }
                _ => {}
            }
            Ok(true)
        })
    }
}
