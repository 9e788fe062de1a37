//! The console's own words for the errors and warnings of the API, by their cause.

use zajil_contract::causes::{Cause, code, words};
use zajil_contract::time::{self, ApiTime};

use crate::texts::{Language, word};
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::visit::Visit;

#[cfg(test)]
mod tests;

/// The code of an error of the console itself, whose message is translated already.
pub(crate) const TRANSLATED: &str = "translated";

pub(crate) struct Told {
    /// The label of the field, for an error that does not stand at it. May be empty.
    pub(crate) subject: String,
    pub(crate) text: String,
    /// What has no translation, such as Meta's explanation. May be empty.
    pub(crate) quote: String,
}

impl Visit {
    /// Explains a cause. One without words, such as that of a newer node, is quoted in English.
    pub(crate) fn tell(&self, cause: &Cause) -> Told {
        let (text, quote) = match self.words_for(cause) {
            Some(text) => (Some(text), cause.values.get("quote")),
            None => (
                self.catalogue_words(code::OTHER, cause),
                Some(&cause.message),
            ),
        };
        Told {
            subject: self.subject(cause).unwrap_or_default(),
            text: text.unwrap_or_default(),
            quote: quote.cloned().unwrap_or_default(),
        }
    }

    /// Explains a cause in one line. One without words keeps its English sentence.
    pub(crate) fn say(&self, cause: &Cause) -> String {
        match (self.subject(cause), self.words_for(cause)) {
            (Some(subject), Some(text)) => format!("{subject}: {text}"),
            (_, text) => text.unwrap_or_else(|| cause.message.clone()),
        }
    }

    fn words_for(&self, cause: &Cause) -> Option<String> {
        match cause.code.as_str() {
            code::OTHER => None,
            TRANSLATED => Some(cause.message.clone()),
            code => self.catalogue_words(code, cause),
        }
    }

    fn catalogue_words(&self, code: &str, cause: &Cause) -> Option<String> {
        let Some([english, arabic]) = &words(code)?.texts else {
            // The code is also that of a state, such as a reason of failure.
            let (state, remedy) = (self.word("cause", code), self.word("remedy", code));
            return Some(format!("{state}. {remedy}"));
        };
        let text = match self.language {
            Language::English => english,
            Language::Arabic => arabic,
        };
        // These marks let each value keep its own direction of writing.
        let value = |name: &str| Some(format!("\u{2068}{}\u{2069}", self.value_of(cause, name)?));
        Some(text.fill(value))
    }

    fn value_of(&self, cause: &Cause, name: &str) -> Option<String> {
        let value = cause.values.get(name)?;
        let is_count = matches!(name, "rows" | "count" | "total" | "min" | "max");
        Some(match (time::parse(value), value.parse::<u64>()) {
            (_, Ok(count)) if is_count => count.grouped(),
            // Joins only day and month: joined numbers would swap places in Arabic.
            (Some(at), _) => self.time(&ApiTime(at)).replacen(' ', "\u{a0}", 1),
            _ if value.starts_with('`') => cause.names(name).join(self.translate(", ")),
            _ if name == "country" => self.country_name(value).to_owned(),
            _ => value.clone(),
        })
    }

    fn subject(&self, cause: &Cause) -> Option<String> {
        let path = cause.field.or_empty();
        match path
            .split_once("parameters.")
            .or_else(|| path.split_once("variables."))
        {
            Some((_, "header")) => Some(self.word("field", "header").to_owned()),
            Some((_, name)) => Some(format!("\u{2068}{{{{{name}}}}}\u{2069}")),
            None => {
                let name = path
                    .rsplit('.')
                    .find(|name| word("field", name).is_some())?;
                Some(self.word("field", name).to_owned())
            }
        }
    }
}
