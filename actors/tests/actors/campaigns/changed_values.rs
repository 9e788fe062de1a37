//! Rows get the current values of their contacts, also through crashes.

use std::time::Duration;

use tokio::time::sleep;
use zajil_actors::batch::store::BATCHES;
use zajil_actors::batch::{KeptPeople, Progress, Provenance, Revision};
use zajil_model::batch::check::{CheckPause, Checked};
use zajil_model::batch::machine::Event;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::time::Clock as _;

use crate::support::fast_forward;
use shop::{Reminder, Shop, opens_soon, reminder};

pub(crate) mod shop;
mod week;

const STEP: Duration = Duration::from_millis(100);

fn amounts(amounts: [usize; 3]) -> Vec<Reminder> {
    let all = amounts.into_iter().enumerate();
    all.map(|(person, amount)| reminder(person, "ar", amount))
        .collect()
}

impl Shop {
    /// Returns a reminder that starts within two seconds. Customer 1 has since paid half.
    async fn outdated_reminder(&self) -> BatchId {
        let soon = self.clock.now() + Duration::from_secs(2);
        let id = self.reminder(|new| new.start_at = Some(soon)).await;
        self.set(1, &[("Due", "50")]).await;
        id
    }

    async fn await_start(&self, id: BatchId) {
        while self.record(id).await.life().state == BatchState::Draft {
            sleep(STEP / 10).await;
        }
    }

    /// Returns a reminder in the pause that version 0.7 has stored for a changed value.
    async fn paused_by_values() -> (Self, BatchId) {
        let mut shop = Self::open(false, 3).await;
        let id = shop.outdated_reminder().await;
        let draft = shop.record(id).await;
        let (at, progress) = (draft.start_at().unwrap(), Progress::default());
        let started = draft
            .on(&Event::StartTime, progress, at)
            .unwrap()
            .unwrap()
            .record;
        let checked = Event::Checked(Checked {
            revision: started.life().revision,
            began_at: at,
            refusal: None,
            pause: Some(CheckPause::ValuesChanged(1)),
        });
        let paused = started.on(&checked, progress, at).unwrap().unwrap().record;
        BATCHES
            .row(shop.account, id)
            .set(shop.nodes.store(), &paused)
            .await
            .unwrap();
        shop.crash(id, false).await;
        sleep(Duration::from_secs(30)).await;
        assert!(shop.record(id).await.is_paused_by_values());
        assert_eq!(shop.nodes.whatsapp().frames().len(), 0);
        (shop, id)
    }
}

#[tokio::test(start_paused = true)]
async fn crash_after_any_write_leaves_each_person_one_row() {
    for writes in 0..6 {
        let mut shop = Shop::open(false, 3).await;
        shop.nodes
            .whatsapp()
            .set_script(serde_json::json!({ "idempotent": false }));
        let id = shop.outdated_reminder().await;
        shop.slow_down(STEP);
        shop.await_start(id).await;

        sleep(STEP * writes / 2).await;
        shop.crash(id, true).await;

        assert_eq!(shop.sent(id).await, amounts([100, 50, 100]), "{writes}");
    }
}

#[tokio::test(start_paused = true)]
async fn value_that_is_repaired_during_a_wait_skips_nobody() {
    let shop = Shop::open(false, 3).await;
    let id = shop
        .reminder(|new| (new.rules.hours, new.text.only) = (Some(opens_soon()), Vec::new()))
        .await;
    shop.clock.set_ahead_by(3_600);
    shop.command(id, BatchCommand::Start).await;
    shop.set(2, &[("Due", "")]).await;
    let first_check = shop.record(id).await.life().checked_at;

    fast_forward(13 * 3_600).await;
    assert!(shop.record(id).await.life().checked_at > first_check);
    shop.set(2, &[("Due", "7")]).await;
    fast_forward(10 * 3_600).await;

    assert_eq!(shop.sent(id).await, amounts([100, 100, 7]));
}

#[tokio::test(start_paused = true)]
async fn refused_write_loses_no_row() {
    let shop = Shop::open(false, 3).await;
    let id = shop.outdated_reminder().await;
    shop.faults.refuse_renewal();

    // The next check finds nothing to replace, so only the old row can leave.
    shop.await_start(id).await;
    sleep(STEP).await;
    shop.set(1, &[("Due", "100")]).await;

    assert_eq!(shop.sent(id).await, amounts([100, 100, 100]));
}

#[tokio::test(start_paused = true)]
async fn cancel_at_any_moment_of_the_renewal_holds() {
    for steps in 0..10 {
        let shop = Shop::open(false, 3).await;
        let id = shop
            .reminder(|new| new.rules.hours = Some(opens_soon()))
            .await;
        let batches = shop.nodes.engine().batches();
        let rows = batches
            .messages(shop.account, id, None, None, 3)
            .await
            .unwrap();
        shop.set(1, &[("Due", "50")]).await;
        shop.slow_down(STEP);
        let cancel = async {
            sleep(STEP * steps / 2).await;
            let instances = shop.nodes.engine().instances();
            instances
                .cancel(shop.account, rows.messages[1].id())
                .await
                .unwrap();
        };

        tokio::join!(shop.command(id, BatchCommand::Start), cancel);
        sleep(Duration::from_secs(5)).await;

        let counts = batches.get(shop.account, id).await.unwrap().counts;
        let counts = [Status::Pending, Status::Cancelled].map(|status| counts[status as usize]);
        assert_eq!(counts, [2, 1], "{steps}");
    }
}

#[tokio::test(start_paused = true)]
async fn pause_of_0_7_outlasts_the_upgrade_and_resume_sends_old_values() {
    let (shop, id) = Shop::paused_by_values().await;

    shop.command(id, BatchCommand::Resume).await;

    assert_eq!(shop.sent(id).await, amounts([100, 100, 100]));
}

#[tokio::test(start_paused = true)]
async fn renewing_a_campaign_in_that_pause_starts_a_new_one() {
    let (shop, id) = Shop::paused_by_values().await;
    let batches = shop.nodes.engine().batches();
    let old = batches.replaceable(&shop.record(id).await).await.unwrap();
    let revision = Revision {
        text: old.record.text.clone(),
        audience: old.record.audience.clone(),
        exclude: old.record.exclude.clone(),
        deleted_groups: old.record.deleted_groups(),
        people: KeptPeople::All,
        resumes: true,
    };

    let planned = batches
        .plan_replacement(&old, None, revision)
        .await
        .unwrap();
    let new = planned.record.id;
    batches
        .create_planned(planned, &Provenance::default(), Vec::new())
        .await
        .unwrap();

    assert_eq!(shop.sent(new).await, amounts([100, 50, 100]));
    assert_eq!(shop.record(id).await.replaced_by(), Some(new));
}
