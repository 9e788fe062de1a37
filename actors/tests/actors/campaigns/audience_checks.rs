//! Checks of an audience in a cluster: with a node that is silent, or dies.

use std::time::Duration;

use zajil_actors::batch::BatchView;
use zajil_actors::engine::dispatch::SkipRows;
use zajil_model::batch::BatchCommand;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::wait::WaitDetail;
use zajil_model::message::lifecycle::Status;

use crate::support::batches::{club, copy_audience, create_batch_on};
use crate::support::per_second;
use crate::support::test_cluster::{CallFault, TestCluster};

/// A started batch to ten people, of whom one was deleted after the copy.
struct Campaign {
    cluster: TestCluster,
    account: AccountId,
    id: BatchId,
    /// The node that owns the batch, and so checks it.
    checker: u64,
    /// The node that owns the instance.
    sender: u64,
}

impl Campaign {
    /// `fault` is how the sender responds to the request to skip rows.
    async fn start(fault: CallFault) -> Self {
        let cluster = TestCluster::new(3).await;
        let account = cluster.account().await;
        let instance = cluster.instance(account, "shop", per_second(100.0)).await;
        let (sender, checker) = (cluster.owner(&instance), cluster.other(&instance));
        let id = create_batch_on(&cluster, account, &instance, checker).await;
        let engine = cluster.engine(checker);
        let (members, audience) = club(engine.contacts(), account, 10).await;
        copy_audience(engine.batches(), account, id, &audience).await;
        engine.contacts().delete(account, members[9]).await.unwrap();
        cluster.set_fault::<SkipRows>(sender, fault);
        let started = engine.batches().command(account, id, BatchCommand::Start);
        started.await.unwrap();
        Self {
            cluster,
            account,
            id,
            checker,
            sender,
        }
    }

    async fn view_after(&self, seconds: u64) -> BatchView {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let batches = self.cluster.engine(self.sender).batches();
        batches.get(self.account, self.id).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn no_row_leaves_until_the_next_owner_has_checked() {
    let mut campaign = Campaign::start(CallFault::Delay(Duration::from_secs(300))).await;

    let waiting = campaign.view_after(20).await;
    assert_eq!(campaign.cluster.whatsapp.frames().len(), 0);
    assert!(waiting.check.unwrap().error.is_some());
    let detail = waiting.waiting[0].wait.detail.clone();
    assert_eq!(detail, Some(WaitDetail::AudienceCheck));

    campaign.cluster.kill(campaign.checker);
    let answers = CallFault::Delay(Duration::ZERO);
    campaign
        .cluster
        .set_fault::<SkipRows>(campaign.sender, answers);
    let ended = campaign.view_after(120).await;

    assert_eq!(campaign.cluster.whatsapp.frames().len(), 9);
    assert_eq!(ended.counts[Status::Failed as usize], 1);
}
