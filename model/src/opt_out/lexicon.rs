//! The roles that words have in a request to stop, for each language.
//!
//! A line of a file in `lexicon/` is `roles: phrase, phrase`. In a phrase, `a|b` is either word, and
//! `a*` is any word that begins so. A full stop is the end of a clause. The longest phrase wins, so
//! `bus stop` hides `stop`. Of two equal phrases, the later one wins.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::fold::folded;

/// A set of roles. An unknown word has none.
pub(super) type Roles = u32;

/// A whole request, such as "unsubscribe".
pub(super) const QUIT: Roles = 1;
pub(super) const STOP: Roles = 1 << 1;
pub(super) const REMOVE: Roles = 1 << 2;
pub(super) const NOT: Roles = 1 << 3;
/// Only forms that can be a demand: "you sent no message" is a complaint.
pub(super) const SEND: Roles = 1 << 4;
pub(super) const WANT: Roles = 1 << 5;
pub(super) const RECEIVE: Roles = 1 << 6;
pub(super) const MESSAGES: Roles = 1 << 7;
pub(super) const OFFERS: Roles = 1 << 8;
/// The sender's list, or the person's entry in it.
pub(super) const LIST: Roles = 1 << 9;
pub(super) const MORE: Roles = 1 << 10;
/// A sign that messages are unwelcome, such as "wrong number".
pub(super) const HINT: Roles = 1 << 11;
/// Shows that the words around it are about something else, such as an order.
pub(super) const OTHER: Roles = 1 << 12;
/// Changes no meaning.
const FILLER: Roles = 1 << 13;
/// Ends a clause.
pub(super) const BREAK: Roles = 1 << 14;
/// A [`HINT`] only in a reply that names the messages, such as "every day" or "lawyer".
pub(super) const GRIPE: Roles = 1 << 15;
/// A weaker [`OTHER`], such as "today": it does not hide a request that names the messages.
pub(super) const ASIDE: Roles = 1 << 16;
/// Marks a wide stem or a word with further meanings. A reply that has one is never certain.
/// A word with no other role is skipped like a filler.
pub(super) const LOOSE: Roles = 1 << 17;

/// Stands for punctuation among the words of a text.
pub(super) const PUNCTUATION: &str = ".";

/// The names of the roles in the files, from the lowest bit.
const NAMES: &str = "quit stop remove not send want receive messages offers list more hint other \
                     filler break gripe aside loose";

/// Words that people use in every language.
const SHARED: &str = include_str!("lexicon/any.txt");

/// Urdu in Latin letters is in the file of Hindi.
const LANGUAGES: [&str; 12] = [
    include_str!("lexicon/ar.txt"),
    include_str!("lexicon/de.txt"),
    include_str!("lexicon/en.txt"),
    include_str!("lexicon/es.txt"),
    include_str!("lexicon/fr.txt"),
    include_str!("lexicon/hi.txt"),
    include_str!("lexicon/id.txt"),
    include_str!("lexicon/it.txt"),
    include_str!("lexicon/pt.txt"),
    include_str!("lexicon/ru.txt"),
    include_str!("lexicon/tr.txt"),
    include_str!("lexicon/ur.txt"),
];

/// Arabic joins "and", "the" and prepositions to the next word.
const PREFIXES: [&str; 7] = ["و", "ال", "وال", "بال", "هال", "لل", "ب"];

/// Returns the roles in a text, without fillers: once for each of the languages that know most of
/// its words. A word can mean "not" in one language and "what" in another.
pub(super) fn readings(words: &[&str]) -> Vec<Vec<Roles>> {
    let starts = (0..words.len()).map(|at| LEXICON.phrases_at(&words[at..]));
    let starts: Vec<_> = starts.collect();
    let all = Vec::from_iter((0..LANGUAGES.len()).map(|language| read(&starts, language)));
    let unknown = |roles: &Vec<Roles>| roles.iter().filter(|roles| **roles == 0).count();
    let fewest = all.iter().map(unknown).min();
    Vec::from_iter(
        all.into_iter()
            .filter(|roles| Some(unknown(roles)) == fewest),
    )
}

