//! Chooses the worksheet of a workbook that contains the recipient list.

use zajil_model::problem;

use super::expansion::Expansion;
use super::merges::Merges;
use super::row_cells::RowCells;
use super::sheet::{Sheet, SheetReceiver, Workbook};
use crate::error::ListError;
use crate::error::quoted;
use crate::header::{HEAD_ROWS, HeadRow, Header};
use crate::reader::ListOptions;

/// Chooses the worksheet that the caller named, else the only visible one with rows, else the only
/// one of these with phone numbers.
pub(super) fn choose(
    workbook: &dyn Workbook,
    options: &ListOptions,
    expansion: Expansion,
) -> Result<Sheet, ListError> {
    let mut survey = Survey {
        options,
        expansion,
        sheets: Vec::new(),
        head: Vec::new(),
    };
    workbook.read(&mut survey)?;
    survey.end_sheet();
    let mut sheets = survey.sheets;
    if let Some(requested) = &options.worksheet {
        return find(&sheets, requested);
    }
    let best = sheets.iter().map(|(_, content)| *content).max();
    sheets.retain(|(_, content)| Some(*content) == best && *content != Content::Nothing);
    match &sheets[..] {
        [] => Err(ListError::Empty),
        [(sheet, _)] => Ok(sheet.clone()),
        several => Err(problem::several_worksheets(quoted(&names(several)))
            .at("worksheet")
            .into()),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Nothing,
    Notes,
    PhoneNumbers,
}

/// Looks at the first rows of each worksheet.
struct Survey<'o> {
    options: &'o ListOptions,
    expansion: Expansion,
    sheets: Vec<(Sheet, Content)>,
    /// Of the last worksheet.
    head: Vec<HeadRow>,
}

impl Survey<'_> {
    fn end_sheet(&mut self) {
        let head = std::mem::take(&mut self.head);
        let Some((_, content)) = self.sheets.last_mut() else {
            return;
        };
        let requested = self.options.recipient_column.as_deref();
        // A note may have one phone number. Several may be the list that was meant, under a name
        // that is not known.
        let has_numbers = head.iter().filter(|row| row.has_number()).count() > 1;
        *content = match Header::find(&head, requested) {
            Err(ListError::Empty) => Content::Nothing,
            Ok(header) if header.rows == 0 && !has_numbers => Content::Notes,
            Ok(_) | Err(ListError::SeveralRecipientColumns { .. } | ListError::TooManyColumns) => {
                Content::PhoneNumbers
            }
            Err(_) if has_numbers && requested.is_none() => Content::PhoneNumbers,
            Err(_) => Content::Notes,
        };
    }
}

impl SheetReceiver for Survey<'_> {
    fn begin(&mut self, sheet: &Sheet) -> bool {
        self.end_sheet();
        self.sheets.push((sheet.clone(), Content::Nothing));
        sheet.is_visible && self.options.worksheet.is_none()
    }

    fn merges(&mut self) -> Option<&mut Merges> {
        None
    }

    fn push(&mut self, row: RowCells, _times: u64) -> Result<bool, ListError> {
        self.expansion.add_cells(row.bytes())?;
        if !row.is_blank() {
            self.head.push(row.to_head_row());
        }
        Ok(self.head.len() < HEAD_ROWS)
    }
}

fn find(sheets: &[(Sheet, Content)], requested: &str) -> Result<Sheet, ListError> {
    let all = || sheets.iter().map(|(sheet, _)| sheet);
    let same = |sheet: &&Sheet| sheet.name.trim().to_lowercase() == requested.trim().to_lowercase();
    let exact = all().find(|sheet| sheet.name == requested);
    let sheet = exact.or_else(|| all().find(same));
    sheet.cloned().ok_or_else(|| ListError::UnknownWorksheet {
        name: requested.to_owned(),
        worksheets: names(sheets),
    })
}

fn names(sheets: &[(Sheet, Content)]) -> Vec<String> {
    sheets.iter().map(|(sheet, _)| sheet.name.clone()).collect()
}
