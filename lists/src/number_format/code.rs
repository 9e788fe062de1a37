//! Parser for the codes of number formats (ECMA-376, part 1, 18.8.31).

use std::cmp::Ordering;

use super::calendar::Calendar;
use super::language::Language;
use super::locale::Locale;

/// The part of a code between two semicolons.
#[derive(Debug)]
pub(super) struct Section {
    pub(super) tokens: Vec<Token>,
    pub(super) condition: Option<Condition>,
    pub(super) locale: Locale,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Token {
    Literal(char),
    /// `0`, `#` or `?`.
    Digit(char),
    /// `.`, `,`, `%` or `/`, which have a meaning only in numbers.
    Symbol(char),
    /// `E+` or `E-`, with that sign.
    Exponent(char),
    General,
    /// `@`.
    Text,
    /// A letter of a date or time in lower case, and how often it is repeated.
    Date(char, u8),
    /// A unit of a duration, such as `[hh]`.
    Elapsed(char, u8),
    /// `AM/PM`.
    HalfDay,
    /// `A/P`.
    HalfDayLetter,
}

/// A condition such as `[>=1000]`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Condition {
    pub(super) accepts: fn(Ordering) -> bool,
    pub(super) bound: f64,
}

const WORDS: [(&str, Token); 5] = [
    ("general", Token::General),
    ("am/pm", Token::HalfDay),
    ("a/p", Token::HalfDayLetter),
    ("e+", Token::Exponent('+')),
    ("e-", Token::Exponent('-')),
];

const COLOURS: [&str; 9] = [
    "black", "blue", "cyan", "green", "magenta", "red", "white", "yellow", "color",
];

pub(super) fn sections(mut code: &str, language: Language) -> Option<Vec<Section>> {
    let empty = || Section {
        tokens: Vec::new(),
        condition: None,
        locale: Locale::of(language),
    };
    let mut sections = vec![empty()];
    while !code.is_empty() {
        if let Some(rest) = code.strip_prefix(';') {
            sections.push(empty());
            code = rest;
        } else {
            code = sections.last_mut()?.read(code)?;
        }
    }
    Some(sections)
}

impl Token {
    /// Returns the character of a token that can stand for itself.
    pub(super) const fn character(self) -> Option<char> {
        match self {
            Self::Literal(it) | Self::Symbol(it) | Self::Digit(it) => Some(it),
            _ => None,
        }
    }

    pub(super) const fn is_digit(&self) -> bool {
        matches!(self, Self::Digit(_))
    }
}

impl Condition {
    pub(super) fn holds(self, value: f64) -> bool {
        value.partial_cmp(&self.bound).is_some_and(self.accepts)
    }

    fn parse(text: &str) -> Option<Self> {
        let bound = text.trim_start_matches(['<', '>', '=']);
        let accepts = match text.strip_suffix(bound)? {
            "<" => Ordering::is_lt,
            "<=" => Ordering::is_le,
            "=" => Ordering::is_eq,
            "<>" => Ordering::is_ne,
            ">=" => Ordering::is_ge,
            ">" => Ordering::is_gt,
            _ => return None,
        };
        let bound = bound.trim().parse().ok()?;
        Some(Self { accepts, bound })
    }
}

impl Section {
    pub(super) fn is_date(&self) -> bool {
        let is_date = |token: &Token| matches!(token, Token::Date(..) | Token::Elapsed(..));
        self.tokens.iter().any(is_date)
    }

    /// Reads the first element of a code, and returns the rest.
    fn read<'c>(&mut self, code: &'c str) -> Option<&'c str> {
        for (word, token) in WORDS {
            if let Some((start, rest)) = code.split_at_checked(word.len())
                && start.eq_ignore_ascii_case(word)
            {
                self.tokens.push(token);
                return Some(rest);
            }
        }
        let mut rest = code.chars();
        let first = rest.next()?;
        let token = match first.to_ascii_lowercase() {
            '"' => {
                let (text, rest) = rest.as_str().split_once('"')?;
                self.tokens.extend(text.chars().map(Token::Literal));
                return Some(rest);
            }
            '[' => {
                let (text, rest) = rest.as_str().split_once(']')?;
                return self.read_brackets(text).map(|()| rest);
            }
            // Fills the width of the column.
            '*' => return rest.next().map(|_| rest.as_str()),
            'b' if rest.as_str().starts_with(['1', '2']) => {
                if rest.next() == Some('2') && self.locale.calendar != Calendar::UmmAlQura {
                    self.locale.calendar = Calendar::Unknown;
                }
                return Some(rest.as_str());
            }
            'a' if !code.to_ascii_lowercase().starts_with("aaa") => Token::Literal(first),
            letter @ ('y' | 'm' | 'd' | 'h' | 's' | 'b' | 'e' | 'g' | 'a') => {
                let rest = code.trim_start_matches([letter, letter.to_ascii_uppercase()]);
                let count = u8::try_from(code.len() - rest.len()).ok()?;
                self.tokens.push(Token::Date(letter, count));
                return Some(rest);
            }
            '\\' => Token::Literal(rest.next()?),
            '_' => rest.next().map(|_| Token::Literal(' '))?,
            '0' | '#' | '?' => Token::Digit(first),
            '.' | ',' | '%' | '/' => Token::Symbol(first),
            '@' => Token::Text,
            _ => Token::Literal(first),
        };
        self.tokens.push(token);
        Some(rest.as_str())
    }

    fn read_brackets(&mut self, text: &str) -> Option<()> {
        let lower = text.to_ascii_lowercase();
        match lower.chars().next()? {
            '$' => match text[1..].split_once('-').unwrap_or((&text[1..], "")) {
                ("", locale) => self.locale = self.locale.with(&locale.to_ascii_lowercase())?,
                (currency, locale) => {
                    self.tokens.extend(currency.chars().map(Token::Literal));
                    self.locale.set_currency(&locale.to_ascii_lowercase());
                }
            },
            unit @ ('h' | 'm' | 's') if lower.chars().all(|it| it == unit) => {
                self.tokens
                    .push(Token::Elapsed(unit, u8::try_from(text.len()).ok()?));
            }
            _ if COLOURS.iter().any(|colour| lower.starts_with(colour)) => {}
            _ => self.condition = Some(Condition::parse(text)?),
        }
        Some(())
    }
}
