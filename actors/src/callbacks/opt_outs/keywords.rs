//! Finds out whether a reply is a keyword that an earlier message has offered for unsubscribing.
//!
//! A very short keyword counts only if it quotes the offer, or if nobody has written since the offer.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use zajil_actors_records::changed_texts;
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{Payload, Purpose};
use zajil_model::opt_outs::stop_words::StopWords;
use zajil_model::opt_outs::stop_words::keyword::{OfferedKeywords, is_very_short};
use zajil_model::people::address::Address;
use zajil_model::replies::inbound::InboundMessage;
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};
use zajil_transport::wamid::Wamid;

use crate::callbacks::Callbacks;
use crate::callbacks::reply::Reply;
use crate::channel::ids;
use crate::inbound;
use crate::rows::read_all;

mod earlier;

/// Number of the latest messages to a person in which an offer is searched: a campaign and the
/// notifications after it.
const SEARCHED_MESSAGES: usize = 10;

/// How long before the reply these messages may have been accepted. It bounds the search.
const SEARCHED_TIME: Duration = Duration::from_secs(30 * 86_400);

/// A channel gives whole seconds, by its own clock. So a reply may seem older than its cause.
const CLOCK_SLACK: Duration = Duration::from_secs(5);

/// A reply, and the message that it quotes.
#[derive(Clone, Copy)]
struct Answer<'a> {
    account: AccountId,
    instance: InstanceId,
    message: &'a InboundMessage,
    quoted: Option<MessageId>,
}

impl Answer<'_> {
    /// An edit names the person's own message, which is no quote.
    fn is_quote(&self) -> bool {
        self.message.reply_to.is_some() && *self.message.kind != *InboundMessage::EDIT
    }

    /// Whether the person or the staff wrote another message before this one.
    fn follows(&self, other: &InboundMessage) -> bool {
        let own_ids = [
            Some(&self.message.channel_id),
            self.message.reply_to.as_ref(),
        ];
        other.at <= self.message.at
            && other.group.is_none()
            && !own_ids.contains(&Some(&other.channel_id))
            && !["reaction", InboundMessage::NOTICE].contains(&&*other.kind)
    }

    /// Whether the quote is unknown, and may name a message whose id at Meta is no longer stored.
    fn may_quote(&self, sent: &MessageRecord) -> bool {
        let named = self.message.reply_to.as_deref().and_then(Wamid::parse);
        let oldest_kept = ids::kept_days(self.message.at.day()).last();
        self.quoted.is_none()
            && named.is_some_and(|named| named.is_by_business())
            && left_at(sent).map(Timestamp::day) < oldest_kept
    }
}

impl Callbacks {
    /// Completes the rules of an account for one group. If a read fails, the replies count as if
    /// nothing was offered, because a STOP among them must be stored in any case.
    pub(in crate::callbacks) async fn add_keywords(
        &self,
        instance: &Instance,
        replies: &[Reply],
        words: &mut StopWords,
    ) {
        match self.read_keywords(instance, replies, words).await {
            Ok(found) => words.keyword_replies.extend(found),
            Err(error) => {
                tracing::warn!(instance = %instance.id, %error, "cannot compare replies with the keywords of templates");
            }
        }
    }

    /// Most short replies are "yes" or "thanks". So a person's messages are read only if their reply
    /// is a keyword of any template of the instance.
    async fn read_keywords(
        &self,
        instance: &Instance,
        replies: &[Reply],
        words: &StopWords,
    ) -> Result<Vec<Box<str>>, StoreError> {
        let mut short = Vec::new();
        for (at, reply) in replies.iter().enumerate() {
            if let Reply::Message(message) = reply
                && words.may_be_keyword(message)
            {
                short.push((&**message, &replies[..at]));
            }
        }
        if short.is_empty() {
            return Ok(Vec::new());
        }
        let offered = self.directory.offered_keywords(instance.id).await?;
        let mut reads = Vec::new();
        for (message, unstored) in short {
            if offered.include(message) {
                reads.push(self.read_keyword(instance, message, unstored));
            }
        }
        Ok(read_all(reads).await?.into_iter().flatten().collect())
    }

