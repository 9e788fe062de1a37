//! Column names that are recognized: those for phone numbers, calling codes and instructions.

mod calling_codes;
mod phones;

pub use calling_codes::CallingCodeName;
use phones::PHONE_NAMES;

/// Members that other send requests accept, but rows do not. They are refused, because a message
/// without them would differ from what the sender expects.
pub(crate) const UNSUPPORTED: [&str; 5] = [
    "quoted",
    "delay",
    "mentioned",
    "mentions_everyone",
    "link_preview",
];

/// Names that clients use for the time at which a message should be sent.
const TIMES_OF_SENDING: [&str; 17] = [
    "send_at",
    "send_time",
    "send_date",
    "send_on",
    "start_at",
    "deliver_at",
    "scheduled_at",
    "schedule_at",
    "scheduled_for",
    "scheduled_time",
    "schedule_time",
    "scheduled",
    "schedule",
    "publish_at",
    "وقت الإرسال",
    "موعد الإرسال",
    "تاريخ الإرسال",
];

/// Returns whether the name of a member or column probably means the send time. Callers must not
/// ignore such a member, because the message would then be sent immediately.
pub fn is_time_of_sending(name: &str) -> bool {
    TIMES_OF_SENDING.iter().any(|other| are_same(other, name))
}

/// Returns whether a column seems to say when or how its row is sent.
pub(crate) fn is_instruction(name: &str) -> bool {
    is_time_of_sending(name) || UNSUPPORTED.iter().any(|other| are_same(other, name))
}

/// Returns whether a column with this name probably has phone numbers.
pub(crate) fn is_phone_name(name: &str) -> bool {
    PHONE_NAMES.iter().any(|other| are_same(other, name))
}

/// Returns whether two names differ only in details, such as `Phone_Number` and `phone number`, or
/// `الهاتف` with and without vowel signs.
pub(crate) fn are_same(name: &str, other: &str) -> bool {
    letters(name).eq(letters(other))
}

fn letters(name: &str) -> impl Iterator<Item = char> {
    let letters = name.chars().filter(|it| !is_accent(*it));
    let letters = letters.flat_map(char::to_lowercase).map(plain_letter);
    letters.filter(|it| it.is_alphanumeric())
}

/// Returns whether a character is a combining accent, an Arabic vowel sign or the Arabic extender.
const fn is_accent(character: char) -> bool {
    matches!(character, '\u{300}'..='\u{36F}' | '\u{640}' | '\u{64B}'..='\u{652}')
}

/// Replaces variants of a letter by one of them.
const fn plain_letter(letter: char) -> char {
    match letter {
        'á' | 'à' | 'ã' | 'â' | 'ă' => 'a',
        'é' | 'è' | 'ê' => 'e',
        'í' | 'ı' => 'i',
        'ó' | 'ô' | 'õ' => 'o',
        'ú' | 'ü' => 'u',
        'أ' | 'إ' | 'آ' => 'ا',
        'ة' => 'ه',
        'ى' | 'ي' => 'ی',
        'ك' => 'ک',
        other => other,
    }
}
