//! Route that shows everything about one person: messages, reply windows and opt-outs.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::engine::{ListFilter, ListRequest, MessageRecord};
use zajil_actors::inbound::{self, InboundRecord};
use zajil_model::address::Address;
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::instance::Instance;

use super::channel_rules::channel_of;
use super::instances::InstanceName;
use super::message_views::{InstanceNames, instances_of};
use super::send_common;
use super::suppressions::Suppression;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, Caller, ReadGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageCursor};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate::{self, field};

pub(crate) mod erase;
pub(crate) mod export;

/// Number of a person's latest messages whose instances are checked for an open window.
const LATEST_MESSAGES: usize = 50;

/// A person, under all their addresses.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PersonDetail {
    /// The address that you asked for, then the phone numbers and user ids that WhatsApp has
    /// reported together with it.
    addresses: Vec<String>,
    /// Opt-outs that are in force. The person's and yours are separate entries.
    opt_outs: Vec<Suppression>,
    /// Instances that may send the person free-form messages now, because the person wrote lately.
    windows: Vec<ReplyWindow>,
    /// Messages to and from the person, newest first.
    messages: Vec<PersonMessage>,
    /// Pass this as `cursor` to get older messages.
    next_cursor: Option<String>,
}

/// The time in which an instance may answer a person.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ReplyWindow {
    /// Instance to which the person wrote.
    instance: InstanceName,
    /// Time at which the person last wrote to it.
    #[schema(value_type = String, format = DateTime)]
    last_message_at: ApiTime,
    /// Time at which the window closes.
    #[schema(value_type = String, format = DateTime)]
    open_until: ApiTime,
}

/// A message to or from a person.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PersonMessage {
    /// Id of the message. Its details are at `/messages/{id}` or `/messages/inbound/{id}`.
    id: u64,
    /// `outbound` for a message to the person, `inbound` for one from them.
    #[schema(format = "Direction")]
    direction: &'static str,
    /// Instance that sends or received the message.
    instance: InstanceName,
    /// Type of the message, such as `text` or `template`.
    message_type: Box<str>,
    /// Text of the message. For other types, the caption, title, label or emoji.
    content: Option<Box<str>>,
    /// Status of an outbound message.
    #[schema(format = "Status")]
    status: Option<&'static str>,
    /// Batch or bulk request to which an outbound message belongs.
    batch_id: Option<u64>,
    /// Id of your message that an inbound one replies to.
    reply_to: Option<u64>,
    /// Time at which the message was accepted or received.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// Time at which the person sent an inbound message, in whole seconds.
    #[schema(value_type = Option<String>, format = DateTime)]
    written_at: Option<ApiTime>,
}

/// Values of `direction`: outbound, then inbound.
pub(crate) const DIRECTIONS: [&str; 2] = ["outbound", "inbound"];

/// Shows a person.
///
/// Finds them under every notation of their phone number, and under their user id. For an address
/// that you never wrote to or heard from, all lists are empty.
#[utoipa::path(
    get, path = "/{address}", operation_id = "get_person", tag = "People",
    params(
        ("address" = String, Path, description = "Phone number, with or without its +, or user id", example = "+966501234567"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of a phone number without a country code. Default: the account's country"),
        ("per_page" = Option<u64>, Query, description = "Messages on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<PersonDetail>, description = "The person, with a page of their messages."))
)]
pub(crate) async fn get_person(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    PathParam(address): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    let country = send_common::default_country(&api, &caller).await?;
    let (country, limit, before) = validate::query(url.uri(), |form| {
        let before = form.optional("cursor", page::message_cursor);
        (
            send_common::country(form, country),
            page::per_page(form),
            before,
        )
    })?;
    let address = field::stored_address(&address, country);
    let address = address.map_err(|error| ApiError::field("address", error))?;
    let (account, instances) = (caller.account, instances_of(&api, &caller).await?);
    let search = Search {
        api: &api,
        account,
        addresses: api
            .engine
            .opt_outs()
            .addresses_of(account, &address)
            .await?,
        ids: instances.iter().map(|instance| instance.id).collect(),
        names: InstanceNames::of(&instances),
    };
    let mut messages = search.messages(before, limit + 1).await?;
    let has_more = messages.len() > limit;
    messages.truncate(limit);
    let last = messages.last().and_then(|last| MessageId::new(last.id));
    let opt_outs = api.engine.opt_outs().list().entries(account, &address);
    envelope::data(PersonDetail {
        addresses: search.addresses.iter().map(Address::to_string).collect(),
        opt_outs: opt_outs.await?.into_iter().map(Suppression::from).collect(),
        windows: search.windows(&instances).await?,
        messages,
        next_cursor: last
            .filter(|_| has_more)
            .map(|id| PageCursor::Below(id).text()),
    })
    .answer()
}

/// Reads the address of an export or erasure.
async fn named_person(
    api: &ApiState,
    caller: &Caller,
    address: &str,
    url: &RequestUrl,
) -> Result<Address, ApiError> {
    let country = send_common::default_country(api, caller).await?;
    let country = validate::query(url.uri(), |form| send_common::country(form, country))?;
    match field::stored_address(address, country) {
        Ok(address) if address.is_group() => {
            Err(ApiError::field("address", "must be a person, not a group."))
        }
        read => read.map_err(|error| ApiError::field("address", error)),
    }
}

struct Search<'a> {
    api: &'a ApiState,
    account: AccountId,
    addresses: Vec<Address>,
    /// Instances that the caller may use.
    ids: BTreeSet<InstanceId>,
    names: InstanceNames,
}

