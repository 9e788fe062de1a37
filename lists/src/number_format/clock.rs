//! Rounds a time to what its format shows. Excel rounds 8:29:59.7 up, and LibreOffice stays in
//! the second that has begun.

use super::calendar::DAY_SECONDS;
use super::code::Token;
use super::writer::Writer;

/// Converts days to ticks: seconds, or the parts of a second that `tokens` show.
pub(super) fn ticks(days: f64, ticks_a_second: i64, tokens: &[Token], writer: Writer) -> i64 {
    let ticks_a_day = DAY_SECONDS * ticks_a_second;
    let nearest = (days * ticks_a_day as f64).round() as i64;
    let has = |letter| {
        tokens
            .iter()
            .any(|it| matches!(it, Token::Date(own, _) if *own == letter))
    };
    let is_duration = tokens.iter().any(|it| matches!(it, Token::Elapsed(..)));
    let shows_midnight_with_date = nearest % ticks_a_day == 0 && has('d') && has('h');
    if writer == Writer::Excel || is_duration || shows_midnight_with_date {
        return nearest;
    }
    nearest.min((whole_seconds(days, writer) + 1) * ticks_a_second - 1)
}

/// Cuts off the parts of a second, but first rounds away the error of the stored number.
fn whole_seconds(days: f64, writer: Writer) -> i64 {
    let decimals = match writer {
        // 8:00 must not become 7:59 because a library writes only 14 digits.
        Writer::Library => 3,
        _ => 9 - (days as u32).max(1).ilog10(),
    };
    let parts_a_second = 10_i64.pow(decimals);
    let parts = (days.fract() * (DAY_SECONDS * parts_a_second) as f64).round() as i64;
    days as i64 * DAY_SECONDS + parts / parts_a_second
}
