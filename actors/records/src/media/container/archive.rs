//! Recognises Word, Excel and PowerPoint files by the directory at the end of their ZIP archive.

use std::io::{self, Read, Seek, SeekFrom};

use zajil_model::message::file_name::type_of;
use zip::ZipArchive;

/// Bytes that are kept: the directory of a presentation with a thousand slides.
const KEPT: usize = 256 << 10;

/// The folder with the main part of each kind of document, and the extension of that kind.
const FOLDERS: [(&str, &str); 3] = [("word", "docx"), ("xl", "xlsx"), ("ppt", "pptx")];

/// A file of which only the end can be read.
#[derive(Default)]
pub(in crate::media) struct ArchiveEnd {
    /// Number of bytes before `end`.
    dropped: u64,
    end: Vec<u8>,
    position: u64,
}

impl ArchiveEnd {
    pub(super) fn add(&mut self, bytes: &[u8]) {
        let spare = (self.end.len() + bytes.len())
            .saturating_sub(KEPT)
            .min(self.end.len());
        self.end.drain(..spare);
        self.dropped += spare as u64;
        self.end.extend_from_slice(bytes);
    }

    pub(super) fn office_type(self) -> Option<&'static str> {
        let archive = ZipArchive::new(self).ok()?;
        archive.index_for_name("[Content_Types].xml")?;
        archive.file_names().flatten().find_map(|name| {
            let (folder, _) = name.split_once(['/', '\\'])?;
            let (_, extension) = FOLDERS.iter().find(|(known, _)| *known == folder)?;
            type_of(extension)
        })
    }
}

impl Read for ArchiveEnd {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let at = self.position.checked_sub(self.dropped);
        let at = at.and_then(|at| usize::try_from(at).ok());
        let rest = self.end.get(at.ok_or(io::ErrorKind::NotFound)?..);
        let read = rest.unwrap_or_default().read(buffer)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for ArchiveEnd {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::Current(by) => self.position.checked_add_signed(by),
            SeekFrom::End(by) => (self.dropped + self.end.len() as u64).checked_add_signed(by),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
