//! Stores a group of replies of one instance with one append: messages, indexes, windows, opt-outs,
//! events, and the ids by which a repetition is recognized. So a reply is stored whole and once,
//! whatever is interrupted.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_model::id::{Epoch, MessageId};
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::Outcome;
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_model::people::identity::AddressLink;
use zajil_model::replies::inbound::InboundMessage;
use zajil_storage::{Entry, RowWrite, StoreError};
use zajil_transport::wamid::shared_part;

use super::Callbacks;
use super::repetitions::Arrivals;
use super::reply::Reply;
use crate::feed::events::{self, AccountEvent};
use crate::inbound::{InboundRecord, NewMessages};
use crate::media::download_row;
use crate::rows::{RowGroup, read_all};
use crate::runtime::EngineError;

/// Maximum number of rows in one log record. With the largest messages, these are 3 MiB.
const RECORD_ROWS: usize = 64;

/// What one append stores. The rows and events of its opt-outs follow from `requests` and `links`.
#[derive(Default)]
struct GroupAppend<'a> {
    rows: Vec<RowWrite>,
    events: Vec<AccountEvent>,
    outcomes: Vec<Outcome>,
    requests: Vec<OptOutRequest>,
    links: &'a [AddressLink],
}

/// The new messages of a group. After an outage, a message and its edit or deletion arrive together.
#[derive(Default)]
struct GroupMessages {
    records: Vec<InboundRecord>,
    /// Positions in `records`, by what the forms of an id share. Echoes keep Meta's id.
    by_id: FxHashMap<Vec<u8>, Vec<usize>>,
}

impl GroupMessages {
    fn push(&mut self, record: InboundRecord) {
        if !record.message.is_echo() {
            let key = shared_part(&record.message.channel_id).into_owned();
            self.by_id.entry(key).or_default().push(self.records.len());
        }
        self.records.push(record);
    }

    fn quoted_by(&self, message: &InboundMessage) -> Option<MessageId> {
        let quoted = message.reply_to.as_deref()?;
        let positions = self.by_id.get(&*shared_part(quoted))?;
        let person = Vec::from_iter(message.sender.addresses());
        let is_quoted = |earlier: &&InboundRecord| {
            *earlier.message.channel_id == *quoted || earlier.message.sender.may_have(&person)
        };
        let mut earlier = positions.iter().map(|at| &self.records[*at]);
        Some(earlier.find(is_quoted)?.id)
    }
}

impl Callbacks {
    pub(super) async fn store_group(
        &self,
        instance: &Instance,
        replies: Vec<Reply>,
    ) -> Result<(), EngineError> {
        // Get the epoch before any read. The append succeeds only in this epoch, so no other owner
        // can have stored one of the replies in between.
        let shard = instance.id.shard();
        let epoch = self.node.clocks.ensure_available(shard, 1).await?;
        let (words, confirmation) = self.directory.opt_out_rules(instance.account).await?;
        let links: BTreeSet<_> = replies.iter().flat_map(Reply::links).collect();
        let links: Vec<_> = links.into_iter().collect();
        let Arrivals { new, erased } = self.without_repetitions(instance, replies).await?;
        if !erased.is_empty() {
            let requests = Box::pin(self.requests_of_erased(instance, &erased, &words)).await?;
            self.append_requests(instance, epoch, requests, &[]).await?;
        }
        if !new.is_empty() {
            self.keep_hidden_numbers(instance, &new).await?;
            let key = (instance.account, instance.id);
            let mut words = Box::pin(self.words_for(key, &new, words)).await?;
            Box::pin(self.add_keywords(instance, &new, &mut words)).await;
            // Only once for each reply, because reading a long text costs more than storing it.
            let requests = Vec::from_iter(new.iter().map(|reply| reply.request(&words)));
            let is_stop = |request: &&OptOutRequest| matches!(request.wish, Wish::Stop(_));
            let stops = requests.iter().flatten().filter(is_stop).count();
            let confirmations = match &confirmation {
                Some(text) => self.confirmations(instance, &new, &requests, text).await?,
                None => Vec::new(),
            };
            self.append_new(instance, epoch, new, requests, &links)
                .await?;
            self.instances.count_opt_outs(instance, stops);
            self.confirm(instance, confirmations).await;
        }
        // Also for repeated replies, whose first attempt may have ended before this step.
        let requests = self.opt_outs.carried_by(instance.account, &links).await?;
        self.append_requests(instance, epoch, requests, &[]).await
    }

    pub(super) async fn append_requests(
        &self,
        instance: &Instance,
        epoch: Epoch,
        requests: Vec<OptOutRequest>,
        links: &[AddressLink],
    ) -> Result<(), EngineError> {
        if !requests.is_empty() || !links.is_empty() {
            let content = GroupAppend {
                requests,
                links,
                ..GroupAppend::default()
            };
            self.append(instance, epoch, content).await?;
        }
        Ok(())
    }

    /// Makes the links of people lasting who write without their number, because their messages
    /// are found through them.
    async fn keep_hidden_numbers(
        &self,
        instance: &Instance,
        replies: &[Reply],
    ) -> Result<(), StoreError> {
        let first = replies
            .iter()
            .filter_map(|reply| reply.addresses().into_iter().next());
        let hidden: Vec<_> = first.filter(|address| address.phone().is_none()).collect();
        let identity = &self.opt_outs.identity;
        let links = identity.links(instance.account, &hidden).await?;
        let passing: Vec<_> = links.into_iter().flat_map(|links| links.passing).collect();
        identity.keep(instance.account, passing).await
    }

