//! Routes for inbound messages: list them, show one, and mark one as read.

use std::collections::BTreeSet;
use std::slice::from_ref;

use axum::extract::{Request, State};
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use zajil_actors::inbound::{self, InboundQuery, InboundRecord};
use zajil_model::address::Address;
use zajil_model::id::MessageId;
use zajil_model::inbound::{InboundMessage, Selected, Sender};
use zajil_model::time::Day;
use zajil_transport::device::DeviceCall;

use super::instances::{InstanceName, find as find_instance};
use super::message_views::{InstanceNames, jid, selected_instances};
use super::messages::days;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, Caller, ReadGrant, SendGrant};
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::integration::message_key::MessageKey;
use crate::page::{self, PageCursor, PageItems, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate::{self, field};

mod file;

pub(crate) use file::{InboundFile, files_of};

/// Default number of days that a list covers.
const DEFAULT_DAYS: i32 = 7;

/// Maximum number of days that a list covers, because each day is read separately.
const MAX_DAYS: i32 = 93;

/// Maximum of `total`. If more messages match, `total_capped` is `true`.
const MAX_COUNTED: usize = 10_000;

/// A message that a person wrote to an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Inbound {
    /// Id of the message.
    id: u64,
    /// Instance that received the message.
    instance: InstanceName,
    /// The person who wrote the message.
    sender: InboundSender,
    /// Type as the channel names it, such as `text`, `image` or `button`.
    message_type: Box<str>,
    /// Text, caption, emoji or label.
    content: Option<Box<str>>,
    /// Button or list row that the person chose.
    selected: Option<InboundChoice>,
    /// File that came with the message.
    media: Option<InboundFile>,
    /// The catalogue and the items of an order, as in `channel_object`.
    #[schema(value_type = Option<Object>)]
    order: Option<Value>,
    /// The advertisement or post that led the person to write, as in `channel_object`.
    #[schema(value_type = Option<Object>)]
    referral: Option<Value>,
    /// The product that the person asks about, as in `channel_object`.
    #[schema(value_type = Option<Object>)]
    referred_product: Option<Value>,
    /// The message as the channel reported it. `null` if it is larger than 32 KiB.
    #[schema(value_type = Option<Object>)]
    channel_object: Option<Value>,
    /// Id of your message that this one replies to, or of the poll of a `poll_vote`.
    reply_to: Option<u64>,
    /// Id of the batch for which this message counts as a reply.
    batch_id: Option<u64>,
    /// Id of the inbound message that an `edit` or a `delete` changes.
    target: Option<u64>,
    /// The choices of a `poll_vote`. Empty if the person has withdrawn their vote.
    options: Option<Vec<Box<str>>>,
    /// The group in which the person wrote.
    group_id: Option<String>,
    /// Key of the message, for `reply_to` and for reactions.
    message_key: MessageKey,
    /// Time at which the person sent the message, in whole seconds. After an outage, messages
    /// arrive late and in another order.
    #[schema(value_type = String, format = DateTime, required = false)]
    written_at: ApiTime,
    /// Time at which the message was received.
    #[schema(value_type = String, format = DateTime)]
    received_at: ApiTime,
}

/// Sender of a message. People can hide their phone number.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InboundSender {
    /// Phone number in E.164 format, unless the person hides it.
    phone_number: Option<String>,
    /// User id at WhatsApp, if known.
    user_id: Option<String>,
    /// Name that the person gave themselves.
    name: Option<Box<str>>,
}

/// A button or list row that a person chose.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InboundChoice {
    /// The `id` or `rowId` with which you sent it.
    id: Box<str>,
    /// Label of the button or row.
    title: Box<str>,
}

impl From<Sender> for InboundSender {
    fn from(sender: Sender) -> Self {
        Self {
            phone_number: sender.phone.map(|phone| phone.to_string()),
            user_id: sender.user.map(|id| id.to_string()),
            name: sender.name,
        }
    }
}

impl Inbound {
    pub(crate) fn new(
        record: InboundRecord,
        names: &InstanceNames,
        file: Option<InboundFile>,
    ) -> Self {
        let message = record.message;
        let choice = |choice: Selected| InboundChoice {
            id: choice.id,
            title: choice.title,
        };
        let json = message.channel_object.as_deref();
        let object: Option<Value> = json.and_then(|json| serde_json::from_str(json).ok());
        let part = |path| {
            object
                .as_ref()?
                .pointer(path)
                .filter(|it| it.is_object())
                .cloned()
        };
        let chat = message
            .group
            .clone()
            .map(Address::User)
            .or_else(|| message.sender.addresses().next());
        let is_change = [InboundMessage::EDIT, InboundMessage::DELETE].contains(&&*message.kind);
        let (earlier, is_vote) = (
            record.reply_to.map(MessageId::get),
            *message.kind == *InboundMessage::POLL_VOTE,
        );
        Self {
            id: record.id.get(),
            reply_to: earlier.filter(|_| !is_change),
            batch_id: record.batch.map(|batch| batch.get()),
            target: earlier.filter(|_| is_change),
            options: is_vote.then_some(message.options),
            group_id: message.group.map(|id| id.to_string()),
            instance: names.name(record.instance),
            message_key: MessageKey::new(
                chat.as_ref().map(jid).unwrap_or_default(),
                false,
                message.channel_id.into(),
            ),
            sender: message.sender.into(),
            message_type: message.kind,
            content: message.text,
            selected: message.selected.map(choice),
            media: file,
            order: part("/order"),
            referral: part("/referral"),
            referred_product: part("/context/referred_product"),
            channel_object: object,
            written_at: ApiTime(message.at),
            received_at: ApiTime(record.received_at),
        }
    }
}

