//! Counts the database requests for judging rows, when one number sends 80 messages a second.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::contacts::rows::partitions::SPREAD;
use zajil_actors::engine::Engine;
use zajil_model::batch::BatchCommand;
use zajil_model::instance::Instance;

use super::bill::Cost;
use super::channel::Channel;
use super::counting_store::CountingStore;
use super::{create_numbers, offer, start_node};
use crate::support::batches::{copy_audience, import_club, rows};
use crate::support::run_case;

const RATE: f64 = 80.0;

/// Time in which the groups of rows reach their size, and the first statuses arrive.
const WARM_UP: Duration = Duration::from_secs(4);
const COUNTED: Duration = Duration::from_secs(5);

/// They last longer than the count.
const ROWS: u64 = 900;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    File,
    Contacts,
    /// The contacts are spread over many partitions, as all after the first 50,000 are.
    SpreadContacts,
}

#[test]
fn message_to_a_contact_costs_at_most_a_quarter_more_requests() {
    let [file, contacts @ ..] = [Source::File, Source::Contacts, Source::SpreadContacts]
        .map(|source| run_case(cost_of_message(source)));

    for cost in contacts {
        let ratio = cost.requests / file.requests;
        println!("{ratio:.2} times the requests: {cost:.3?} instead of {file:.3?}");
        assert!((1.0..=1.25).contains(&ratio) && cost.paxos_rounds <= file.paxos_rounds + 0.01);
    }
}

async fn cost_of_message(source: Source) -> Cost {
    let (store, channel) = (CountingStore::start(), Channel::new());
    let engine = start_node(store.clone(), &channel).await;
    let account = engine.directory().create_account("Acme").await.unwrap().id;
    let numbers = create_numbers(&engine, account, 1).await;
    channel.post_to(&engine, &numbers);
    if source == Source::SpreadContacts {
        SPREAD.row(account, ()).set(&*store, &()).await.unwrap();
    }
    start_campaign(&engine, &numbers, source).await;
    sleep(WARM_UP).await;

    store.take_bill();
    let before = channel.read_messages();
    sleep(COUNTED).await;
    let (mut bill, read) = (
        store.take_bill(),
        f64::from(channel.read_messages() - before),
    );
    assert!(
        read > 0.95 * RATE * COUNTED.as_secs_f64(),
        "{read} are read"
    );
    bill.add_flushes(COUNTED);
    bill.per_message(&format!("{source:?} "), read)
}

async fn start_campaign(engine: &Engine, numbers: &[Arc<Instance>], source: Source) {
    let (batches, account) = (engine.batches(), numbers[0].account);
    let created = batches.create(account, offer(numbers)).await;
    let id = created.unwrap().record.id;
    if source == Source::File {
        let mut upload = batches.upload(account, id, 0).await.unwrap();
        upload.append_rows(rows(0, ROWS)).await.unwrap();
    } else {
        let audience = import_club(engine.contacts(), account, ROWS).await;
        copy_audience(batches, account, id, &audience).await;
    }
    for command in [BatchCommand::Seal, BatchCommand::Start] {
        batches.command(account, id, command).await.unwrap();
    }
}
