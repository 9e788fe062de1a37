//! Errors, warnings and advice as data: a code, a field and values.
//!
//! A [`Problem`] is created where it arises, and becomes words only at the edge: the API prints its
//! English sentence, and the console looks up its own [`words`] by the code. Both come from the
//! catalogue, the files in `problem/catalogue`. The build script turns each sentence of the
//! catalogue into a function of this module.
//!
//! ```
//! use zajil_model::problem::{self, code};
//!
//! let problem = problem::too_long(255).in_field("name");
//! assert_eq!(problem.code(), code::TOO_LONG);
//! assert_eq!((problem.field(), problem.value("max")), (Some("name"), Some("255")));
//! ```

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

mod catalogue;
mod earlier;
mod error_code;
mod stored;
#[cfg(test)]
mod tests;

use catalogue::Entry;
pub use catalogue::*;
pub use error_code::ErrorCode;

/// Stands for the name of an instance in the commands that advice suggests, such as
/// `zajil number check NAME`. Whoever knows the instance may put its name there.
pub const INSTANCE_PLACEHOLDER: &str = "NAME";

/// An error, a warning or a piece of advice. `Display` writes its English sentence.
///
/// A problem without values or a field needs no allocation, so `ok_or(problem::required())` costs
/// nothing if the value is present.
#[derive(Clone, derive_more::Debug, Serialize, Deserialize)]
#[serde(from = "stored::Stored", into = "stored::Stored")]
#[debug("{} at {}: {self}", self.code(), self.field().unwrap_or("-"))]
pub struct Problem(Content);

/// What a sentence alone does not tell a program.
///
/// Some stored rows have a problem as a plain sentence, with this beside it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemCode {
    pub code: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, String>,
}

