//! The program that saved a workbook. Excel and LibreOffice show a few values differently, and a
//! message should have the text that its author saw.
//!
//! An .xlsx workbook that is marked to be recalculated on opening counts as written by a library.
//!
//! ```text
//! value and format                     Excel       LibreOffice  library
//! 0.285 as 0%                          29%         28%          28%
//! 4.714999999999999 as 0.00            4.72        4.71         4.71
//! 8:29:59.7 as h:mm                    8:30        8:29         8:29
//! 8:29:59.9999 as h:mm                 8:30        8:29         8:30
//! 5 as "No. "@                         No. 5       5            5
//! -5 as [>100]0.0;0                    -5          #FORMAT!     #FORMAT!
//! -5 as [<-1]0.0;0                     5.0         -5.0         -5.0
//! a date in the Umm al-Qura calendar   26/09/1448  #CALENDAR!   #CALENDAR!
//! ```

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Writer {
    /// Includes programs that are not recognised.
    #[default]
    Excel,
    LibreOffice,
    /// A library such as openpyxl. Its values are rounded as in LibreOffice.
    Library,
}

impl Writer {
    /// Recognises the name that a program leaves in its workbooks.
    pub(crate) fn named(name: &str) -> Self {
        if name.trim_end() == "Calc" {
            Self::LibreOffice
        } else {
            Self::Excel
        }
    }
}
