//! Carries opt-outs and erasures over to a restored store, and counts who would get its messages.

use rustc_hash::FxHashSet;
use serde::Serialize;
use zajil_model::id::AccountId;
use zajil_model::lifecycle::Status;
use zajil_model::message::Purpose;
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_storage::ListFilter;

use super::People;
use crate::instance::ChangeError;
use crate::runtime::EngineError;

/// Requests that the store did not know. A person counts once for each of their addresses.
#[derive(Debug, Default, Serialize)]
pub struct CarriedOver {
    pub opt_outs: usize,
    pub opt_ins: usize,
    pub erasures: usize,
}

/// Unsettled messages that no opt-out or erasure stops.
#[derive(Debug, Default, Serialize)]
pub struct Waiting {
    pub messages: usize,
    pub people: usize,
}

impl People {
    /// Adds requests of another store. They keep their times, so later ones still win.
    pub async fn carry_over(
        &self,
        account: AccountId,
        mut requests: Vec<OptOutRequest>,
    ) -> Result<CarriedOver, ChangeError> {
        self.ensure_indexed(account).await?;
        let set = self.opt_outs.list().suppressions(account).await?;
        requests.retain(|request| set.is_changed_by(request));
        let (erasures, others): (Vec<_>, Vec<_>) = requests
            .into_iter()
            .partition(|request| request.wish == Wish::Erase);
        let opt_outs = others
            .iter()
            .filter(|request| matches!(request.wish, Wish::Stop(_) | Wish::PossibleStop(_)))
            .count();
        let carried = CarriedOver {
            opt_outs,
            opt_ins: others.len() - opt_outs,
            erasures: erasures.len(),
        };
        let mut is_confirmed = self.opt_outs.enter(account, others).await?.is_confirmed();
        for erasure in erasures {
            is_confirmed &= self
                .erase(
                    account,
                    &erasure.recipient,
                    &erasure.source,
                    Some(erasure.at),
                )
                .await?
                .barrier
                .is_confirmed();
        }
        if !is_confirmed {
            return Err(EngineError::OutcomeUnknown.into());
        }
        Ok(carried)
    }

    /// Reads all unsettled messages. Ten million people take 150 MB meanwhile.
    pub async fn waiting(&self) -> Result<Waiting, ChangeError> {
        let mut waiting = Waiting::default();
        for account in self.directory.accounts().await? {
            let instances = self.directory.instance_ids(account.id).await?;
            let (set, mut people) = (
                self.opt_outs.list().suppressions(account.id).await?,
                FxHashSet::default(),
            );
            for status in [Status::Scheduled, Status::Pending, Status::Processing] {
                let filter = ListFilter {
                    instances: instances.clone(),
                    status: Some(status),
                    ..ListFilter::default()
                };
                self.visit_messages(filter, |record| {
                    let (to, chunk) = (&record.message().recipient, &record.chunk);
                    let purpose = record
                        .message()
                        .purpose
                        .unwrap_or(Purpose::default_for(chunk.queue));
                    if !set.suppresses(to, purpose) && !set.is_erased(to, record.stored_since()) {
                        waiting.messages += 1;
                        people.insert(to.duplicate_key().stable_hash());
                    }
                })
                .await?;
            }
            waiting.people += people.len();
        }
        Ok(waiting)
    }
}
