//! Keywords that a message offers for unsubscribing, as in "Reply LEAVE to unsubscribe".
//!
//! A reply with such a keyword is a clear stop, which only the person can lift. So an offer counts
//! only if its purpose has a form in `purposes.txt`. "Reply CANCEL to cancel your visit" is none.
//! If the purpose goes on, as in "to opt out of the insurance", the reply is only a possible opt-out.
//!
//! A keyword is a clear stop only if it was offered in the message that the person answers: the one
//! that the reply quotes, or else the number's latest message to the person. If staff wrote that
//! message in the WhatsApp Business app, it is not searched. An offer in an earlier message gives
//! only a possible opt-out. The fixed text of a template can offer any word. Other messages can
//! offer only a word that is already known as a possible request to stop.

use std::sync::LazyLock;

use super::lexicon::{fits, without_apostrophes};
use super::{Phrases, demands, normalized, typed_text, typo, without_polite_words, words_of};
use crate::channel_template::ChannelTemplate;
use crate::fold::folded;
use crate::inbound::InboundMessage;
use crate::message::Payload;
use crate::suppression::{OptOutScope, Wish};

/// A keyword with fewer letters, such as "no" or "2", may as well answer any later message.
const DISTINCT_KEYWORD: usize = 4;

/// The forms of purposes, in the notation of [demands](super::demands). A full stop is the end of
/// the clause. Other forms need only begin it.
static PURPOSES: LazyLock<String> = LazyLock::new(|| folded(include_str!("purposes.txt")));

/// Verbs that ask for a reply.
static INSTRUCTIONS: LazyLock<String> = LazyLock::new(|| {
    folded(
        "reply|replying|respond|text|texting|send|type|write|answer|responde|responda|respondiendo|\
         contesta|escribe|escriba|envia|envie|manda|mande|digite|digita|escreva|repondez|envoyez|\
         tapez|ecrivez|antworte|antworten|sende|senden|schreibe|schreiben|rispondi|scrivi|invia|\
         balas|ketik|kirim|ответьте|отправьте|напишите|أرسل|اكتب|رد|ابعت",
    )
});

/// Words between such a verb and the keyword.
static LINKS: LazyLock<String> = LazyLock::new(|| {
    folded(
        "with|back|us|the|word|con|com|la|a|palabra|palavra|avec|par|le|mot|sie|mit|einfach|parola|\
         dengan|слово|كلمة|بكلمة|ب|رقم",
    )
});

/// Words that separate the choices of a menu.
static ALTERNATIVES: LazyLock<String> =
    LazyLock::new(|| folded("or|ou|oder|oppure|atau|veya|или|أو"));

/// Words that limit a purpose to marketing.
static OFFERS: LazyLock<String> = LazyLock::new(|| {
    folded(
        "offer*|promo*|marketing|ads|deals|newsletter*|ofert*|publici*|propaganda*|offres|werbung|\
         angebote|реклам*|العروض|عروض*|الإعلانات|الترويجية|التسويقية",
    )
});

/// Words that may follow a form, because they only name the messages or say when.
static ABOUT_MESSAGES: LazyLock<String> = LazyLock::new(|| {
    folded(
        ".|at|any|time|anytime|from|of|our|these|this|the|all|future|further|us|message*|msgs|texts|\
         sms|whatsapp|updates|notifications|alerts|mailing|list|please|de|da|do|a|as|nossa*|esta*|\
         essa*|estos|lista|mensage*|qualquer|momento|en|cualquier|nuestr*|mensajes|tout|moment|nos|\
         ces|jederzeit|dari|pesan|ini|kami|от|рассылки|من|هذه|الرسائل|في|أي|وقت",
    )
});

/// The keywords of one or several messages, by what they stop.
#[derive(Clone, Debug, Default)]
pub struct OfferedKeywords {
    all: Phrases,
    marketing: Phrases,
    /// These may end something else than the messages, such as a course or a waiting list.
    unsure: Phrases,
}

