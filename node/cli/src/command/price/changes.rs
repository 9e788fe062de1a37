//! Turns the prices of a command line into requests.

use anyhow::Result;
use zajil_contract::accounts::{
    AccountSettings, AccountSettingsChange, GetAccount, Price, PriceChange, Prices, UpdateAccount,
};
use zajil_contract::route::Fields;

use crate::client::{Client, NodeClient};
use crate::command::batch::rules::NONE;
use crate::exit::UsageError;
use crate::output;

type Body = Fields<AccountSettingsChange>;

/// A price with the amount `none` ends.
pub(super) struct PriceChanges<'a> {
    pub prices: &'a [Price],
    pub currency: Option<&'a str>,
    pub first_day: Option<&'a str>,
}

impl PriceChanges<'_> {
    pub(super) async fn apply(&self, client: &NodeClient) -> Result<()> {
        let settings = client.call(GetAccount::call()).await?.data;
        for body in self.bodies(settings)? {
            output::warnings(&client.call(UpdateAccount::call(body)).await?);
        }
        Ok(())
    }

    /// A whole list with a first day would move all its prices to that day. So with a first day,
    /// each price has a request of its own, unless these are the first ones.
    fn bodies(&self, settings: AccountSettings) -> Result<Vec<Body>, UsageError> {
        let body = || {
            AccountSettingsChange::fields().given(self.first_day, |body, day| body.prices_from(day))
        };
        let kept = currency_on(&settings, self.first_day.unwrap_or_default());
        if self.first_day.is_none() || kept.is_none() {
            return Ok(vec![body().prices(self.beside(settings.prices)?)]);
        }
        let currency = self.currency.map(str::to_uppercase).or(kept);
        let change = |new: &Price| {
            let price = (new.price != NONE).then_some(&new.price);
            let one = PriceChange::fields()
                .category(&new.category)
                .country(&new.country)
                .price(price)
                .currency(price.and(currency.as_ref()));
            body().one_price(one)
        };
        Ok(self.prices.iter().map(change).collect())
    }

    fn beside(&self, earlier: Option<Prices>) -> Result<Option<Prices>, UsageError> {
        let mut prices = match (earlier, self.currency.map(str::to_uppercase)) {
            (Some(earlier), None) => earlier,
            (Some(earlier), Some(currency)) if currency == earlier.currency => earlier,
            (_, Some(currency)) => Prices {
                currency,
                rates: Vec::new(),
            },
            (None, None) => return Err(UsageError("the first prices need --currency".to_owned())),
        };
        for new in self.prices {
            let rates = &mut prices.rates;
            rates.retain(|old| (&old.category, &old.country) != (&new.category, &new.country));
            rates.extend((new.price != NONE).then(|| new.clone()));
        }
        Ok(Some(prices).filter(|prices| !prices.rates.is_empty()))
    }
}

/// Returns the currency of the prices on a day such as `2027-02-01`. If there are none yet, returns
/// that of the first prices that are planned.
fn currency_on(settings: &AccountSettings, day: &str) -> Option<String> {
    let mut planned = Vec::from_iter(&settings.upcoming_prices);
    planned.retain(|price| price.currency.is_some());
    planned.sort_by_key(|price| price.first_day);
    let begun = planned.partition_point(|price| price.first_day.to_string().as_str() <= day);
    match (planned[..begun].last(), &settings.prices) {
        (Some(price), _) => price.currency.clone(),
        (None, Some(today)) => Some(today.currency.clone()),
        (None, None) => planned.first()?.currency.clone(),
    }
}
