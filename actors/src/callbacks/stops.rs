//! Looks up declared stop buttons, and names the reply of each possible opt-out.

use std::collections::BTreeMap;

use zajil_model::inbound::InboundMessage;
use zajil_model::instance::Instance;
use zajil_model::message::Payload;
use zajil_model::opt_out::StopWords;
use zajil_model::opt_out::button::{MAX_LABEL, read_untraced};
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_storage::StoreError;

use super::Callbacks;
use super::reply::Reply;
use crate::inbound::InboundRecord;
use crate::rows::read_all;

impl Callbacks {
    /// Completes the rules of an account for one group. Reads nothing unless a reply is a tap.
    pub(super) async fn words_for(
        &self,
        instance: &Instance,
        replies: &[Reply],
        mut words: StopWords,
    ) -> Result<StopWords, StoreError> {
        let mut taps: BTreeMap<&str, Vec<&InboundMessage>> = BTreeMap::new();
        for reply in replies {
            if let Reply::Message(message) = reply
                && let Some(label) = message.template_button()
                && label.chars().count() <= MAX_LABEL
            {
                taps.entry(label).or_default().push(message);
            }
        }
        for (label, taps) in taps {
            words
                .declared_taps
                .extend(self.read_taps(instance, label, &taps).await?);
        }
        Ok(words)
    }

    /// The template decides, because "No" may opt out in one and decline a date in another.
    async fn read_taps(
        &self,
        instance: &Instance,
        label: &str,
        taps: &[&InboundMessage],
    ) -> Result<Vec<(Box<str>, Wish)>, StoreError> {
        let declared = self
            .directory
            .stop_buttons_with(instance.account, label)
            .await?;
        if declared.is_empty() {
            return Ok(Vec::new());
        }
        let names = read_all(taps.iter().map(|tap| self.template_of(instance, tap))).await?;
        let untraced = if names.contains(&None) {
            let templates = self.directory.channel_templates(instance.id, None).await?;
            read_untraced(&declared, &templates)
        } else {
            None
        };
        let traced = |name: Box<str>| {
            let button = declared.iter().find(|button| button.template == name)?;
            Some(Wish::Stop(button.scope))
        };
        let wishes = taps.iter().zip(names).filter_map(|(tap, name)| {
            Some((tap.channel_id.clone(), name.map_or(untraced, traced)?))
        });
        Ok(wishes.collect())
    }

    async fn template_of(
        &self,
        instance: &Instance,
        tap: &InboundMessage,
    ) -> Result<Option<Box<str>>, StoreError> {
        let mut reply = Reply::Message(Box::new(tap.clone()));
        let Some(id) = self.answered(instance.id, &mut reply).await? else {
            return Ok(None);
        };
        let sent = self.node.store.message(id).await?;
        Ok(sent.and_then(|sent| match &sent.message().payload {
            Payload::Template(template) => Some(template.name.clone()),
            _ => None,
        }))
    }
}

/// Gives each possible opt-out the id of its reply. It has no copy of the text, which an erasure and
/// retention must delete.
pub(super) fn name_replies(
    requests: &mut [OptOutRequest],
    records: &[InboundRecord],
    words: &StopWords,
) {
    let unnamed = Wish::PossibleStop(None);
    // Both are in the order of the replies, of which a person may write several in one second.
    let mut records = records.iter();
    for request in requests
        .iter_mut()
        .filter(|request| request.wish == unnamed)
    {
        let reply = records.find(|InboundRecord { message, .. }| {
            message.at == request.at
                && message.sender.main_address().as_ref() == Some(&request.recipient)
                && words.read_message(message) == Some(unnamed)
        });
        request.wish = Wish::PossibleStop(reply.map(|reply| reply.id));
    }
}
