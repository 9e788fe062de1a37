//! Countries and languages to choose from, with their names in the language of the page.

use super::field::Field;
use crate::texts::Language;
use crate::visit::Visit;

/// List, code, English and Arabic. `names.js` beside it writes it.
const NAMES: &str = include_str!("../../texts/names.tsv");

impl Field {
    pub(crate) fn countries(self, visit: &Visit) -> Self {
        self.sorted_names(visit, "country")
    }

    /// Those in which amounts and dates of workbooks can be written.
    pub(crate) fn languages(self, visit: &Visit) -> Self {
        self.sorted_names(visit, "list")
    }

    pub(crate) fn template_languages(self, visit: &Visit) -> Self {
        self.sorted_names(visit, "template")
    }

    fn sorted_names(self, visit: &Visit, list: &'static str) -> Self {
        let mut all = Vec::from_iter(names(visit.language, list));
        all.sort_by_cached_key(|(_, name)| name.replace(['أ', 'إ', 'آ'], "ا").replace('Å', "A"));
        all.into_iter()
            .fold(self, |field, (code, name)| field.option(code, name))
    }
}

impl Visit {
    /// Takes Meta's code of a template's language.
    pub(crate) fn language_name<'a>(&self, code: &'a str) -> &'a str {
        let found = names(self.language, "template").find(|known| known.0 == code);
        found.map_or(code, |(_, name)| name)
    }

    pub(crate) fn country_name<'a>(&self, code: &'a str) -> &'a str {
        let found = names(self.language, "country").find(|known| known.0 == code);
        found.map_or(code, |(_, name)| name)
    }
}

fn names(
    language: Language,
    list: &'static str,
) -> impl Iterator<Item = (&'static str, &'static str)> {
    NAMES.lines().filter_map(move |line| {
        let mut cells = line.strip_prefix(list)?.split('\t');
        cells
            .nth(1)
            .zip(cells.nth(usize::from(language == Language::Arabic)))
    })
}

#[cfg(test)]
mod tests {
    use zajil_contract::batches::{CreateBatch, NewBatch};
    use zajil_contract::route::BodyRoute;

    use super::*;

    #[test]
    fn api_knows_every_offered_country_and_language() {
        let languages = Vec::from_iter(names(Language::Arabic, "list"));
        let countries = Vec::from_iter(names(Language::English, "country"));
        assert!(countries.contains(&("SA", "Saudi Arabia")) && languages.len() > 100);

        for (country, language) in countries.iter().zip(languages.iter().cycle()) {
            let batch = NewBatch::fields()
                .country(country.0)
                .list_language(language.0);
            let (read, _) = CreateBatch::read_body(batch.into_json().as_bytes()).unwrap();
            assert_eq!(read.country.unwrap().to_string(), country.0);
            assert_eq!(read.list_language.unwrap().to_string(), language.0);
        }
    }
}
