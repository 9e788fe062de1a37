//! Finds out whether a reply is a keyword that an earlier message has offered for unsubscribing.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::inbound::InboundMessage;
use zajil_model::instance::Instance;
use zajil_model::lifecycle::Status;
use zajil_model::message::{Payload, Purpose};
use zajil_model::opt_out::StopWords;
use zajil_model::opt_out::keyword::OfferedKeywords;
use zajil_model::suppression::Wish;
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, ListRequest, MessageRecord, StoreError};
use zajil_transport::wamid::Wamid;

use super::Callbacks;
use super::reply::Reply;
use crate::channel::ids;
use crate::inbound;
use crate::rows::read_all;

/// Number of the latest messages to a person in which an offer is searched: a campaign and the
/// notifications after it.
const SEARCHED_MESSAGES: usize = 10;

/// How long before the reply these messages may have been accepted. It bounds the search.
const SEARCHED_TIME: Duration = Duration::from_secs(30 * 86_400);

/// A channel gives whole seconds, by its own clock. So a reply may seem older than its cause.
const CLOCK_SLACK: Duration = Duration::from_secs(5);

/// A reply, and the message that it quotes.
#[derive(Clone, Copy)]
pub(super) struct Answer<'a> {
    pub(super) account: AccountId,
    pub(super) instance: InstanceId,
    pub(super) message: &'a InboundMessage,
    pub(super) quoted: Option<MessageId>,
}

impl Answer<'_> {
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
    pub(super) async fn add_keywords(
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

    /// Interprets a reply by the messages that the person had got.
    pub(super) async fn read_keyword(
        &self,
        answer: Answer<'_>,
    ) -> Result<Option<Wish>, StoreError> {
        let sender = &answer.message.sender;
        let identity = &self.opt_outs.identity;
        let addresses = identity.of_sender(answer.account, sender).await?;
        let sent = self.sent_before(answer, &addresses).await?;
        let mut sent = sent.into_iter().peekable();
        // An edit names the person's own message, which is no quote.
        let is_edit = *answer.message.kind == *InboundMessage::EDIT;
        let answered = if answer.message.reply_to.is_some() && !is_edit {
            // Without a record, Zajil did not send the quoted message, or has forgotten its id.
            match answer.quoted {
                Some(id) => self.node.store.message(id).await?,
                None => None,
            }
        } else {
            let echoed_at = self.last_echo(answer, &addresses).await?;
            sent.next_if(|latest| left_at(latest) > echoed_at)
        };
        if let Some(answered) = answered {
            let keywords = self.keywords_of(answer.instance, &answered).await?;
            if let Some(wish) = keywords.read_answer(answer.message) {
                return Ok(Some(wish));
            }
        }
        for earlier in sent {
            let keywords = self.keywords_of(answer.instance, &earlier).await?;
            let wish = if !is_edit && answer.may_quote(&earlier) {
                let wish = keywords.read_answer(answer.message);
                wish.map(|_| Wish::PossibleStop(None))
            } else {
                keywords.read_late_answer(answer.message)
            };
            if wish.is_some() {
                return Ok(wish);
            }
        }
        Ok(None)
    }

    /// Most short replies are "yes" or "thanks". So a person's messages are read only if their reply
    /// is a possible opt-out anyway, or a keyword of any template of the instance.
    async fn read_keywords(
        &self,
        instance: &Instance,
        replies: &[Reply],
        words: &StopWords,
    ) -> Result<Vec<(Box<str>, Wish)>, StoreError> {
        let mut short = Vec::new();
        for reply in replies {
            if let Reply::Message(message) = reply
                && words.may_be_keyword(message)
            {
                short.push(&**message);
            }
        }
        if short.is_empty() {
            return Ok(Vec::new());
        }
        let offered = self.directory.offered_keywords(instance.id).await?;
        let mut reads = Vec::new();
        for message in short {
            if words.read_message(message).is_some() || offered.read_answer(message).is_some() {
                reads.push(self.read_new_keyword(instance, message));
            }
        }
        Ok(read_all(reads).await?.into_iter().flatten().collect())
    }

    async fn read_new_keyword(
        &self,
        instance: &Instance,
        message: &InboundMessage,
    ) -> Result<Option<(Box<str>, Wish)>, StoreError> {
        let mut reply = Reply::Message(Box::new(message.clone()));
        let answer = Answer {
            account: instance.account,
            instance: instance.id,
            message,
            quoted: self
                .answered((instance.account, instance.id), &mut reply)
                .await?,
        };
        let wish = self.read_keyword(answer).await?;
        Ok(wish.map(|wish| (message.channel_id.clone(), wish)))
    }

    /// Returns the messages that had left for the person when they wrote, the latest first.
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
        Ok(sent)
    }

    /// Returns when staff last wrote to the person outside Zajil, before the reply. A "No" after that
    /// answers the staff, and not a campaign that said "Reply NO to opt out".
    async fn last_echo(
        &self,
        answer: Answer<'_>,
        addresses: &[Address],
    ) -> Result<Option<Timestamp>, StoreError> {
        let (store, instances) = (&*self.node.store, BTreeSet::from([answer.instance]));
        let of_number = (answer.account, Some(&instances));
        let latest = inbound::of_person(store, of_number, addresses, None, SEARCHED_MESSAGES);
        let messages = latest.await?.into_iter().map(|record| record.message);
        let echoes = messages.filter(|echo| echo.is_echo() && echo.at <= answer.message.at);
        // The channel cuts its times to whole seconds.
        Ok(echoes.map(|echo| echo.at + Duration::from_secs(1)).max())
    }

    async fn keywords_of(
        &self,
        instance: InstanceId,
        sent: &MessageRecord,
    ) -> Result<OfferedKeywords, StoreError> {
        let payload = &sent.message().payload;
        let Payload::Template(used) = payload else {
            return Ok(OfferedKeywords::of_payload(payload));
        };
        let mut templates = self
            .directory
            .channel_templates(instance, Some(&*used.name))
            .await?;
        templates.retain(|template| template.language == used.language);
        Ok(OfferedKeywords::of_templates(&templates))
    }
}

fn left_at(record: &MessageRecord) -> Option<Timestamp> {
    record.state.sent_at.or(record.state.first_attempt_at)
}
