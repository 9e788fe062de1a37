//! Which price applies on which day.
//!
//! A message costs the price of the UTC day on which it was billed. The latest prices are stored as
//! one list. Beside it, each other price is stored with the day on which it ends, which may be ahead.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, Range};

use serde::{Deserialize, Serialize};

use super::{Charge, Currency, MAX_PRICES, Money, PriceList};
use crate::time::Day;

/// Maximum number of replaced prices, which keeps the row of the settings below 1 MB. Meta changes
/// a few dozen prices in a quarter.
pub const MAX_EARLIER_PRICES: usize = 5 * MAX_PRICES;

/// How many days ahead a price may begin. Meta announces its prices a month before each quarter, so
/// a day beyond next year's is a typing error.
pub const MAX_DAYS_AHEAD: i32 = 400;

const ALWAYS: Day = Day(i32::MIN);
const NEVER: Day = Day(i32::MAX);

/// The prices of an account on every day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Prices {
    /// The prices after the last change.
    pub latest: Option<PriceList>,
    pub earlier: EarlierPrices,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EarlierPrices {
    /// All prices of each charge but the latest.
    replaced: BTreeMap<Charge, PricesByEnd>,
    /// The first prices among those of the last change, with the day on which they were entered.
    first_entered: BTreeMap<Charge, Day>,
}

/// Prices by the first day on which they no longer apply. `None` means that the charge has no price
/// of its own.
type PricesByEnd = BTreeMap<Day, Option<Money>>;

impl EarlierPrices {
    pub fn all(&self) -> impl Iterator<Item = (Charge, Day, Option<Money>)> {
        self.replaced.iter().flat_map(|(charge, prices)| {
            let prices = prices.iter();
            prices.map(move |(end, price)| (*charge, *end, *price))
        })
    }
}

impl Prices {
    /// Returns the most exact price that applies to a charge: see [`Charge::priced_like`].
    pub fn of(&self, charge: Charge, day: Day) -> Option<Money> {
        charge.priced_like().find_map(|like| self.own(like, day))
    }

    /// The currency of the latest prices.
    pub fn currency(&self) -> Option<Currency> {
        Currency::parse(&self.latest.as_ref()?.currency)
    }

    /// Returns the days on which a price changes, in ascending order.
    pub fn change_days(&self) -> Vec<Day> {
        let days = BTreeSet::from_iter(self.earlier.all().map(|(_, end, _)| end));
        Vec::from_iter(days)
    }

    /// Returns the prices of today or of a later day.
    pub fn list_on(&self, day: Day) -> Option<PriceList> {
        if self.upcoming(day).next().is_none() {
            return self.latest.clone();
        }
        let charges = self.charges().into_iter();
        list_of(charges.filter_map(|charge| Some((charge, self.own(charge, day)?))))
    }

    /// Returns the prices that begin after `today`, each with its first day.
    pub fn upcoming(&self, today: Day) -> impl Iterator<Item = (Charge, Day, Option<Money>)> {
        let changes = self.earlier.all().filter(move |(_, end, _)| *end > today);
        changes.map(|(charge, first_day, _)| (charge, first_day, self.own(charge, first_day)))
    }

    /// Makes `list` the prices from today on. A price for messages that had none before today also
    /// applies to the past, so first prices can be entered one by one, and corrected.
    #[must_use]
    pub fn changed_today(&self, list: Option<PriceList>, today: Day) -> Self {
        let entered = &self.earlier.first_entered;
        let had_price =
            |charge| entered.get(&charge) != Some(&today) && self.was_priced(charge, today);
        let is_first = |charge: Charge| !charge.priced_like().any(had_price);
        let charges = list.iter().flat_map(|list| list.rates.keys().copied());
        let first_entered = charges.filter(|charge| is_first(*charge));
        let first_entered = first_entered.map(|charge| (charge, today)).collect();
        let first_day = |charge| if is_first(charge) { ALWAYS } else { today };
        let mut next = self.replaced(list, today, &first_day, &|_| false);
        next.earlier.first_entered = first_entered;
        next
    }

