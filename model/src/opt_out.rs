//! Stop and start words: replies that opt a person out of messages, or in again.
//!
//! A reply counts if it consists of one such phrase, and polite words around it, or is a sentence
//! that asks for the same. Punctuation is ignored, and so is all that [folding](crate::fold) removes.

use std::collections::BTreeMap;
use std::iter::successors;
use std::sync::LazyLock;

use unicode_normalization::char::is_combining_mark;

use crate::fold::folded;
use crate::inbound::InboundMessage;
use crate::problem::{self, Problem};
use crate::suppression::{OptOutScope, Wish};
use sentence::Verdict;

pub mod button;
pub mod confirmation;
mod demands;
mod lexicon;
mod phrases;
mod sentence;
#[cfg(test)]
mod tests;

/// Maximum length of a reply that can be certain: the longest phrase, a greeting and thanks.
const MAX_REPLY: usize = 96;

/// Maximum number of stop words that an account can add: enough for several words in each language
/// of a business.
pub const MAX_ADDED_WORDS: usize = 100;

/// How an account reads replies.
#[derive(Clone, Debug, Default)]
pub struct StopWords {
    added: Phrases,
    ambiguous: OptOutScope,
    /// What an undeclared button stops at most. A declaration may name less than its label.
    widest_button: OptOutScope,
    /// Whether a doubtful reply means nothing, instead of a possible opt-out.
    ignores_doubtful: bool,
    /// What taps on declared buttons mean, by the channel's ids of these replies.
    pub declared_taps: BTreeMap<Box<str>, Wish>,
}

impl StopWords {
    /// What a reply means at least, whatever its account has chosen.
    pub const NARROWEST: Self = Self {
        added: Phrases(Vec::new()),
        ambiguous: OptOutScope::Marketing,
        widest_button: OptOutScope::Marketing,
        ignores_doubtful: true,
        declared_taps: BTreeMap::new(),
    };

    /// `ambiguous` is what words such as "cancel" stop.
    pub fn new(added: &[String], ambiguous: OptOutScope) -> Self {
        let added = Phrases::of(added);
        Self {
            added,
            ambiguous,
            ..Self::default()
        }
    }

    /// Interprets a message as a stop word, a stop button or a start word.
    pub fn read_message(&self, message: &InboundMessage) -> Option<Wish> {
        match &*message.kind {
            // In a group, a stop word may be meant for anybody.
            _ if message.group.is_some() => return None,
            // These are no replies, though they may offer to stop.
            InboundMessage::POLL_VOTE | InboundMessage::POLL | InboundMessage::TEMPLATE => {
                return None;
            }
            InboundMessage::UNDECRYPTABLE => {
                return self.read_doubtful();
            }
            _ => {}
        }
        match (message.template_button(), &message.selected, &message.text) {
            (Some(label), ..) => match self.declared_taps.get(&message.channel_id) {
                Some(stop @ Wish::Stop(_)) => Some(*stop),
                unsure => self.read_button(label).map(Wish::Stop).or(unsure.copied()),
            },
            (None, None, Some(text)) => self.read_text(text),
            _ => None,
        }
    }

    fn read_text(&self, text: &str) -> Option<Wish> {
        self.read_phrase(text).or_else(|| self.read_sentence(text))
    }

    fn read_phrase(&self, text: &str) -> Option<Wish> {
        let (reply, known) = (normalized(text)?, &*BUILT_IN);
        if phrases::NOT_STOP.iter().any(|idiom| reply.contains(idiom)) && !self.added.has(&reply) {
            return None;
        }
        let stops = [&self.added, &known.stop];
        let is_stop = |phrase: &str| stops.iter().any(|list| list.has(phrase));
        let scope = without_polite_words(&reply).find_map(|phrase| {
            // People who are unsure of the language write two stop words.
            let mut halves = phrase.match_indices(' ').map(|(at, _)| phrase.split_at(at));
            if is_stop(phrase) || halves.any(|(one, other)| is_stop(one) && is_stop(other)) {
                Some(OptOutScope::All)
            } else if known.ambiguous.has(phrase) {
                Some(self.ambiguous)
            } else {
                known
                    .stop_marketing
                    .has(phrase)
                    .then_some(OptOutScope::Marketing)
            }
        });
        // A consent must be beyond doubt, so nothing may stand beside a start word.
        let start = || is_start(&reply, text).then_some(Wish::Start(OptOutScope::All));
        scope.map(Wish::Stop).or_else(start)
    }

    fn read_sentence(&self, text: &str) -> Option<Wish> {
        match sentence::read(text)? {
            Verdict::Plain(scope) if demands::is_demand(text) => Some(Wish::Stop(scope)),
            Verdict::Plain(_) | Verdict::Possible => self.read_doubtful(),
        }
    }

