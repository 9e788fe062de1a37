//! Stores a group of replies of one instance with one append: messages, indexes, windows, opt-outs,
//! events, and the ids by which a repetition is recognized. So a reply is stored whole and once,
//! whatever is interrupted.

use std::collections::{BTreeMap, BTreeSet};

use zajil_model::id::{Epoch, MessageId};
use zajil_model::identity::AddressLink;
use zajil_model::instance::Instance;
use zajil_model::lifecycle::Outcome;
use zajil_model::opt_out::StopWords;
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_storage::{Entry, RowWrite, StoreError};

use super::Callbacks;
use super::repetitions::Arrivals;
use super::reply::Reply;
use super::stops::name_replies;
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
            self.append_requests(instance, epoch, requests).await?;
        }
        if !new.is_empty() {
            self.keep_hidden_numbers(instance, &new).await?;
            let key = (instance.account, instance.id);
            let mut words = Box::pin(self.words_for(key, &new, words)).await?;
            Box::pin(self.add_keywords(instance, &new, &mut words)).await;
            let words = &words;
            let content = GroupAppend {
                requests: new
                    .iter()
                    .filter_map(|reply| reply.request(words))
                    .collect(),
                links: &links,
                ..GroupAppend::default()
            };
            let is_stop = |request: &&OptOutRequest| matches!(request.wish, Wish::Stop(_));
            let stops = content.requests.iter().filter(is_stop).count();
            let confirmations = match &confirmation {
                Some(text) => self.confirmations(instance, &new, words, text).await?,
                None => Vec::new(),
            };
            self.append_new(instance, epoch, new, words, content)
                .await?;
            self.instances.count_opt_outs(instance, stops);
            self.confirm(instance, confirmations).await;
        }
        // Also for repeated replies, whose first attempt may have ended before this step.
        let requests = self.opt_outs.carried_by(instance.account, &links).await?;
        self.append_requests(instance, epoch, requests).await
    }

    async fn append_requests(
        &self,
        instance: &Instance,
        epoch: Epoch,
        requests: Vec<OptOutRequest>,
    ) -> Result<(), EngineError> {
        if !requests.is_empty() {
            let content = GroupAppend {
                requests,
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
        words: &StopWords,
        mut content: GroupAppend<'_>,
    ) -> Result<(), EngineError> {
        let store = &*self.node.store;
        let answered = read_all(
            replies
                .iter_mut()
                .map(|reply| self.answered(instance.id, reply)),
        );
        let answered = answered.await?;
        let attribution = Box::pin(self.attribute(instance, &replies, &answered, words)).await;
        content.outcomes.clone_from(&attribution.outcomes);
        let first = self.issue_ids(instance, replies.len()).await?;
        let (mut group, mut records) = (RowGroup::default(), Vec::new());
        let (mut in_group, mut received) = (BTreeMap::new(), 0);
        for ((reply, reply_to), index) in replies.into_iter().zip(answered).zip(0..) {
            let id = first.plus(index);
            let channel_id = reply.channel_id(instance.id);
            channel_id.put_ours(id, &mut group);
            match reply {
                Reply::Message(message) => {
                    // After an outage, a message and its edit or deletion arrive together.
                    let quoted = message.reply_to.as_ref();
                    let reply_to = reply_to.or_else(|| in_group.get(quoted?).copied());
                    if !message.is_echo() {
                        in_group.insert(message.channel_id.clone(), id);
                    }
                    if message.origin.is_listed() {
                        content.events.push(AccountEvent::Received { message: id });
                        received += 1;
                    }
                    records.push(InboundRecord {
                        id,
                        instance: instance.id,
                        received_at: self.node.clock.now(),
                        message: *message,
                        reply_to,
                        batch: attribution.batches.get(index as usize).copied().flatten(),
                    });
                }
                Reply::Notice { change, .. } => {
                    let event =
                        change.and_then(|change| change.add_to(&mut group, instance, id, &records));
                    content.events.extend(event);
                }
            }
        }
        name_replies(&mut content.requests, &records, words);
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