impl OfferedKeywords {
    pub fn of_templates<'a>(templates: impl IntoIterator<Item = &'a ChannelTemplate>) -> Self {
        let mut keywords = Self::default();
        for template in templates {
            for component in template.components().iter() {
                keywords.add(component.text());
            }
        }
        keywords
    }

    /// Reads a message that has its own text. That of a template is not in its payload.
    pub fn of_payload(payload: &Payload) -> Self {
        let footer = match payload {
            Payload::Raw(raw) => return Self::of_payload(&raw.known),
            Payload::Buttons(buttons) => buttons.footer.as_deref(),
            Payload::Link(link) => link.footer.as_deref(),
            Payload::List(list) => list.footer_text.as_deref(),
            _ => None,
        };
        let mut keywords = Self::default();
        keywords.add(payload.headline());
        keywords.add(footer.unwrap_or_default());
        keywords
    }

    /// Interprets a reply to the message that offers these keywords.
    pub fn read_answer(&self, reply: &InboundMessage) -> Option<Wish> {
        let reply = normalized(typed_text(reply)?)?;
        let is_in = |list: &Phrases| without_polite_words(&reply).any(|phrase| list.has(phrase));
        let is_mistyped = |list: &Phrases| typo::has_mistyped(list, &reply, typo::LONG_CHOSEN);
        if is_in(&self.marketing) {
            Some(Wish::Stop(OptOutScope::Marketing))
        } else if is_in(&self.all) {
            Some(Wish::Stop(OptOutScope::All))
        } else {
            let is_near = is_mistyped(&self.marketing) || is_mistyped(&self.all);
            (is_near || is_in(&self.unsure)).then_some(Wish::PossibleStop(None))
        }
    }

    /// Interprets a reply if the person has got other messages since the offer.
    pub fn read_late_answer(&self, reply: &InboundMessage) -> Option<Wish> {
        let letters = typed_text(reply)?
            .chars()
            .filter(|letter| letter.is_alphanumeric());
        let is_keyword = letters.count() >= DISTINCT_KEYWORD && self.read_answer(reply).is_some();
        is_keyword.then_some(Wish::PossibleStop(None))
    }

    fn add(&mut self, text: &str) {
        for sentence in text.split(['.', '!', '\n', ';', '|', '(', ')', '؛']) {
            let clauses = clauses_of(sentence);
            for (at, clause) in clauses.iter().enumerate() {
                // A clause between two keywords may belong to either.
                let before = at.checked_sub(1).filter(|before| {
                    clauses[..*before]
                        .last()
                        .is_none_or(|earlier| !is_bare_instruction(earlier))
                });
                let neighbours = [
                    before,
                    Some(at + 1).filter(|next| next + 1 == clauses.len()),
                ];
                let neighbours = neighbours.map(|at| clauses.get(at?).map(Vec::as_slice));
                self.add_offers(clause, neighbours);
            }
        }
    }

    /// The purpose of a keyword follows it, or begins its clause. If the clause has nothing but the
    /// instruction, the purpose is one of the `neighbours`, as in "To unsubscribe, reply LEAVE".
    fn add_offers(&mut self, clause: &[Word], neighbours: [Option<&[Word]>; 2]) {
        let mut runs = Vec::from_iter(clause.chunk_by(|one, other| one.role == other.role));
        runs.retain(|run| run[0].role != Role::Instruction);
        let is_keyword = |run: &&[Word]| run[0].role == Role::Keyword;
        for (at, run) in runs.iter().enumerate().filter(|(_, run)| is_keyword(run)) {
            let (before, after) = (runs.first().filter(|_| at == 1), runs.get(at + 1));
            let has_no_keyword =
                |other: &&[Word]| other.iter().all(|word| word.role != Role::Keyword);
            let others = neighbours.into_iter().flatten().filter(has_no_keyword);
            let mut purposes = [after, before]
                .into_iter()
                .flatten()
                .copied()
                .chain(others.filter(|_| is_bare_instruction(clause)));
            let keyword = joined(run);
            // "Stop2End" states its own purpose.
            let own = fits("stop2*|stopto*", &keyword.replace(' ', ""))
                .then_some(Wish::Stop(OptOutScope::All));
            let list = match purposes.find_map(wish_of_purpose).or(own) {
                Some(Wish::Stop(OptOutScope::All)) => &mut self.all,
                Some(Wish::Stop(OptOutScope::Marketing)) => &mut self.marketing,
                Some(_) => &mut self.unsure,
                None => continue,
            };
            if !list.has(&keyword) {
                list.0.push(keyword);
            }
        }
    }
}

