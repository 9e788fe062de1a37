//! The accounts that the token reaches.
//!
//! Meta has split each business account in two. The Messaging account has the old id, the templates
//! and the subscriptions. The WhatsApp account has a new id, and lists the same numbers.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Deserialize;
use serde_json::json;

use super::ApiError;
use super::account::ok;
use crate::credentials::{WABA_ID, WHATSAPP_ACCOUNT_ID};
use crate::simulator::{Simulator, check_account};

/// How Meta treats the id of the WhatsApp account. Users have seen each of these. It never takes a
/// change of templates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WhatsAppAccount {
    /// Reads work, and the app counts as subscribed, but that brings no callbacks.
    SeemsSubscribed,
    /// Reads work, and a subscription is refused.
    Readable,
    /// Reads are refused, too.
    Closed,
}

impl Simulator {
    /// The WhatsApp account is first, because Meta does not put the Messaging account first either.
    pub(super) fn accounts(&self) -> Vec<String> {
        let setup = self.setup.read();
        let split = setup.whatsapp_account.map(|_| WHATSAPP_ACCOUNT_ID);
        let own = split.into_iter().chain([WABA_ID]).map(str::to_owned);
        own.chain(setup.messaging_accounts.iter().cloned())
            .collect()
    }

    /// Returns `None` for the id of any other account.
    pub(super) fn whatsapp_account(&self, id: &str) -> Option<WhatsAppAccount> {
        let kind = self.setup.read().whatsapp_account;
        kind.filter(|_| id == WHATSAPP_ACCOUNT_ID)
    }

    pub(super) fn check_readable(&self, id: &str) -> Result<(), ApiError> {
        match self.whatsapp_account(id) {
            Some(WhatsAppAccount::SeemsSubscribed | WhatsAppAccount::Readable) => Ok(()),
            Some(WhatsAppAccount::Closed) | None => self.check_messaging_account(id),
        }
    }

    /// All Messaging accounts share the templates and the subscription.
    pub(super) fn check_messaging_account(&self, id: &str) -> Result<(), ApiError> {
        if self.whatsapp_account(id).is_some() {
            return Err(ApiError::of_whatsapp_account());
        }
        if self.accounts().iter().any(|account| account == id) {
            return Ok(());
        }
        check_account(id)
    }
}

/// Lists the accounts that are assigned to the system user.
pub(super) async fn assigned(State(simulator): State<Arc<Simulator>>) -> Response {
    let accounts = simulator.accounts().into_iter();
    let data = Vec::from_iter(accounts.map(|id| json!({"id": id})));
    ok(&json!({"data": data}))
}
