//! Shows what Meta charges for one message, or for many.

use std::collections::BTreeMap;

use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::MessageRecord;
use zajil_contract::batches::{Cost, CostItem, CostSum};
use zajil_contract::messages::MessageCost;
use zajil_model::id::AccountId;
use zajil_model::reports::results::{Bill, BillLine, Money, Prices, ResultCounts};
use zajil_model::time::Day;

use crate::state::ApiState;

/// Reads the prices only if one of the messages needs them. All must belong to one account.
pub(crate) async fn prices_for(api: &ApiState, records: &[MessageRecord]) -> Option<Prices> {
    let needs_price = |record: &&MessageRecord| {
        let results = record.state.results;
        results.charge.is_some() && results.cost.is_none()
    };
    let account = records.iter().find(needs_price)?.chunk.account;
    prices_of(api, account).await
}

/// Each of the results comes with the day whose prices apply to it.
pub(crate) async fn cost_of(
    api: &ApiState,
    account: AccountId,
    days: &[(Day, &ResultCounts)],
) -> Cost {
    show_cost(&Bill::new(days, prices_of(api, account).await.as_ref()))
}

/// If some charges were stored without their days, all have the prices of the day on which the
/// batch was created.
pub(crate) async fn cost_of_batch(
    api: &ApiState,
    record: &BatchRecord,
    results: &ResultCounts,
    charges_by_day: &BTreeMap<Day, ResultCounts>,
) -> Cost {
    let mut days = Vec::from_iter(charges_by_day.iter().map(|(day, charges)| (*day, charges)));
    if charges_by_day
        .values()
        .map(ResultCounts::billed)
        .sum::<u64>()
        != results.billed()
    {
        days = vec![(record.life().created_at.day(), results)];
    }
    cost_of(api, record.account, &days).await
}

pub(crate) fn show_cost(bill: &Bill) -> Cost {
    let Bill { lines, totals } = bill;
    let (estimate, currency) = totals.first().copied().map(show_money).unzip();
    let others = totals.iter().skip(1).copied().map(show_money);
    Cost {
        billable: bill.billable(),
        reported: bill.reported(),
        unpriced: bill.unpriced(),
        estimate,
        currency,
        other_currencies: others
            .map(|(estimate, currency)| CostSum { estimate, currency })
            .collect(),
        items: lines.iter().map(show_item).collect(),
    }
}

pub(crate) fn show_message_cost(
    record: &MessageRecord,
    prices: Option<&Prices>,
) -> Option<MessageCost> {
    let (results, day) = (record.state.results, record.billed_on());
    let item = show_item(&BillLine::of_message(results, day, prices)?);
    Some(MessageCost {
        category: item.category,
        country: item.country,
        amount: item.estimate,
        currency: item.currency,
        is_reported: item.is_reported,
    })
}

/// If the prices cannot be read, they count as missing: the request may have had its effect.
async fn prices_of(api: &ApiState, account: AccountId) -> Option<Prices> {
    let settings = api.directory().campaign_settings(account).await.ok()?;
    Some(settings.all_prices())
}

fn show_item(line: &BillLine) -> CostItem {
    let (estimate, currency) = line.total.map(show_money).unzip();
    CostItem {
        category: line.charge.category.into(),
        country: line.charge.country().map(str::to_owned),
        count: line.count,
        price: line.price.map(|price| price.to_string()),
        estimate,
        currency,
        is_reported: line.is_reported(),
    }
}

fn show_money(money: Money) -> (String, String) {
    (money.amount().to_string(), money.currency.to_string())
}