#[derive(Clone)]
enum Content {
    Plain(&'static Entry),
    Detailed(Box<Details>),
}

#[derive(Clone)]
struct Details {
    field: Option<String>,
    values: Vec<(Cow<'static, str>, String)>,
    wording: Wording,
}

#[derive(Clone)]
enum Wording {
    Entry(&'static Entry),
    /// A sentence around another problem, such as "The name field …". It has the code of that
    /// problem.
    Frame(&'static Entry, Problem),
    /// A finished sentence, usually from the store or from another node. This node need not know
    /// its code.
    Written {
        sentence: String,
        code: String,
        error_code: ErrorCode,
    },
}

impl Problem {
    /// Restores a problem that was stored as a sentence. If no code was stored beside the sentence,
    /// the code is recognised by its words.
    pub fn received(sentence: impl Into<String>, code: Option<ProblemCode>) -> Self {
        let sentence = sentence.into();
        let code = code.unwrap_or_else(|| earlier::recognise(&sentence));
        Self::written(sentence, code, ErrorCode::Validation)
    }

    /// The released code, such as `too_long`. Several sentences can share one.
    pub fn code(&self) -> &str {
        match &self.innermost().0 {
            Content::Plain(entry) => entry.code,
            Content::Detailed(details) => match &details.wording {
                Wording::Entry(entry) | Wording::Frame(entry, _) => entry.code,
                Wording::Written { code, .. } => code,
            },
        }
    }

    /// The `error_code` of a response that is refused with this problem.
    pub fn error_code(&self) -> ErrorCode {
        match &self.innermost().0 {
            Content::Plain(entry) => entry.error_code,
            Content::Detailed(details) => match &details.wording {
                Wording::Entry(entry) | Wording::Frame(entry, _) => entry.error_code,
                Wording::Written { error_code, .. } => *error_code,
            },
        }
    }

    /// The path of the field that has the problem, such as `messages.3.recipient`.
    pub fn field(&self) -> Option<&str> {
        let details = self.details()?;
        details.field.as_deref().or_else(|| self.framed()?.field())
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        self.innermost().details()?.value(name)
    }

    /// Returns the code and the values, to be stored beside the sentence.
    pub fn to_code(&self) -> ProblemCode {
        let details = self.innermost().details();
        let values = details.into_iter().flat_map(|details| &details.values);
        ProblemCode {
            code: self.code().to_owned(),
            values: values
                .map(|(name, value)| (name.to_string(), value.clone()))
                .collect(),
        }
    }

    /// Sets the field of a problem whose sentence is complete.
    #[must_use]
    pub fn at(self, path: impl Display) -> Self {
        let mut details = match self.0 {
            Content::Plain(entry) => Details::new(Wording::Entry(entry), Vec::new()),
            Content::Detailed(details) => details,
        };
        details.field = Some(path.to_string());
        Self(Content::Detailed(details))
    }

    /// Sets the field of a rule such as "is required.", and makes it a sentence: "The client ref
    /// field is required." A path with dots is written as it is.
    #[must_use]
    pub fn in_field(self, path: impl Display) -> Self {
        let path = path.to_string();
        if path.contains('.') {
            return self.in_raw_field(path);
        }
        the_field(path.replace('_', " "), self).at(path)
    }

    /// Like [`Self::in_field`], but the name keeps its underscores: "The client_ref field …".
    #[must_use]
    pub fn in_raw_field(self, path: impl Display) -> Self {
        the_field(&path, self).at(path)
    }

    /// Makes a phrase stand alone, with a capital letter and a full stop.
    #[must_use]
    pub fn into_sentence(self) -> Self {
        let phrase = self.to_string();
        let mut letters = phrase.trim_end_matches('.').chars();
        let capital = String::from_iter(letters.next().into_iter().flat_map(char::to_uppercase));
        let sentence = format!("{capital}{}.", letters.as_str());
        self.rewritten(sentence, self.to_code(), self.error_code())
    }

    /// Puts the name of an instance into the commands that a piece of advice suggests.
    #[must_use]
    pub fn for_instance(self, name: &str) -> Self {
        let sentence = self.to_string().replace(INSTANCE_PLACEHOLDER, name);
        self.rewritten(sentence, self.to_code(), self.error_code())
    }

    fn filled(entry: &'static Entry, values: &[&dyn Display], inner: Option<Self>) -> Self {
        let values = entry.value_names.iter().zip(values);
        let values = values.map(|(name, value)| ((*name).into(), value.to_string()));
        let wording = inner.map_or(Wording::Entry(entry), |inner| Wording::Frame(entry, inner));
        Self(Content::Detailed(Details::new(wording, values.collect())))
    }

    fn written(sentence: String, code: ProblemCode, error_code: ErrorCode) -> Self {
        let ProblemCode { code, values } = code;
        let values = values.into_iter().map(|(name, value)| (name.into(), value));
        let wording = Wording::Written {
            sentence,
            code,
            error_code,
        };
        Self(Content::Detailed(Details::new(wording, values.collect())))
    }

    fn rewritten(&self, sentence: String, code: ProblemCode, error_code: ErrorCode) -> Self {
        let written = Self::written(sentence, code, error_code);
        self.field().into_iter().fold(written, Self::at)
    }

    fn details(&self) -> Option<&Details> {
        match &self.0 {
            Content::Plain(_) => None,
            Content::Detailed(details) => Some(details),
        }
    }

    /// Returns the problem inside, if this one is a frame.
    fn framed(&self) -> Option<&Self> {
        match &self.details()?.wording {
            Wording::Frame(_, inner) => Some(inner),
            Wording::Entry(_) | Wording::Written { .. } => None,
        }
    }

    fn innermost(&self) -> &Self {
        self.framed().map_or(self, Self::innermost)
    }
}

impl Details {
    fn new(wording: Wording, values: Vec<(Cow<'static, str>, String)>) -> Box<Self> {
        Box::new(Self {
            field: None,
            values,
            wording,
        })
    }

    fn value(&self, name: &str) -> Option<&str> {
        let (_, value) = self.values.iter().find(|(own, _)| own == name)?;
        Some(value)
    }
}

impl Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let details = match &self.0 {
            Content::Plain(entry) => return f.write_str(&entry.sentence.fill(|_| None)),
            Content::Detailed(details) => details,
        };
        match &details.wording {
            Wording::Written { sentence, .. } => f.write_str(sentence),
            Wording::Entry(entry) | Wording::Frame(entry, _) => {
                // The only name that is not among the values is that of the framed problem.
                let value = |name: &str| match details.value(name) {
                    Some(value) => Some(value.to_owned()),
                    None => self.framed().map(Self::to_string),
                };
                f.write_str(&entry.sentence.fill(value))
            }
        }
    }
}

/// A problem that was stored or sent is equal to its original.
impl PartialEq for Problem {
    fn eq(&self, other: &Self) -> bool {
        self.field() == other.field()
            && self.to_code() == other.to_code()
            && self.to_string() == other.to_string()
    }
}

impl Eq for Problem {}

impl std::error::Error for Problem {}
