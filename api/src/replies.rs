//! Routes that list, count and dismiss the replies that wait for an answer.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors::batch::BatchError;
use zajil_actors::inbound::InboundRecord;
use zajil_actors::replies::{Conversation, ReplyQuery, WaitingReplies};
use zajil_contract::page::PageSize;
use zajil_contract::replies::{
    CountReplies, DismissReply, ListReplies, RecentReplies, RecentReply, RepliedBatch, ReplyCounts,
};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_contract::words::ReplyState;
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::Purpose;
use zajil_model::people::address::Address;
use zajil_tasks::try_join_all;

use crate::auth::Caller;
use crate::call::router::Router;
use crate::call::{Call, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::person_name::name_of;

pub(crate) mod inbound;

/// Number of batches that are offered as a filter: three a day.
const NEWEST_BATCHES: usize = 21;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list_replies)
        .serve(count_replies)
        .serve(dismiss_reply);
}

async fn list_replies(call: &Call<ListReplies>) -> Answer<RecentReplies> {
    let mut query = ReplyQuery {
        batches: Box::pin(filtered_batches(call)).await?,
        before: call.query.before,
        person: Vec::new(),
        after: call.query.cursor.clone(),
        limit: PageSize::or_default(call.query.per_page),
    };
    if let Some(address) = &call.query.address {
        let address = field::stored_address(address, None);
        let address = address.map_err(|error| ApiError::field("address", error))?;
        query.person = call.identity().addresses_of(call.account, &address).await?;
    }
    let page = call.replies().page(call.account, &query).await?;
    let (mut ids, mut rows) = (BTreeSet::from_iter(call.query.batch_id), Vec::new());
    if query.person.is_empty() {
        ids.extend(page.waiting.by_batch.keys().rev().take(NEWEST_BATCHES));
    }
    for (conversation, record) in page.entries {
        ids.extend(conversation.batch);
        rows.push(show_reply(call, conversation, record));
    }
    let mut data = try_join_all(rows).await?;
    let mut batches = BTreeMap::new();
    for id in ids {
        let mut record = match call.batches().record(call.account, id).await {
            Err(BatchError::NotFound) => continue,
            record => record?,
        };
        if call.query.as_campaigns == Some(true) {
            record = call.batches().first_attempt(record).await?;
            for row in data.iter_mut().filter(|row| row.batch_id == Some(id.get())) {
                row.batch_id = Some(record.id.get());
            }
        }
        let shown = batches.entry(record.id).or_insert_with(|| RepliedBatch {
            id: record.id.get(),
            name: record.name,
            unanswered: 0,
        });
        shown.unanswered += page.waiting.by_batch.get(&id).copied().unwrap_or(0);
    }
    Ok(RecentReplies {
        data,
        next_cursor: page.next,
        counts: show_counts(&page.waiting),
        batches: batches.into_values().rev().collect(),
        earlier: page.waiting.earlier.map(MessageId::get),
    })
}

/// Returns the batch that the query asks for, together with its retries if it asks for a campaign.
async fn filtered_batches(call: &Call<ListReplies>) -> Answer<Vec<BatchId>> {
    let mut ids = Vec::from_iter(call.query.batch_id);
    if let (Some(id), Some(true)) = (call.query.batch_id, call.query.as_campaigns) {
        let record = match call.batches().record(call.account, id).await {
            Err(BatchError::NotFound) => return Ok(ids),
            record => record?,
        };
        let retries = call.batches().retried(&record).await?.retries;
        ids.extend(retries.iter().map(|retry| retry.id));
    }
    Ok(ids)
}

async fn count_replies(call: &Call<CountReplies>) -> Answer<ReplyCounts> {
    let waiting = call.replies().waiting(call.account).await?;
    Ok(show_counts(&waiting))
}

async fn dismiss_reply(call: &Call<DismissReply>) -> Answer<Reply<Nothing>> {
    call.run_once(async {
        let record = inbound::find(call, call.id).await?;
        call.replies().dismiss(call.account, &record).await?;
        Ok(())
    })
    .await
}

const fn show_counts(waiting: &WaitingReplies) -> ReplyCounts {
    ReplyCounts {
        unanswered: waiting.unanswered,
        missed: waiting.missed,
        is_partial: waiting.is_partial,
        possible_opt_outs: waiting.possible_opt_outs,
    }
}

async fn show_reply(
    caller: &Caller,
    conversation: Conversation,
    record: InboundRecord,
) -> Answer<RecentReply> {
    use zajil_model::replies::answered::ReplyState::{
        Delivered, Dismissed, Sending, Sent, Tapped, Unanswered,
    };
    let addresses = caller
        .identity()
        .of_sender(caller.account, &record.message.sender)
        .await?;
    let opt_outs = caller
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    Ok(RecentReply {
        id: record.id.get(),
        address: addresses
            .first()
            .map(Address::to_string)
            .unwrap_or_default(),
        name: name_of(caller, &addresses, Some(&record)).await?,
        message_type: record.message.kind,
        content: record.message.text,
        earlier_messages: conversation.earlier_texts,
        batch_id: conversation.batch.map(BatchId::get),
        state: match conversation.state {
            Unanswered if conversation.is_open(caller.now()) => ReplyState::Unanswered,
            Unanswered => ReplyState::Missed,
            Sending => ReplyState::Sending,
            Sent | Delivered => ReplyState::Answered,
            Dismissed => ReplyState::Dismissed,
            Tapped => ReplyState::Tapped,
        },
        opted_out: addresses
            .iter()
            .any(|address| opt_outs.suppresses(address, Purpose::Service)),
        written_at: ApiTime(record.message.at),
        open_until: conversation.open_until().map(ApiTime),
    })
}
