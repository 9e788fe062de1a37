//! Texts in English and Arabic.
//!
//! Templates have the English sentence, and `texts/ar.json` translates it. `{}` stands for a value,
//! and `|` separates plural forms. `texts/words.json` has both languages for the states and other
//! words of the API. The words for its errors and warnings are in the catalogue of problems.

use std::collections::HashMap;
use std::fmt::Display;
use std::sync::LazyLock;

use serde::Deserialize;

use crate::view::counts::Quantity;
use crate::visit::Visit;

static ARABIC: LazyLock<HashMap<String, String>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../texts/ar.json")).expect("a test reads this file")
});

pub(crate) static WORDS: LazyLock<HashMap<String, HashMap<String, Word>>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../texts/words.json")).expect("a test reads this file")
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    English,
    Arabic,
}

/// `tone` and `icon` are those of its badge.
#[derive(Deserialize)]
pub(crate) struct Word {
    pub(crate) en: String,
    pub(crate) ar: String,
    #[serde(default)]
    pub(crate) tone: String,
    #[serde(default)]
    pub(crate) icon: String,
}

impl Language {
    /// Takes the first known language of a list such as `de, ar-SA;q=0.9, en;q=0.8`.
    pub(crate) fn preferred(list: &str) -> Self {
        let mut codes = list
            .split(',')
            .filter_map(|tag| tag.trim().split(['-', ';']).next());
        if codes.find(|code| matches!(*code, "ar" | "en")) == Some("ar") {
            Self::Arabic
        } else {
            Self::English
        }
    }

    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::Arabic => "ar",
        }
    }

    pub(crate) const fn direction(self) -> &'static str {
        match self {
            Self::English => "ltr",
            Self::Arabic => "rtl",
        }
    }

    /// The index of a plural form, by the rules of CLDR.
    const fn plural(self, count: u64) -> usize {
        match (self, count, count % 100) {
            (Self::English, 1, _) => 0,
            (Self::English, ..) => 1,
            (Self::Arabic, 0..=2, _) => count as usize,
            (Self::Arabic, _, 3..=10) => 3,
            (Self::Arabic, _, 11..) => 4,
            (Self::Arabic, ..) => 5,
        }
    }
}

pub(crate) fn word(list: &str, code: &str) -> Option<&'static Word> {
    WORDS.get(list)?.get(code)
}

impl Visit {
    /// Translates a sentence.
    pub(crate) fn translate(&self, english: &'static str) -> &'static str {
        match self.language {
            Language::English => english,
            Language::Arabic => ARABIC.get(english).map_or(english, String::as_str),
        }
    }

    /// Translates a sentence with a value, which keeps its own direction of writing.
    pub(crate) fn translate_with(&self, english: &'static str, value: impl Display) -> String {
        self.translate(english)
            .replace("{}", &format!("\u{2068}{value}\u{2069}"))
    }

    /// Translates a sentence with a number, in the plural form that the number needs.
    pub(crate) fn translate_count(&self, english: &'static str, count: &u64) -> String {
        let form = self
            .translate(english)
            .split('|')
            .nth(self.language.plural(*count));
        form.unwrap_or(english).replace("{}", &count.grouped())
    }

    /// Translates a code of the API. One that a newer node has added stays as it is.
    pub(crate) fn word<'a>(&self, list: &str, code: &'a str) -> &'a str {
        word(list, code).map_or(code, |word| match self.language {
            Language::English => &word.en,
            Language::Arabic => &word.ar,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use super::*;

    fn sources(path: &Path) -> String {
        match fs::read_dir(path) {
            Ok(entries) => entries
                .map(|entry| sources(&entry.unwrap().path()))
                .collect(),
            Err(_) => fs::read_to_string(path).unwrap(),
        }
    }

    #[test]
    fn exactly_the_sentences_in_use_are_translated() {
        let all = sources(Path::new("src")) + &sources(Path::new("templates"));
        let calls =
            ["translate", "translate_count", "translate_with"].map(|name| format!(".{name}("));
        let arguments = calls.iter().flat_map(|call| all.split(call).skip(1));
        let used: BTreeSet<_> = arguments
            .filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next())
            .collect();
        let translated = ARABIC.keys().map(String::as_str).collect();
        assert_eq!(&used ^ &translated, BTreeSet::new());
    }

    #[test]
    fn translations_keep_values_and_have_six_plurals() {
        for (english, arabic) in &*ARABIC {
            assert_eq!(
                arabic.split('|').count(),
                if english.contains('|') { 6 } else { 1 },
                "{english}"
            );
            assert_eq!(arabic.contains("{}"), english.contains("{}"), "{english}");
        }
        assert_eq!(
            [0, 1, 2, 103, 11, 102].map(|count| Language::Arabic.plural(count)),
            [0, 1, 2, 3, 4, 5]
        );
    }

    #[test]
    fn every_cause_has_a_remedy() {
        let codes = |list: &str| BTreeSet::from_iter(WORDS[list].keys());
        assert_eq!(codes("cause"), codes("remedy"));
    }

    #[test]
    fn first_known_language_wins() {
        assert_eq!(
            Language::preferred("de, ar-SA;q=0.9, en;q=0.8"),
            Language::Arabic
        );
        assert_eq!(Language::preferred("arn, en-GB, ar"), Language::English);
    }
}
