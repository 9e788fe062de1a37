//! The languages whose separators and names of months and days are known.

use std::fmt;

use super::plain_number;

/// A line for each language: its ids and tags, its separators, and then its names, with `|` between
/// them. The names are those that LibreOffice 7.4 shows, and from `hi-in` on those of Unicode's
/// CLDR.
const LANGUAGES: &str = include_str!("languages.tsv");

/// A language as a country writes it, such as `pt-BR`. The default is English.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Language {
    pub(super) id: &'static str,
    pub(super) line: &'static str,
}

impl Language {
    /// Finds a tag such as `pt-BR` or `pt_br`. A language alone stands for its first country, except
    /// Spanish: 1,500 is a thousand times more in Mexico than in Spain.
    #[must_use]
    pub fn named(tag: &str) -> Option<Self> {
        let tag = tag.trim().to_ascii_lowercase().replace('_', "-");
        Self::all().find(|known| {
            let parts = known.id.split_once('-');
            parts.is_some_and(|(alone, _)| known.id == tag || (alone == tag && alone != "es"))
        })
    }

    /// Returns the language of a batch, whose tag was checked when it was set.
    #[must_use]
    pub fn stored(tag: Option<&str>) -> Self {
        tag.and_then(Self::named).unwrap_or_default()
    }

    /// Returns a language of a country such as `BR`, unless English is one of them.
    pub(crate) fn other_than_english(country: &str) -> Option<Self> {
        let ending = format!("-{}", country.to_ascii_lowercase());
        let first = Self::all().find(|known| known.id.ends_with(ending.as_str()));
        first.filter(|known| !known.id.starts_with("en-"))
    }

    /// Whether decimals follow a comma. Excel then expects semicolons between the cells of a CSV.
    #[must_use]
    pub fn has_decimal_comma(self) -> bool {
        self.separators().0 == ","
    }

    /// Shows a number that has no format.
    pub(crate) fn number(self, value: f64) -> String {
        let text = plain_number(value);
        match text.split_once('.') {
            Some((whole, decimals)) => [whole, self.separators().0, decimals].concat(),
            None => text,
        }
    }

    /// Finds a tag in lower case, or an id of Windows such as `416`.
    pub(super) fn with_id(id: &str) -> Option<Self> {
        Self::all().find(|known| known.id == id)
    }

    /// Returns the separators before decimals and between thousands, for the digits 0 to 9. Those of
    /// the Arabic script belong to its own digits.
    pub(super) fn separators(self) -> (&'static str, &'static str) {
        let own = self
            .line
            .split('\t')
            .nth(1)
            .filter(|both| !both.starts_with('٫'));
        own.and_then(|both| both.split_once('|'))
            .unwrap_or((".", ","))
    }

    fn all() -> impl Iterator<Item = Self> {
        LANGUAGES.lines().flat_map(|line| {
            let ids = line.split('\t').next().unwrap_or_default();
            ids.split(' ').map(move |id| Self { id, line })
        })
    }
}

impl Default for Language {
    fn default() -> Self {
        Self::with_id("en-us").expect("the table has English")
    }
}

impl fmt::Display for Language {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (language, country) = self.id.split_once('-').unwrap_or_default();
        write!(formatter, "{language}-{}", country.to_ascii_uppercase())
    }
}
