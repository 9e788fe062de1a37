//! A shop that reminds its customers of what they owe, on one node or on three.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use tokio::time::Instant;
use zajil_actors::batch::{BatchRecord, ChosenTemplate, NewBatch};
use zajil_actors::engine::Engine;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::hours::{SendingHours, Window};
use zajil_model::batch::languages::{Languages, Translation};
use zajil_model::batch::review::ReviewedVersions;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::channel_templates::{TemplateCategory, TemplateDraft};
use zajil_model::contacts::ContactChange;
use zajil_model::contacts::column::Condition;
use zajil_model::id::{AccountId, BatchId, ContactId};
use zajil_model::instance::Instance;
use zajil_model::message::Payload;
use zajil_model::people::zone::Zone;
use zajil_storage::Store;

use crate::support::batches::{club, copy_audience, new_batch};
use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::test_cluster::TestCluster;
use crate::support::{Frame, WhatsApp, World, WrongClock, per_second};

/// What a person has got: their place in the shop, the language and the amount.
pub(crate) type Reminder = (usize, String, String);

pub(crate) enum Nodes {
    One(Box<World>),
    Three(Box<TestCluster>),
}

pub(crate) struct Shop {
    pub(crate) nodes: Nodes,
    pub(crate) faults: Arc<FaultyStore>,
    pub(crate) clock: Arc<WrongClock>,
    pub(crate) account: AccountId,
    pub(crate) instance: Arc<Instance>,
    pub(crate) customers: Vec<ContactId>,
    audience: Audience,
}

impl Shop {
    /// Each customer owes 100, and reads Arabic.
    pub(crate) async fn open(is_cluster: bool, customers: u64) -> Self {
        let ((faults, store), clock) = (store_with_faults(), Arc::new(WrongClock::new()));
        let (account, instance, nodes) = if is_cluster {
            let cluster = TestCluster::starting_at(store, clock.clone(), 3).await;
            cluster.wait_until_balanced().await;
            let account = cluster.account().await;
            let instance = cluster.instance(account, "shop", per_second(20.0)).await;
            (account, instance, Nodes::Three(Box::new(cluster)))
        } else {
            let world = World::at(store, clock.clone(), per_second(20.0)).await;
            (
                world.account,
                Arc::clone(&world.instance),
                Nodes::One(Box::new(world)),
            )
        };
        let (customers, audience) = club(nodes.engine().contacts(), account, customers).await;
        let shop = Self {
            nodes,
            faults,
            clock,
            account,
            instance,
            customers,
            audience,
        };
        for person in 0..shop.customers.len() {
            shop.set(person, &[("Due", "100"), ("Language", "ar")])
                .await;
        }
        shop
    }

    pub(crate) async fn set(&self, person: usize, cells: &[(&str, &str)]) {
        let change = ContactChange {
            columns: cells.iter().copied().collect(),
            ..ContactChange::default()
        };
        let contacts = self.nodes.engine().contacts();
        contacts
            .update(self.account, self.customers[person], change)
            .await
            .unwrap();
    }

    /// Returns a sealed draft to everybody who owes something.
    pub(crate) async fn reminder(&self, change: impl FnOnce(&mut NewBatch)) -> BatchId {
        let body = r#"[{"type": "BODY", "text": "You owe {{1}} today."}]"#;
        let [arabic, english] = ["ar", "en"].map(|language| {
            TemplateDraft::new("reminder", language, TemplateCategory::Utility, body).submitted()
        });
        let translation = Translation {
            review: ReviewedVersions::of([&english]),
            template: english,
            values: Default::default(),
        };
        let mut new = new_batch(std::slice::from_ref(&self.instance));
        new.text.content.clear();
        new.text.only = vec![Condition::parse("Due>0").unwrap()];
        new.text.channel_template = Some(Box::new(ChosenTemplate {
            review: ReviewedVersions::of([&arabic]),
            template: arabic,
            parameters: vec![("1".to_owned(), "{{Due}}".to_owned())],
            components: None,
            replaces_line_breaks: false,
            languages: Some(Languages {
                column: "Language".to_owned(),
                translations: vec![translation],
                unfit: Vec::new(),
            }),
        }));
        change(&mut new);
        let batches = self.nodes.engine().batches();
        let id = batches.create(self.account, new).await.unwrap().record.id;
        copy_audience(batches, self.account, id, &self.audience).await;
        self.command(id, BatchCommand::Seal).await;
        id
    }

