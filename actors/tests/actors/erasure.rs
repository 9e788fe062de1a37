//! Tests of erasures: what they stop, what they leave, and when the bytes leave the embedded store.

mod unfinished;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::batch::{RowSource, UploadRow};
use zajil_actors::idempotency::{IdempotencyStatus, Scope};
use zajil_model::contacts::NewContact;
use zajil_model::contacts::column::Columns;
use zajil_model::message::lifecycle::Status;
use zajil_model::people::scrub_times::GONE_AFTER_RETENTION;
use zajil_storage::Store;
use zajil_storage_engines::embedded::{EmbeddedConfig, EmbeddedStore};

use crate::support::batches::new_batch;
use crate::support::people::{inbound_page, nth_person, person, report, suppresses, written};
use crate::support::{World, WrongClock, opt_out, per_second, phone, silent_once, text};

const SARA: &str = "+966501234567";
const RETENTION: Duration = Duration::from_secs(45 * 86_400);

/// Without a repeated part, so that compression leaves their middle as it is.
const SECRETS: [&str; 5] = [
    "q8Zk1vXw7Lp3",
    "Hj5TnB2yRc9M",
    "e4GsW6uAo0Df",
    "Ki7PzC1xNb8V",
    "Yt2mJ9dQh5Ew",
];

impl World {
    async fn erase_sara(&self) {
        self.engine
            .people()
            .erase(self.account, &phone(SARA).into(), "api", None)
            .await
            .unwrap();
    }

    async fn sara_writes(&self, words: &str) {
        let message = written(&person(Some(SARA), None), words, self.clock.now());
        report(&self.engine, &self.instance, [message])
            .await
            .unwrap();
    }

    async fn store_secrets(&self) {
        let sent = self.send(vec![text(SARA, SECRETS[0])]).await;
        self.wait_for_status(sent.first, Status::Sent).await;
        self.sara_writes(SECRETS[1]).await;
        let contact = NewContact {
            phone: phone(SARA),
            name: Some(SECRETS[2].to_owned()),
            label: None,
            columns: Columns::from_iter([("Street", SECRETS[4])]),
            group_id: None,
        };
        self.engine
            .contacts()
            .create(self.account, contact)
            .await
            .unwrap();
        let scope = Scope {
            account: self.account,
            method: "POST",
            path: "/",
            key: "1",
        };
        let Ok(IdempotencyStatus::Fresh(ticket)) =
            self.engine.idempotency().begin(scope, b"").await
        else {
            panic!("the key is new")
        };
        ticket.complete(201, SECRETS[3].as_bytes()).await.unwrap();
    }
}

/// Counts in a file, or in all files of a folder.
fn occurrences(path: &Path, bytes: &[u8]) -> usize {
    match std::fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| occurrences(&entry.unwrap().path(), bytes))
            .sum(),
        Err(_) => {
            memchr::memmem::find_iter(&std::fs::read(path).unwrap_or_default(), bytes).count()
        }
    }
}

