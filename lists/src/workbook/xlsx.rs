//! Opens .xlsx workbooks: finds their worksheets, and loads the texts and styles that these share.

use super::Reserve;
use super::archive::{Allowance, Archive, Part};
use super::shared_texts::SharedTexts;
use super::sheet::{Sheet, SheetReceiver, Workbook};
use super::styles::Styles;
use super::xml::{Node, each_node};
use crate::error::ListError;
use crate::number_format::{Epoch, Language, Writer};

mod links;
mod text;
mod worksheet;

use links::Links;
use text::CellText;
use zajil_model::problem;

fn other_archive() -> ListError {
    problem::not_a_list("it is an archive, or a workbook of another format").into()
}

pub(super) struct Xlsx<'a> {
    archive: &'a Archive<'a>,
    /// Each with the name of its part.
    sheets: Vec<(Sheet, String)>,
    texts: SharedTexts,
    styles: Styles,
}

impl<'a> Xlsx<'a> {
    pub(super) fn open(
        archive: &'a Archive<'a>,
        language: Language,
        reserve: Reserve<'_>,
    ) -> Result<Self, ListError> {
        let memory = &mut Allowance::for_memory(reserve);
        let main = Links::of(archive, "", memory)?.target("officeDocument", "xl/workbook.xml");
        if !archive.has(&main) || main.ends_with(".bin") {
            return Err(other_archive());
        }
        let mut links = Links::of(archive, &main, memory)?;
        let mut workbook = Self {
            archive,
            sheets: Vec::new(),
            texts: SharedTexts::default(),
            styles: Styles::new(language),
        };
        workbook.load_sheets(archive.open(&main, memory)?, &mut links)?;
        if workbook.sheets.is_empty() {
            return Err(other_archive());
        }
        let styles = links.target("styles", "styles.xml");
        if archive.has(&styles) {
            workbook.load_styles(archive.open(&styles, memory)?)?;
        }
        let texts = links.target("sharedStrings", "sharedStrings.xml");
        if archive.has(&texts) {
            let part = archive.open(&texts, memory)?;
            workbook.texts = SharedTexts::with_capacity(memory.used() as usize);
            workbook.load_texts(part)?;
        }
        Ok(workbook)
    }

    fn load_sheets(&mut self, part: Part<'_>, links: &mut Links) -> Result<(), ListError> {
        each_node(part, |node| {
            match node {
                Node::Start("workbookPr", tag) if tag.is_true("date1904") => {
                    self.styles.epoch = Epoch::Year1904
                }
                Node::Start("fileVersion", tag) => {
                    self.styles.writer = Writer::named(&tag.text("appName").unwrap_or_default());
                }
                // Libraries ask for the workbook to be calculated when it is opened.
                Node::Start("calcPr", tag) if tag.is_true("fullCalcOnLoad") => {
                    self.styles.writer = Writer::Library;
                }
                Node::Start("sheet", tag) => {
                    let name = tag.text("name").unwrap_or_default();
                    let is_visible = tag.text("state").is_none_or(|state| state == "visible");
                    let sheet = Sheet::new(self.sheets.len(), &name, is_visible)?;
                    let part = tag.text("id").and_then(|id| links.take_worksheet(&id));
                    self.sheets.extend(part.map(|part| (sheet, part)));
                }
                _ => {}
            }
            Ok(true)
        })
    }

    fn load_styles(&mut self, part: Part<'_>) -> Result<(), ListError> {
        // Named styles and conditional formats have elements of the same names.
        let mut is_for_cells = false;
        each_node(part, |node| {
            match node {
                Node::Start("numFmts" | "cellXfs", _) => is_for_cells = true,
                Node::End("numFmts" | "cellXfs") => is_for_cells = false,
                Node::Start("numFmt", tag) if is_for_cells => {
                    if let Some((id, code)) = tag.number("numFmtId").zip(tag.text("formatCode")) {
                        self.styles.add_format(id, &code)?;
                    }
                }
                Node::Start("xf", tag) if is_for_cells => {
                    self.styles.add_style(tag.number("numFmtId").unwrap_or(0))
                }
                _ => {}
            }
            Ok(true)
        })
    }

    fn load_texts(&mut self, part: Part<'_>) -> Result<(), ListError> {
        let mut text = CellText::default();
        each_node(part, |node| {
            match node {
                Node::Start("si", _) => text.clear(),
                Node::End("si") => self.texts.push(&text.unescaped())?,
                node => text.read(node)?,
            }
            Ok(true)
        })
    }
}

impl Workbook for Xlsx<'_> {
    fn read(&self, receiver: &mut dyn SheetReceiver) -> Result<(), ListError> {
        let mut allowance = Allowance::for_worksheets();
        for (sheet, name) in &self.sheets {
            if !receiver.begin(sheet) {
                continue;
            }
            // Merged ranges stand behind the rows, so they take a pass of their own.
            if let Some(merges) = receiver.merges() {
                let part = self.archive.open(name, &mut Allowance::for_worksheets())?;
                worksheet::read_merges(part, merges)?;
            }
            worksheet::read_rows(self.archive.open(name, &mut allowance)?, self, receiver)?;
        }
        Ok(())
    }
}
