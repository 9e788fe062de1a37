//! Interrupts the write of each request after each of its steps in a database, and repeats the
//! request. The interrupted write then wakes, or its node is dead.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use tokio::time::sleep;
use zajil_actors::directory::routes::ROUTES;
use zajil_actors::directory::{NewInstance, NewKey, Permission, Role, User};
use zajil_actors::engine::Engine;
use zajil_actors::feed::{FeedCursor, FeedEvent, FeedRequest, FeedType};
use zajil_actors::media::rows::{CONTENTS, FILES};
use zajil_actors::media::{MediaError, StoredMedia};
use zajil_actors::runtime::rows::Terminated;
use zajil_actors::webhooks::progress::PROGRESS;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::AccountId;
use zajil_model::instance::{Instance, TransportKind, TransportSettings};
use zajil_model::webhooks::EventKind;
use zajil_storage::{Store, Table};

use crate::support::batches::{create_batch_on, new_batch};
use crate::support::interrupted_rows::InterruptedRows;
use crate::support::receiver::{Receiver, start_posting};
use crate::support::test_cluster::TestCluster;
use crate::support::{World, per_second, simulated};

/// By how much the number of rows in each table has changed.
type Growth = BTreeMap<Table, i64>;

/// A new account, in which a request is tried.
struct Shop {
    engine: Engine,
    store: Arc<dyn Store>,
    account: AccountId,
}

/// Tries a request with all interruptions. `prepare` creates what the request needs. `request`
/// returns what it has confirmed, which `verify` checks before and after the recovery.
///
/// The model is a request without faults: in the end, the tables must have grown as they do if
/// the request is made once or twice.
async fn interrupt_each_step<P, R>(
    prepare: impl AsyncFn(&Shop) -> P,
    request: impl AsyncFn(&Shop, &P) -> R,
    verify: impl AsyncFn(&Shop, &P, &R),
) {
    let (database, store) = InterruptedRows::in_store();
    let world = World::on(store, per_second(1.0)).await;
    start_posting(&world.engine);
    let mut model = Vec::new();
    for times in [1, 2] {
        let shop = Shop::new(&world, &format!("model {times}")).await;
        let (prepared, before) = (prepare(&shop).await, shop.row_counts().await);
        for _ in 0..times {
            request(&shop, &prepared).await;
        }
        model.push(shop.growth_since(&before).await);
    }
    for (step, wakes) in (0..).flat_map(|step| [(step, false), (step, true)]) {
        let shop = Shop::new(&world, &format!("shop {step} {wakes}")).await;
        let (prepared, before) = (prepare(&shop).await, shop.row_counts().await);
        database.interrupt_next_write(step);
        request(&shop, &prepared).await;
        let Some(frozen) = database.interrupted() else {
            return assert!(step > 5, "the request has no write of several partitions");
        };

        let confirmed = request(&shop, &prepared).await;
        verify(&shop, &prepared, &confirmed).await;
        if wakes {
            frozen.wake().await;
        }
        database.recover().await;

        let growth = shop.growth_since(&before).await;
        assert!(model.contains(&growth), "{step}: {growth:?}, {model:?}");
        verify(&shop, &prepared, &confirmed).await;
    }
}

impl Shop {
    async fn new(world: &World, name: &str) -> Self {
        let account = world.engine.directory().create_account(name).await;
        Self {
            engine: world.engine.clone(),
            store: world.store.clone(),
            account: account.unwrap().id,
        }
    }

    /// Waits until background work has ended, and caches have expired.
    async fn row_counts(&self) -> Growth {
        sleep(Duration::from_secs(6)).await;
        let mut counts = Growth::new();
        for row in self.store.scan_rows(None).await.unwrap().rows {
            *counts.entry(row.key.table).or_default() += 1;
        }
        // An event is deleted when it has been sent, the parts of a failed upload after a day, and
        // the progress of a deleted webhook only if the deletion was confirmed.
        let passing = [Table::Events, Table::MediaParts, Table::EndpointProgress];
        counts.retain(|table, _| !passing.contains(table));
        counts
    }

    async fn growth_since(&self, before: &Growth) -> Growth {
        let mut growth = self.row_counts().await;
        for (table, count) in before {
            *growth.entry(*table).or_default() -= count;
        }
        growth.retain(|_, rows| *rows != 0);
        growth
    }

    fn settings(&self, number: &str) -> TransportSettings {
        let number = format!("{}-{number}", self.account);
        let settings = TransportSettings::default().with("business", "1");
        settings.with("number", number)
    }

    async fn create_number(&self) -> Option<Arc<Instance>> {
        let new = NewInstance {
            settings: self.settings("first"),
            ..simulated("shop", per_second(1.0))
        };
        let directory = self.engine.directory();
        directory.create_instance(self.account, new).await.ok()
    }