struct Word {
    folded: String,
    role: Role,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// A verb such as "reply", or a word that links it to the keyword.
    Instruction,
    Keyword,
    Other,
}

fn clauses_of(sentence: &str) -> Vec<Vec<Word>> {
    // In a text that has only capitals, they mark nothing. Scripts such as Arabic have none.
    let capitals_mark =
        sentence.contains(|letter: char| letter.is_alphabetic() && !letter.is_uppercase());
    let sentence = without_apostrophes(&sentence.replace('’', "'"));
    let mut clauses = Vec::new();
    for part in sentence.split([',', '?', '،', '؟']) {
        let words = Vec::from_iter(words_of(part));
        let choices = words.split(|word| fits(&ALTERNATIVES, &folded(word)));
        let choices = choices.filter(|choice| !choice.is_empty());
        clauses.extend(choices.map(|choice| with_roles(choice, capitals_mark)));
    }
    clauses
}

/// A keyword follows an instruction, is written in capitals, or is the number of a choice.
fn with_roles(written: &[&str], capitals_mark: bool) -> Vec<Word> {
    let mut words: Vec<Word> = Vec::new();
    for word in written {
        let (folded, previous) = (folded(word), words.last().map(|word| word.role));
        let is_asked_for = previous == Some(Role::Instruction);
        let has_capitals = word.chars().skip(1).any(char::is_uppercase);
        let is_marked = capitals_mark && has_capitals && !fits("sms|whatsapp", &folded);
        let is_number = previous.is_none() && word.chars().all(char::is_numeric);
        let role = if is_marked || is_number {
            Role::Keyword
        } else if fits(&INSTRUCTIONS, &folded) || (is_asked_for && fits(&LINKS, &folded)) {
            Role::Instruction
        } else if is_asked_for || fits("stop2*", &folded) {
            Role::Keyword
        } else {
            Role::Other
        };
        words.push(Word { folded, role });
    }
    words
}

/// Whether a clause only asks for a keyword, as "reply LEAVE" does.
fn is_bare_instruction(clause: &[Word]) -> bool {
    let has = |role: Role| clause.iter().any(|word| word.role == role);
    has(Role::Instruction) && !has(Role::Other)
}

/// Returns what a reply with the keyword means, if the words say that the keyword unsubscribes.
fn wish_of_purpose(words: &[Word]) -> Option<Wish> {
    let purpose = format!("{} .", joined(words));
    let ends = purpose.match_indices(' ').map(|(at, _)| at);
    let is_form = |end: &usize| {
        PURPOSES
            .lines()
            .any(|form| demands::has_form(&purpose[..*end], form))
    };
    let longest = ends.chain([purpose.len()]).rfind(is_form)?;
    let mut rest = purpose[longest..].split_whitespace();
    Some(if words.iter().any(|word| fits(&OFFERS, &word.folded)) {
        Wish::Stop(OptOutScope::Marketing)
    } else if rest.all(|word| fits(&ABOUT_MESSAGES, word)) {
        Wish::Stop(OptOutScope::All)
    } else {
        Wish::PossibleStop(None)
    })
}

