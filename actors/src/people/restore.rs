//! Carries opt-outs and erasures over to a restored store.

use zajil_model::id::AccountId;
use zajil_model::problem::Problem;
use zajil_model::suppression::{OptOutRequest, Wish};

use super::People;
use crate::runtime::EngineError;

/// Requests that the store did not know. A person counts once for each of their addresses.
#[derive(Debug, Default)]
pub struct CarriedOver {
    pub opt_outs: usize,
    pub opt_ins: usize,
    pub erasures: usize,
}

impl People {
    /// Adds requests of another store. They keep their times, so later ones still win.
    pub async fn carry_over(
        &self,
        account: AccountId,
        mut requests: Vec<OptOutRequest>,
    ) -> Result<CarriedOver, Problem> {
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
}