    /// Checks that the account has one number, which is found by its name and by its callbacks.
    async fn assert_only_number(&self, name: &str, number: &str) {
        let directory = self.engine.directory();
        let all = directory.instances(self.account, None, 9).await.unwrap();
        assert_eq!(Vec::from_iter(all.iter().map(|one| &one.name)), [name]);
        let named = directory.instance(self.account, name).await.unwrap();
        assert_eq!(named.unwrap().id, all[0].id);
        let transport = Terminated(TransportKind::SIMULATOR.label().to_owned());
        let route = (Terminated(format!("{}-{number}", self.account)), all[0].id);
        let route = ROUTES.row((transport, "app".to_owned()), route);
        assert_eq!(route.get(&*self.store).await.unwrap().unwrap().former, None);
    }

    fn email(&self) -> String {
        format!("{}@example.com", self.account)
    }

    async fn create_user(&self) -> Option<User> {
        let (directory, email) = (self.engine.directory(), self.email());
        let user = directory
            .create_user(self.account, &email, "Anna", "a long password", Role::Admin)
            .await;
        user.ok()
    }

    async fn assert_key_works(&self, secret: &str) {
        let (address, now) = (Ipv4Addr::LOCALHOST.into(), self.engine.clock().now());
        let key = self
            .engine
            .directory()
            .authenticate(secret, address, now)
            .await;
        assert_eq!(key.unwrap().account, self.account);
    }

    async fn upload(&self) -> Result<StoredMedia, MediaError> {
        let content = stream::iter([io::Result::Ok(Bytes::from_static(b"offer"))]);
        let media = self.engine.media();
        media.upload(self.account, None, content).await
    }
}

fn new_key() -> NewKey {
    NewKey {
        user: None,
        name: "shop".to_owned(),
        permissions: BTreeSet::from([Permission::ALL[0]]),
        rate_limit: 10,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::new(),
    }
}

