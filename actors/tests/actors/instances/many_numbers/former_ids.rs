//! Callbacks under an id that a number no longer has.

use std::time::Duration;

use tokio::time::sleep;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::problem;

use super::{SECOND, Sender, secrets};

const DAY: Duration = Duration::from_secs(86_400);

impl Sender {
    /// Returns the id of a number that has changed from 1 to 2.
    async fn add_moved(&self) -> InstanceId {
        let id = self.add(1).await;
        let change = |instance: &mut Instance| instance.settings.set("number", "2");
        let directory = self.engine.directory();
        let changed = directory.update_instance(self.account, id, change);
        changed.await.unwrap();
        id
    }

    /// Returns the present ids of the numbers that get a post for the id 1.
    async fn hearers(&self, secret: &str) -> Vec<String> {
        sleep(SECOND * 5).await;
        self.post("app", secret, 1).await.unwrap();
        std::mem::take(&mut *self.channel.1.lock())
    }
}

#[tokio::test(start_paused = true)]
async fn former_id_is_heard_for_seven_days() {
    let sender = Sender::with_numbers(0).await;
    sender.add_moved().await;

    tokio::time::advance(DAY * 7 - SECOND * 60).await;
    assert_eq!(sender.hearers("right").await, ["2"]);

    sleep(SECOND * 60).await;
    assert_eq!(sender.hearers("right").await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn former_id_follows_a_new_secret_of_its_app() {
    let sender = Sender::with_numbers(0).await;
    let (id, directory) = (sender.add_moved().await, sender.engine.directory());

    let changed =
        directory.update_instance_and_secrets(sender.account, id, |_| {}, Some(secrets("new")));
    changed.await.unwrap();

    assert_eq!(sender.hearers("new").await, ["2"]);
    assert_eq!(
        sender.post("app", "right", 1).await,
        Err(problem::wrong_signature())
    );
}

#[tokio::test(start_paused = true)]
async fn former_id_of_a_deleted_number_takes_no_statuses() {
    let sender = Sender::with_numbers(1).await;
    let (id, directory) = (sender.add_moved().await, sender.engine.directory());

    directory.delete_instance(sender.account, id).await.unwrap();

    assert_eq!(sender.hearers("right").await, [""; 0]);
}
