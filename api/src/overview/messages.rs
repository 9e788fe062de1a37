//! Route that lists messages by the time of their sending, and the rows behind a figure of a batch.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use axum::extract::State;
use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::{
    DayFilter, ListFilter, ListRequest, MessageRecord, Totals, TotalsFilter,
};
use zajil_contract::overview::{ListSentMessages, SentMessages};
use zajil_contract::validate::{ObjectReader, field};
use zajil_contract::words::FailureReason;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::lifecycle::Status::{self, Delivered, Pending, Processing, Read, Scheduled, Sent};
use zajil_model::message::limits::MAX_CALLBACK_DATA;
use zajil_model::refusal::Failure;
use zajil_model::results::MessageResult;
use zajil_model::time::{Day, Timestamp};

use crate::auth::Authorized;
use crate::batches::results::ButtonLabels;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::{InstanceNames, selected_instances};
use crate::messages::days;
use crate::messages::view::show_message_summary;
use crate::page::{pairs_cursor, pairs_text, per_page};
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

mod merge;
mod templates;

const FIGURES: &[(&str, Figure)] = &[
    ("accepted", Figure::Statuses(&[Sent, Delivered, Read])),
    ("reached", Figure::Statuses(&[Delivered, Read])),
    ("not_read", Figure::Statuses(&[Sent, Delivered])),
    (
        "waiting",
        Figure::Statuses(&[Scheduled, Pending, Processing]),
    ),
    ("replied", Figure::Result(MessageResult::Replied)),
    ("opted_out", Figure::Result(MessageResult::OptedOut)),
    ("tapped", Figure::Taps),
];

#[derive(Clone, Copy)]
enum Figure {
    Status(Status),
    Statuses(&'static [Status]),
    Result(MessageResult),
    Taps,
}

struct Query {
    figure: Option<Figure>,
    batch: Option<BatchId>,
    button: Option<String>,
    failure: Option<Failure>,
    instance: Option<String>,
    days: Range<Day>,
    client_ref: Option<String>,
    limit: usize,
    cursor: Vec<[u64; 2]>,
}

struct Listing<'a> {
    api: &'a ApiState,
    account: AccountId,
    query: Query,
    /// Its day is set for each read.
    wanted: DayFilter,
    totals: Totals,
}

/// Messages, and the cursor of the next page.
type Found = (Vec<MessageRecord>, Option<String>);

pub(super) async fn list_sent_messages(
    State(api): State<ApiState>,
    caller: Authorized<ListSentMessages>,
    url: RequestUrl,
) -> HandlerResult<SentMessages> {
    let (query, account) = (validate::query(url.uri(), Query::read)?, caller.account);
    let batch = match query.batch {
        Some(id) => Some(api.engine.batches().record(account, id).await?),
        None => None,
    };
    let mut filter = batch
        .as_ref()
        .map(BatchRecord::totals_filter)
        .unwrap_or_default();
    if batch.is_none() || query.instance.is_some() {
        let instances = selected_instances(&api, &caller, query.instance.as_deref()).await?;
        filter.instances = instances.iter().map(|instance| instance.id).collect();
    }
    let by_sending = TotalsFilter {
        by_sending: true,
        ..filter.clone()
    };
    let totals = api.engine.queries().totals(by_sending).await?;
    let listing = Listing {
        api: &api,
        account,
        wanted: query.wanted(batch.as_ref(), &totals),
        query,
        totals,
    };
    let (mut messages, next_cursor) = if listing.query.client_ref.is_none() {
        listing.by_day().await?
    } else {
        listing.by_id(filter.instances).await?
    };
    messages.sort_by_key(|record| Reverse(time_of(record)));
    let (directory, mut instances) = (api.engine.directory(), Vec::new());
    let ids = BTreeSet::from_iter(messages.iter().map(|record| record.chunk.instance));
    for id in ids {
        instances.extend(directory.instance_by_id(id).await?);
    }
    let names = InstanceNames::of(&instances);
    let recipients = Vec::from_iter(
        messages
            .iter()
            .map(|record| record.message().recipient.clone()),
    );
    let mut contacts = Vec::new();
    if batch.is_some() {
        contacts = directory.contacts_of(account, &recipients).await?;
    }
    envelope::data(SentMessages {
        data: messages
            .iter()
            .map(|record| show_message_summary(record, &names))
            .collect(),
        names: contacts
            .into_iter()
            .filter_map(|contact| Some((contact.phone.to_string(), contact.name?)))
            .collect(),
        templates: templates::of(&api, &messages).await?,
        total: batch.map(|_| listing.total()),
        next_cursor,
    })
    .answer()
}

