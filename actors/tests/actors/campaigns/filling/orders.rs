//! Batches that copy their own rows: through commands, faults and the loss of their owner.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::batch::{
    BatchSettings, BatchView, CampaignRequest, Duplicates, KeptPeople, NewBatch, Provenance,
    Recipients, Revision,
};
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::Instance;

use crate::support::batches::{club, new_batch, rows};
use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::per_second;
use crate::support::test_cluster::TestCluster;

/// Two and a half blocks.
const PEOPLE: u64 = 2_500;

struct Shop {
    faults: Arc<FaultyStore>,
    cluster: TestCluster,
    account: AccountId,
    instance: Arc<Instance>,
    /// The node that takes the requests.
    edge: u64,
}

impl Shop {
    async fn new(nodes: u64) -> Self {
        let (faults, store) = store_with_faults();
        let cluster = TestCluster::on(store, nodes).await;
        let account = cluster.account().await;
        let instance = cluster.instance(account, "shop", per_second(1_000.0)).await;
        Self {
            edge: cluster.owner(&instance),
            faults,
            cluster,
            account,
            instance,
        }
    }

    fn batch(&self) -> NewBatch {
        new_batch(std::slice::from_ref(&self.instance))
    }

    async fn group(&self) -> Audience {
        let contacts = self.cluster.engine(self.edge).contacts();
        club(contacts, self.account, PEOPLE).await.1
    }

    /// Returns all rows of a draft that has each of its people twice.
    async fn earlier_rows(&self) -> Audience {
        let (batches, mut new) = (self.cluster.engine(self.edge).batches(), self.batch());
        (new.duplicates, new.text.content) = (Duplicates::Keep, "Earlier".to_owned());
        let id = batches.create(self.account, new).await.unwrap().record.id;
        let mut upload = batches.upload(self.account, id, 0).await.unwrap();
        for (from, to) in [(0, 1_000), (1_000, 1_250), (0, 1_000), (1_000, 1_250)] {
            upload.append_rows(rows(from, to)).await.unwrap();
        }
        Audience {
            batches: vec![EarlierRows::of(id, RowOutcome::All)],
            ..Audience::default()
        }
    }

    /// Returns a campaign that has stored its first block, and waits for the store. If there are
    /// several nodes, the edge does not own it.
    async fn half_copied(&self, batch: NewBatch, audience: Audience) -> BatchId {
        let engine = self.cluster.engine(self.edge);
        let (batches, is_alone) = (engine.batches(), self.cluster.nodes.len() == 1);
        let mut id = batches.new_id(None).await.unwrap();
        while engine.ownership().owns(id.shard()) && !is_alone {
            id = batches.new_id(None).await.unwrap();
        }
        let request = CampaignRequest {
            batch,
            recipients: Recipients::Audience(audience),
            replaces: None,
            starts_now: true,
        };
        let planned = batches.plan(self.account, Some(id), request).await.unwrap();
        let provenance = Provenance::default();
        batches
            .create_planned(planned, &provenance, Vec::new())
            .await
            .unwrap();
        self.faults.pause_appends();
        while batches
            .view_after_order(self.account, id)
            .await
            .unwrap()
            .progress
            .accepted
            == 0
        {
            self.faults.write_one_append();
        }
        assert_eq!(self.view(id).await.progress.accepted, 1_000);
        id
    }

    /// The command waits for the block that is being stored.
    async fn command_during_copy(&self, id: BatchId, command: BatchCommand) {
        let batches = self.cluster.engine(self.edge).batches();
        let (done, ()) = tokio::join!(batches.command(self.account, id, command), async {
            sleep(Duration::from_millis(100)).await;
            self.faults.resume_appends();
        });
        done.unwrap();
    }

    async fn view(&self, id: BatchId) -> BatchView {
        let batches = self.cluster.engine(self.edge).batches();
        batches.get(self.account, id).await.unwrap()
    }

    /// Returns the state, and the number of messages that have left, two minutes later.
    async fn end_of(&self, id: BatchId) -> (BatchState, u64) {
        sleep(Duration::from_secs(120)).await;
        let sent = self.cluster.whatsapp.frames().len() as u64;
        (self.view(id).await.record.life().state, sent)
    }
}

#[tokio::test(start_paused = true)]
async fn next_owner_goes_on_where_the_copy_stopped() {
    for duplicates in [Duplicates::Skip, Duplicates::Keep] {
        let mut shop = Shop::new(3).await;
        let audience = match duplicates {
            Duplicates::Skip => shop.group().await,
            Duplicates::Keep => shop.earlier_rows().await,
        };
        let id = shop
            .half_copied(
                NewBatch {
                    duplicates,
                    ..shop.batch()
                },
                audience,
            )
            .await;

        shop.cluster.kill(shop.cluster.owner_of(id.shard()));
        shop.faults.resume_appends();

        assert_eq!(shop.end_of(id).await, (BatchState::Finished, PEOPLE));
        let rows = shop.view(id).await.progress;
        assert_eq!((rows.rows_received, rows.accepted), (PEOPLE, PEOPLE));
    }
}