    /// Makes `list` the prices from `first_day` on. Unless that day is ahead, a price for messages
    /// that never had one also applies to the past, and a price replaces its changes up to today.
    ///
    /// `is_corrected` names the prices that apply from that day even if their amount stays.
    #[must_use]
    pub fn changed(
        &self,
        list: Option<PriceList>,
        first_day: Day,
        today: Day,
        is_corrected: &dyn Fn(Charge) -> bool,
    ) -> Self {
        let first_day_of = |charge: Charge| {
            let is_first = !charge
                .priced_like()
                .any(|like| self.was_priced(like, today));
            if is_first && first_day <= today {
                ALWAYS
            } else {
                first_day
            }
        };
        self.replaced(list, first_day.max(today), &first_day_of, is_corrected)
    }

    /// Makes `list` the prices of `day`. A price lasts until its next change, or until another
    /// currency begins. A new currency ends all other prices, including the upcoming ones.
    fn replaced(
        &self,
        list: Option<PriceList>,
        day: Day,
        first_day: &dyn Fn(Charge) -> Day,
        is_corrected: &dyn Fn(Charge) -> bool,
    ) -> Self {
        let currency_of = |list: Option<&PriceList>| Currency::parse(&list?.currency);
        let (old, new) = (
            currency_of(self.list_on(day).as_ref()),
            currency_of(list.as_ref()),
        );
        let is_new_currency = old.zip(new).is_some_and(|(old, new)| old != new);
        let in_other_currency = self.upcoming(day).filter_map(|(_, first_day, price)| {
            (Some(price?.currency) != new).then_some(first_day)
        });
        let currency_ends = in_other_currency.min().unwrap_or(NEVER);
        let mut charges = self.charges();
        charges.extend(list.iter().flat_map(|list| list.rates.keys().copied()));
        let (mut next, mut latest) = (Self::default(), Vec::new());
        for charge in charges {
            let (price, mut prices) = (price_in(list.as_ref(), charge), self.by_end(charge));
            if is_new_currency {
                prices = with_price(prices, first_day(charge)..NEVER, price);
            } else if price != self.own(charge, day) || is_corrected(charge) {
                let next_change = prices.keys().find(|end| **end > day).copied();
                let end = next_change.unwrap_or(NEVER).min(currency_ends);
                prices = with_price(prices, first_day(charge)..end, price);
            }
            latest.extend(prices.remove(&NEVER).flatten().map(|price| (charge, price)));
            if !prices.is_empty() {
                next.earlier.replaced.insert(charge, prices);
            }
        }
        next.latest = list_of(latest.into_iter()).or(list.filter(|list| list.rates.is_empty()));
        next
    }

    fn charges(&self) -> BTreeSet<Charge> {
        let latest = self.latest.iter().flat_map(|list| list.rates.keys());
        latest
            .chain(self.earlier.replaced.keys())
            .copied()
            .collect()
    }

    /// Returns all prices of a charge. The latest one ends at [`NEVER`].
    fn by_end(&self, charge: Charge) -> PricesByEnd {
        let mut prices = self
            .earlier
            .replaced
            .get(&charge)
            .cloned()
            .unwrap_or_default();
        prices.insert(NEVER, price_in(self.latest.as_ref(), charge));
        prices
    }

    fn own(&self, charge: Charge, day: Day) -> Option<Money> {
        let later = (Bound::Excluded(day), Bound::Unbounded);
        let replaced = self.earlier.replaced.get(&charge);
        match replaced.and_then(|prices| prices.range(later).next()) {
            Some((_, price)) => *price,
            None => price_in(self.latest.as_ref(), charge),
        }
    }

    fn was_priced(&self, charge: Charge, today: Day) -> bool {
        let replaced = self.earlier.replaced.get(&charge);
        let has_changed = replaced.is_some_and(|prices| prices.range(..=today).next().is_some());
        has_changed || self.own(charge, today).is_some()
    }
}

fn price_in(list: Option<&PriceList>, charge: Charge) -> Option<Money> {
    let amount = list?.rates.get(&charge)?;
    Some(Money::new(*amount, Currency::parse(&list?.currency)?))
}

/// The prices must have one currency.
fn list_of(prices: impl Iterator<Item = (Charge, Money)>) -> Option<PriceList> {
    let mut prices = prices.peekable();
    Some(PriceList {
        currency: prices.peek()?.1.currency.to_string(),
        rates: prices
            .map(|(charge, price)| (charge, price.amount()))
            .collect(),
    })
}

