//! Follows the links between the parts of an .xlsx workbook, whose names are only a custom.

use std::collections::HashMap;

use crate::error::ListError;
use crate::workbook::archive::{Allowance, Archive, normal_name};
use crate::workbook::sheet::check_count;
use crate::workbook::xml::{Node, each_node};

/// The links of one part.
#[derive(Debug, Default)]
pub(super) struct Links {
    folder: String,
    /// Targets by the id of their link.
    worksheets: HashMap<String, String>,
    /// Targets by the last word of their link's type.
    others: HashMap<String, String>,
}

impl Links {
    /// The empty name stands for the archive itself.
    pub(super) fn of(
        archive: &Archive<'_>,
        part: &str,
        allowance: &mut Allowance<'_>,
    ) -> Result<Self, ListError> {
        let (folder, file) = part.rsplit_once(['/', '\\']).unwrap_or(("", part));
        let name = format!("{folder}/_rels/{file}.rels");
        let mut links = Self {
            folder: normal_name(folder),
            ..Self::default()
        };
        if !archive.has(&name) {
            return Ok(links);
        }
        each_node(archive.open(&name, allowance)?, |node| {
            if let Node::Start("Relationship", tag) = node {
                let text = |name| tag.text(name).unwrap_or_default().into_owned();
                match text("Type").rsplit('/').next() {
                    Some("worksheet") => links.worksheets.insert(text("Id"), text("Target")),
                    Some(kind @ ("officeDocument" | "styles" | "sharedStrings")) => {
                        links.others.insert(kind.to_owned(), text("Target"))
                    }
                    _ => None,
                };
            }
            check_count(links.worksheets.len()).map(|()| true)
        })?;
        Ok(links)
    }

    /// Returns the name of the part of this kind. `usual` is its target if the link is missing.
    pub(super) fn target(&self, kind: &str, usual: &str) -> String {
        self.resolve(self.others.get(kind).map_or(usual, String::as_str))
    }

    /// Returns `None` for charts and macros.
    pub(super) fn take_worksheet(&mut self, id: &str) -> Option<String> {
        self.worksheets
            .remove(id)
            .map(|target| self.resolve(&target))
    }

    /// Some exporters leave out the slash before a whole name.
    fn resolve(&self, target: &str) -> String {
        if target.starts_with(['/', '\\']) || target.starts_with("xl/") {
            target.to_owned()
        } else {
            format!("{}/{target}", self.folder)
        }
    }
}
