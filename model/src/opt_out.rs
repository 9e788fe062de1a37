//! Stop and start words: replies that opt a person out of messages, or in again.
//!
//! A reply counts only if it consists of nothing but one such word or phrase. So "please do not
//! stop" has no effect. Case, missing accents and surrounding punctuation are ignored.

use crate::inbound::InboundMessage;
use crate::invisible::is_invisible;
use crate::suppression::{OptOutScope, Wish};

/// Maximum length of a reply that is checked. The longest phrase is a third as long.
const MAX_REPLY: usize = 64;

/// Phrases that stop all messages, in Arabic, English, Spanish, Portuguese, French and Hindi.
const STOP: &[&str] = &[
    "إيقاف",
    "ايقاف",
    "أوقف",
    "اوقف",
    "توقف",
    "إلغاء",
    "الغاء",
    "إلغاء الاشتراك",
    "الغاء الاشتراك",
    "قف",
    "stop",
    "stop all",
    "stopall",
    "unsubscribe",
    "opt out",
    "optout",
    "opt-out",
    "quit",
    "end",
    "cancel",
    "remove me",
    "no more messages",
    "parar",
    "baja",
    "alto",
    "cancelar",
    "darse de baja",
    "darme de baja",
    "no más",
    "no mas",
    "sair",
    "pare",
    "cancelar inscrição",
    "cancelar inscricao",
    "descadastrar",
    "remover",
    "arrêt",
    "arret",
    "arrêter",
    "arreter",
    "arrêtez",
    "désabonner",
    "desabonner",
    "se désabonner",
    "se desabonner",
    "désinscrire",
    "desinscrire",
    "रोकें",
    "रोको",
    "बंद",
    "बंद करें",
    "बंद करो",
    "सदस्यता समाप्त करें",
    "band karo",
    "band karen",
];

/// Phrases that end an opt-out, in the same languages.
const START: &[&str] = &[
    "ابدأ",
    "ابدا",
    "بدء",
    "اشترك",
    "اشتراك",
    "start",
    "unstop",
    "subscribe",
    "opt in",
    "optin",
    "opt-in",
    "resume",
    "empezar",
    "alta",
    "suscribir",
    "reanudar",
    "começar",
    "comecar",
    "iniciar",
    "inscrever",
    "commencer",
    "démarrer",
    "demarrer",
    "abonner",
    "s'abonner",
    "शुरू",
    "शुरू करें",
    "शुरू करो",
    "चालू करें",
];

/// Labels of template buttons that stop marketing. "Cancel" is not among them: people press it to
/// cancel an appointment.
const STOP_BUTTONS: &[&str] = &[
    "stop",
    "stop all",
    "stop promotions",
    "stop offers",
    "stop marketing",
    "unsubscribe",
    "opt out",
    "opt-out",
    "إيقاف",
    "ايقاف",
    "إيقاف العروض",
    "ايقاف العروض",
    "إلغاء الاشتراك",
    "الغاء الاشتراك",
    "detener promociones",
    "darse de baja",
    "darme de baja",
    "parar promoções",
    "cancelar inscrição",
    "descadastrar",
    "arrêter les promotions",
    "se désabonner",
    "désinscrire",
    "रोकें",
    "सदस्यता समाप्त करें",
];

/// Maximum number of stop words that an account can add: enough for several words in each language
/// of a business.
pub const MAX_ADDED_WORDS: usize = 100;