impl Query {
    fn read(form: &mut ObjectReader<'_, '_>) -> Self {
        let statuses = Status::ALL.map(|status| (status.label(), Figure::Status(status)));
        let figure = form.optional("status", field::choice(&[&statuses[..], FIGURES].concat()));
        let reason = form.optional("reason", field::choice(FailureReason::CHOICES));
        let code = form
            .optional("code", field::whole(0, u32::MAX.into()))
            .unwrap_or(0) as u32;
        let needs_batch =
            reason.is_some() || matches!(figure, Some(Figure::Result(_) | Figure::Taps));
        let (from, to) = days(form);
        Self {
            figure,
            batch: if needs_batch {
                form.required("batch_id", field::id)
            } else {
                form.optional("batch_id", field::id)
            },
            button: form.optional("button", field::any_text),
            failure: reason.map(|reason| Failure { reason, code }),
            instance: form.optional("instance", field::instance),
            days: from.unwrap_or_default()..to.unwrap_or(Day(i32::MAX)),
            client_ref: form.optional("client_ref", field::text(1, MAX_CALLBACK_DATA)),
            limit: per_page(form),
            cursor: form.optional("cursor", pairs_cursor).unwrap_or_default(),
        }
    }

    fn wanted(&self, batch: Option<&BatchRecord>, totals: &Totals) -> DayFilter {
        let mut wanted = DayFilter {
            statuses: Status::ALL.into(),
            failure: self.failure,
            ..DayFilter::default()
        };
        match self.figure {
            None => {}
            Some(Figure::Status(status)) => wanted.statuses = vec![status],
            Some(Figure::Statuses(statuses)) => wanted.statuses = statuses.into(),
            Some(Figure::Result(result)) => wanted.results = Some(vec![result]),
            Some(Figure::Taps) => {
                let labels = batch
                    .map(|batch| ButtonLabels::of(&batch.text))
                    .unwrap_or_default();
                let (keys, button) = (
                    totals.results.taps().map(|(key, _)| key),
                    self.button.as_deref(),
                );
                let keys = keys.filter(|key| {
                    button.is_none_or(|only| labels.label(*key).trim() == only.trim())
                });
                wanted.results = Some(keys.map(MessageResult::Tapped).collect());
            }
        }
        if wanted.results.is_some() {
            wanted.statuses.retain(|status| status.has_left());
        }
        wanted
    }
}

impl Listing<'_> {
    fn total(&self) -> u64 {
        match (&self.wanted.results, self.wanted.failure) {
            (Some(results), _) => results.iter().map(|one| self.totals.results.of(*one)).sum(),
            (None, Some(failure)) => self.totals.failures.of(failure),
            (None, None) => self.wanted.count(&self.totals.all),
        }
    }

    async fn hides(&self, batch: Option<BatchId>) -> Result<bool, ApiError> {
        let Some(id) = batch.filter(|_| self.query.batch.is_none()) else {
            return Ok(false);
        };
        Ok(self
            .api
            .engine
            .batches()
            .never_started(self.account, id)
            .await?)
    }

    /// Filters a page in the order of ids, which is the only order that a search has.
    async fn by_id(&self, instances: Vec<InstanceId>) -> Result<Found, ApiError> {
        let (query, statuses) = (&self.query, &self.wanted.statuses);
        let filter = ListFilter {
            instances,
            status: statuses.first().copied().filter(|_| statuses.len() == 1),
            batch: query.batch,
            client_ref: query.client_ref.clone(),
            ..ListFilter::default()
        };
        let before = query.cursor.first().and_then(|[_, id]| MessageId::new(*id));
        let request = ListRequest::new(filter, before, query.limit);
        let (page, mut shown) = (self.api.engine.queries().list(request).await?, Vec::new());
        for record in page.messages {
            if self.wanted.matches(&record.state)
                && query.days.contains(&time_of(&record).day())
                && !self.hides(record.chunk.queue.batch()).await?
            {
                shown.push(record);
            }
        }
        Ok((shown, page.next.map(|id| pairs_text([[0, id.get()]]))))
    }
}

fn time_of(record: &MessageRecord) -> Timestamp {
    record.left_at().unwrap_or(record.chunk.created_at)
}
