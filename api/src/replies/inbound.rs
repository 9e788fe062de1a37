//! Routes for inbound messages: list them, show one, and mark one as read.

use std::collections::BTreeSet;
use std::slice::from_ref;
use std::sync::Arc;

use serde_json::Value;
use zajil_actors::inbound::{self, InboundQuery, InboundRecord};
use zajil_contract::inbound::{
    GetInbound, Inbound, InboundChoice, InboundFile, ListInbound, ReadInbound,
};
use zajil_contract::messages::MessageKey;
use zajil_contract::page::{PageCursor, Paged};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_model::replies::inbound::{InboundMessage, Origin, Selected};
use zajil_model::time::Day;
use zajil_transport::device::{DeviceCall, Typing};

use crate::auth::Caller;
use crate::call::page;
use crate::call::page::PageItems;
use crate::call::router::Router;
use crate::call::{Call, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::instances::lookup::{InstanceNames, find as find_instance, selected_instances};
use crate::messages::view::jid;
use crate::state::ApiState;
use file::files_of;

pub(crate) mod file;
mod votes;

/// Default number of days that a list covers.
const DEFAULT_DAYS: i32 = 7;

/// Maximum number of days that a list covers, because each day is read separately.
const MAX_DAYS: i32 = 93;

/// Maximum of `total`. If more messages match, `total_capped` is `true`.
const MAX_COUNTED: usize = 10_000;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list_inbound)
        .serve(get_inbound)
        .serve(read_inbound)
        .serve(votes::get_message_votes);
}

pub(crate) fn show_inbound(
    record: InboundRecord,
    names: &InstanceNames,
    file: Option<InboundFile>,
) -> Inbound {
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
            .filter(|part| part.is_object())
            .cloned()
    };
    let chat = chat_of(&message);
    let is_change = matches!(
        &*message.kind,
        InboundMessage::EDIT | InboundMessage::DELETE | InboundMessage::REVOKE
    );
    let (earlier, is_vote) = (
        record.reply_to.map(MessageId::get),
        *message.kind == *InboundMessage::POLL_VOTE,
    );
    Inbound {
        id: record.id.get(),
        reply_to: earlier.filter(|_| !is_change),
        batch_id: record.batch.map(|batch| batch.get()),
        target: earlier.filter(|_| is_change),
        options: is_vote.then_some(message.options),
        group_id: message.group.map(|id| id.to_string()),
        standby: message.origin == Origin::Standby,
        echo: message.origin == Origin::Echo,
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

/// Returns the group of a message, or else its sender.
pub(crate) fn chat_of(message: &InboundMessage) -> Option<Address> {
    let group = message.group.clone().map(Address::User);
    group.or_else(|| message.sender.addresses().next())
}

/// `typing_to` is the chat of the message, if that is to see that a reply is being written.
pub(crate) async fn mark_read(
    api: &ApiState,
    instance: &Arc<Instance>,
    channel_id: Box<str>,
    typing_to: Option<Address>,
) -> Answer<()> {
    if !api.channels().is_device(instance) {
        let channel = api.channel_management();
        return Ok(channel
            .mark_read(instance, &channel_id, typing_to.is_some())
            .await?);
    }
    let typing = typing_to.map(|chat| DeviceCall::Typing(chat, Typing::Typing));
    for call in std::iter::once(DeviceCall::MarkRead(channel_id)).chain(typing) {
        api.instances().call_device(instance, call).await?;
    }
    Ok(())
}

async fn list_inbound(call: &Call<ListInbound>) -> Answer<Paged<Inbound>> {
    let (query, from, to) = (&call.query.page, call.query.from, call.query.to);
    let end = to.unwrap_or(Day(call.now().day().0 + 1));
    let begin = from.unwrap_or(Day(end.0.saturating_sub(DEFAULT_DAYS)));
    if end.0.saturating_sub(begin.0) > MAX_DAYS {
        return Err(ApiError::field("from", problem::period_too_long(MAX_DAYS)));
    }
    let instances = selected_instances(call, call.query.instance.as_deref()).await?;
    let ids: BTreeSet<_> = instances.iter().map(|instance| instance.id).collect();
    let wanted = InboundQuery {
        account: call.account,
        instances: &ids,
        first: begin,
        last: to.map(|to| Day(to.0 - 1)),
    };
    let store = call.rows();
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
    let files = files_of(call, call.account, &call.url(), &page).await?;
    let items = page
        .into_iter()
        .zip(files)
        .map(|(record, file)| show_inbound(record, &names, file))
        .collect();
    let page_items = PageItems {
        items,
        total: counted.min(MAX_COUNTED) as u64,
        capped: counted > MAX_COUNTED,
        next,
    };
    Ok(page::of_items(&call.url(), query, page_items))
}

async fn get_inbound(call: &Call<GetInbound>) -> Answer<Inbound> {
    let record = find(call, call.id).await?;
    let files = files_of(call, call.account, &call.url(), from_ref(&record)).await?;
    let instance = call
        .directory()
        .instance_ever(call.account, record.instance)
        .await?;
    Ok(show_inbound(
        record,
        &InstanceNames::of(instance.as_slice()),
        files.into_iter().next().flatten(),
    ))
}

async fn read_inbound(call: &Call<ReadInbound>) -> Answer<Reply<Nothing>> {
    call.run_once(async {
        let record = find(call, call.id).await?;
        let instance = find_instance(call, &record.instance.to_string()).await?;
        mark_read(call, &instance, record.message.channel_id, None).await?;
        Ok(())
    })
    .await
}

pub(crate) async fn find(caller: &Caller, id: MessageId) -> Answer<InboundRecord> {
    let record = inbound::find(caller.rows(), caller.account, id).await?;
    record
        .filter(|record| caller.may_use(record.instance))
        .ok_or(ApiError::NOT_FOUND)
}