impl Search<'_> {
    /// Returns at most `limit` messages with ids below `before`, newest first.
    async fn messages(
        &self,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<PersonMessage>, ApiError> {
        let received = self.received(before, limit).await?.into_iter();
        let mut messages: Vec<_> = received.map(|one| self.inbound(one)).collect();
        for address in &self.addresses {
            let filter = ListFilter {
                instances: self.ids.iter().copied().collect(),
                recipient: Some(address.clone()),
                ..ListFilter::default()
            };
            let request = ListRequest {
                filter,
                before,
                skip: 0,
                limit,
            };
            let sent = self.api.engine.queries().list(request).await?.messages;
            messages.extend(sent.iter().map(|record| self.outbound(record)));
        }
        messages.sort_unstable_by_key(|message| Reverse(message.id));
        messages.truncate(limit);
        Ok(messages)
    }

    async fn received(
        &self,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<InboundRecord>, ApiError> {
        let (store, of) = (self.api.engine.rows(), (self.account, Some(&self.ids)));
        Ok(inbound::of_person(store, of, &self.addresses, before, limit).await?)
    }

    async fn windows(&self, instances: &[Arc<Instance>]) -> Result<Vec<ReplyWindow>, ApiError> {
        let latest = self.received(None, LATEST_MESSAGES).await?;
        let (store, now, mut windows) = (self.api.engine.rows(), self.api.now(), Vec::new());
        for instance in instances {
            if latest.iter().all(|record| record.instance != instance.id) {
                continue;
            }
            let Some(length) = channel_of(self.api, instance)?
                .capabilities(&instance.settings)
                .reply_window
            else {
                continue;
            };
            let mut last = None;
            for address in &self.addresses {
                let written = inbound::last_written(store, instance.id, address, (now, length));
                last = last.max(written.await?);
            }
            windows.extend(last.map(|last| ReplyWindow {
                instance: self.names.name(instance.id),
                last_message_at: ApiTime(last),
                open_until: ApiTime(last + length),
            }));
        }
        Ok(windows)
    }

    fn outbound(&self, record: &MessageRecord) -> PersonMessage {
        let payload = &record.message().payload;
        PersonMessage {
            id: record.id().get(),
            direction: DIRECTIONS[0],
            instance: self.names.name(record.chunk.instance),
            message_type: payload.kind().into(),
            content: Some(payload.headline().into()),
            status: Some(record.state.status.label()),
            batch_id: record.chunk.batch().map(|batch| batch.get()),
            reply_to: None,
            created_at: ApiTime(record.chunk.created_at),
            written_at: None,
        }
    }

    fn inbound(&self, record: InboundRecord) -> PersonMessage {
        PersonMessage {
            id: record.id.get(),
            direction: DIRECTIONS[1],
            instance: self.names.name(record.instance),
            message_type: record.message.kind,
            content: record.message.text,
            status: None,
            batch_id: None,
            reply_to: record.reply_to.map(MessageId::get),
            created_at: ApiTime(record.received_at),
            written_at: Some(ApiTime(record.message.at)),
        }
    }
}
