//! Shows amounts, percentages, fractions and numbers with an exponent.

use super::code::{Section, Token};
use super::locale::Locale;
use super::writer::Writer;

/// Decimals behind the first digit: spreadsheets work with 15 digits.
const PRECISION: usize = 14;

/// Maximum number of digits in a denominator, as in the formats that Excel offers. Each cell tries
/// all denominators.
const MAX_DENOMINATOR_DIGITS: usize = 3;

const POINT: Token = Token::Symbol('.');
const COMMA: Token = Token::Symbol(',');

/// Formats a number with the 15 digits that Excel shows: 0.3 instead of 0.30000000000000004.
pub(crate) fn plain_number(number: f64) -> String {
    let rounded = format!("{number:.PRECISION$e}").parse().unwrap_or(number);
    // The largest numbers are rounded to infinity.
    rounded.clamp(f64::MIN, f64::MAX).to_string()
}

pub(super) fn show(section: &Section, value: f64, writer: Writer) -> Option<String> {
    let Section { tokens, locale, .. } = section;
    let text = unsigned(tokens, value.abs(), locale, writer)?;
    // What is rounded to zero has no sign.
    let has_sign = value < 0.0 && text != unsigned(tokens, 0.0, locale, writer)?;
    Some(if has_sign { format!("-{text}") } else { text })
}

fn unsigned(tokens: &[Token], size: f64, locale: &Locale, writer: Writer) -> Option<String> {
    let is_bar = |pair: &[Token]| pair[0].is_digit() && pair[1] == Token::Symbol('/');
    Some(if !tokens.iter().any(Token::is_digit) {
        let piece = |token: &Token| match token.character() {
            Some(character) => character.to_string(),
            None => plain_number(size).replace('.', locale.point()),
        };
        tokens.iter().map(piece).collect()
    } else if let Some(at) = tokens
        .iter()
        .position(|it| matches!(it, Token::Exponent(_)))
    {
        scientific(tokens, at, size, locale)?
    } else if let Some(at) = tokens.windows(2).position(is_bar) {
        fraction(&tokens[..=at], &tokens[at + 2..], size, locale)?
    } else {
        decimal(tokens, size, 0, locale, writer)?
    })
}

/// Shows `size` times ten to the power of `shift`.
fn decimal(
    tokens: &[Token],
    size: f64,
    mut shift: i32,
    locale: &Locale,
    writer: Writer,
) -> Option<String> {
    let (mut pattern, mut is_grouped) = (Vec::with_capacity(tokens.len()), false);
    for (at, &token) in tokens.iter().enumerate() {
        if token != COMMA || !pattern.last().is_some_and(Token::is_digit) {
            pattern.push(token);
        } else if tokens.get(at + 1).is_some_and(Token::is_digit) {
            is_grouped = true;
        } else {
            // A comma behind the digits counts in thousands.
            shift -= 3;
        }
    }
    if pattern.contains(&Token::Symbol('%')) {
        shift += 2;
    }
    let mut halves = pattern.splitn(2, |token| *token == POINT);
    let (before, behind) = (halves.next()?, halves.next().unwrap_or_default());
    // In `Rs. 0` or `00.00.00`, programs disagree about which point is the decimal one.
    let last_digit = behind.iter().rposition(Token::is_digit);
    if last_digit.is_some_and(|last| !behind[0].is_digit() || behind[..last].contains(&POINT)) {
        return None;
    }
    let places = places(behind);
    let digits = match writer {
        Writer::Excel => rounded(size, shift + places as i32)?,
        _ if shift < 0 => rounded_once(size / 10_f64.powi(-shift), places as i32)?,
        _ => rounded_once(size * 10_f64.powi(shift), places as i32)?,
    };
    let digits = format!("{digits:0>places$}");
    let (whole, decimals) = digits.split_at(digits.len() - places);
    let mut text = integer(before, whole, is_grouped.then_some(locale));
    let decimals = left_aligned(behind, decimals.trim_end_matches('0'));
    if decimals.starts_with(|it: char| it.is_ascii_digit()) {
        text += locale.point();
    }
    Some(text + &decimals)
}

/// Fills the places from the right. The first place takes all digits that are left.
fn integer(pattern: &[Token], digits: &str, grouping: Option<&Locale>) -> String {
    let digits = digits.trim_start_matches('0');
    let (mut text, mut left) = (String::new(), places(pattern));
    let mut width = left.max(digits.len());
    let has_places = left > 0;
    for token in pattern {
        let Token::Digit(place) = *token else {
            text.extend(token.character());
            continue;
        };
        left -= 1;
        for power in (left..width).rev() {
            let digit = digits
                .bytes()
                .nth_back(power)
                .map(char::from)
                .or(padding(place));
            text.extend(digit);
            if let Some(locale) = grouping
                && digit.is_some_and(|it| it != ' ')
            {
                text += locale.separator_behind(power);
            }
        }
        width = left;
    }
    if has_places { text } else { text + digits }
}

