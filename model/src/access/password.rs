//! Lengths of passwords, and the passwords that a guesser tries first.
//!
//! Logins are limited, so a guesser gets few tries. A few patterns cover these; this is no measure
//! of strength.

/// Minimum length of a password, in characters.
pub const MIN_PASSWORD: usize = 8;

/// Maximum length of a password, in characters, because hashing reads all of it.
pub const MAX_PASSWORD: usize = 1_024;

/// Words, and runs of the alphabet and of keyboards. Each part of one counts, also backwards.
const COMMON: &str = include_str!("common_passwords.txt");

/// Up to so many digits and signs are a date or a phone number.
const MAX_NUMBER: usize = 13;

/// Up to so many digits and signs around a word add nothing, as in `@123456`.
const MAX_DECORATION: usize = 7;

/// Whether a password is a number, a repetition, or a common word or a part of the user's email
/// address with little around it.
pub fn is_easy_to_guess(password: &str, email: &str) -> bool {
    let password = password.to_lowercase().replace(char::is_whitespace, "");
    let characters = Vec::from_iter(password.chars());
    let repeats = |length: &usize| characters.starts_with(&characters[*length..]);
    let length = (1..=characters.len() / 2).find(repeats);
    let length = length.unwrap_or(characters.len());
    let once = String::from_iter(&characters[..length]);
    let word = once.trim_matches(|sign: char| !sign.is_alphabetic());
    let known = spelled(&format!("{COMMON} {}", email.to_lowercase()));
    let is_known = |text: &str| {
        let text = spelled(text);
        known.contains(&text) || known.contains(&String::from_iter(text.chars().rev()))
    };
    let has_little_around =
        length - word.chars().count() <= MAX_DECORATION || is_known(&once.replace(word, ""));
    length < MIN_PASSWORD
        || (word.is_empty() && length <= MAX_NUMBER)
        || (is_known(word) && has_little_around)
}

/// Replaces the signs that people write for letters, as in `p@ssw0rd`.
fn spelled(text: &str) -> String {
    let letter = |sign| match sign {
        '@' | '4' => 'a',
        '3' => 'e',
        '1' | '!' | 'l' => 'i',
        '0' => 'o',
        '$' | '5' => 's',
        other => other,
    };
    text.chars().map(letter).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMAIL: &str = "Nadia.K@bakery.example";

    #[test]
    fn first_guesses_are_recognised() {
        let guesses = "password|12345678|        |nadia.k@bakery.example|Bakery2026!|P@ssw0rd1|\
            passwordpassword|Qwerty123456789|1q2w3e4r|poiuytrewq|aaaaaaaaa|xk7xk7xk7|Aa123456|\
            +966501234567|١٢٣٤٥٦٧٨|كلمة المرور|I love you|Admin@123|Zajil2027|123456789012345";
        for password in guesses.split('|') {
            assert!(is_easy_to_guess(password, EMAIL), "{password}");
        }
    }

    #[test]
    fn phrases_and_random_passwords_pass() {
        let good = "a long password|purple ladder|kT9vq2Lx|nadia bakes on fridays|\
            8305719264058831|admin-7305-9126-4418|حمامة فوق السطح";
        for password in good.split('|') {
            assert!(!is_easy_to_guess(password, EMAIL), "{password}");
        }
    }
}
