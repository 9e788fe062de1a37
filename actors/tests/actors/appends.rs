//! Test of the log records of send attempts: the actor of an instance records the ack of a message
//! together with the attempt of the next message.

use std::time::Duration;

use crate::support::faulty_store::store_with_faults;
use crate::support::{World, per_second, text};

#[tokio::test(start_paused = true)]
async fn next_attempt_is_recorded_with_the_ack_of_the_last() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(10.0)).await;
    let messages = (0..3).map(|n| text(&format!("+96650{n:07}"), "hello"));
    world.send(messages.collect()).await;
    // The attempts of the first two messages are recorded together, so wait until both are
    // submitted.
    while world.whatsapp.frames().len() < 2 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }

    // The ack of the second message arrives after 10 ms. The third message is due 100 ms after the
    // second one, but its attempt is recorded together with this ack.
    tokio::time::sleep(Duration::from_millis(20)).await;

    assert_eq!(faults.attempts(), [1, 1, 1]);
    assert_eq!(world.whatsapp.frames().len(), 2);
}
