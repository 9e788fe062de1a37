//! The catalogue as Rust: one function for each sentence, one constant for each code, and the
//! console's words. `model/build.rs` generates them from the files in `catalogue/`.

use std::fmt::Display;

use super::{Content, ErrorCode, Problem};

include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));

/// How the console explains a code to people who know neither the API nor the command line.
#[derive(Debug)]
pub struct Words {
    pub code: &'static str,
    /// English and Arabic. `None` if the code is also that of a state, such as a reason of failure.
    /// The console then explains the problem as it explains the state.
    pub texts: Option<[Text; 2]>,
}

/// A text with values in it: fixed parts, each with the name of the value after it, or `""`.
#[derive(Debug)]
pub struct Text(&'static [(&'static str, &'static str)]);

/// One sentence of the catalogue.
pub(super) struct Entry {
    pub(super) code: &'static str,
    pub(super) error_code: ErrorCode,
    pub(super) value_names: &'static [&'static str],
    pub(super) sentence: Text,
}

/// Returns the console's words for a code, or `None` if only a newer version has this code.
pub fn words(code: &str) -> Option<&'static Words> {
    let index = WORDS.binary_search_by_key(&code, |words| words.code);
    WORDS.get(index.ok()?)
}

impl Text {
    /// Writes the text with its values. A value is never searched for further names.
    pub fn fill(&self, value: impl Fn(&str) -> Option<String>) -> String {
        let mut text = String::new();
        for (fixed, name) in self.0 {
            text.push_str(fixed);
            if !name.is_empty() {
                text.extend(value(name));
            }
        }
        text
    }

    pub fn value_names(&self) -> impl Iterator<Item = &'static str> {
        let names = self.0.iter().map(|(_, name)| *name);
        names.filter(|name| !name.is_empty())
    }
}