#[tokio::test(start_paused = true)]
async fn attempt_without_an_answer_is_not_repeated() {
    let world = World::new(per_second(10.0)).await;
    world.whatsapp.set_script(silent_once());
    let id = world.send(vec![text(SARA, "Hi")]).await.first;
    sleep(Duration::from_secs(2)).await;

    world.erase_sara().await;

    world.wait_for_status(id, Status::Unknown).await;
    assert_eq!(world.whatsapp.frames().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn later_messages_are_sent_and_kept_also_after_a_restart() {
    let mut world = World::new(per_second(10.0)).await;
    let old = world.send(vec![text(SARA, "old")]).await.first;
    world.erase_sara().await;
    sleep(Duration::from_secs(1)).await;
    world.sara_writes("again").await;

    world.crash_and_restart().await;
    world
        .engine
        .run_retention_sweep(world.clock.now(), RETENTION)
        .await
        .unwrap();
    let new = world.send(vec![text(SARA, "new")]).await.first;

    world.wait_for_status(new, Status::Sent).await;
    let shown = world.engine.queries().messages(&[old, new]).await.unwrap();
    assert_eq!((shown[0].is_some(), shown[1].is_some()), (false, true));
    assert_eq!(
        inbound_page(&world.engine, &[&world.instance], 9)
            .await
            .1
            .len(),
        1
    );
}

#[tokio::test(start_paused = true)]
async fn list_reaches_replies_behind_emptied_minutes() {
    let world = World::new(per_second(10.0)).await;
    report(
        &world.engine,
        &world.instance,
        [written(&nth_person(1), "kept", world.clock.now())],
    )
    .await
    .unwrap();
    for _ in 0..5 {
        sleep(Duration::from_secs(60)).await;
        world.sara_writes("gone").await;
    }

    world.erase_sara().await;

    let (_, page) = inbound_page(&world.engine, &[&world.instance], 1).await;
    assert_eq!(page[0].message.text.as_deref(), Some("kept"));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_file_has_the_person_after_the_stated_time() {
    let (folder, clock) = (tempfile::tempdir().unwrap(), Arc::new(WrongClock::new()));
    let data = folder.path().join("data");
    let config = EmbeddedConfig {
        segment_bytes: 4 << 20,
        ..EmbeddedConfig::new(&data, clock.clone(), Arc::new(|why| panic!("{why}")))
    };
    let store = Arc::new(EmbeddedStore::open(config.clone()).unwrap());
    let world = World::at(store.clone(), clock.clone(), per_second(100.0)).await;
    world.store_secrets().await;
    world
        .engine
        .opt_outs()
        .suppress(world.account, opt_out(SARA, world.clock.now()))
        .await
        .unwrap();
    // Brings the rows into the tables of the key-value store, as time does.
    store.scrub().await.unwrap();
    // With the bytes beside them, up to three at each end can become a reference of LZ4.
    let middles = SECRETS.map(|secret| &secret.as_bytes()[3..secret.len() - 3]);
    let found = |path: &Path| middles.map(|middle| occurrences(path, middle) > 0);
    assert_eq!(found(&data), [true; 5]);
    assert_eq!(
        found(&data.join("projection/keyspaces")),
        [false, true, true, true, true]
    );

    world.erase_sara().await;
    let mut other = None;
    for seconds in (0..=(RETENTION + GONE_AFTER_RETENTION).as_secs()).step_by(86_400) {
        clock.set_ahead_by(seconds.cast_signed());
        let id = *other.insert(world.send(vec![text("+966509999999", "Hi")]).await.first);
        world.wait_for_status(id, Status::Sent).await;
        world
            .engine
            .run_retention_sweep(world.clock.now(), RETENTION)
            .await
            .unwrap();
        store
            .apply_retention(world.clock.now(), RETENTION)
            .await
            .unwrap();
    }

    assert_eq!(found(&data), [false; 5]);
    assert!(suppresses(&world.engine, world.account, SARA).await);
    world.engine.drain(Duration::from_secs(5)).await;
    let (backup, copy) = (folder.path().join("backup"), folder.path().join("copy"));
    store.backup(&backup).await.unwrap();
    assert_eq!(found(&backup), [false; 5]);
    let forms = [SARA.as_bytes(), &phone(SARA).digits().to_be_bytes()];
    assert_eq!(
        forms.map(|number| occurrences(&data.join("log"), number)),
        [0; 2]
    );
    assert_eq!(
        forms.map(|number| occurrences(&backup, number)),
        [2; 2],
        "the opt-out and the erasure"
    );
    zajil_storage_engines::embedded::restore(&backup, &copy, clock, false, |_| Ok(())).unwrap();
    let copy: &dyn Store = &EmbeddedStore::open(EmbeddedConfig {
        dir: copy,
        ..config
    })
    .unwrap();
    assert!(copy.message(other.unwrap()).await.unwrap().is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_bytes_are_gone_after_a_stop_without_an_erasure() {
    let (folder, clock) = (tempfile::tempdir().unwrap(), Arc::new(WrongClock::new()));
    let config = EmbeddedConfig {
        segment_bytes: 4 << 20,
        ..EmbeddedConfig::new(
            folder.path(),
            clock.clone(),
            Arc::new(|why| panic!("{why}")),
        )
    };
    let store = Arc::new(EmbeddedStore::open(config).unwrap());
    let world = World::at(store.clone(), clock.clone(), per_second(100.0)).await;
    world.store_secrets().await;
    let retire = async || {
        store
            .apply_retention(world.clock.now(), RETENTION)
            .await
            .unwrap()
    };
    retire().await;

    clock.set_ahead_by(100 * 86_400);
    let new = world.send(vec![text("+966509999999", "Hi")]).await.first;
    world.wait_for_status(new, Status::Sent).await;
    world.sweep().await;
    retire().await;

    // A thread deletes retired segments in steps.
    let log = || std::fs::read_dir(folder.path().join("log")).unwrap();
    while log().any(|file| format!("{:?}", file.unwrap().file_name()).contains("spare-")) {
        sleep(Duration::from_millis(10)).await;
    }
    let found = SECRETS.map(|secret| occurrences(folder.path(), &secret.as_bytes()[3..9]) > 0);
    assert_eq!(
        found,
        [false, false, true, false, true],
        "only the contact stays"
    );
}

#[tokio::test(start_paused = true)]
async fn erasure_after_a_clock_that_was_ahead_covers_only_the_past() {
    let (world, clock) = World::with_wrong_clock(86_400).await;
    world.store_secrets().await;
    let old = world.send(vec![text(SARA, "old")]).await.first;
    clock.set_ahead_by(0);

    world.erase_sara().await;
    sleep(Duration::from_secs(1)).await;
    world.sara_writes("again").await;
    let new = world.send(vec![text(SARA, "new")]).await.first;
    world.engine.people().finish_erasures().await.unwrap();

    world.wait_for_status(new, Status::Sent).await;
    let is_shown = async |id| world.engine.queries().message(id).await.unwrap().is_some();
    assert_eq!([is_shown(old).await, is_shown(new).await], [false, true]);
    let (people, sara) = (world.engine.people(), phone(SARA).into());
    let again = people
        .erase(world.account, &sara, "api", None)
        .await
        .unwrap();
    assert_eq!((again.outbound, again.inbound, again.contacts), (1, 1, 0));
    assert!(!is_shown(new).await);
}

#[tokio::test(start_paused = true)]
async fn contact_and_refused_row_that_are_dated_ahead_are_erased() {
    let (world, clock) = World::with_wrong_clock(86_400).await;
    let (engine, account) = (&world.engine, world.account);
    let new = new_batch(std::slice::from_ref(&world.instance));
    let id = engine
        .batches()
        .create(account, new)
        .await
        .unwrap()
        .record
        .id;
    let source = RowSource {
        cells: vec![("to".into(), SARA.into())],
        ..RowSource::default()
    };
    let mut upload = engine.batches().upload(account, id, 0).await.unwrap();
    upload
        .append_rows(vec![UploadRow {
            row: Err(Vec::new()),
            source,
        }])
        .await
        .unwrap();
    let other = phone("+966509999999");
    let contact = NewContact {
        phone: other,
        name: None,
        label: None,
        columns: Columns::default(),
        group_id: None,
    };
    engine.contacts().create(account, contact).await.unwrap();
    clock.set_ahead_by(0);
    let refused = async || {
        engine
            .batches()
            .refused(account, id, None, 9)
            .await
            .unwrap()
            .len()
    };

    let erased = engine
        .people()
        .erase(account, &other.into(), "api", None)
        .await
        .unwrap();
    assert_eq!((erased.contacts, refused().await), (1, 1));
    world.erase_sara().await;
    assert_eq!(refused().await, 0);
}