    async fn append_new(
        &self,
        instance: &Instance,
        epoch: Epoch,
        mut replies: Vec<Reply>,
        requests: Vec<Option<OptOutRequest>>,
        links: &[AddressLink],
    ) -> Result<(), EngineError> {
        let (store, key) = (&*self.node.store, (instance.account, instance.id));
        let answered = read_all(replies.iter_mut().map(|reply| self.answered(key, reply)));
        let answered = answered.await?;
        let attribution = Box::pin(self.attribute(instance, &replies, &answered, &requests)).await;
        let mut content = GroupAppend {
            outcomes: attribution.outcomes.clone(),
            links,
            ..GroupAppend::default()
        };
        let first = self.issue_ids(instance, replies.len()).await?;
        let (mut group, mut new, mut received) = (RowGroup::default(), GroupMessages::default(), 0);
        let replies = replies.into_iter().zip(answered).zip(requests);
        for (((reply, reply_to), request), index) in replies.zip(0..) {
            let id = first.plus(index);
            let channel_id = reply.channel_id(instance.id);
            // Under both, because another person's message may have the same token.
            channel_id.put_ours(id, &mut group);
            channel_id.put_ours_by_token(id, &mut group);
            content
                .requests
                .extend(request.map(|request| naming(request, id)));
            match reply {
                Reply::Message(message) => {
                    let reply_to = reply_to.or_else(|| new.quoted_by(&message));
                    if message.origin.is_listed() {
                        content.events.push(AccountEvent::Received { message: id });
                        received += 1;
                    }
                    new.push(InboundRecord {
                        id,
                        instance: instance.id,
                        received_at: self.node.clock.now(),
                        message: *message,
                        reply_to,
                        batch: attribution.batches.get(index as usize).copied().flatten(),
                    });
                }
                Reply::Notice { change, .. } => {
                    let event = change
                        .and_then(|change| change.add_to(&mut group, instance, id, &new.records));
                    content.events.extend(event);
                }
            }
        }
        let records = new.records;
        let (account, requests) = (instance.account, &mut content.requests);
        let is_device = self.directory.channels().is_device(instance);
        self.opt_outs
            .separate_possible(account, requests, is_device)
            .await?;
        for record in &records {
            if is_device && !record.message.lacks_content() {
                self.opt_outs.on_text(account, record, requests).await?;
            }
        }
        let has_file = |record: &&InboundRecord| record.message.media.is_some();
        let files: Vec<_> = records
            .iter()
            .filter(has_file)
            .map(|record| record.id)
            .collect();
        let downloads = files.iter().map(|id| download_row(instance, *id));
        group.rows.extend(downloads);
        let messages = NewMessages {
            instance,
            epoch,
            records: &records,
            known: &self.known_inbound,
        };
        let count = messages.add_to(&mut group, store).await?;
        content.rows = group.prepare(store, &self.periods).await?;
        let appended = self.append(instance, epoch, content).await;
        // Even a failed append may be durable. A download without a row does nothing.
        files
            .into_iter()
            .for_each(|id| self.media.download_soon(id));
        appended?;
        // A carry-over changes the stored count, so it is read each time while sending is on hold.
        if !self.node.is_sending_held() {
            messages.on_stored(count);
        }
        self.node.metrics.inbound.increment(received);
        attribution
            .outcomes
            .iter()
            .for_each(|outcome| self.node.metrics.outcome(&outcome.event));
        Ok(())
    }

    async fn append(
        &self,
        instance: &Instance,
        epoch: Epoch,
        content: GroupAppend<'_>,
    ) -> Result<(), EngineError> {
        let (account, shard) = (instance.account, instance.id.shard());
        let (mut rows, mut events) = (content.rows, content.events);
        let id = self.issue_ids(instance, 1).await?;
        let (requests, links) = (content.requests, content.links);
        let planned = self
            .opt_outs
            .plan(account, id, requests, links, &mut rows, &mut events);
        let planned = planned.await?;
        let mut entries = Entry::of_rows(rows, RECORD_ROWS);
        if !content.outcomes.is_empty() {
            entries.push(Entry::Outcomes(content.outcomes));
        }
        let appended = events::append_with(&self.node, shard, epoch, entries, account, &events);
        self.opt_outs.finish_plan(planned, appended.await)
    }

    /// Returns the first of consecutive ids.
    async fn issue_ids(&self, instance: &Instance, count: usize) -> Result<MessageId, StoreError> {
        let shard = instance.id.shard();
        let (tick, _) = self
            .node
            .clocks
            .allocate(shard, count.max(1) as u64)
            .await?;
        Ok(MessageId::from_tick(tick, shard))
    }
}

/// Gives a possible opt-out the id of its reply. It has no copy of the text, which an erasure and
/// retention must delete.
fn naming(mut request: OptOutRequest, reply: MessageId) -> OptOutRequest {
    if request.wish == Wish::PossibleStop(None) {
        request.wish = Wish::PossibleStop(Some(reply));
    }
    request
}
