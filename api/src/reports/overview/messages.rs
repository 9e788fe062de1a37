//! Route that lists messages by the time of their sending, and the rows behind a figure of a batch.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::{DayFilter, Totals, TotalsFilter};
use zajil_actors::reports::listing::{Listing, ListingQuery, time_of};
use zajil_contract::overview::{Figure, ListSentMessages, SentMessages};
use zajil_contract::page::{PageSize, PairsCursor};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Failure;
use zajil_model::reports::results::{ButtonKey, MessageResult};
use zajil_model::time::Day;

use crate::batches::results::ButtonLabels;
use crate::call::Call;
use crate::cost::prices_for;
use crate::edge::error::Answer;
use crate::instances::lookup::{InstanceNames, counted_ids, selected_instances};
use crate::messages::login_codes::LoginCodes;
use crate::messages::view::show_message_summary;
use retries::MergedRows;

mod retries;
mod templates;

pub(super) async fn list_sent_messages(call: &Call<ListSentMessages>) -> Answer<SentMessages> {
    let (query, account) = (query_of(call), call.account);
    let batch = match query.batch {
        Some(id) => Some(call.batches().record(account, id).await?),
        None => None,
    };
    let mut filter = batch
        .as_ref()
        .map(TotalsFilter::of_batch)
        .unwrap_or_default();
    if batch.is_none() || call.query.instance.is_some() {
        let instances = selected_instances(call, call.query.instance.as_deref()).await?;
        filter.instances = counted_ids(&instances, call.query.real_only);
    }
    let by_sending = TotalsFilter {
        by_sending: true,
        ..filter.clone()
    };
    let with_retries = batch
        .as_ref()
        .filter(|_| call.query.with_retries == Some(true));
    let merged = Box::pin(MergedRows::find(call, with_retries, &filter)).await?;
    let mut totals = match &merged {
        Some(merged) => merged.totals.clone(),
        None => call.queries().totals(by_sending).await?,
    };
    // The figures of a batch outlive its messages, so `total` agrees with them after retention too.
    if let Some(batch) = &batch
        && totals.sum() == 0
        && call.query.instance.is_none()
    {
        totals = call.batches().totals(batch).await?;
    }
    let listing = Listing {
        batches: call.batches(),
        queries: call.queries(),
        account,
        wanted: wanted(call, batch.as_ref(), &totals),
        query,
        totals,
    };
    let (mut messages, next_cursor) = match (&merged, &listing.query.client_ref) {
        (Some(merged), _) => Box::pin(listing.by_row(&merged.retried, merged.instance)).await?,
        (None, None) => listing.by_day().await?,
        (None, Some(_)) => listing.by_id(filter.instances).await?,
    };
    messages.sort_by_key(|record| Reverse(time_of(record)));
    let (directory, mut instances) = (call.directory(), Vec::new());
    let ids = BTreeSet::from_iter(messages.iter().map(|record| record.chunk.instance));
    for id in ids {
        instances.extend(directory.instance_ever(account, id).await?);
    }
    let names = InstanceNames::of(&instances);
    let recipients = Vec::from_iter(
        messages
            .iter()
            .map(|record| record.message().recipient.clone()),
    );
    let mut contacts = Vec::new();
    if batch.is_some() {
        contacts = call.contacts().of_person(account, &recipients).await?;
    }
    let prices = prices_for(call, &messages).await;
    let codes = LoginCodes::of(call);
    Ok(SentMessages {
        data: messages
            .iter()
            .map(|record| show_message_summary(call, record, &names, prices.as_ref(), codes))
            .collect(),
        names: contacts
            .into_iter()
            .filter_map(|contact| Some((contact.phone.to_string(), contact.name?)))
            .collect(),
        templates: templates::of(call, &messages).await?,
        total: batch.map(|_| listing.total()),
        next_cursor: next_cursor.map(PairsCursor::text),
    })
}

fn query_of(call: &Call<ListSentMessages>) -> ListingQuery {
    let query = &call.query;
    ListingQuery {
        has_figure: query.status.is_some(),
        batch: query.batch_id,
        days: query.from.unwrap_or_default()..query.to.unwrap_or(Day(i32::MAX)),
        client_ref: query.client_ref.as_deref().map(str::to_owned),
        limit: PageSize::or_default(query.per_page),
        cursor: query.cursor.clone().unwrap_or_default().0,
    }
}

fn wanted(
    call: &Call<ListSentMessages>,
    batch: Option<&BatchRecord>,
    totals: &Totals,
) -> DayFilter {
    let query = &call.query;
    let code = query.code.unwrap_or_default().0 as u32;
    let mut wanted = DayFilter {
        statuses: Status::ALL.into(),
        failure: query.reason.map(|reason| Failure { reason, code }),
        is_skipped: query.skipped,
        ..DayFilter::default()
    };
    match query.status {
        None => {}
        Some(Figure::Status(status)) => wanted.statuses = vec![status],
        Some(Figure::Statuses(statuses)) => wanted.statuses = statuses.into(),
        Some(Figure::Result(result)) => wanted.results = Some(vec![result]),
        Some(figure @ (Figure::Taps | Figure::LastTaps)) => {
            let labels = batch
                .map(|batch| ButtonLabels::of(&batch.text))
                .unwrap_or_default();
            let button = query.button.as_deref();
            let is_wanted =
                |key: &ButtonKey| button.is_none_or(|only| labels.counts_under(*key, only));
            let mut first = Vec::from_iter(totals.results.taps().map(|(key, _)| key));
            if matches!(figure, Figure::LastTaps) {
                let last = totals.results.last_taps().map(|(key, _)| key);
                wanted.last_buttons = Some(last.filter(is_wanted).collect());
            } else {
                first.retain(is_wanted);
            }
            wanted.results = Some(first.into_iter().map(MessageResult::Tapped).collect());
        }
    }
    if wanted.results.is_some() {
        wanted.statuses.retain(|status| status.has_left());
    }
    wanted
}
