//! Confirms a changed opt-out with the running instances of an account.

use zajil_actors_limits::opt_outs::Senders;
use zajil_model::id::AccountId;
use zajil_tasks::boxed;

use super::actor::InstanceMsg;
use super::{Instances, call_actor};

#[boxed]
impl Senders for Instances {
    async fn confirm(&self, account: AccountId) -> Vec<String> {
        let running = self.registry.all();
        let of_account = running
            .into_iter()
            .filter(|handle| handle.account() == account);
        let calls = of_account.map(|handle| async move {
            // An instance without an actor submits nothing. Its next actor reads the opt-outs when
            // it starts.
            let confirmed = handle.actor().is_none()
                || call_actor(&handle, InstanceMsg::Barrier).await.is_some();
            (handle, confirmed)
        });
        let replies = zajil_tasks::join_all(calls).await;
        let mut missing = Vec::new();
        for (handle, _) in replies.into_iter().filter(|(_, confirmed)| !confirmed) {
            let id = handle.instance();
            let instance = self.instance(id).await.ok().flatten();
            missing.push(instance.map_or_else(|| id.to_string(), |instance| instance.name.clone()));
        }
        missing
    }
}