    /// Returns the id of a reply that is a keyword. `unstored` came before it in the same group.
    async fn read_keyword(
        &self,
        instance: &Instance,
        message: &InboundMessage,
        unstored: &[Reply],
    ) -> Result<Option<Box<str>>, StoreError> {
        let mut reply = Reply::Message(Box::new(message.clone()));
        let answer = Answer {
            account: instance.account,
            instance: instance.id,
            message,
            quoted: self
                .answered((instance.account, instance.id), &mut reply)
                .await?,
        };
        let identity = &self.opt_outs.identity;
        let addresses = identity.of_sender(answer.account, &message.sender).await?;
        let mut offers = self.sent_before(answer, &addresses).await?;
        if is_very_short(message) {
            if answer.is_quote() {
                offers.retain(|sent| answer.quoted == Some(sent.id()) || answer.may_quote(sent));
            } else {
                let written_at = self.last_written(answer, &addresses, unstored).await?;
                offers.truncate(1);
                offers.retain(|latest| left_at(latest) > written_at);
            }
        }
        for sent in offers {
            let keywords = self.keywords_of(instance.id, &sent).await?;
            if keywords.is_some_and(|keywords| keywords.include(message)) {
                return Ok(Some(message.channel_id.clone()));
            }
        }
        Ok(None)
    }

    /// Returns the messages that had left for the person when they wrote, the latest first, and
    /// then the quoted one.
    async fn sent_before(
        &self,
        answer: Answer<'_>,
        addresses: &[Address],
    ) -> Result<Vec<MessageRecord>, StoreError> {
        let (end, mut sent) = (answer.message.at + CLOCK_SLACK, Vec::new());
        for address in addresses.iter().cloned() {
            let filter = ListFilter {
                from: Some(end - SEARCHED_TIME),
                to: Some(end),
                ..ListFilter::of_person(answer.account, vec![answer.instance], address)
            };
            let request = ListRequest::new(filter, None, SEARCHED_MESSAGES);
            sent.extend(self.node.store.list(request).await?.messages);
        }
        sent.retain(|record| {
            left_at(record).is_some_and(|at| at <= end)
                && record.state.status != Status::Failed
                && record.message().purpose != Some(Purpose::OptOutConfirmation)
        });
        sent.sort_by_key(|record| Reverse(left_at(record)));
        if let Some(quoted) = answer.quoted.filter(|_| answer.is_quote()) {
            sent.extend(self.node.store.message(quoted).await?);
        }
        // A row may have left in another language than it was stored in.
        changed_texts::apply(&*self.node.store, sent).await
    }

    /// Returns when the person, or staff outside Zajil, last wrote before the reply. A "No" after
    /// that belongs to their conversation, and not to a campaign that said "Reply NO to opt out".
    async fn last_written(
        &self,
        answer: Answer<'_>,
        addresses: &[Address],
        unstored: &[Reply],
    ) -> Result<Option<Timestamp>, StoreError> {
        let (store, instances) = (&*self.node.store, BTreeSet::from([answer.instance]));
        let of_number = (answer.account, Some(&instances));
        let latest = inbound::of_person(store, of_number, addresses, None, SEARCHED_MESSAGES);
        let (stored, now) = (latest.await?, self.node.clock.now());
        let mut all = Vec::from_iter(stored.iter().map(|one| (&one.message, one.received_at)));
        for reply in unstored {
            if let Reply::Message(other) = reply
                && other.sender.addresses().any(|own| addresses.contains(&own))
            {
                all.push((other, now));
            }
        }
        let earlier = all.into_iter().filter(|(other, _)| answer.follows(other));
        // The channel cuts its times to whole seconds, and a bot may answer within the same one.
        let times =
            earlier.map(|(other, received_at)| received_at.min(other.at + Duration::from_secs(1)));
        Ok(times.max())
    }

    /// Returns `None` if the template of the message no longer exists.
    async fn keywords_of(
        &self,
        instance: InstanceId,
        sent: &MessageRecord,
    ) -> Result<Option<OfferedKeywords>, StoreError> {
        let payload = &sent.message().payload;
        let Payload::Template(used) = payload else {
            return Ok(Some(OfferedKeywords::of_payload(payload)));
        };
        let mut templates = self
            .directory
            .channel_templates(instance, Some(&*used.name))
            .await?;
        templates.retain(|template| template.language == used.language);
        Ok((!templates.is_empty()).then(|| OfferedKeywords::of_templates(&templates)))
    }
}

fn left_at(record: &MessageRecord) -> Option<Timestamp> {
    record.state.sent_at.max(record.state.first_attempt_at)
}
