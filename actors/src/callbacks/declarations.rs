//! Applies the stop words and stop buttons of an account to the replies from before their
//! declaration. Senders usually declare a button because they have seen people tap it.
//!
//! A search applies all declarations and stores only what is new. So repeating any declaration
//! completes a search that was interrupted. Nobody gets a confirmation.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{oneshot, watch};
use tokio::time::timeout;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::suppression::{OptOutRequest, REPLY, Wish};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::Callbacks;
use crate::audit::{AuditLine, AuditLog};
use crate::inbound::{self, InboundRecord};
use crate::runtime::EngineError;

/// Maximum number of searches on a node at a time: those of a form with many buttons.
pub(super) const MAX_SEARCHES: usize = 20;

/// Number of replies that are read at a time: a few megabytes.
const STEP: usize = 2_000;

/// How long a request waits for its search, well below the time limit of requests.
const PATIENCE: Duration = Duration::from_secs(5);

/// The counts are people who are opted out of more than before, or have a new possible opt-out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppliedDeclarations {
    Done(usize),
    /// The search goes on, and writes its total to the audit log.
    Running(usize),
    Failed,
}

impl Callbacks {
    /// Searches all stored replies of an account. Continues if the caller disconnects.
    #[boxed]
    pub async fn apply_declarations(
        &self,
        account: AccountId,
        audit_log: &AuditLog,
    ) -> AppliedDeclarations {
        let Ok(permit) = Arc::clone(&self.searches).try_acquire_owned() else {
            return AppliedDeclarations::Failed;
        };
        let (callbacks, audit_log) = (self.clone(), audit_log.clone());
        let ((progress, people), (done, ended)) = (watch::channel(0), oneshot::channel());
        self.node.duties.spawn(async move {
            let _running = permit;
            let searched = callbacks.search_replies(account, None, &progress).await;
            if let Err(error) = &searched {
                tracing::warn!(%account, %error, "stop words and buttons are not applied to all earlier replies: declare one again");
            }
            let (people, is_complete) = (*progress.borrow(), searched.is_ok());
            let is_reported = done.send(is_complete).is_ok();
            if people > 0 || !is_reported {
                let line = callbacks.audit_line(account, people, is_complete);
                audit_log.append_in_background(account, line);
            }
        });
        let ended = timeout(PATIENCE, ended).await;
        let people = *people.borrow();
        match ended {
            Ok(Ok(true)) => AppliedDeclarations::Done(people),
            Ok(_) => AppliedDeclarations::Failed,
            Err(_) => AppliedDeclarations::Running(people),
        }
    }

    /// Reads the replies since a restore again, now that a carry-over has brought later
    /// declarations and batches.
    pub(crate) async fn review_replies(
        &self,
        account: AccountId,
        restored_at: Timestamp,
    ) -> Result<(), EngineError> {
        self.search_replies(account, Some(restored_at), &watch::Sender::new(0))
            .await
    }

    async fn search_replies(
        &self,
        account: AccountId,
        restored_at: Option<Timestamp>,
        progress: &watch::Sender<usize>,
    ) -> Result<(), EngineError> {
        let (store, from) = (&*self.node.store, restored_at.unwrap_or_default());
        let (mut people, mut before) = (BTreeSet::<Address>::new(), None);
        loop {
            let records = inbound::since(store, account, from, before, STEP).await?;
            let words = self.words_for_stored(account, &records).await?;
            let request = |record: &InboundRecord| {
                let message = &record.message;
                let wish = match words.read_declared(message)? {
                    Wish::PossibleStop(_) => Wish::PossibleStop(Some(record.id)),
                    stop @ Wish::Stop(_) => stop,
                    _ => return None,
                };
                OptOutRequest::of_person(&message.sender, wish, REPLY, message.at)
            };
            let requests = Vec::from_iter(records.iter().filter_map(request));
            people.extend(
                self.opt_outs
                    .enter_declared_later(account, requests)
                    .await?,
            );
            progress.send_replace(people.len());
            for record in records.iter().filter(|_| restored_at.is_some()) {
                Box::pin(self.attribute_stored(record, &words)).await?;
            }
            if records.len() < STEP {
                return Ok(());
            }
            before = records.last().map(|record| record.id);
        }
    }

    fn audit_line(&self, account: AccountId, people: usize, is_complete: bool) -> AuditLine {
        let failure = if is_complete {
            ""
        } else {
            ", interrupted: declare it again"
        };
        AuditLine {
            at: self.node.clock.now(),
            actor: "system".to_owned(),
            actor_name: None,
            action: "suppression.applied".to_owned(),
            subject: account.to_string(),
            address: None,
            detail: Some(format!("people: {people}{failure}")),
        }
    }
}