fn left_aligned(pattern: &[Token], digits: &str) -> String {
    let mut digits = digits.chars();
    let character = |token: &Token| match *token {
        Token::Digit(place) => digits.next().or(padding(place)),
        other => other.character(),
    };
    pattern.iter().filter_map(character).collect()
}

/// `at` is the position of the exponent in `tokens`.
fn scientific(tokens: &[Token], at: usize, size: f64, locale: &Locale) -> Option<String> {
    let mantissa = &tokens[..at];
    let whole = places(mantissa.split(|token| *token == POINT).next()?);
    let (step, decimals) = (whole.max(1), places(mantissa) - whole);
    let mut power = significant(size)?.1.div_euclid(step as i32) * step as i32;
    if rounded(size, decimals as i32 - power)?.len() > step + decimals {
        power += step as i32;
    }
    let sign = match tokens[at] {
        _ if power < 0 => "-",
        Token::Exponent('+') => "+",
        _ => "",
    };
    let exponent = integer(&tokens[at + 1..], &power.abs().to_string(), None);
    Some(format!(
        "{}E{sign}{exponent}",
        decimal(mantissa, size, -power, locale, Writer::Excel)?
    ))
}

/// `above` and `below` are the tokens on both sides of the bar, as in `# ?/?` or `# ?/8`.
fn fraction(above: &[Token], below: &[Token], size: f64, locale: &Locale) -> Option<String> {
    let numerator = above.rsplit(|token| !token.is_digit()).next()?;
    let before = &above[..above.len() - numerator.len()];
    let written = below
        .iter()
        .map_while(|it| it.character().filter(char::is_ascii_digit));
    let written: String = written.collect();
    let fixed = written.parse::<u32>().ok().filter(|fixed| *fixed > 0);
    let free = below.iter().take_while(|token| token.is_digit()).count();
    let (candidates, length) = match (fixed, free) {
        (Some(fixed), _) => (fixed..=fixed, written.len()),
        (None, 1..=MAX_DENOMINATOR_DIGITS) => (1..=10_u32.pow(free as u32) - 1, free),
        (None, _) => return None,
    };
    let rest = size.fract();
    let error = |by: &f64| ((rest * by).round() / by - rest).abs();
    let by = candidates
        .map(f64::from)
        .min_by(|a, b| error(a).total_cmp(&error(b)))?;
    let (parts, unit) = ((size * by).round(), left_aligned(&below[length..], ""));
    let (whole, parts) = match places(before) {
        _ if parts.is_infinite() => return None,
        0 => (0.0, parts),
        _ => (parts.div_euclid(by), parts % by),
    };
    let start = decimal(before, whole, 0, locale, Writer::Excel)?;
    Some(if parts > 0.0 || places(before) == 0 {
        let parts = integer(numerator, &parts.to_string(), None);
        let parts = if parts.trim().is_empty() { "0" } else { &parts };
        format!("{start}{parts}/{by}{unit}")
    } else if whole > 0.0 || start.contains('0') {
        format!("{}{unit}", start.trim_end())
    } else {
        format!("{start}0{unit}")
    })
}

/// Returns the digits of `size` times ten to the power of `shift`, as a whole number. Rounds the
/// decimal digits, not the binary ones: 1.005 becomes 1.01.
fn rounded(size: f64, shift: i32) -> Option<String> {
    let (digits, power) = significant(size)?;
    let zeros = power + shift - PRECISION as i32;
    if let Ok(zeros) = usize::try_from(zeros) {
        return Some(digits.to_string() + &"0".repeat(zeros));
    }
    let unit = 10_u64.checked_pow(zeros.unsigned_abs());
    Some(
        unit.map_or(0, |unit| (digits + unit / 2) / unit)
            .to_string(),
    )
}

/// Like [`rounded`], but without rounding to 15 digits first: in LibreOffice, 4.714999999999999
/// becomes 4.71.
fn rounded_once(size: f64, shift: i32) -> Option<String> {
    let text = format!("{size:e}");
    let (digits, power) = text.split_once('e')?;
    let shows_all_digits = power.parse::<i32>().ok()? + shift >= PRECISION as i32;
    match digits.get(.."0.".len() + PRECISION) {
        Some(cut) if !shows_all_digits => rounded(format!("{cut}e{power}").parse().ok()?, shift),
        _ => rounded(size, shift),
    }
}

/// Returns the 15 digits of a number, and the power of ten of the first one.
fn significant(size: f64) -> Option<(u64, i32)> {
    let text = format!("{size:.PRECISION$e}").replace('.', "");
    let (digits, power) = text.split_once('e')?;
    Some((digits.parse().ok()?, power.parse().ok()?))
}

fn places(pattern: &[Token]) -> usize {
    pattern.iter().filter(|token| token.is_digit()).count()
}

/// Returns what a place shows if the number has no digit for it.
const fn padding(place: char) -> Option<char> {
    match place {
        '0' => Some('0'),
        '?' => Some(' '),
        _ => None,
    }
}
