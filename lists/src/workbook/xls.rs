//! Opens .xls workbooks, the format of Excel 5 to 2003: finds their worksheets, and loads the texts
//! and styles that these share.

use std::io::{Cursor, Read};

use cfb::CompoundFile;
use encoding_rs::{Encoding, WINDOWS_1252};
use zajil_model::problem;

use super::damaged;
use super::shared_texts::SharedTexts;
use super::sheet::{Sheet, SheetReceiver, Workbook};
use super::styles::Styles;
use crate::error::ListError;
use crate::number_format::{Epoch, Language, Writer};

mod records;
mod worksheet;

use records::{BEGIN, END, Record, records};

// Types of records.
const EPOCH: u16 = 0x0022;
const PASSWORD: u16 = 0x002F;
const CODE_PAGE: u16 = 0x0042;
const SAVED_BY: u16 = 0x005C;
const SHEET: u16 = 0x0085;
const STYLE: u16 = 0x00E0;
const SHARED_TEXTS: u16 = 0x00FC;
const CALCULATED_BY: u16 = 0x01C1;
const NUMBER_FORMAT: u16 = 0x041E;

/// Version of the format since Excel 97, which has texts in Unicode.
const UNICODE_VERSION: u16 = 0x0600;

const PROTECTED: &str = "a password protects it, or its structure is locked";

#[derive(Debug)]
pub(super) struct Xls {
    stream: Vec<u8>,
    /// Each with the position of its records.
    sheets: Vec<(Sheet, usize)>,
    texts: SharedTexts,
    styles: Styles,
    /// Encoding of the texts before Excel 97.
    code_page: Option<&'static Encoding>,
    /// Whether a spreadsheet has calculated the formulas. Libraries only write them.
    is_calculated: bool,
}

impl Xls {
    pub(super) fn open(bytes: Vec<u8>, language: Language) -> Result<Self, ListError> {
        let stream = unwrap_records(bytes)?;
        let mut workbook = Self {
            stream: Vec::new(),
            sheets: Vec::new(),
            texts: SharedTexts::default(),
            styles: Styles::new(language),
            code_page: None,
            is_calculated: false,
        };
        for record in records(&stream).take_while(|record| record.kind != END) {
            workbook.load(record)?;
        }
        // Old versions of Excel do not record that they have calculated.
        workbook.is_calculated =
            workbook.is_calculated || records(&stream).any(worksheet::has_result);
        Ok(Self { stream, ..workbook })
    }

    fn load(&mut self, mut record: Record<'_>) -> Result<(), ListError> {
        match record.kind {
            BEGIN => self.code_page = (record.short()? < UNICODE_VERSION).then_some(WINDOWS_1252),
            CODE_PAGE if self.code_page.is_some() => {
                self.code_page = codepage::to_encoding(record.short()?).or(self.code_page);
            }
            PASSWORD => return Err(damaged(PROTECTED)),
            EPOCH if record.data == [1, 0] => self.styles.epoch = Epoch::Year1904,
            // Some libraries leave out the length of this text.
            SAVED_BY => self.styles.writer = Writer::named(&record.text(None).unwrap_or_default()),
            CALCULATED_BY => self.is_calculated = true,
            STYLE => self.styles.add_style(record.skip(2)?.short()?),
            NUMBER_FORMAT => {
                let id = record.short()?;
                let code = match self.code_page {
                    Some(_) => record.short_text(self.code_page)?,
                    None => record.text(None)?,
                };
                self.styles.add_format(id, &code)?;
            }
            SHEET => {
                let start = record.long()? as usize;
                // The other kinds are charts and macros.
                if let [visibility, 0] = record.bytes()? {
                    let name = record.short_text(self.code_page)?;
                    let sheet = Sheet::new(self.sheets.len(), &name, visibility & 0b11 == 0)?;
                    self.sheets.push((sheet, start));
                }
            }
            SHARED_TEXTS => {
                record.skip(8)?;
                while record.has_more() {
                    self.texts.push(&record.text(None)?)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the records up to the next worksheet. Records that belong to many worksheets would
    /// be read once for each.
    fn records_of(&self, sheet: &Sheet, start: usize) -> Result<&[u8], ListError> {
        let others = self
            .sheets
            .iter()
            .filter(|(other, _)| other.index != sheet.index);
        let end = others.map(|(_, at)| *at).filter(|at| *at >= start).min();
        match self.stream.get(start..end.unwrap_or(self.stream.len())) {
            Some([]) => Err(damaged("its worksheets overlap")),
            records => records.ok_or_else(records::cut_off),
        }
    }
}

impl Workbook for Xls {
    fn read(&self, receiver: &mut dyn SheetReceiver) -> Result<(), ListError> {
        for (sheet, start) in &self.sheets {
            if receiver.begin(sheet) {
                worksheet::read(self.records_of(sheet, *start)?, self, receiver)?;
            }
        }
        Ok(())
    }
}

/// Returns the records of the workbook in a file.
fn unwrap_records(bytes: Vec<u8>) -> Result<Vec<u8>, ListError> {
    let mut file = CompoundFile::open(Cursor::new(bytes)).map_err(damaged)?;
    if file.exists("EncryptedPackage") {
        return Err(damaged(PROTECTED));
    }
    let stream = file
        .open_stream("Workbook")
        .or_else(|_| file.open_stream("Book"));
    let mut records = Vec::new();
    let read = stream.and_then(|mut stream| stream.read_to_end(&mut records));
    read.map_err(|_| problem::not_a_list("it is a document of another program"))?;
    Ok(records)
}
