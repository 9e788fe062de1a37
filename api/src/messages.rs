//! Routes that list, show and cancel messages.

use axum::extract::{Request, State};
use futures_util::future::try_join;
use zajil_actors::batch::{BatchError, BatchRecord};
use zajil_actors::engine::{ListFilter, ListRequest, MessageRecord, TotalsFilter};
use zajil_actors::instance::Particulars;
use zajil_contract::json::JsonValue;
use zajil_contract::messages::{
    CancelMessage, GetMessage, GetMessageStatus, ListMessages, MessageDetail, MessageStatus,
    MessageSummary,
};
use zajil_contract::page::Paged;
use zajil_contract::validate::{ObjectReader, field};
use zajil_model::address::Address;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::lifecycle::Status;
use zajil_model::message::limits::MAX_CALLBACK_DATA;
use zajil_model::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Day;

use crate::accounts::country::{self, default_country};
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::{InstanceNames, selected_instances};
use crate::page::{self, PageCursor, PageItems, PageQuery};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;
use view::{show_message_detail, show_message_status, show_message_summary};

pub(crate) mod payload;
mod statuses;
pub(crate) mod view;

/// Default number of days that a search by `recipient` or `client_ref` covers.
const SEARCH_DAYS: i32 = 7;

/// Maximum number of days that a search by `recipient` or `client_ref` covers. After an upgrade, it
/// reads all messages of these days until they are in the index.
const MAX_SEARCH_DAYS: i32 = 31;

/// Maximum number of matches that are counted.
const MAX_COUNTED: usize = 10_000;

type MessagePage = PageItems<MessageRecord>;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(statuses::get_message_statuses);
    router.serve(list_messages);
    router.serve(get_message);
    router.serve(get_message_status);
    router.serve(cancel_message);
}

#[derive(Debug)]
struct MessageFilter {
    instance: Option<String>,
    status: Option<Status>,
    batch: Option<BatchId>,
    from: Option<Day>,
    to: Option<Day>,
    recipient: Option<Address>,
    client_ref: Option<String>,
}

async fn list_messages(
    State(api): State<ApiState>,
    caller: Authorized<ListMessages>,
    url: RequestUrl,
) -> HandlerResult<Paged<MessageSummary>> {
    let country = default_country(&api, &caller).await?;
    let (query, filter) = validate::query(url.uri(), |form| {
        (PageQuery::read(form), read_filter(form, country))
    })?;
    let instances = selected_instances(&api, &caller, filter.instance.as_deref()).await?;
    let names = InstanceNames::of(&instances);
    let ids: Vec<InstanceId> = instances.iter().map(|instance| instance.id).collect();
    let page = if filter.recipient.is_some() || filter.client_ref.is_some() {
        search(&api, &caller, filter, ids, query).await?
    } else {
        list(&api, &caller, filter, ids, query).await?
    };
    let items = page
        .items
        .iter()
        .map(|record| show_message_summary(record, &names))
        .collect();
    let PageItems {
        total,
        capped,
        next,
        ..
    } = page;
    page::answer(
        &url,
        query,
        PageItems {
            items,
            total,
            capped,
            next,
        },
    )
}

fn read_filter(form: &mut ObjectReader<'_, '_>, country: Option<Country>) -> MessageFilter {
    let country = country::country(form, country);
    let recipient = |value| field::address_filter(&field::any_text(value)?, country);
    let (from, to) = days(form);
    MessageFilter {
        instance: form.optional("instance", field::instance),
        status: form.optional("status", status),
        batch: form.optional("batch_id", field::id),
        from,
        to,
        recipient: form.optional("recipient", recipient),
        client_ref: form.optional("client_ref", field::text(1, MAX_CALLBACK_DATA)),
    }
}

/// Reads `from` and `to`. `to` is exclusive.
pub(crate) fn days(form: &mut ObjectReader<'_, '_>) -> (Option<Day>, Option<Day>) {
    let from = form.optional("from", field::day);
    let to = form.optional("to", field::day);
    if let (Some(from), Some(to)) = (from, to)
        && to <= from
    {
        form.error("to", problem::period_empty());
    }
    (from, to)
}

pub(crate) fn status(value: JsonValue<'_>) -> Result<Status, Problem> {
    let word = field::any_text(value)?;
    Status::parse(&word).ok_or_else(|| {
        let words: Vec<&str> = Status::ALL.iter().map(|status| status.label()).collect();
        problem::not_a_choice(words.join(", "))
    })
}

