//! Measures the texts that the cells of an .xls workbook share, without copying them.

use super::records::{CONTINUE, Record, long, short};

/// Flag of a text with two bytes for each character.
const WIDE: u8 = 0x01;

/// Flag of a text that is followed by its pronunciation.
const PHONETIC: u8 = 0x04;

/// Flag of a text that is followed by its fonts.
const RICH: u8 = 0x08;

/// Size of the two counts with which the table begins.
const COUNTS: usize = 8;

/// Returns the size of each text of the table in UTF-8, or `None` if the table is damaged.
pub(super) fn sizes(stream: &[u8], table: &Record) -> Option<Vec<u32>> {
    let mut table = TableReader {
        stream,
        data: stream[table.data.clone()].get(COUNTS..)?,
        next: table.data.end,
    };
    let mut sizes = Vec::new();
    while !table.data.is_empty() || table.next_record().is_some() {
        sizes.push(if table.data.is_empty() {
            0
        } else {
            table.text()?
        });
    }
    Some(sizes)
}

/// Position in a table that continues over several records.
struct TableReader<'s> {
    stream: &'s [u8],
    /// The rest of the current record.
    data: &'s [u8],
    next: usize,
}

impl<'s> TableReader<'s> {
    fn text(&mut self) -> Option<u32> {
        let characters = usize::from(short(self.take(2)?, 0)?);
        let flags = self.take(1)?[0];
        let mut appended = 0;
        if flags & RICH != 0 {
            appended += 4 * usize::from(short(self.take(2)?, 0)?);
        }
        if flags & PHONETIC != 0 {
            appended += long(self.take(4)?, 0)?;
        }
        let size = self.characters(characters, flags)?;
        while appended > self.data.len() {
            appended -= self.data.len();
            self.next_record()?;
        }
        self.take(appended)?;
        Some(size)
    }

    /// A text that continues in the next record has new flags there.
    fn characters(&mut self, mut count: usize, mut flags: u8) -> Option<u32> {
        let mut size = 0;
        loop {
            let width = if flags & WIDE == 0 { 1 } else { 2 };
            let here = count.min(self.data.len() / width);
            let characters = self.take(here * width)?.chunks(width);
            size += characters.map(utf8_size).sum::<u32>();
            count -= here;
            if count == 0 {
                return Some(size);
            }
            self.next_record()?;
            flags = self.take(1)?[0];
        }
    }

    fn take(&mut self, bytes: usize) -> Option<&'s [u8]> {
        self.data.split_off(..bytes)
    }

    fn next_record(&mut self) -> Option<()> {
        let record = Record::at(self.stream, self.next).filter(|it| it.kind == CONTINUE)?;
        self.next = record.data.end;
        self.data = &self.stream[record.data];
        Some(())
    }
}

const fn utf8_size(character: &[u8]) -> u32 {
    match character {
        [0..0x80] | [0..0x80, 0] => 1,
        [_] | [_, 0..0x08] => 2,
        _ => 3,
    }
}
