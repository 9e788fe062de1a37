//! Tells new replies from repeated ones, in whichever form the channel writes their ids. The content
//! of a message that came without it has the same id, and is new once.

use futures_util::future::try_join;
use rustc_hash::FxHashMap;
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_storage::StoreError;
use zajil_transport::wamid::{Wamid, shared_part};

use super::Callbacks;
use super::reply::Reply;
use crate::channel::ids;
use crate::inbound;
use crate::rows::read_all;

#[derive(Default)]
pub(super) struct Arrivals {
    pub(super) new: Vec<Reply>,
    /// Messages that an erasure covers. They may be repetitions, too.
    pub(super) erased: Vec<Reply>,
}

enum Arrival {
    New,
    Repeated,
    Erased,
}

impl Callbacks {
    pub(super) async fn without_repetitions(
        &self,
        instance: &Instance,
        replies: Vec<Reply>,
    ) -> Result<Arrivals, StoreError> {
        let (store, replies) = (&*self.node.store, most_complete(replies));
        let channel_ids = Vec::from_iter(replies.iter().map(|reply| reply.channel_id(instance.id)));
        let mut by_token = Vec::new();
        for id in &channel_ids {
            by_token.push(async move {
                match Wamid::parse(id.text) {
                    Some(wamid) => {
                        ids::our_id_by_token(&self.node, id.instance, &[id.day], &wamid).await
                    }
                    None => Ok(None),
                }
            });
        }
        let by_text = ids::our_ids(store, &self.earlier_ids, &channel_ids);
        let (by_token, by_text) = try_join(read_all(by_token), by_text).await?;
        let mut reads = Vec::new();
        for (reply, stored) in replies.iter().zip(by_token.into_iter().zip(by_text)) {
            reads.push(self.arrival(instance, reply, stored.into()));
        }
        let (judged, mut arrivals) = (read_all(reads).await?, Arrivals::default());
        for (reply, arrival) in replies.into_iter().zip(judged) {
            match arrival {
                Arrival::New => arrivals.new.push(reply),
                Arrival::Erased => arrivals.erased.push(reply),
                Arrival::Repeated => {}
            }
        }
        Ok(arrivals)
    }

    /// `stored` has our ids under the token of the reply, and under its whole id. The token counts
    /// first, because it leads to the latest report of the message.
    async fn arrival(
        &self,
        instance: &Instance,
        reply: &Reply,
        stored: [Option<MessageId>; 2],
    ) -> Result<Arrival, StoreError> {
        let new_if = |is_new| {
            if is_new {
                Arrival::New
            } else {
                Arrival::Repeated
            }
        };
        let Reply::Message(message) = reply else {
            return Ok(new_if(stored == [None; 2]));
        };
        let is_device = self.directory.channels().is_device(instance);
        for id in stored.into_iter().flatten() {
            match inbound::find(&*self.node.store, instance.account, id).await {
                Ok(Some(earlier)) if reply.is_in_conversation_of(&earlier.message) => {
                    return Ok(new_if(
                        message.completeness() > earlier.message.completeness(),
                    ));
                }
                Ok(Some(_)) => {}
                Ok(None) if is_device => return Ok(Arrival::Erased),
                Ok(None) | Err(StoreError::Corrupt { .. }) => return Ok(Arrival::Repeated),
                Err(error) => return Err(error),
            }
        }
        if is_device && self.is_before_erasure(instance, message).await? {
            return Ok(Arrival::Erased);
        }
        Ok(Arrival::New)
    }
}

/// Keeps one report of each reply: the first of those with the most content.
fn most_complete(replies: Vec<Reply>) -> Vec<Reply> {
    let mut is_kept = vec![false; replies.len()];
    let mut by_id = FxHashMap::<_, Vec<usize>>::default();
    for (at, reply) in replies.iter().enumerate() {
        let kept = by_id.entry(shared_part(reply.id_text())).or_default();
        let is_same = |other: &&mut usize| match &replies[**other] {
            Reply::Message(other) => reply.is_in_conversation_of(other),
            Reply::Notice { .. } => true,
        };
        match kept.iter_mut().find(is_same) {
            Some(other) if reply.completeness() > replies[*other].completeness() => *other = at,
            Some(_) => {}
            None => kept.push(at),
        }
    }
    for at in by_id.into_values().flatten() {
        is_kept[at] = true;
    }
    let pairs = replies.into_iter().zip(is_kept);
    Vec::from_iter(pairs.filter_map(|(reply, is_kept)| is_kept.then_some(reply)))
}
