//! Opt-outs and opt-ins that people ask for themselves: by a reply, or in the channel's settings.

use std::cmp::Ordering;

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::inbound::{InboundMessage, Sender};
use zajil_model::instance::Instance;
use zajil_model::opt_out::{self, Request};
use zajil_model::suppression::OptOutScope;
use zajil_model::time::Timestamp;

use super::record::BY_RECIPIENT;
use super::{LiftedBy, NOT_CHANGED, OptOuts, Suppression};
use crate::directory::to_engine_error;
use crate::feed::events::{self, AccountEvent};
use crate::runtime::EngineError;

/// Source of opt-outs that a reply asked for.
const REPLY: &str = BY_RECIPIENT[0];

/// Source of opt-outs that a person chose in the settings of the channel.
const CHANNEL: &str = BY_RECIPIENT[1];

impl OptOuts {
    /// Applies the stop word, stop button or start word of a reply.
    pub(crate) async fn apply_reply(
        &self,
        instance: &Instance,
        message: &InboundMessage,
    ) -> Result<(), EngineError> {
        let account = instance.account;
        let added = self.directory.stop_words(account).await?;
        let request = match (message.template_button(), &message.selected, &message.text) {
            (Some(label), ..) => opt_out::read_button(label, &added),
            (None, None, Some(text)) => opt_out::read_text(text, &added),
            _ => None,
        };
        let (person, at) = (&message.sender, message.at);
        match request {
            Some(Request::Stop(scope)) => {
                self.stop_person(account, person, scope, (REPLY, at)).await
            }
            Some(Request::Start) => {
                self.resume_person(account, person, OptOutScope::All, at)
                    .await
            }
            None => Ok(()),
        }
    }

    /// Applies the opt-outs of a person to their new phone number and user id.
    pub(crate) async fn keep_opt_outs(
        &self,
        instance: &Instance,
        notice: &InboundMessage,
    ) -> Result<(), EngineError> {
        let Some(new) = &notice.moved_to else {
            return Ok(());
        };
        let account = instance.account;
        for old in notice.sender.addresses() {
            for spelling in old.opt_out_spellings() {
                let stored = self.list.suppression(account, &spelling).await;
                let stored = stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
                if let Some(entry) = stored {
                    self.copy_opt_out(account, &entry, new).await?;
                }
            }
        }
        Ok(())
    }

    async fn copy_opt_out(
        &self,
        account: AccountId,
        entry: &Suppression,
        person: &Sender,
    ) -> Result<(), EngineError> {
        for recipient in person.addresses() {
            let event = AccountEvent::OptedOut {
                recipient: recipient.clone(),
                scope: entry.scope,
            };
            let copy = Suppression {
                recipient,
                ..entry.clone()
            };
            self.suppress(account, copy).await?;
            self.notify_account(account, &event).await?;
        }
        Ok(())
    }

    /// Applies what a person chose in the settings of the channel.
    pub(crate) async fn apply_preference(
        &self,
        instance: &Instance,
        person: &Sender,
        stop: bool,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        let (account, scope) = (instance.account, OptOutScope::Marketing);
        if stop {
            self.stop_person(account, person, scope, (CHANNEL, at))
                .await
        } else {
            self.resume_person(account, person, scope, at).await
        }
    }

    /// Opts a person out under all of their known addresses. Does nothing if the person has opted
    /// in again since `at`: channels repeat events for days, so an old opt-out can arrive after a
    /// newer opt-in.
    async fn stop_person(
        &self,
        account: AccountId,
        person: &Sender,
        scope: OptOutScope,
        (source, at): (&str, Timestamp),
    ) -> Result<(), EngineError> {
        let (list, given) = (&self.list, person.addresses().collect());
        let addresses = self.known_addresses(account, given).await?;
        let is_outdated = list.has_opted_in_after(account, &addresses, scope, at);
        if is_outdated.await? {
            return Ok(());
        }
        let created_at = at.min(self.node.clock.now());
        let entry = |recipient| Suppression {
            recipient,
            scope,
            reason: None,
            source: source.to_owned(),
            created_at,
        };
        let entries = addresses.into_iter().map(entry).collect();
        self.opt_out(account, entries).await
    }

    /// Stores opt-outs, and writes an event for each one that the recipient chose.
    async fn opt_out(
        &self,
        account: AccountId,
        entries: Vec<Suppression>,
    ) -> Result<(), EngineError> {
        self.suppress_all(account, entries.clone()).await?;
        for entry in entries {
            if entry.is_by_recipient() {
                let event = AccountEvent::OptedOut {
                    recipient: entry.recipient,
                    scope: entry.scope,
                };
                self.notify_account(account, &event).await?;
            }
        }
        Ok(())
    }

    async fn notify_account(
        &self,
        account: AccountId,
        event: &AccountEvent,
    ) -> Result<(), EngineError> {
        events::write(&self.node, account, event).await
    }

    async fn resume_person(
        &self,
        account: AccountId,
        person: &Sender,
        scope: OptOutScope,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        let (list, given) = (&self.list, person.addresses().collect());
        let addresses = self.known_addresses(account, given).await?;
        let opted_in_at = at.min(self.node.clock.now());
        list.opt_in(account, &addresses, scope, opted_in_at).await?;
        let lifted = self.unsuppress_all(account, addresses, LiftedBy::Recipient(scope, at));
        lifted
            .await
            .map_err(|error| to_engine_error(error, NOT_CHANGED))?;
        Ok(())
    }

    /// Stores that a phone number and a user id belong to one person. An opt-out of one address
    /// applies to both from then on.
    pub(crate) async fn link_addresses(
        &self,
        account: AccountId,
        person: &Sender,
    ) -> Result<(), EngineError> {
        let (Some(phone), Some(user)) = (person.phone, person.user.clone()) else {
            return Ok(());
        };
        let (list, phone, user) = (&self.list, Address::Phone(phone), Address::User(user));
        if list.are_linked(account, &phone, &user).await? {
            return Ok(());
        }
        let of_phone = self.opt_out_of(account, &phone).await?;
        let of_user = self.opt_out_of(account, &user).await?;
        let [phone_scope, user_scope] =
            [&of_phone, &of_user].map(|entry| entry.as_ref().map(|entry| entry.scope));
        let (entry, recipient) = match phone_scope.cmp(&user_scope) {
            Ordering::Greater => (of_phone, user.clone()),
            Ordering::Less => (of_user, phone.clone()),
            Ordering::Equal => (None, phone.clone()),
        };
        if let Some(entry) = entry {
            let copy = Suppression { recipient, ..entry };
            self.opt_out(account, vec![copy]).await?;
        }
        Ok(list.link(account, &phone, &user).await?)
    }

    async fn opt_out_of(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<Suppression>, EngineError> {
        for spelling in address.opt_out_spellings() {
            let stored = self.list.suppression(account, &spelling).await;
            let stored = stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
            if stored.is_some() {
                return Ok(stored);
            }
        }
        Ok(None)
    }
}