#[tokio::test(start_paused = true)]
async fn new_number_exists_once_with_its_name_and_route() {
    interrupt_each_step(
        async |_| (),
        async |shop, ()| shop.create_number().await,
        async |shop, (), _| shop.assert_only_number("shop", "first").await,
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn changed_number_keeps_its_new_name_and_route() {
    interrupt_each_step(
        async |shop| shop.create_number().await.unwrap().id,
        async |shop, id| {
            let settings = shop.settings("second");
            let change = |number: &mut Instance| {
                (number.name, number.settings) = ("renamed".to_owned(), settings.clone());
            };
            let directory = shop.engine.directory();
            directory.update_instance(shop.account, *id, change).await
        },
        async |shop, _, changed| {
            assert!(changed.is_ok());
            shop.assert_only_number("renamed", "second").await;
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn number_that_replaces_a_deleted_one_keeps_its_name() {
    interrupt_each_step(
        async |shop| shop.create_number().await.unwrap().id,
        async |shop, id| {
            let deleted = shop.engine.directory().delete_instance(shop.account, *id);
            deleted.await.ok();
            shop.create_number().await
        },
        async |shop, _, _| shop.assert_only_number("shop", "first").await,
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn new_user_exists_once_with_their_address() {
    interrupt_each_step(
        async |_| (),
        async |shop, ()| shop.create_user().await,
        async |shop, (), _| {
            let directory = shop.engine.directory();
            let found = directory.user_of_email(&shop.email()).await.unwrap();
            let users = directory.users(shop.account).await.unwrap();
            assert_eq!(users, [found.unwrap()]);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn removed_user_does_not_come_back() {
    interrupt_each_step(
        async |shop| shop.create_user().await.unwrap().id,
        async |shop, id| shop.engine.directory().remove_user(shop.account, *id).await,
        async |shop, _, _| {
            let users = shop.engine.directory().users(shop.account).await;
            assert_eq!(users.unwrap(), []);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn confirmed_session_stays_valid() {
    interrupt_each_step(
        async |shop| shop.create_user().await.unwrap(),
        async |shop, user| shop.engine.directory().begin_session(user.clone()).await,
        async |shop, user, login| {
            let token = &login.as_ref().unwrap().token;
            let session = shop.engine.directory().session(token).await.unwrap();
            assert_eq!(session.unwrap().user.id, user.id);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn confirmed_key_stays_valid() {
    interrupt_each_step(
        async |_| (),
        async |shop, ()| {
            shop.engine
                .directory()
                .create_key(shop.account, new_key())
                .await
        },
        async |shop, (), key| {
            shop.assert_key_works(key.as_ref().unwrap().1.reveal())
                .await
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn confirmed_secret_of_a_rotated_key_stays_valid() {
    interrupt_each_step(
        async |shop| {
            let created = shop
                .engine
                .directory()
                .create_key(shop.account, new_key())
                .await;
            created.unwrap().0.id
        },
        async |shop, id| {
            shop.engine
                .directory()
                .rotate_key(shop.account, *id, 0, None)
                .await
        },
        async |shop, _, key| {
            shop.assert_key_works(key.as_ref().unwrap().1.reveal())
                .await
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn new_webhook_exists_once_with_its_progress() {
    let receiver = Receiver::start().await;
    interrupt_each_step(
        async |_| (),
        async |shop, ()| {
            let events = [EventKind::MessageRead];
            receiver
                .try_register(&shop.engine, shop.account, &events)
                .await
        },
        async |shop, (), _| {
            let records = shop.engine.webhooks().records(shop.account).await.unwrap();
            assert_eq!(records.len(), 1);
            let progress = PROGRESS.row(records[0].id, ());
            assert!(progress.get(&*shop.store).await.unwrap().is_some());
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn deleted_webhook_does_not_come_back() {
    let receiver = Receiver::start().await;
    interrupt_each_step(
        async |shop| {
            let registered =
                receiver.register(&shop.engine, shop.account, &[EventKind::MessageRead]);
            registered.await.0.id
        },
        async |shop, id| shop.engine.webhooks().delete(shop.account, *id).await,
        async |shop, _, _| {
            let records = shop.engine.webhooks().records(shop.account).await;
            assert_eq!(records.unwrap().len(), 0);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn confirmed_campaign_has_all_its_rows() {
    interrupt_each_step(
        async |shop| [shop.create_number().await.unwrap()],
        async |shop, numbers| {
            shop.engine
                .batches()
                .create(shop.account, new_batch(numbers))
                .await
        },
        async |shop, _, created| {
            let id = created.as_ref().unwrap().record.id;
            let record = shop.engine.batches().record(shop.account, id).await;
            assert_eq!(record.unwrap().life().state, BatchState::Draft);
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn content_counts_exactly_its_files() {
    #[derive(serde::Deserialize)]
    struct Content {
        files: u64,
    }
    let verify = async |shop: &Shop, kept: &StoredMedia| {
        let (store, mut files) = (&*shop.store, 0);
        let rows = FILES.scan(shop.account).next(store, 9).await.unwrap();
        for id in rows.unwrap().iter().filter_map(|row| row.sort()) {
            files += u64::from(shop.engine.media().find(shop.account, id).await.is_ok());
        }
        let content = CONTENTS.row((shop.account, kept.file.sha256), ());
        let content = content.get_bytes(store).await.unwrap().unwrap();
        let content: Content = zajil_msgpack::from_slice(&content).unwrap();
        assert_eq!(content.files, files);
    };
    interrupt_each_step(
        async |_| (),
        async |shop, ()| shop.upload().await,
        async |shop, (), file| verify(shop, file.as_ref().unwrap()).await,
    )
    .await;
    interrupt_each_step(
        async |shop| [shop.upload().await.unwrap(), shop.upload().await.unwrap()],
        async |shop, [deleted, _]| shop.engine.media().delete(shop.account, deleted.id).await,
        async |shop, [_, kept], _| verify(shop, kept).await,
    )
    .await;
}

/// The recovery comes after the next owner has looked for unsent events.
#[tokio::test(start_paused = true)]
async fn event_of_a_campaign_is_sent_if_its_change_took_effect() {
    let (database, store) = InterruptedRows::in_store();
    let mut cluster = TestCluster::on(store, 2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(5.0)).await;
    let mut ids = Vec::new();
    for step in 0.. {
        let id = create_batch_on(&cluster, account, &instance, 2).await;
        database.interrupt_next_write(step);
        let batches = cluster.engine(2).batches();
        batches
            .command(account, id, BatchCommand::Cancel)
            .await
            .ok();
        ids.push(id);
        if database.interrupted().is_none() {
            break;
        }
    }

    cluster.kill(2);
    sleep(Duration::from_secs(60)).await;
    database.recover().await;
    sleep(Duration::from_secs(300)).await;

    let (engine, mut cancelled) = (cluster.engine(1), 0);
    for id in &ids {
        let record = engine.batches().record(account, *id).await.unwrap();
        cancelled += usize::from(record.life().state == BatchState::Cancelled);
    }
    let request = FeedRequest {
        account,
        after: FeedCursor::default(),
        limit: 100,
        types: &[FeedType::Batch],
    };
    let events = engine.feed().read(request).await.unwrap().events;
    let kinds = Vec::from_iter(events.iter().filter_map(FeedEvent::kind));
    assert!((2..ids.len()).contains(&cancelled), "{cancelled}");
    assert_eq!(kinds, vec![EventKind::BatchFinished; cancelled]);
}
