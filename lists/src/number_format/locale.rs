//! Language, calendar and digits of a number format, from a part such as `[$-1170401]`.

use super::calendar::Calendar;

/// A line for each language: its ids and tags, and the columns of [`Names`], with `|` between the
/// names. The first line is for formats without a language. The names are those that LibreOffice
/// 7.4 shows, and from `hi-in` on those of Unicode's CLDR.
const LANGUAGES: &str = include_str!("languages.tsv");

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

/// Columns of [`LANGUAGES`].
#[derive(Debug, Clone, Copy)]
pub(super) enum Names {
    /// Before decimals, and between thousands.
    Separators = 1,
    HalfDays,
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
    /// A line of [`LANGUAGES`], if the language is known.
    language: Option<&'static str>,
    pub(super) calendar: Calendar,
    zero: Option<char>,
    is_indian: bool,
}

impl Default for Locale {
    fn default() -> Self {
        Self {
            language: LANGUAGES.lines().next(),
            calendar: Calendar::default(),
            zero: None,
            is_indian: false,
        }
    }
}

impl Locale {
    /// Reads `1170401` or `ar-sa,117`: the digits 1, the calendar 0x17 and the language 0x401.
    pub(super) fn parse(text: &str) -> Option<Self> {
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
        let is_named = |line: &&str| {
            let ids = line.split('\t').next().unwrap_or_default();
            ids.split(' ').any(|id| id == language)
        };
        Some(Self {
            language: LANGUAGES.lines().find(is_named),
            calendar: Calendar::of(calendar),
            is_indian: INDIAN.contains(&language) || language.ends_with("-in"),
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
        self.name(Names::Separators, 0).unwrap_or(".")
    }

    /// Returns what follows the digit of a power of ten in a number with separators.
    pub(super) fn separator_behind(&self, power: usize) -> &'static str {
        let group = if self.is_indian { 2 } else { 3 };
        match power.checked_sub(3) {
            Some(above) if above % group == 0 => self.name(Names::Separators, 1).unwrap_or(","),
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
