//! The program that saved a workbook. Excel and LibreOffice show a few values differently, and a
//! message should have the text that its author saw.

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