fn joined(words: &[Word]) -> String {
    Vec::from_iter(words.iter().map(|word| word.folded.as_str())).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(offer: &str, reply: &str) -> Option<Wish> {
        let reply = InboundMessage {
            text: Some(reply.into()),
            ..InboundMessage::default()
        };
        OfferedKeywords::of_payload(&Payload::Text(offer.into())).read_answer(&reply)
    }

    #[test]
    fn keyword_for_unsubscribing_is_a_clear_stop() {
        for (offer, reply) in [
            ("Sale today! Reply LEAVE to unsubscribe.", "leave please"),
            ("Reply YES to join or END to opt out", "End"),
            (
                "To stop receiving these messages, reply with \"out\".",
                "OUT",
            ),
            ("If you don't want to hear from us text NO MORE", "no more"),
            ("REPLY QUIT TO STOP", "quit"),
            ("Vote on Monday. Stop2End", "stop 2 end"),
            ("Responda *SAIR* para não receber mais mensagens.", "Sair"),
            ("Não quer mais receber? Digite: SAIR", "sair"),
            ("Escolha 1 para a fatura, 2 para sair da lista", "2"),
            ("Para darte de baja, envía SALIR", "Salir"),
            ("Responde BAJA si no deseas recibir más mensajes", "baja"),
            ("لإلغاء الاشتراك أرسل إلغاء", "الغاء"),
            ("Zum Abmelden antworten Sie mit ENDE", "Ende"),
            ("Reply OUT to be removed", "Out"),
            ("Reply END to unsubscribe from WhatsApp updates", "end"),
            (
                "Text END to unsubscribe from our messages at any time",
                "end",
            ),
            ("Abonelikten çıkmak için RET yazın", "ret"),
            ("SMS almamak için RET yazın", "ret"),
            ("अनसब्सक्राइब करने के लिए END भेजें", "end"),
            ("ان سبسکرائب کرنے کے لیے END لکھیں", "end"),
        ] {
            assert_eq!(
                read(offer, reply),
                Some(Wish::Stop(OptOutScope::All)),
                "{offer}"
            );
        }
        let offer = "Reply LEAVE to stop our offers";
        assert_eq!(
            read(offer, "leave"),
            Some(Wish::Stop(OptOutScope::Marketing))
        );
        assert_eq!(read(offer, "leav"), Some(Wish::PossibleStop(None)));
    }

    #[test]
    fn keyword_that_may_end_something_else_is_only_possible() {
        for (offer, reply) in [
            (
                "Responda 1 para confirmar ou 2 para sair da lista de espera",
                "2",
            ),
            ("Reply NO to opt out of the insurance", "No"),
            ("Reply CANCEL to unsubscribe from Premium", "Cancel"),
            (
                "Responda CANCELAR para cancelar sua inscrição no curso",
                "Cancelar",
            ),
            ("لإلغاء الاشتراك في الباقة أرسل إلغاء", "الغاء"),
        ] {
            assert_eq!(
                read(offer, reply),
                Some(Wish::PossibleStop(None)),
                "{offer}"
            );
        }
    }

    #[test]
    fn keyword_for_another_purpose_stops_nothing() {
        for (offer, reply) in [
            ("Reply CONFIRM or CANCEL.", "cancel"),
            ("Reply CANCEL to cancel your subscription", "cancel"),
            ("Reply CONFIRM or STOP to unsubscribe", "confirm"),
            ("Reply YES to confirm STOP to opt out", "yes"),
            ("To unsubscribe reply STOP, or reply HELP", "help"),
            ("To unsubscribe, reply STOP or reply HELP", "help"),
            ("To confirm, reply YES, to unsubscribe, reply STOP", "yes"),
            ("You can unsubscribe in the app. Reply YES", "yes"),
            ("Reply PAPER to stop receiving bills by post", "paper"),
            ("Reply END to stop the chat", "end"),
            ("Digite SAIR para sair do menu", "sair"),
            ("Randevuyu iptal etmek için IPTAL yazın", "iptal"),
            ("Digite SAIR para voltar ao início", "sair"),
            ("Reply LEAVE to unsubscribe", "I leave tomorrow"),
        ] {
            assert_eq!(read(offer, reply), None, "{offer}");
        }
    }
}
