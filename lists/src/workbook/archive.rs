//! Opens the parts of an .xlsx or .ods workbook, and limits what they unpack to.

use std::collections::HashMap;
use std::io::Read;

use flate2::bufread::DeflateDecoder;
use rawzip::{CompressionMethod, ZipArchive, ZipArchiveEntryWayfinder, ZipSliceArchive};

use super::{Reserve, damaged};
use crate::error::ListError;
use crate::limits::{MAX_SHARED_TEXT_BYTES, MAX_UNPACKED_BYTES};

/// The unpacked bytes of a file in the archive.
pub(super) type Part<'a> = Box<dyn Read + 'a>;

pub(super) struct Archive<'b> {
    zip: ZipSliceArchive<&'b [u8]>,
    /// By [`normal_name`].
    parts: HashMap<String, (ZipArchiveEntryWayfinder, CompressionMethod)>,
}

/// Bytes that several parts may unpack to. A part counts each time that it is opened.
pub(super) struct Allowance<'r> {
    what: &'static str,
    limit: u64,
    used: u64,
    /// Set for parts that stay in memory.
    reserve: Option<Reserve<'r>>,
}

impl<'r> Allowance<'r> {
    pub(super) const fn for_worksheets() -> Self {
        Self {
            what: "the unpacked workbook",
            limit: MAX_UNPACKED_BYTES,
            used: 0,
            reserve: None,
        }
    }

    pub(super) const fn for_memory(reserve: Reserve<'r>) -> Self {
        Self {
            what: "the workbook without its worksheets",
            limit: MAX_SHARED_TEXT_BYTES,
            used: 0,
            reserve: Some(reserve),
        }
    }

    pub(super) const fn used(&self) -> u64 {
        self.used
    }

    fn take(&mut self, bytes: u64) -> Result<(), ListError> {
        self.used = self.used.saturating_add(bytes);
        if self.used > self.limit {
            return Err(ListError::too_large(self.what, self.limit));
        }
        match &mut self.reserve {
            Some(reserve) => reserve(self.used).map_err(ListError::NoMemory),
            None => Ok(()),
        }
    }
}

impl<'b> Archive<'b> {
    pub(super) fn new(bytes: &'b [u8]) -> Result<Self, ListError> {
        let zip = ZipArchive::from_slice(bytes).map_err(damaged)?;
        let (mut parts, mut entries) = (HashMap::new(), zip.entries());
        while let Some(entry) = entries.next_entry().map_err(damaged)? {
            let name = normal_name(&String::from_utf8_lossy(entry.file_path().as_bytes()));
            parts.insert(name, (entry.wayfinder(), entry.compression_method()));
        }
        Ok(Self { zip, parts })
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.parts.contains_key(&normal_name(name))
    }

    pub(super) fn open(
        &self,
        name: &str,
        allowance: &mut Allowance<'_>,
    ) -> Result<Part<'_>, ListError> {
        let part = self.parts.get(&normal_name(name));
        let &(place, method) = part.ok_or_else(|| damaged("one of its parts is missing"))?;
        // Packed bytes take time even if they unpack to nothing.
        let size = place
            .uncompressed_size_hint()
            .max(place.compressed_size_hint());
        allowance.take(size)?;
        let entry = self.zip.get_entry(place).map_err(damaged)?;
        let unpacked: Part<'_> = match method {
            CompressionMethod::STORE => Box::new(entry.data()),
            CompressionMethod::DEFLATE => Box::new(DeflateDecoder::new(entry.data())),
            _ => return Err(damaged("its compression is not known")),
        };
        // The declared size may be wrong. The checksum then fails.
        Ok(Box::new(entry.verifying_reader(unpacked.take(size))))
    }
}

/// Exporters differ in the case of names, in their slashes, and in steps such as `..`.
pub(super) fn normal_name(name: &str) -> String {
    let mut steps = Vec::new();
    for step in name.split(['/', '\\']) {
        match step {
            "" | "." => {}
            ".." => steps.truncate(steps.len().saturating_sub(1)),
            step => steps.push(step),
        }
    }
    steps.join("/").to_ascii_lowercase()
}
