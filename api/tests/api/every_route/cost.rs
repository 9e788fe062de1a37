//! Marks add nothing to the requests that a message to a phone number costs the store.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use zajil_model::message::Purpose;

use super::nodes::LocalNodes;
use super::story::Story;
use super::story::people::{Cell, Change, Column, Number, People};
use super::story::routes::{Route, Timing};

const BY_PHONE: [Route; 3] = [Route::SingleToPhone, Route::BulkToPhones, Route::Graph];

#[derive(Debug)]
struct Cost {
    requests: usize,
    contact_reads: usize,
}

/// Starts a node with three contacts. The first one says no in `column`.
async fn with_no_in(column: Column) -> Story<LocalNodes> {
    let nodes = LocalNodes::start(Arc::default(), 1).await;
    let mut story = Story::new(nodes, People::default(), 1);
    let cells = [Cell::No, Cell::Yes, Cell::Yes].map(|cell| vec![cell]);
    let import = Change::Import {
        began: None,
        columns: vec![column],
        rows: (1..).map(Number).zip(cells).collect(),
    };
    story.carry_out(&import, None).await;
    story
}

/// Sends marketing to everybody, and waits until it has left.
async fn cost_of(story: &mut Story<LocalNodes>, route: Route) -> Cost {
    let disk = story.nodes.host.disk.clone();
    disk.requests.store(0, Ordering::Relaxed);
    disk.contact_reads.store(0, Ordering::Relaxed);
    story.send(route, Purpose::Marketing, Timing::Now).await;
    story.await_messages(Purpose::Marketing).await;
    Cost {
        requests: disk.requests.load(Ordering::Relaxed),
        contact_reads: disk.contact_reads.load(Ordering::Relaxed),
    }
}

#[tokio::test(start_paused = true)]
async fn message_to_a_phone_number_reads_no_contact() {
    let mut story = with_no_in(Column::Status).await;

    for route in BY_PHONE {
        assert_eq!(
            cost_of(&mut story, route).await.contact_reads,
            0,
            "{route:?}"
        );
    }

    assert!(
        cost_of(&mut story, Route::SingleToContact)
            .await
            .contact_reads
            >= 3
    );
}

#[tokio::test(start_paused = true)]
async fn mark_costs_a_message_no_more_than_an_opt_out() {
    let mut requests = Vec::new();
    for column in [Column::Status, Column::Marketing] {
        let (mut story, mut sum) = (with_no_in(column).await, 0);
        for route in BY_PHONE {
            sum += cost_of(&mut story, route).await.requests;
        }
        requests.push(sum);
    }

    assert!(requests[0] <= requests[1], "{requests:?}");
}
