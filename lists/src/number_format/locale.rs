//! Language, calendar and digits of a number format, from a part such as `[$-1170401]`.

use super::calendar::Calendar;
use super::language::Language;

const HIJRI_MONTHS: &str = "محرم|صفر|ربيع الأول|ربيع الثاني|جمادى الأولى|جمادى الثانية|\
                            رجب|شعبان|رمضان|شوال|ذو القعدة|ذو الحجة";

/// The digit zero of Arabic, Persian, Devanagari, Bengali and Thai, by the id of the digits.
const ZEROS: [(u8, char); 5] = [
    (2, '\u{660}'),
    (3, '\u{6F0}'),
    (4, '\u{966}'),
    (5, '\u{9E6}'),
    (13, '\u{E50}'),
];

/// Languages of India, which write 12,34,567. Their tags end in `-in`.
const INDIAN: [&str; 7] = ["4009", "439", "445", "447", "449", "44a", "44e"];

/// Ids that stand for the language of the computer.
const OF_COMPUTER: [&str; 3] = ["0", "f400", "x-systime"];

/// Columns of `languages.tsv`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Names {
    HalfDays = 2,
    /// From Sunday.
    Days,
    ShortDays,
    Months,
    ShortMonths,
    /// Some languages inflect a month that stands with a day.
    MonthsOfDay,
    ShortMonthsOfDay,
}

#[derive(Debug)]
pub(super) struct Locale {
    /// A line of `languages.tsv`, if the language is known.
    language: Option<&'static str>,
    /// Before decimals, and between thousands.
    separators: (&'static str, &'static str),
    pub(super) calendar: Calendar,
    zero: Option<char>,
    is_indian: bool,
}

impl Locale {
    pub(super) fn of(language: Language) -> Self {
        Self {
            language: Some(language.line),
            separators: language.separators(),
            calendar: Calendar::default(),
            zero: None,
            is_indian: is_indian(language.id),
        }
    }

    /// Takes the separators from the part behind a currency, such as `416` in `[$R$-416]`.
    pub(super) fn set_currency(&mut self, text: &str) {
        let id = u32::from_str_radix(text, 16).map(|id| format!("{:x}", id & 0xFFFF));
        if let Some(language) = Language::with_id(id.as_deref().unwrap_or(text)) {
            (self.separators, self.is_indian) = (language.separators(), is_indian(language.id));
        }
    }

    /// Reads `1170401` or `ar-sa,117`: the digits 1, the calendar 0x17 and the language 0x401.
    pub(super) fn with(&self, text: &str) -> Option<Self> {
        let (language, options) = match (u32::from_str_radix(text, 16), text.split_once(',')) {
            (Ok(id), _) => (format!("{:x}", id & 0xFFFF), (id >> 16) as u16),
            (_, Some((tag, options))) => (tag.to_owned(), u16::from_str_radix(options, 16).ok()?),
            (_, None) => (text.to_owned(), 0),
        };
        let [digits, calendar] = options.to_be_bytes();
        // These variants of the Gregorian calendar have the names of a certain language.
        let language = match calendar {
            2 => "en-us",
            9 => "fr-fr",
            10 => "ar-sy",
            11 => "ar-eg",
            12 => "ar-dz",
            _ => language.split("-x-").next()?,
        };
        let line = Language::with_id(language).map(|language| language.line);
        let separators = line.and_then(|line| line.split('\t').nth(1)?.split_once('|'));
        let is_of_computer = OF_COMPUTER.contains(&language);
        Some(Self {
            language: if is_of_computer { self.language } else { line },
            separators: separators.unwrap_or(self.separators),
            calendar: Calendar::of(calendar),
            is_indian: is_indian(language) || (is_of_computer && self.is_indian),
            zero: ZEROS
                .iter()
                .find_map(|(id, zero)| (*id == digits).then_some(*zero)),
        })
    }

    /// The months of Umm al-Qura are known only in Arabic.
    pub(super) fn has_names(&self) -> bool {
        self.language
            .is_some_and(|line| self.calendar != Calendar::UmmAlQura || line.contains(" ar-"))
    }

    pub(super) fn name(&self, names: Names, index: u8) -> Option<&'static str> {
        let is_month = names as usize >= Names::Months as usize;
        let names = match self.calendar {
            Calendar::UmmAlQura if is_month => HIJRI_MONTHS,
            _ => self.language?.split('\t').nth(names as usize)?,
        };
        names.split('|').nth(index.into())
    }

    pub(super) fn point(&self) -> &'static str {
        self.separators.0
    }

    /// Returns what follows the digit of a power of ten in a number with separators.
    pub(super) fn separator_behind(&self, power: usize) -> &'static str {
        let group = if self.is_indian { 2 } else { 3 };
        match power.checked_sub(3) {
            Some(above) if above % group == 0 => self.separators.1,
            _ => "",
        }
    }

    pub(super) fn with_own_digits(&self, text: String) -> String {
        let Some(zero) = self.zero else {
            return text;
        };
        let own = |it: char| char::from_u32(u32::from(zero) + it.to_digit(10)?);
        text.chars().map(|it| own(it).unwrap_or(it)).collect()
    }
}

fn is_indian(id: &str) -> bool {
    INDIAN.contains(&id) || id.ends_with("-in")
}