#[tokio::test(start_paused = true)]
async fn pause_during_the_copy_holds_every_row() {
    let shop = Shop::new(1).await;
    let id = shop.half_copied(shop.batch(), shop.group().await).await;

    shop.command_during_copy(id, BatchCommand::Pause).await;

    assert_eq!(shop.end_of(id).await, (BatchState::Paused, 0));
    shop.command_during_copy(id, BatchCommand::Resume).await;
    assert_eq!(shop.end_of(id).await, (BatchState::Finished, PEOPLE));
}

#[tokio::test(start_paused = true)]
async fn campaign_that_was_paused_during_its_copy_can_be_edited() {
    let shop = Shop::new(1).await;
    let id = shop.half_copied(shop.batch(), shop.group().await).await;
    shop.command_during_copy(id, BatchCommand::Pause).await;
    shop.end_of(id).await;
    let (batches, record) = (shop.cluster.engine(1).batches(), shop.view(id).await.record);
    let revision = Revision {
        text: record.text.clone(),
        audience: record.audience.clone(),
        exclude: Audience::default(),
        deleted_groups: record.deleted_groups(),
        people: KeptPeople::All,
    };

    let old = batches.replaceable(&record).await.unwrap();
    let planned = batches
        .plan_replacement(&old, None, revision)
        .await
        .unwrap();
    let (new, provenance) = (planned.record.id, Provenance::default());
    batches
        .create_planned(planned, &provenance, Vec::new())
        .await
        .unwrap();
    batches.await_order(shop.account, new).await.unwrap();

    assert_eq!(shop.view(new).await.record.life().state, BatchState::Draft);
    assert_eq!(shop.cluster.whatsapp.frames().len(), 0);
    shop.command_during_copy(new, BatchCommand::Start).await;
    assert_eq!(shop.end_of(new).await, (BatchState::Finished, PEOPLE));
}

#[tokio::test(start_paused = true)]
async fn cancel_during_the_copy_ends_it() {
    let shop = Shop::new(1).await;
    let id = shop.half_copied(shop.batch(), shop.group().await).await;

    shop.command_during_copy(id, BatchCommand::Cancel).await;

    assert_eq!(shop.end_of(id).await, (BatchState::Cancelled, 0));
    let view = shop.view(id).await;
    assert_eq!(view.progress.accepted, 2_000);
    assert_eq!(
        view.record.why_copy_ended().unwrap().code(),
        "copy_cancelled"
    );
}

#[tokio::test(start_paused = true)]
async fn draft_that_is_unscheduled_during_its_copy_stays() {
    let (shop, hour) = (Shop::new(1).await, Duration::from_secs(3_600));
    let start_at = Some(shop.cluster.clock.now() + hour);
    let id = shop
        .half_copied(
            NewBatch {
                start_at,
                ..shop.batch()
            },
            shop.group().await,
        )
        .await;
    let record = shop.view(id).await.record;
    let settings = BatchSettings {
        start_at: None,
        ..record.settings()
    };

    let batches = shop.cluster.engine(1).batches();
    let (changed, ()) = tokio::join!(batches.change(&record, settings), async {
        sleep(Duration::from_millis(100)).await;
        shop.faults.resume_appends();
    });

    changed.unwrap();
    assert_eq!(shop.end_of(id).await, (BatchState::Draft, 0));
    assert!(shop.view(id).await.record.life().sealed);
}

/// Version 0.6 stores neither an order nor a bookmark.
#[tokio::test(start_paused = true)]
async fn abandoned_copy_without_an_order_is_completed() {
    let shop = Shop::new(1).await;
    let (batches, audience) = (shop.cluster.engine(1).batches(), shop.earlier_rows().await);
    let new = NewBatch {
        // This time passes while the copy is abandoned, so the batch must not start by itself.
        start_at: Some(shop.cluster.engine(1).clock().now() + Duration::from_secs(5)),
        duplicates: Duplicates::Keep,
        ..shop.batch()
    };
    let record = batches.create(shop.account, new).await.unwrap().record;
    batches.begin_copy(&record, &audience).await.unwrap();
    let mut reader = batches.read_audience(shop.account, &audience);
    let mut upload = batches.upload(shop.account, record.id, 0).await.unwrap();
    upload
        .append_rows(reader.next_block().await.unwrap().unwrap())
        .await
        .unwrap();

    drop(upload);

    assert_eq!(shop.end_of(record.id).await, (BatchState::Draft, 0));
    let view = shop.view(record.id).await;
    assert_eq!(
        (view.progress.accepted, view.record.is_incomplete()),
        (PEOPLE, false)
    );
}