/// Checks the stop words that an account adds.
///
/// # Errors
/// A word is not usable. The error completes a sentence that begins with the name of the field.
pub fn check_words(words: &[String]) -> Result<(), String> {
    if words.len() > MAX_ADDED_WORDS {
        return Err(format!("must not have more than {MAX_ADDED_WORDS} items."));
    }
    for word in words {
        match normalized(word).as_deref() {
            None => return Err(format!("has an item of more than {MAX_REPLY} characters.")),
            Some("") => return Err("has an item without letters or digits.".to_owned()),
            Some(reply) if START.contains(&reply) => {
                return Err(format!("has {word}, which ends an opt-out."));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Interprets a message as a stop word, a stop button or a start word. `words` are stop words that
/// the account added.
pub fn read_message(message: &InboundMessage, words: &[String]) -> Option<Wish> {
    match (message.template_button(), &message.selected, &message.text) {
        (Some(label), ..) => read_button(label, words),
        (None, None, Some(text)) => read_text(text, words),
        _ => None,
    }
}

/// Interprets the text of a message. `words` are stop words that the account added. Returns `None`
/// for ordinary messages.
fn read_text(text: &str, words: &[String]) -> Option<Wish> {
    let reply = normalized(text)?;
    if STOP.contains(&reply.as_str()) || is_added(&reply, words) {
        Some(Wish::Stop(OptOutScope::All))
    } else if START.contains(&reply.as_str()) {
        Some(Wish::Start(OptOutScope::All))
    } else {
        None
    }
}

/// Interprets the label of a template button that a person pressed. Such a button stops only
/// marketing messages.
fn read_button(label: &str, words: &[String]) -> Option<Wish> {
    let reply = normalized(label)?;
    let stops = STOP_BUTTONS.contains(&reply.as_str()) || is_added(&reply, words);
    stops.then_some(Wish::Stop(OptOutScope::Marketing))
}

fn is_added(reply: &str, words: &[String]) -> bool {
    words
        .iter()
        .any(|word| normalized(word).as_deref() == Some(reply))
}

/// Returns a text in lower case with single spaces, without invisible characters and without
/// punctuation at its ends. Returns `None` if the text is too long.
fn normalized(text: &str) -> Option<String> {
    if text.chars().nth(MAX_REPLY).is_some() {
        return None;
    }
    let is_mark = |c: char| is_invisible(c) || matches!(c, '\u{64b}'..='\u{652}' | 'ـ');
    let plain: String = text.chars().filter(|c| !is_mark(*c)).collect();
    let trimmed = plain.trim_matches(|c: char| !c.is_alphanumeric() && !is_vowel_sign(c));
    let words: Vec<&str> = trimmed.split_whitespace().collect();
    Some(words.join(" ").to_lowercase())
}

/// Returns whether `c` is a Devanagari vowel sign. Many Hindi words end in one, but
/// `char::is_alphanumeric` does not count them as letters.
const fn is_vowel_sign(c: char) -> bool {
    matches!(c, '\u{900}'..='\u{903}' | '\u{93a}'..='\u{94f}')
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Option<Wish> = Some(Wish::Stop(OptOutScope::All));

    #[test]
    fn stop_words_of_every_language_stop_all_messages() {
        for reply in [
            "STOP",
            " stop. ",
            "Stop!",
            "إيقاف",
            "\u{200f}ايقاف",
            "\u{61c}ايقاف",
            "أَوقِف",
            "Baja",
            "SAIR",
            "Arrêt",
            "arret",
            "रोकें",
            "बंद करो",
            "unsubscribe",
            "«stop»",
            "Stop\u{a0}all",
        ] {
            assert_eq!(read_text(reply, &[]), ALL, "{reply}");
        }
    }

    #[test]
    fn sentences_that_contain_a_stop_word_stop_nothing() {
        for reply in [
            "please don't stop",
            "stop by at 5",
            "bus stop",
            "",
            "👍",
            "لا توقف الطلب",
        ] {
            assert_eq!(read_text(reply, &[]), None, "{reply}");
        }
        assert_eq!(read_text(&"stop ".repeat(40), &[]), None);
    }

    #[test]
    fn start_words_end_an_opt_out() {
        for reply in ["START", "ابدأ", "começar", "शुरू करें"] {
            assert_eq!(
                read_text(reply, &[]),
                Some(Wish::Start(OptOutScope::All)),
                "{reply}"
            );
        }
    }

    #[test]
    fn accounts_add_words_and_remove_none() {
        let words = ["Basta".to_owned()];
        assert_eq!(read_text("basta!", &words), ALL);
        assert_eq!(read_text("stop", &words), ALL);
        assert_eq!(read_text("basta", &[]), None);
        assert_eq!(check_words(&words), Ok(()));
        for wrong in ["", "?", "Start", &"a".repeat(MAX_REPLY + 1)] {
            assert!(check_words(&[wrong.to_owned()]).is_err(), "{wrong}");
        }
    }

    #[test]
    fn stop_button_stops_marketing_only() {
        let marketing = Some(Wish::Stop(OptOutScope::Marketing));
        for label in ["Stop promotions", "STOP", "إيقاف العروض"] {
            assert_eq!(read_button(label, &[]), marketing, "{label}");
        }
        for other in ["Yes, please", "Cancel", "End"] {
            assert_eq!(read_button(other, &[]), None, "{other}");
        }
    }

    #[test]
    fn every_phrase_is_written_in_its_normal_form() {
        for phrase in STOP.iter().chain(START).chain(STOP_BUTTONS) {
            assert_eq!(normalized(phrase).as_deref(), Some(*phrase));
        }
        assert!(STOP.iter().all(|phrase| !START.contains(phrase)));
    }
}