/// Lists messages by instance, status, batch and day. The store keeps totals for these filters, so
/// the messages need not be counted.
async fn list(
    api: &ApiState,
    caller: &Caller,
    filter: MessageFilter,
    mut instances: Vec<InstanceId>,
    query: PageQuery,
) -> Result<MessagePage, ApiError> {
    let mut is_bulk = false;
    if let Some(id) = filter.batch {
        let batch = find_batch(api, caller, id).await?;
        is_bulk = batch.is_none();
        instances.retain(|instance| match &batch {
            Some(batch) => batch
                .senders
                .iter()
                .any(|sender| sender.instance == *instance),
            None => instance.shard() == id.issuing_shard(),
        });
    }
    let MessageFilter {
        status,
        batch,
        from,
        to,
        ..
    } = filter;
    let filter = ListFilter {
        instances: instances.clone(),
        status,
        batch,
        from: from.map(Day::start),
        to: to.map(Day::start),
        ..ListFilter::default()
    };
    let request = ListRequest {
        skip: query.skip(),
        ..ListRequest::new(filter.clone(), query.below(), query.per_page)
    };
    let queries = api.engine.queries();
    let total = async {
        if is_bulk {
            let all = queries.list(ListRequest::new(filter, None, MAX_COUNTED));
            return Ok(all.await?.messages.len() as u64);
        }
        let totals = queries
            .totals(TotalsFilter {
                instances,
                batch,
                from,
                to,
                by_sending: false,
            })
            .await?;
        Ok(status.map_or_else(|| totals.sum(), |status| totals.of(status)))
    };
    let (page, total) = try_join(queries.list(request), total).await?;
    let next = page.next.map(PageCursor::Below);
    Ok(PageItems {
        items: page.messages,
        total,
        capped: false,
        next,
    })
}

/// Returns `None` if the id belongs to a bulk request. The store keeps totals for batches only.
async fn find_batch(
    api: &ApiState,
    caller: &Caller,
    id: BatchId,
) -> Result<Option<BatchRecord>, ApiError> {
    match api.engine.batches().record(caller.account, id).await {
        Err(BatchError::NotFound) => Ok(None),
        record => Ok(Some(record?)),
    }
}

/// Searches by recipient or `client_ref`. The store keeps no totals for them, so this counts the
/// matches.
async fn search(
    api: &ApiState,
    caller: &Caller,
    filter: MessageFilter,
    instances: Vec<InstanceId>,
    query: PageQuery,
) -> Result<MessagePage, ApiError> {
    let end = filter.to.unwrap_or(Day(api.now().day().0 + 1));
    let begin = filter
        .from
        .unwrap_or(Day(end.0.saturating_sub(SEARCH_DAYS)));
    if end.0.saturating_sub(begin.0) > MAX_SEARCH_DAYS {
        return Err(ApiError::field(
            "from",
            problem::period_too_long(MAX_SEARCH_DAYS),
        ));
    }
    let list_filter = ListFilter {
        instances,
        status: filter.status,
        batch: filter.batch,
        from: Some(begin.start()),
        to: Some(end.start()),
        recipient: filter.recipient,
        client_ref: filter.client_ref,
        account: Some(caller.account),
        ..ListFilter::default()
    };
    let all = ListRequest::new(list_filter, None, MAX_COUNTED + 1);
    let mut matches = api.engine.queries().list(all).await?.messages;
    let capped = matches.len() > MAX_COUNTED;
    matches.truncate(MAX_COUNTED);
    let total = matches.len() as u64;
    let before = query.below();
    let mut rest = matches
        .into_iter()
        .filter(|record| before.is_none_or(|before| record.id() < before))
        .skip(usize::try_from(query.skip()).unwrap_or(usize::MAX))
        .peekable();
    let items: Vec<_> = rest.by_ref().take(query.per_page).collect();
    let next = rest
        .peek()
        .and(items.last())
        .map(|record| PageCursor::Below(record.id()));
    Ok(PageItems {
        items,
        total,
        capped,
        next,
    })
}

async fn get_message(
    State(api): State<ApiState>,
    caller: Authorized<GetMessage>,
    PathParam(id): PathParam,
) -> HandlerResult<MessageDetail> {
    let record = view::find(&api, &caller, &id).await?;
    message_detail(&api, &record).await
}

async fn message_detail(api: &ApiState, record: &MessageRecord) -> HandlerResult<MessageDetail> {
    let waiting = if record.state.status.is_settled() {
        None
    } else {
        api.engine.instances().waiting_for(record).await
    };
    let instance = api
        .engine
        .directory()
        .instance_by_id(record.chunk.instance)
        .await?;
    let particulars = match &instance {
        Some(instance) => api.engine.instances().particulars(instance, record).await?,
        None => Particulars::default(),
    };
    let (instance, waiting) = (instance.as_ref(), waiting.as_ref());
    let mut detail = show_message_detail(api, record, instance, waiting, particulars);
    if let Some(instance) = instance {
        let file = record.message().payload.files().next();
        let id = api
            .engine
            .media()
            .first_file(instance.account, file)
            .await?;
        detail.media_id = id.map(|id| id.get());
    }
    envelope::data(detail).answer()
}

async fn get_message_status(
    State(api): State<ApiState>,
    caller: Authorized<GetMessageStatus>,
    PathParam(id): PathParam,
) -> HandlerResult<MessageStatus> {
    let record = view::find(&api, &caller, &id).await?;
    envelope::data(show_message_status(&record, api.engine.wa_id(record.id()))).answer()
}

async fn cancel_message(
    State(api): State<ApiState>,
    caller: Authorized<CancelMessage>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<MessageStatus> {
    let request = WriteRequest::empty(&api, request).await?;
    request
        .run_once(&api, &caller, async {
            let id = view::find(&api, &caller, &id).await?.id();
            let record = api.engine.instances().cancel(caller.account, id).await?;
            envelope::data(show_message_status(&record, api.engine.wa_id(record.id())))
                .message("Message cancelled")
                .answer()
        })
        .await
}