    pub(crate) async fn command(&self, id: BatchId, command: BatchCommand) {
        let batches = self.nodes.engine().batches();
        batches.command(self.account, id, command).await.unwrap();
    }

    pub(crate) async fn record(&self, id: BatchId) -> BatchRecord {
        let batches = self.nodes.engine().batches();
        batches.record(self.account, id).await.unwrap()
    }

    /// Makes each write take a moment, so that a crash can come between two of them.
    pub(crate) fn slow_down(&self, time: Duration) {
        self.faults.delay_writes(time);
        self.faults.delay_appends_of(self.instance.id.shard(), time);
    }

    /// Crashes and starts again the owner of the number, or else that of the batch.
    pub(crate) async fn crash(&mut self, id: BatchId, owner_of_number: bool) {
        match &mut self.nodes {
            Nodes::One(world) => world.crash_and_restart().await,
            Nodes::Three(cluster) => {
                let shard = if owner_of_number {
                    self.instance.id.shard()
                } else {
                    id.shard()
                };
                let node = cluster.owner_of(shard);
                cluster.kill(node);
                tokio::time::sleep(Duration::from_secs(15)).await;
                cluster.whatsapp.node_returned(node);
                cluster.start(node).await;
                cluster.wait_until_balanced().await;
            }
        }
    }

    /// Waits until a batch has finished, and returns what the channel has got of it. Also checks that
    /// each row shows the text of its last attempt.
    pub(crate) async fn sent(&self, id: BatchId) -> Vec<Reminder> {
        let (batches, mut sent) = (self.nodes.engine().batches(), Vec::new());
        let mut view = batches.get(self.account, id).await.unwrap();
        let patience = Instant::now() + Duration::from_secs(300);
        while view.record.life().state != BatchState::Finished {
            assert!(Instant::now() < patience, "{view:?}");
            tokio::time::sleep(Duration::from_secs(1)).await;
            view = batches.get(self.account, id).await.unwrap();
        }
        assert_eq!(view.counts.iter().sum::<u64>(), view.progress.accepted);
        let rows = batches.messages(self.account, id, None, None, self.customers.len());
        let frames = self.nodes.whatsapp().frames();
        for row in rows.await.unwrap().messages {
            let own = Vec::from_iter(frames.iter().filter(|frame| frame.id == row.id()));
            if let Some(last) = own.last() {
                assert_eq!(row.message().payload, last.payload);
            }
            sent.extend(own.into_iter().map(reminder_in));
        }
        sent.sort();
        sent
    }
}

impl Nodes {
    pub(crate) fn engine(&self) -> &Engine {
        match self {
            Self::One(world) => &world.engine,
            Self::Three(cluster) => cluster.engine(1),
        }
    }

    pub(crate) fn whatsapp(&self) -> &WhatsApp {
        match self {
            Self::One(world) => &world.whatsapp,
            Self::Three(cluster) => &cluster.whatsapp,
        }
    }

    pub(crate) fn store(&self) -> &dyn Store {
        match self {
            Self::One(world) => &*world.store,
            Self::Three(cluster) => &*cluster.store,
        }
    }
}

fn reminder_in(frame: &Frame) -> Reminder {
    let Payload::Template(template) = &frame.payload else {
        panic!("no reminder: {frame:?}");
    };
    let parts: Value = serde_json::from_str(template.components.as_ref().unwrap()).unwrap();
    let amount = parts[0]["parameters"][0]["text"].as_str().unwrap();
    let person = frame.recipient.to_string()["+96650".len()..].parse();
    (
        person.unwrap(),
        template.language.to_string(),
        amount.to_owned(),
    )
}

pub(crate) fn reminder(person: usize, language: &str, amount: usize) -> Reminder {
    (person, language.to_owned(), amount.to_string())
}

/// Returns sending hours that begin at 08:02 every day. The clock of a test begins at 08:00.
pub(crate) fn opens_soon() -> Arc<SendingHours> {
    Arc::new(SendingHours {
        by_recipient: false,
        zone: Zone::utc(),
        windows: vec![Window {
            days: [true; 7],
            from: 8 * 60 + 2,
            to: 9 * 60,
        }],
        closed_dates: [].into(),
    })
}
