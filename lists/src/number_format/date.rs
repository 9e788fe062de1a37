//! Shows dates, times and durations.

use super::calendar::{BUDDHIST_YEARS, Calendar, DAY_SECONDS, Day, Epoch};
use super::clock;
use super::code::{Section, Token};
use super::locale::Names;
use super::writer::Writer;
use crate::cell_fault::CellFault;

/// Number of the first day of the year 10000. Spreadsheets show no date from there on.
pub(crate) const END_OF_DAYS: f64 = 2_958_466.0;

/// Spreadsheets show no finer times than milliseconds.
const MAX_DECIMALS: usize = 3;

pub(super) fn show(
    section: &Section,
    value: f64,
    epoch: Epoch,
    writer: Writer,
) -> Result<String, CellFault> {
    let tokens = &section.tokens[..];
    let decimals = tokens.iter().filter(|token| token.is_digit()).count();
    if !(0.0..END_OF_DAYS).contains(&value) || decimals > MAX_DECIMALS {
        return Err(CellFault::Format);
    }
    if has_doubtful_calendar(section, writer) {
        return Err(CellFault::Calendar);
    }
    let ticks_a_second = 10_i64.pow(decimals as u32);
    let ticks = clock::ticks(value, ticks_a_second, tokens, writer);
    let seconds = ticks / ticks_a_second;
    if seconds < DAY_SECONDS && shows_date(tokens) {
        return Err(CellFault::NoDate);
    }
    let day = section.locale.calendar.day(seconds / DAY_SECONDS, epoch);
    let moment = Moment {
        section,
        seconds,
        day: day.ok_or(CellFault::Calendar)?,
    };
    let is_name = |token: &Token| matches!(token, Token::Date('m' | 'd' | 'a', 3..));
    let needs_names = tokens.iter().any(is_name) || tokens.contains(&Token::HalfDay);
    if needs_names && !section.locale.has_names() {
        return Ok(moment.in_digits());
    }
    let fraction = format!("{:0decimals$}", ticks % ticks_a_second);
    let (mut text, mut fraction) = (String::new(), fraction.chars());
    for (at, token) in tokens.iter().enumerate() {
        match (token, &tokens[..at]) {
            (Token::Literal(it) | Token::Symbol(it), _) => text.push(*it),
            (
                Token::Digit('0'),
                [
                    ..,
                    Token::Date('s', _) | Token::Elapsed('s', _),
                    Token::Symbol('.'),
                ]
                | [.., Token::Digit(_)],
            ) => text.extend(fraction.next()),
            _ => text += &moment.field(at).ok_or(CellFault::Format)?,
        }
    }
    Ok(text)
}

struct Moment<'s> {
    section: &'s Section,
    day: Day,
    /// Since the epoch.
    seconds: i64,
}

impl Moment<'_> {
    /// Returns the text of the token at a position.
    fn field(&self, at: usize) -> Option<String> {
        let Section { tokens, locale, .. } = self.section;
        let Day {
            year,
            month,
            day,
            weekday,
        } = self.day;
        let (hour, minute) = self.clock();
        let name = |names, index| locale.name(names, index).map(str::to_owned);
        let has_half_day =
            || tokens.contains(&Token::HalfDay) || tokens.contains(&Token::HalfDayLetter);
        let (number, count) = match tokens[at] {
            Token::Date('y', count) => return Some(year_text(year, count)),
            Token::Date('b', count) if locale.calendar == Calendar::Gregorian => {
                return Some(year_text(year + BUDDHIST_YEARS, count));
            }
            Token::Date('m', count @ ..=2) if is_minute(tokens, at) => (minute, count),
            Token::Date('m', count @ ..=2) => (month.into(), count),
            Token::Date('m', 5) => {
                return Some(name(Names::Months, month - 1)?.chars().take(1).collect());
            }
            Token::Date('m', count) => return name(month_names(tokens, count), month - 1),
            Token::Date('d', count @ ..=2) => (day.into(), count),
            Token::Date('d' | 'a', 3) => return name(Names::ShortDays, weekday),
            Token::Date('d' | 'a', _) => return name(Names::Days, weekday),
            Token::Date('h', count) if has_half_day() => ((hour + 11) % 12 + 1, count),
            Token::Date('h', count) => (hour, count),
            Token::Date('s', count) => (self.seconds % 60, count),
            Token::Elapsed('h', count) => (self.seconds / 3_600, count),
            Token::Elapsed('m', count) => (self.seconds / 60, count),
            Token::Elapsed(_, count) => (self.seconds, count),
            Token::HalfDay => return name(Names::HalfDays, u8::from(hour >= 12)),
            Token::HalfDayLetter => return Some(if hour < 12 { "a" } else { "p" }.to_owned()),
            _ => return None,
        };
        Some(format!(
            "{number:0width$}",
            width = usize::from(count.min(2))
        ))
    }

    /// Returns a text such as `2027-03-05 14:30`, which means the same in every language.
    fn in_digits(&self) -> String {
        let (
            Day {
                year, month, day, ..
            },
            (hour, minute),
        ) = (self.day, self.clock());
        let tokens = &self.section.tokens;
        let has_time = tokens.iter().any(|it| matches!(it, Token::Date('h', _)));
        let date = shows_date(tokens).then(|| format!("{year:04}-{month:02}-{day:02}"));
        let time = has_time.then(|| format!("{hour:02}:{minute:02}"));
        date.into_iter().chain(time).collect::<Vec<_>>().join(" ")
    }

    const fn clock(&self) -> (i64, i64) {
        (self.seconds / 3_600 % 24, self.seconds / 60 % 60)
    }
}

/// For Umm al-Qura, LibreOffice shows a Hijri calendar with other days. Excel's letters for
/// calendars become text when LibreOffice saves them.
fn has_doubtful_calendar(Section { tokens, locale, .. }: &Section, writer: Writer) -> bool {
    let has_letters = matches!(
        tokens[..],
        [Token::Literal('B'), Token::Literal('1' | '2'), ..]
    ) || tokens.windows(4).any(|it| it == [Token::Literal('b'); 4]);
    has_letters || (writer != Writer::Excel && locale.calendar == Calendar::UmmAlQura)
}

pub(super) fn shows_date(tokens: &[Token]) -> bool {
    tokens.iter().any(|token| {
        matches!(
            token,
            Token::Date('y' | 'b' | 'd' | 'a', _) | Token::Date('m', 3..)
        )
    })
}

fn year_text(year: i32, letters: u8) -> String {
    if letters > 2 {
        year.to_string()
    } else {
        format!("{:02}", year % 100)
    }
}

fn month_names(tokens: &[Token], letters: u8) -> Names {
    let has_day = tokens
        .iter()
        .any(|token| matches!(token, Token::Date('d', ..=2)));
    match (letters, has_day) {
        (3, false) => Names::ShortMonths,
        (3, true) => Names::ShortMonthsOfDay,
        (_, false) => Names::Months,
        (_, true) => Names::MonthsOfDay,
    }
}

/// `m` means minutes behind hours and before seconds, and the month elsewhere.
fn is_minute(tokens: &[Token], at: usize) -> bool {
    let letter = |token: &Token| match token {
        Token::Date(letter, _) | Token::Elapsed(letter, _) => Some(*letter),
        _ => None,
    };
    tokens[..at].iter().rev().find_map(letter) == Some('h')
        || tokens[at + 1..].iter().find_map(letter) == Some('s')
}
