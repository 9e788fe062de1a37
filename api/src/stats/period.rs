//! What the statistics, the overview and the report share to read the figures of a period.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use zajil_actors::engine::{Figures, TotalsFilter};
use zajil_actors::reports::campaigns::DatedFigures;
use zajil_actors::reports::{PeriodQuery, PeriodScope};
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::reports::results::{Bill, Prices};

use crate::auth::{Caller, Identity};
use crate::edge::error::Answer;
use crate::instances::lookup::counted_ids;

/// Returns the query for all days, and the prices for its result. `instances` are all that the
/// caller may use, including deleted ones.
pub(crate) async fn query_of(
    caller: &Caller,
    instances: &[Arc<Instance>],
    real_only: Option<bool>,
) -> Answer<(PeriodQuery, Prices)> {
    let settings = caller.directory().campaign_settings(caller.account).await?;
    let prices = settings.all_prices();
    let scope = match &caller.identity {
        Identity::Key(key, _) if !key.allowed_instances.is_empty() => {
            PeriodScope::Listed { by_day: true }
        }
        _ if real_only == Some(true) => PeriodScope::Real,
        _ => PeriodScope::All,
    };
    let query = PeriodQuery {
        account: caller.account,
        instances: counted_ids(instances, real_only),
        scope,
        from: None,
        to: None,
        price_changes: prices.change_days(),
    };
    Ok((query, prices))
}

/// Returns how many messages of a period wait for the start of their batch, by instance.
pub(crate) async fn draft_messages(
    caller: &Caller,
    query: &PeriodQuery,
) -> Answer<FxHashMap<InstanceId, u64>> {
    let filter = TotalsFilter {
        instances: query.instances.clone(),
        from: query.from,
        to: query.to,
        ..TotalsFilter::default()
    };
    let batches = caller.batches();
    Ok(batches.draft_messages(query.account, &filter).await?)
}

pub(crate) fn sum_of(parts: &[DatedFigures<'_>]) -> Figures {
    let mut sum = Figures::default();
    for (_, figures) in parts {
        sum.add_all(figures);
    }
    sum
}

pub(crate) fn bill_of(parts: &[DatedFigures<'_>], prices: &Prices) -> Bill {
    let days = Vec::from_iter(parts.iter().map(|(day, figures)| (*day, &figures.results)));
    Bill::new(&days, Some(prices))
}