/// `starts` has the phrases that begin at each word.
fn read(starts: &[Vec<&Phrase>], language: usize) -> Vec<Roles> {
    let (mut roles, mut at) = (Vec::new(), 0);
    while let Some(phrases) = starts.get(at) {
        let own = phrases
            .iter()
            .filter(|phrase| phrase.language.is_none_or(|own| own == language));
        // Of equals, this takes the last, whose first word fits best.
        let longest = own.max_by_key(|phrase| phrase.rest.len());
        roles.push(longest.map_or(0, |phrase| phrase.roles));
        at += 1 + longest.map_or(0, |phrase| phrase.rest.len());
    }
    roles.retain(|roles| *roles != FILLER);
    roles
}

/// Phrases by their first word.
#[derive(Default)]
struct Lexicon {
    words: BTreeMap<String, Vec<Phrase>>,
    stems: BTreeMap<String, Vec<Phrase>>,
}

struct Phrase {
    language: Option<usize>,
    roles: Roles,
    /// The words after the first, each with its alternatives.
    rest: Vec<String>,
}

static LEXICON: LazyLock<Lexicon> = LazyLock::new(|| {
    let mut lexicon = Lexicon::default();
    lexicon.add(None, BREAK, PUNCTUATION);
    let files = (0..).map(Some).zip(LANGUAGES);
    for (language, file) in [(None, SHARED)].into_iter().chain(files) {
        for line in file.lines().map(folded) {
            let (names, phrases) = line.split_once(": ").expect("a line begins with its roles");
            let bit = |name| NAMES.split(' ').position(|known| known == name);
            let roles = names
                .split(' ')
                .map(|name| 1 << bit(name).expect("the role exists"))
                .sum();
            phrases
                .split(", ")
                .for_each(|phrase| lexicon.add(language, roles, phrase));
        }
    }
    lexicon
});

impl Lexicon {
    fn add(&mut self, language: Option<usize>, roles: Roles, phrase: &str) {
        let phrase = without_apostrophes(phrase);
        let (firsts, rest) = phrase.split_once(' ').unwrap_or((&phrase, ""));
        for first in firsts.split('|') {
            let entry = match first.strip_suffix('*') {
                Some(stem) => self.stems.entry(stem.to_owned()),
                None => self.words.entry(first.to_owned()),
            };
            let rest = rest.split_whitespace().map(str::to_owned).collect();
            entry.or_default().push(Phrase {
                language,
                roles,
                rest,
            });
        }
    }

    /// Returns the phrases with which `words` begin. Whole words come after stems.
    fn phrases_at(&self, words: &[&str]) -> Vec<&Phrase> {
        let bare = PREFIXES
            .iter()
            .filter_map(|prefix| words[0].strip_prefix(prefix));
        let candidates = bare.chain([words[0]]).flat_map(|word| {
            let stems = (1..=word.len()).filter_map(move |end| self.stems.get(word.get(..end)?));
            stems.chain(self.words.get(word)).flatten()
        });
        let fits = |(choices, word): (&String, &&str)| fits(choices, word);
        let follows = |phrase: &&Phrase| {
            phrase.rest.len() < words.len() && phrase.rest.iter().zip(&words[1..]).all(fits)
        };
        candidates.filter(follows).collect()
    }
}

/// Whether a word is one of `a|b*`.
pub(super) fn fits(choices: &str, word: &str) -> bool {
    choices
        .split('|')
        .any(|choice| match choice.strip_suffix('*') {
            Some(stem) => word.starts_with(stem),
            None => choice == word,
        })
}

/// "Don't" is one word, and "m'envoyer" is two.
pub(super) fn without_apostrophes(text: &str) -> String {
    text.replace("n't", "nt").replace('\'', " ")
}
