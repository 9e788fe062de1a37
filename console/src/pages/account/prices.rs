//! The prices by which the cost of a campaign is estimated.

use std::cmp::Reverse;

use askama::Template;
use zajil_contract::accounts::{
    AccountSettingsChange, EarlierPrice, GetAccount, Price, PriceChange, Prices, UpcomingPrice,
    UpdateAccount,
};
use zajil_contract::time::ApiDay;

use crate::failure::Outcome;
use crate::form::latin_digits;
use crate::view::OrEmpty;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "settings/prices.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    currency: String,
    page: Page<Price>,
    earlier: Vec<EarlierPrice>,
    /// The next ones first.
    upcoming: Vec<UpcomingPrice>,
}

impl ListPage<'_> {
    /// Returns `None` for a price that has always applied.
    fn first_day(&self, price: &Price) -> Option<ApiDay> {
        let is_replaced =
            |old: &&EarlierPrice| old.category == price.category && old.country == price.country;
        Some(self.earlier.iter().rfind(is_replaced)?.until)
    }

    /// Returns the prices that were replaced last, newest first.
    fn replaced(&self) -> Vec<&EarlierPrice> {
        let mut replaced = Vec::from_iter(self.earlier.iter().filter(|old| old.price.is_some()));
        replaced.sort_by_key(|old| Reverse(old.until.0));
        replaced.truncate(ROWS);
        replaced
    }
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let settings = visit.get(GetAccount::call()).await?;
    let Prices { currency, rates } = settings.prices.unwrap_or_default();
    let page = visit.page_of(rates, ROWS);
    let mut upcoming = settings.upcoming_prices;
    upcoming.sort_by_key(|price| price.first_day.0);
    upcoming.truncate(ROWS);
    visit.render(&ListPage {
        visit,
        currency,
        page,
        earlier: settings.earlier_prices,
        upcoming,
    })
}

/// A form without price and currency removes the price.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let form = &visit.form;
    let price = PriceChange::fields()
        .category(form.text("category"))
        .country(form.optional("country"))
        .price(form.optional("price").map(latin_digits))
        .currency(form.optional("currency"));
    let change = AccountSettingsChange::fields()
        .one_price(price)
        .prices_from(form.optional("prices_from"));
    let call = UpdateAccount::call(change);
    visit.submit(call, "change", visit.path()).await
}
