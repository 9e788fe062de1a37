//! Binary records of an .xls workbook, and the numbers and texts in them.

use encoding_rs::Encoding;

use crate::error::ListError;
use crate::workbook::damaged;

/// Begins the records of the workbook, of a worksheet, or of a chart in a worksheet.
pub(super) const BEGIN: u16 = 0x0809;

pub(super) const END: u16 = 0x000A;

/// Has the data that did not fit into the record before it.
const CONTINUE: u16 = 0x003C;

/// Flag of a text with two bytes for each character.
const WIDE: u8 = 0x01;

/// Flag of a text that is followed by its pronunciation.
const PHONETIC: u8 = 0x04;

/// Flag of a text that is followed by its fonts.
const RICH: u8 = 0x08;

/// A record, which is read from its beginning.
#[derive(Debug)]
pub(super) struct Record<'s> {
    pub(super) kind: u16,
    /// What has not been read.
    pub(super) data: &'s [u8],
    /// The records behind this one.
    pub(super) following: &'s [u8],
}

pub(super) fn records(stream: &[u8]) -> impl Iterator<Item = Record<'_>> {
    std::iter::successors(Record::first(stream), |record| {
        Record::first(record.following)
    })
}

pub(super) fn cut_off() -> ListError {
    damaged("its records are cut off")
}

impl<'s> Record<'s> {
    pub(super) fn first(stream: &'s [u8]) -> Option<Self> {
        let (kind, rest) = stream.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let (data, following) = rest.split_at_checked(u16::from_le_bytes(*length).into())?;
        Some(Self {
            kind: u16::from_le_bytes(*kind),
            data,
            following,
        })
    }

    pub(super) fn bytes<const N: usize>(&mut self) -> Result<[u8; N], ListError> {
        let (bytes, rest) = self.data.split_first_chunk().ok_or_else(cut_off)?;
        self.data = rest;
        Ok(*bytes)
    }

    pub(super) fn short(&mut self) -> Result<u16, ListError> {
        self.bytes().map(u16::from_le_bytes)
    }

    pub(super) fn long(&mut self) -> Result<u32, ListError> {
        self.bytes().map(u32::from_le_bytes)
    }

    pub(super) fn skip(&mut self, mut bytes: usize) -> Result<&mut Self, ListError> {
        while bytes > self.data.len() {
            bytes -= self.data.len();
            self.enter_continuation()?;
        }
        self.data = &self.data[bytes..];
        Ok(self)
    }

    pub(super) fn has_more(&mut self) -> bool {
        while self.data.is_empty() && self.enter_continuation().is_ok() {}
        !self.data.is_empty()
    }

    /// Reads a text whose length takes two bytes. Without a code page, it is Unicode.
    pub(super) fn text(
        &mut self,
        code_page: Option<&'static Encoding>,
    ) -> Result<String, ListError> {
        let length = self.short()?;
        self.text_of(length.into(), code_page)
    }

    /// Reads a text whose length takes one byte.
    pub(super) fn short_text(
        &mut self,
        code_page: Option<&'static Encoding>,
    ) -> Result<String, ListError> {
        let [length] = self.bytes()?;
        self.text_of(length.into(), code_page)
    }

    fn text_of(
        &mut self,
        length: usize,
        code_page: Option<&'static Encoding>,
    ) -> Result<String, ListError> {
        if let Some(code_page) = code_page {
            return Ok(code_page.decode(self.take(length)?).0.into_owned());
        }
        if length == 0 && self.data.is_empty() {
            return Ok(String::new());
        }
        let [flags] = self.bytes()?;
        let fonts = if flags & RICH == 0 { 0 } else { self.short()? };
        let pronunciation = if flags & PHONETIC == 0 {
            0
        } else {
            self.long()?
        };
        let text = self.characters(length, flags)?;
        self.skip(4 * usize::from(fonts) + pronunciation as usize)?;
        Ok(text)
    }

    /// A text that continues in the next record has new flags there.
    fn characters(&mut self, length: usize, mut flags: u8) -> Result<String, ListError> {
        let mut units = Vec::new();
        loop {
            let width = if flags & WIDE == 0 { 1 } else { 2 };
            let here = (length - units.len()).min(self.data.len() / width);
            let unit = |bytes: &[u8]| u16::from_le_bytes([bytes[0], *bytes.get(1).unwrap_or(&0)]);
            units.extend(self.take(here * width)?.chunks(width).map(unit));
            if units.len() == length {
                return Ok(String::from_utf16_lossy(&units));
            }
            self.enter_continuation()?;
            [flags] = self.bytes()?;
        }
    }

    fn take(&mut self, bytes: usize) -> Result<&'s [u8], ListError> {
        self.data.split_off(..bytes).ok_or_else(cut_off)
    }

    fn enter_continuation(&mut self) -> Result<(), ListError> {
        let next = Self::first(self.following).filter(|next| next.kind == CONTINUE);
        Self {
            data: self.data,
            following: self.following,
            ..
        } = next.ok_or_else(cut_off)?;
        Ok(())
    }
}
