//! Chooses the translation of a row by its cell in the language column.

use zajil_model::batch::{BatchText, ChosenTemplate};
use zajil_model::contacts::column::{are_same, choose_language};
use zajil_model::problem::Problem;

use crate::Wording;

/// The field of all errors about the languages of rows.
pub const LANGUAGE_FIELD: &str = "channel_template.language_column";

#[derive(Debug)]
pub struct Translations {
    column: String,
    codes: Vec<Box<str>>,
    /// For each code, beginning with the fallback: its wording, or why its rows are refused.
    wordings: Vec<Result<Wording, Problem>>,
}

impl Translations {
    pub(super) fn new(text: &BatchText, chosen: &ChosenTemplate) -> Option<Self> {
        let languages = chosen.languages.as_ref()?;
        let fitting = text.templates().map(|template| {
            let wording = Wording::of_template(text, chosen, template, None);
            (template.language.clone(), Ok(wording))
        });
        let unfit = languages.unfit.iter().map(|(code, misfit)| {
            let problem = misfit.problem(code, &chosen.template.language);
            (code.clone(), Err(problem.at(LANGUAGE_FIELD)))
        });
        let (codes, wordings) = fitting.chain(unfit).unzip();
        Some(Self {
            column: languages.column.clone(),
            codes,
            wordings,
        })
    }

    pub(super) fn column_among(&self, names: &[String]) -> Option<usize> {
        let exact = names.iter().position(|name| *name == self.column);
        exact.or_else(|| names.iter().position(|name| are_same(name, &self.column)))
    }

    /// Returns the position of a language and its wording. `None` if the cell matches none.
    pub(super) fn choose(&self, cell: &str) -> Option<(usize, &Result<Wording, Problem>)> {
        let position = choose_language(cell, &self.codes)?;
        Some((position, &self.wordings[position]))
    }

    /// Without the fallback.
    pub(super) fn wordings(&self) -> impl Iterator<Item = &Wording> {
        self.wordings.iter().skip(1).flatten()
    }
}
