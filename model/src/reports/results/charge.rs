//! What decides the price of a message: its category, and the country of its recipient.

use serde::{Deserialize, Serialize};

use crate::people::phone::Country;

/// Territories, each with the country whose price Meta charges for it. Meta goes by the calling code,
/// and has one market for the United States and Canada. Its regions, such as "Rest of Africa", are
/// left out, because countries leave them from one quarter to the next.
const SHARED_MARKETS: [(&[u8; 2], &[u8; 2]); 11] = [
    (b"AX", b"FI"),
    (b"CA", b"US"),
    (b"CC", b"AU"),
    (b"CX", b"AU"),
    (b"EH", b"MA"),
    (b"GG", b"GB"),
    (b"IM", b"GB"),
    (b"JE", b"GB"),
    (b"SJ", b"NO"),
    (b"US", b"CA"),
    (b"VA", b"IT"),
];

crate::listed_enum! {
    /// The numbers are stored.
    /// The labels are also Meta's.
    #[derive(
        Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
    )]
    pub enum PriceCategory {
        /// One that this version does not know.
        #[default]
        Other = 0 => "other",
        Marketing = 1 => "marketing",
        /// Sent through the Marketing Messages API.
        MarketingLite = 2 => "marketing_lite",
        Utility = 3 => "utility",
        Authentication = 4 => "authentication",
        AuthenticationInternational = 5 => "authentication-international",
        Service = 6 => "service",
        ReferralConversion = 7 => "referral_conversion",
    }
}

impl PriceCategory {
    /// Ignores case and dashes: Meta writes both `-` and `_`.
    pub fn parse(word: &str) -> Option<Self> {
        fn letters(word: &str) -> impl Iterator<Item = u8> {
            word.bytes()
                .filter(|byte| !b"-_ ".contains(byte))
                .map(|letter| letter.to_ascii_lowercase())
        }
        let is = |label: &str| letters(label).eq(letters(word));
        let known = Self::ALL.into_iter().find(|category| is(category.label()));
        // Meta's name for the same category if the template has a maximum price.
        known.or_else(|| is("marketing_lite_dynamic").then_some(Self::MarketingLite))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Charge {
    pub category: PriceCategory,
    /// The letters of ISO 3166, or zeros.
    country: [u8; 2],
}

impl Charge {
    pub fn new(category: PriceCategory, country: Option<Country>) -> Self {
        let letters = country.and_then(|country| country.to_string().as_bytes().try_into().ok());
        Self {
            category,
            country: letters.unwrap_or_default(),
        }
    }

    pub fn country(&self) -> Option<&str> {
        str::from_utf8(&self.country)
            .ok()
            .filter(|_| self.country != [0; 2])
    }

    /// Returns the charges whose prices apply to this one, the most exact first: its own country,
    /// the country of its market, and all countries. `marketing_lite` then tries `marketing`.
    pub fn priced_like(self) -> impl Iterator<Item = Self> {
        let market = SHARED_MARKETS.iter().find(|(own, _)| **own == self.country);
        let countries = [
            Some(self.country),
            market.map(|(_, main)| **main),
            Some([0; 2]),
        ];
        let is_lite = self.category == PriceCategory::MarketingLite;
        let categories = [
            Some(self.category),
            is_lite.then_some(PriceCategory::Marketing),
        ];
        categories.into_iter().flatten().flat_map(move |category| {
            let countries = countries.into_iter().flatten();
            countries.map(move |country| Self { category, country })
        })
    }

    pub const fn to_bytes(self) -> [u8; 3] {
        [self.category as u8, self.country[0], self.country[1]]
    }

    pub fn from_bytes([category, first, second]: [u8; 3]) -> Self {
        let category = PriceCategory::ALL.get(usize::from(category));
        Self {
            category: category.copied().unwrap_or_default(),
            country: [first, second],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marketing_with_a_maximum_price_counts_as_marketing_lite() {
        let parsed =
            ["marketing_lite_dynamic", "MARKETING-LITE", "marketing_new"].map(PriceCategory::parse);

        let lite = Some(PriceCategory::MarketingLite);
        assert_eq!(parsed, [lite, lite, None]);
    }
}
