//! Shows what Meta charges for one message, or for many.

use zajil_actors::engine::MessageRecord;
use zajil_contract::batches::{Cost, CostItem, CostSum};
use zajil_contract::messages::MessageCost;
use zajil_model::id::AccountId;
use zajil_model::results::{Bill, BillLine, Money, Prices, ResultCounts};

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

pub(crate) async fn cost_of(api: &ApiState, account: AccountId, results: &ResultCounts) -> Cost {
    let prices = prices_of(api, account).await;
    let Bill { lines, totals } = Bill::new(results, prices.as_ref());
    let count = |is_counted: fn(&BillLine) -> bool| -> u64 {
        let counted = lines.iter().filter(|line| is_counted(line));
        counted.map(|line| line.count).sum()
    };
    let (estimate, currency) = totals.first().copied().map(show_money).unzip();
    let others = totals.iter().skip(1).copied().map(show_money);
    Cost {
        billable: count(|_| true),
        reported: count(BillLine::is_reported),
        unpriced: count(|line| line.total.is_none()),
        estimate,
        currency,
        other_currencies: others
            .map(|(estimate, currency)| CostSum { estimate, currency })
            .collect(),
        items: lines.iter().map(show_item).collect(),
    }
}

/// Returns `None`, without reading the prices, if no message is billable.
pub(crate) async fn cost_if_billed(
    api: &ApiState,
    account: AccountId,
    results: &ResultCounts,
) -> Option<Cost> {
    if !results.all().any(|(result, _)| result.is_charge()) {
        return None;
    }
    Some(cost_of(api, account, results).await)
}

pub(crate) fn show_message_cost(
    record: &MessageRecord,
    prices: Option<&Prices>,
) -> Option<MessageCost> {
    let item = show_item(&BillLine::of_message(record.state.results, prices)?);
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
    api.directory()
        .campaign_settings(account)
        .await
        .ok()?
        .prices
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