    fn read_doubtful(&self) -> Option<Wish> {
        (!self.ignores_doubtful).then_some(Wish::PossibleStop(None))
    }

    /// Interprets the label of a template button that is not declared.
    pub fn read_button(&self, label: &str) -> Option<OptOutScope> {
        let (reply, known) = (normalized(label)?, &*BUILT_IN);
        if known.stop_all_button.has(&reply) {
            return Some(self.widest_button);
        }
        let stops = [&self.added, &known.stop, &known.stop_marketing];
        let is_stop = |phrase| stops.iter().any(|list| list.has(phrase));
        let found = without_polite_words(&reply).any(is_stop)
            || matches!(sentence::read(label), Some(Verdict::Plain(_)));
        found.then_some(OptOutScope::Marketing)
    }
}

/// Checks the stop words that an account adds.
///
/// # Errors
/// A word is not usable. The error completes a sentence that begins with the name of the field.
pub fn check_words(words: &[String]) -> Result<(), Problem> {
    if words.len() > MAX_ADDED_WORDS {
        return Err(problem::too_many(MAX_ADDED_WORDS));
    }
    for word in words {
        match normalized(word).as_deref() {
            None => return Err(problem::word_too_long(MAX_REPLY)),
            Some("") => return Err(problem::word_without_letters()),
            Some(phrase) if BUILT_IN.start.has(phrase) => {
                return Err(problem::word_opts_in(word));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Phrases in their [`normalized`] form.
#[derive(Clone, Debug, Default)]
struct Phrases(Vec<String>);

impl Phrases {
    fn of(written: &[impl AsRef<str>]) -> Self {
        let all = written.iter().filter_map(|word| normalized(word.as_ref()));
        Self(all.filter(|phrase| !phrase.is_empty()).collect())
    }

    /// Ignores spaces, as in "un-subscribe" or "S.T.O.P".
    fn has(&self, phrase: &str) -> bool {
        fn joined(text: &str) -> impl Iterator<Item = u8> {
            text.bytes().filter(|byte| *byte != b' ')
        }
        self.0.iter().any(|known| joined(known).eq(joined(phrase)))
    }
}

struct BuiltIn {
    stop: Phrases,
    stop_all_button: Phrases,
    ambiguous: Phrases,
    stop_marketing: Phrases,
    start: Phrases,
    polite: Phrases,
}

static BUILT_IN: LazyLock<BuiltIn> = LazyLock::new(|| BuiltIn {
    stop: Phrases::of(phrases::STOP),
    stop_all_button: Phrases::of(phrases::STOP_ALL_BUTTON),
    ambiguous: Phrases::of(phrases::AMBIGUOUS),
    stop_marketing: Phrases::of(phrases::STOP_MARKETING),
    start: Phrases::of(phrases::START),
    polite: Phrases::of(phrases::POLITE),
});

fn is_start(phrase: &str, written: &str) -> bool {
    let is_written = |word: &&str| written.to_lowercase().contains(word);
    BUILT_IN.start.has(phrase) && !phrases::NOT_START.iter().any(is_written)
}

/// Returns a reply, and then what is left as each polite phrase at its ends is removed. The steps in
/// between count, because an account's own stop word may contain a polite one.
fn without_polite_words(reply: &str) -> impl Iterator<Item = &str> {
    fn shortest<'a>(strip: impl Fn(&str) -> Option<&'a str>) -> Option<&'a str> {
        let rests = BUILT_IN.polite.0.iter().filter_map(|polite| strip(polite));
        rests.min_by_key(|rest| rest.len())
    }
    let tails = successors(Some(reply), |&text| {
        shortest(|polite| text.strip_prefix(polite)?.strip_prefix(' '))
    });
    tails.flat_map(|tail| {
        successors(Some(tail), |&text| {
            shortest(|polite| text.strip_suffix(polite)?.strip_suffix(' '))
        })
    })
}

/// Returns the folded words of a text with single spaces between them. A word that is repeated counts
/// once. Returns `None` if the text is too long.
fn normalized(text: &str) -> Option<String> {
    if text.chars().nth(MAX_REPLY).is_some() {
        return None;
    }
    let text = folded(text);
    let mut words: Vec<_> = words_of(&text).collect();
    words.dedup();
    Some(words.join(" "))
}

fn words_of(text: &str) -> impl Iterator<Item = &str> {
    let parts =
        text.split(|character: char| !character.is_alphanumeric() && !is_combining_mark(character));
    parts.filter(|part| part.contains(char::is_alphanumeric))
}
