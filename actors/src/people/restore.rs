//! Carries opt-outs and erasures over to a restored store.

use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_model::problem::Problem;
use zajil_model::restore::CarriedOver;
use zajil_tasks::boxed;

use super::People;
use crate::runtime::EngineError;

impl People {
    /// Adds requests of another store. They keep their times, so later ones still win.
    #[boxed]
    pub async fn carry_over(
        &self,
        account: AccountId,
        mut requests: Vec<OptOutRequest>,
    ) -> Result<CarriedOver, Problem> {
        let stored = self.directory.account(account).await?;
        if stored.is_some_and(|stored| stored.deleted_at.is_some()) {
            return Ok(CarriedOver::default());
        }
        let set = self.opt_outs.list().suppressions(account).await?;
        requests.retain(|request| set.is_changed_by(request));
        let (erasures, others): (Vec<_>, Vec<_>) = requests
            .into_iter()
            .partition(|request| request.wish == Wish::Erase);
        let count = |is: fn(Wish) -> bool| others.iter().filter(|other| is(other.wish)).count();
        let carried = CarriedOver {
            opt_outs: count(|wish| matches!(wish, Wish::Stop(_) | Wish::PossibleStop(_))),
            opt_ins: count(|wish| matches!(wish, Wish::Start(_) | Wish::Dismiss)),
            erasures: erasures.len(),
            ..CarriedOver::default()
        };
        let barrier = self.opt_outs.enter(account, others).await?;
        self.repeat_erasures(account, erasures).await?;
        if !barrier.is_confirmed() {
            return Err(EngineError::OutcomeUnknown.into());
        }
        Ok(carried)
    }

    /// Erases what was stored about each person up to the time of their request.
    pub(crate) async fn repeat_erasures(
        &self,
        account: AccountId,
        erasures: Vec<OptOutRequest>,
    ) -> Result<(), EngineError> {
        let mut result = Ok(());
        for OptOutRequest {
            recipient,
            source,
            at,
            ..
        } in erasures
        {
            let erased = self.erase(account, &recipient, &source, Some(at)).await;
            if !erased.is_ok_and(|erased| erased.barrier.is_confirmed()) {
                result = Err(EngineError::OutcomeUnknown);
            }
        }
        result
    }
}