/// Lists messages that people wrote to you, newest first.
#[utoipa::path(
    get, path = "/inbound", operation_id = "list_inbound", tag = "Messages",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
        ("instance" = Option<String>, Query, description = "Id or name of an instance. Default: all instances"),
        ("from" = Option<String>, Query, format = Date, description = "Received on this UTC day or later. Default: 7 days ago"),
        ("to" = Option<String>, Query, format = Date, description = "Received before this UTC day"),
    ),
    responses((status = 200, body = Data<Paged<Inbound>>, description = "A page of messages."))
)]
pub(crate) async fn list_inbound(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let (query, instance, (from, to)) = validate::query(url.uri(), |form| {
        let instance = form.optional("instance", field::instance);
        (PageQuery::read(form), instance, days(form))
    })?;
    let end = to.unwrap_or(Day(api.now().day().0 + 1));
    let begin = from.unwrap_or(Day(end.0.saturating_sub(DEFAULT_DAYS)));
    if end.0.saturating_sub(begin.0) > MAX_DAYS {
        let error = format!("must not be more than {MAX_DAYS} days before to.");
        return Err(ApiError::field("from", error));
    }
    let instances = selected_instances(&api, &caller, instance.as_deref()).await?;
    let ids: BTreeSet<_> = instances.iter().map(|instance| instance.id).collect();
    let wanted = InboundQuery {
        account: caller.account,
        instances: &ids,
        first: begin,
        last: to.map(|to| Day(to.0 - 1)),
        today: api.now().day(),
    };
    let store = api.engine.rows();
    let counted = inbound::count(store, wanted, MAX_COUNTED + 1).await?;
    let skip = usize::try_from(query.skip()).unwrap_or(usize::MAX);
    let needed = skip.saturating_add(query.per_page);
    let limit = needed.min(MAX_COUNTED) + 1;
    let listed = inbound::list(store, wanted, query.below(), limit);
    let mut rest = listed.await?.into_iter().skip(skip).peekable();
    let page: Vec<InboundRecord> = rest.by_ref().take(query.per_page).collect();
    let next = rest
        .peek()
        .and(page.last())
        .map(|last| PageCursor::Below(last.id));
    let names = InstanceNames::of(&instances);
    let files = files_of(&api, caller.account, &url, &page).await?;
    let items = page
        .into_iter()
        .zip(files)
        .map(|(record, file)| Inbound::new(record, &names, file))
        .collect();
    let page_items = PageItems {
        items,
        total: counted.min(MAX_COUNTED) as u64,
        capped: counted > MAX_COUNTED,
        next,
    };
    page::answer(&url, query, page_items)
}

/// Shows a message that a person wrote.
#[utoipa::path(
    get, path = "/inbound/{id}", operation_id = "get_inbound", tag = "Messages",
    params(("id" = u64, Path, description = "The id of the message")),
    responses((status = 200, body = Data<Inbound>, description = "The message."))
)]
pub(crate) async fn get_inbound(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    let record = find(&api, &caller, &id).await?;
    let files = files_of(&api, caller.account, &url, from_ref(&record)).await?;
    let instance = api
        .engine
        .directory()
        .instance_by_id(record.instance)
        .await?;
    envelope::data(Inbound::new(
        record,
        &InstanceNames::of(instance.as_slice()),
        files.into_iter().next().flatten(),
    ))
    .answer()
}

/// Marks a message as read, so that its sender sees blue ticks.
#[utoipa::path(
    post, path = "/inbound/{id}/read", operation_id = "read_inbound", tag = "Messages",
    params(("id" = u64, Path, description = "The id of the message")),
    responses((status = 200, body = Done, description = "The message is marked as read."))
)]
pub(crate) async fn read_inbound(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::empty(&api, request).await?;
    request
        .run_once(&api, &caller, async {
            let record = find(&api, &caller, &id).await?;
            let instance = find_instance(&api, &caller, &record.instance.to_string()).await?;
            let id = record.message.channel_id;
            if api.engine.channels().is_device(&instance) {
                api.engine
                    .instances()
                    .call_device(&instance, DeviceCall::MarkRead(id))
                    .await?;
            } else {
                api.engine
                    .channel_management()
                    .mark_read(&instance, &id)
                    .await?;
            }
            envelope::message_only("Message marked as read").answer()
        })
        .await
}

async fn find(api: &ApiState, caller: &Caller, id: &str) -> Result<InboundRecord, ApiError> {
    let id: MessageId = id.parse().map_err(|_| ApiError::NotFound)?;
    let record = inbound::find(api.engine.rows(), caller.account, id).await?;
    record
        .filter(|record| caller.may_use(record.instance))
        .ok_or(ApiError::NotFound)
}