fn with_price(mut prices: PricesByEnd, days: Range<Day>, price: Option<Money>) -> PricesByEnd {
    let before = prices
        .range(days.start..)
        .next()
        .and_then(|(_, price)| *price);
    prices.retain(|end, _| !days.contains(end));
    prices.extend((days.start != ALWAYS).then_some((days.start, before)));
    prices.insert(days.end, price);
    // A price that the next one only continues has not ended.
    let mut next = None;
    let ends = prices.into_iter().rev();
    ends.filter(|(_, price)| next.replace(*price) != Some(*price))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::{Amount, PriceCategory};
    use super::*;

    fn marketing(country: &str) -> Charge {
        Charge::new(PriceCategory::Marketing, country.parse().ok())
    }

    fn list(currency: &str, rates: &[(&str, &str)]) -> Option<PriceList> {
        let mut list = PriceList {
            currency: currency.to_owned(),
            rates: BTreeMap::new(),
        };
        for (country, price) in rates {
            list.rates.insert(marketing(country), Amount::parse(price)?);
        }
        Some(list)
    }

    /// Returns the prices after these lists were entered on the days 10, 20 and so on.
    fn entered(lists: Vec<Option<PriceList>>) -> Prices {
        let mut prices = Prices::default();
        for (list, tens) in lists.into_iter().zip(1..) {
            prices = prices.changed_today(list, Day(tens * 10));
        }
        prices
    }

    fn on<const N: usize>(prices: &Prices, country: &str, days: [i32; N]) -> [String; N] {
        days.map(|day| {
            let price = prices.of(marketing(country), Day(day));
            price.map(|price| price.to_string()).unwrap_or_default()
        })
    }

    #[test]
    fn first_price_covers_the_past_and_changes_do_not() {
        let prices = entered(vec![list("USD", &[("", "1")]), list("SAR", &[("", "2")])]);

        let found = on(&prices, "SA", [0, 19, 20]);

        assert_eq!(found, ["1.00 USD", "1.00 USD", "2.00 SAR"]);
        assert_eq!(prices.change_days(), [Day(20)]);
    }

    #[test]
    fn new_country_changes_only_a_past_without_price() {
        let both = || list("USD", &[("", "1"), ("SA", "2")]);

        let country_added = entered(vec![list("USD", &[("", "1")]), both()]);
        let others_added = entered(vec![list("USD", &[("SA", "2")]), both()]);

        assert_eq!(on(&country_added, "SA", [19, 20]), ["1.00 USD", "2.00 USD"]);
        assert_eq!(on(&others_added, "EG", [0]), ["1.00 USD"]);
    }

    #[test]
    fn first_prices_can_be_completed_and_corrected_that_day() {
        let both = |price| list("USD", &[("", "1"), ("SA", price)]);

        let prices = entered(vec![list("USD", &[("", "10")])])
            .changed_today(list("USD", &[("", "1")]), Day(10))
            .changed_today(both("20"), Day(10))
            .changed_today(both("2"), Day(10))
            .changed_today(both("3"), Day(11));

        assert_eq!(on(&prices, "EG", [0]), ["1.00 USD"]);
        assert_eq!(on(&prices, "SA", [0, 11]), ["2.00 USD", "3.00 USD"]);
        assert_eq!(prices.change_days(), [Day(11)]);
    }

    #[test]
    fn first_general_price_leaves_the_past_of_priced_countries() {
        let both = |price| list("USD", &[("", "1"), ("SA", price)]);
        let prices = entered(vec![list("USD", &[("SA", "2")]), both("2")]);

        let prices = prices.changed_today(both("3"), Day(20));

        assert_eq!(on(&prices, "SA", [19, 20]), ["2.00 USD", "3.00 USD"]);
    }

    #[test]
    fn marketing_lite_keeps_the_past_price_of_marketing() {
        let lite = Charge::new(PriceCategory::MarketingLite, None);
        let mut both = list("USD", &[("", "1")]).unwrap();
        both.rates.insert(lite, Amount::parse("2").unwrap());

        let prices = entered(vec![list("USD", &[("", "1")]), Some(both)]);

        let found = [19, 20].map(|day| prices.of(lite, Day(day)).unwrap().to_string());
        assert_eq!(found, ["1.00 USD", "2.00 USD"]);
    }

    #[test]
    fn removed_price_stays_in_the_past() {
        let lists = vec![list("USD", &[("", "1")]), None, list("USD", &[("", "3")])];

        let found = on(&entered(lists), "SA", [19, 20, 30]);

        assert_eq!(found, ["1.00 USD", "", "3.00 USD"]);
    }

    #[test]
    fn earlier_first_day_corrects_only_the_named_price() {
        let second = || list("USD", &[("EG", "2"), ("SA", "2")]);
        let prices = entered(vec![list("USD", &[("EG", "1"), ("SA", "1")]), second()]);

        let prices = prices.changed(second(), Day(15), Day(20), &|charge| {
            charge == marketing("SA")
        });

        assert_eq!(on(&prices, "SA", [14, 15]), ["1.00 USD", "2.00 USD"]);
        assert_eq!(on(&prices, "EG", [19, 20]), ["1.00 USD", "2.00 USD"]);
    }

    #[test]
    fn upcoming_price_outlasts_the_changes_before_it() {
        let prices = entered(vec![list("USD", &[("", "1")])])
            .changed(list("USD", &[("", "3")]), Day(50), Day(20), &|_| true)
            .changed_today(list("USD", &[("", "2")]), Day(30));

        let found = on(&prices, "SA", [29, 30, 49, 50]);

        assert_eq!(found, ["1.00 USD", "2.00 USD", "2.00 USD", "3.00 USD"]);
        assert_eq!(prices.list_on(Day(30)), list("USD", &[("", "2")]));
    }

    #[test]
    fn repeating_todays_price_withdraws_the_upcoming_one() {
        let first = entered(vec![list("USD", &[("", "1")])]);
        let plan = |prices: &Prices, price| {
            prices.changed(list("USD", &[("", price)]), Day(50), Day(20), &|_| true)
        };

        assert_eq!(plan(&plan(&first, "3"), "1").change_days(), []);
    }

    #[test]
    fn first_price_for_a_later_day_waits_for_it() {
        let planned =
            Prices::default().changed(list("USD", &[("", "3")]), Day(50), Day(20), &|_| true);
        assert_eq!(on(&planned, "SA", [49, 50]), ["", "3.00 USD"]);

        let prices = planned.changed_today(list("USD", &[("", "1")]), Day(30));

        assert_eq!(on(&prices, "SA", [0, 50]), ["1.00 USD", "3.00 USD"]);
    }

    #[test]
    fn upcoming_currency_ends_prices_that_are_added_before_it() {
        let prices = entered(vec![list("USD", &[("", "1")])])
            .changed(list("SAR", &[("", "4")]), Day(50), Day(20), &|_| true)
            .changed_today(list("USD", &[("", "1"), ("SA", "2")]), Day(30));

        assert_eq!(
            on(&prices, "SA", [29, 49, 50]),
            ["1.00 USD", "2.00 USD", "4.00 SAR"]
        );
        assert_eq!(prices.latest, list("SAR", &[("", "4")]));
    }

    #[test]
    fn price_of_a_country_covers_its_market() {
        let rates = [
            ("", "1"),
            ("GB", "2"),
            ("JE", "3"),
            ("CA", "4"),
            ("RU", "5"),
        ];
        let prices = entered(vec![list("USD", &rates)]);

        let found =
            ["GG", "JE", "US", "JM", "KZ"].map(|country| on(&prices, country, [0]).concat());

        assert_eq!(
            found,
            ["2.00 USD", "3.00 USD", "4.00 USD", "1.00 USD", "1.00 USD"]
        );
    }

    #[test]
    fn most_exact_price_applies() {
        let prices = entered(vec![list("USD", &[("SA", "5"), ("", "7")])]);
        let in_category = |category| prices.of(Charge::new(category, "SA".parse().ok()), Day(0));

        assert_eq!(on(&prices, "SA", [0]), ["5.00 USD"]);
        assert_eq!(on(&prices, "EG", [0]), ["7.00 USD"]);
        assert_eq!(
            in_category(PriceCategory::MarketingLite),
            in_category(PriceCategory::Marketing)
        );
        assert_eq!(in_category(PriceCategory::Utility), None);
    }
}
