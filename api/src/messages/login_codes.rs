//! Decides who sees login codes, and which messages have one. Whoever reads a valid code can log in
//! as its recipient, so only API keys get them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use zajil_actors::batch::{BatchError, BatchRecord};
use zajil_actors::engine::MessageRecord;
use zajil_model::channel_templates::ChannelTemplate;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::message::login_codes::looks_like_code;
use zajil_model::message::{Payload, TemplateMessage};
use zajil_model::problem;

use crate::auth::{Caller, Identity};
use crate::edge::error::Answer;
use crate::state::ApiState;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoginCodes {
    Shown,
    Hidden,
}

/// Judges one page of messages, with one read for each batch and template.
pub(crate) struct CodeCheck<'a> {
    api: &'a ApiState,
    codes: LoginCodes,
    batches: BTreeMap<BatchId, Option<bool>>,
    templates: BTreeMap<(InstanceId, Box<str>), Vec<ChannelTemplate>>,
}

/// Refuses a user who wants to copy rows with login codes. A copy could go to the user's own phone,
/// have the code in an ordinary text, or reveal it through a filter.
pub(crate) fn require_copyable(caller: &Caller, batch: &BatchRecord) -> Answer<()> {
    if matches!(caller.identity, Identity::User(..)) && sends_codes(batch) {
        return Err(problem::login_codes_not_copied().into());
    }
    Ok(())
}

impl LoginCodes {
    pub(crate) const fn of(caller: &Caller) -> Self {
        match caller.identity {
            Identity::Key(..) => Self::Shown,
            Identity::User(..) | Identity::Operator => Self::Hidden,
        }
    }

    /// Whether the values and cells of a batch are hidden. That covers all columns, because a
    /// malformed row can have its code in any of them.
    pub(crate) fn hides_rows_of(self, batch: &BatchRecord) -> bool {
        self == Self::Hidden && sends_codes(batch)
    }

    pub(crate) const fn check(self, api: &ApiState) -> CodeCheck<'_> {
        CodeCheck {
            api,
            codes: self,
            batches: BTreeMap::new(),
            templates: BTreeMap::new(),
        }
    }
}

impl CodeCheck<'_> {
    /// Whether a message has a code that the caller must not see. The mark of a login code is missing
    /// in rows of batches, in their test messages, and in messages older than the mark.
    pub(crate) async fn hides(&mut self, record: &MessageRecord) -> Answer<bool> {
        if self.codes == LoginCodes::Shown {
            return Ok(false);
        }
        let (message, chunk) = (record.message(), &record.chunk);
        let sent = match &message.payload {
            _ if message.is_login_code => return Ok(true),
            Payload::Template(sent) => sent,
            _ => return Ok(false),
        };
        if let Some(batch) = chunk.batch()
            && let Some(is_hidden) = self.hides_rows_of(chunk.account, batch).await?
        {
            return Ok(is_hidden);
        }
        Ok(match self.template_of(chunk.instance, sent).await? {
            Some(template) => template.code_ttl().is_some(),
            None => looks_like_code(sent),
        })
    }

    /// Returns `None` if no batch has this id, as with the id of a bulk request.
    pub(crate) async fn hides_rows_of(
        &mut self,
        account: AccountId,
        batch: BatchId,
    ) -> Answer<Option<bool>> {
        if let Some(known) = self.batches.get(&batch) {
            return Ok(*known);
        }
        let is_hidden = match self.api.batches().record(account, batch).await {
            Err(BatchError::NotFound) => None,
            record => Some(self.codes.hides_rows_of(&record?)),
        };
        self.batches.insert(batch, is_hidden);
        Ok(is_hidden)
    }

    pub(crate) async fn template_of(
        &mut self,
        instance: InstanceId,
        sent: &TemplateMessage,
    ) -> Answer<Option<&ChannelTemplate>> {
        let directory = self.api.directory();
        let languages = match self.templates.entry((instance, sent.name.clone())) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let read = directory.channel_templates(instance, Some(&sent.name));
                entry.insert(read.await?)
            }
        };
        Ok(languages.iter().find(|one| one.language == sent.language))
    }
}

fn sends_codes(batch: &BatchRecord) -> bool {
    batch.text.code_ttl().is_some()
}
