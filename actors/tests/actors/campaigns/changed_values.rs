//! The channel gets the current values of a contact, and Zajil shows what the channel has got.

use std::sync::atomic::Ordering;
use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;
use zajil_actors::batch::Progress;
use zajil_actors::batch::definition::store::BATCHES;
use zajil_model::batch::check::{CheckPause, Checked};
use zajil_model::batch::machine::Event;
use zajil_model::batch::turn::brake::BrakeCause;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::contacts::{Action, Membership};
use zajil_model::id::BatchId;
use zajil_model::instance::wait::WaitDetail;
use zajil_model::message::refusal::Reason;
use zajil_model::time::Clock as _;
use zajil_storage::transfer::restore_marks;

use super::seconds;
use crate::support::whatsapp::DECLINED;
use crate::support::{World, fast_forward, run_case, silent_once, text};
use shop::{Nodes, Reminder, Shop, opens_soon, reminder};

pub(crate) mod shop;
mod week;

const STEP: Duration = Duration::from_millis(100);

fn amounts<const N: usize>(amounts: [usize; N]) -> Vec<Reminder> {
    let all = amounts.into_iter().enumerate();
    all.map(|(person, amount)| reminder(person, "ar", amount))
        .collect()
}

impl Shop {
    fn world(&self) -> &World {
        let Nodes::One(world) = &self.nodes else {
            panic!("the shop has several nodes");
        };
        world
    }

    async fn await_frames(&self, count: usize) {
        while self.nodes.whatsapp().frames().len() < count {
            sleep(STEP / 100).await;
        }
    }

    async fn regroup(&self, how: Membership, people: impl IntoIterator<Item = usize>) {
        let ids = people.into_iter().map(|person| self.customers[person]);
        let contacts = self.nodes.engine().contacts();
        let changed = contacts.change_each(self.account, Action::Group(how, 5), ids.collect());
        changed.await.unwrap();
    }

    async fn waits_for(&self, id: BatchId) -> Option<WaitDetail> {
        self.world().batch(id).await.waiting[0].wait.detail.clone()
    }

    /// Returns a reminder that has passed its check, and whose sending hours begin in two minutes.
    async fn checked_reminder(&self) -> BatchId {
        let id = self
            .reminder(|new| new.rules.hours = Some(opens_soon()))
            .await;
        self.command(id, BatchCommand::Start).await;
        id
    }

    /// Returns what the only customer gets, whose amount is `first` at the first attempt, and `second`
    /// two minutes later.
    async fn two_attempts(
        script: serde_json::Value,
        [first, second]: [usize; 2],
        crashes: bool,
    ) -> Vec<Reminder> {
        let mut shop = Self::open(false, 1).await;
        shop.nodes.whatsapp().set_script(script);
        let id = shop.reminder(|_| {}).await;
        shop.set(0, &[("Due", &first.to_string())]).await;
        shop.command(id, BatchCommand::Start).await;
        shop.await_frames(1).await;
        shop.command(id, BatchCommand::Pause).await;
        shop.set(0, &[("Due", &second.to_string())]).await;
        seconds(120).await;
        if crashes {
            shop.crash(id, true).await;
        }
        shop.command(id, BatchCommand::Resume).await;
        shop.sent(id).await
    }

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

    /// Returns a reminder in the pause that version 0.8 has stored for a changed value.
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

#[test]
fn crash_at_any_moment_leaves_each_person_one_text() {
    let last_amounts = (0..8).map(|steps| {
        run_case(async {
            let mut shop = Shop::open(false, 2).await;
            let id = shop.outdated_reminder().await;
            shop.slow_down(STEP);
            shop.await_start(id).await;

            sleep(STEP * steps).await;
            shop.crash(id, true).await;
            shop.set(1, &[("Due", "25")]).await;

            let mut sent = shop.sent(id).await;
            sent.dedup();
            let is_one_text = [50, 25].iter().any(|due| sent == amounts([100, *due]));
            assert!(is_one_text, "{steps}: {sent:?}");
            sent.remove(1).2
        })
    });

    let last_amounts = Vec::from_iter(last_amounts);
    assert_eq!([&last_amounts[0], &last_amounts[7]], ["25", "50"]);
}

#[tokio::test(start_paused = true)]
async fn failed_append_loses_no_changed_text() {
    for (refused, uncertain) in [(5, 0), (0, 5)] {
        let shop = Shop::open(false, 1).await;
        shop.nodes
            .whatsapp()
            .set_script(json!({ "idempotent": false }));
        let id = shop.reminder(|_| {}).await;
        shop.set(0, &[("Due", "50")]).await;
        shop.faults.refuse_outcomes(refused);
        shop.faults.fail_durable_claims(uncertain);

        shop.command(id, BatchCommand::Start).await;

        assert_eq!(shop.sent(id).await, amounts([50]));
        assert!(shop.faults.attempts().len() > 1, "{refused}");
    }
}

#[test]
fn message_that_may_have_arrived_is_resent_unchanged() {
    for (first, crashes) in [(100, false), (100, true), (50, false), (50, true)] {
        let sent = run_case(Shop::two_attempts(silent_once(), [first, 25], crashes));

        assert_eq!(sent, vec![reminder(0, "ar", first); 2], "{crashes}");
    }
}

#[test]
fn refused_message_gets_the_values_of_its_next_attempt() {
    for (second, crashes) in [(100, false), (100, true), (50, true), (25, false)] {
        let script = json!({ "refusals": [{ "class": "temporary", "first_attempts": 1 }] });

        let sent = run_case(Shop::two_attempts(script, [50, second], crashes));

        let mut expected = [50, second].map(|due| reminder(0, "ar", due));
        expected.sort();
        assert_eq!(sent, expected, "{crashes}");
    }
}

#[tokio::test(start_paused = true)]
async fn changed_text_has_the_token_of_its_row() {
    let shop = Shop::open(false, 1).await;
    let id = shop
        .reminder(|new| {
            new.text.channel_template = None;
            new.text.content = "{{Due}} {{zajil_token}}".to_owned();
        })
        .await;
    let batches = shop.nodes.engine().batches();
    let rows = batches.messages(shop.account, id, None, None, 1).await;
    let row = rows.unwrap().messages[0].id();
    shop.set(0, &[("Due", "50")]).await;

    shop.command(id, BatchCommand::Start).await;
    seconds(3).await;

    let token = shop.nodes.engine().link_token(row);
    assert_eq!(shop.nodes.whatsapp().texts(), [format!("50 {token}")]);
}

#[tokio::test(start_paused = true)]
async fn resend_after_a_restore_has_the_current_values() {
    let mut shop = Shop::open(false, 2).await;
    let id = shop.checked_reminder().await;
    shop.nodes.engine().drain(Duration::from_secs(10)).await;
    seconds(600).await;
    let marks = restore_marks(shop.clock.now());
    shop.nodes.store().write(marks).await.unwrap();
    shop.crash(id, true).await;
    seconds(70).await;
    shop.set(1, &[("Due", "50")]).await;

    let plan = shop.nodes.engine().restore().release(true).await.unwrap();
    let (record, restore) = (shop.record(id).await, shop.nodes.engine().restore());
    restore.confirm(&record, false).await.unwrap();

    assert_eq!(plan.tally.repeated, 2);
    assert_eq!(shop.sent(id).await, amounts([100, 50]));
}

#[tokio::test(start_paused = true)]
async fn row_gets_the_current_language_and_a_repaired_value() {
    let shop = Shop::open(false, 3).await;
    let id = shop.checked_reminder().await;

    shop.set(0, &[("Language", "en")]).await;
    shop.set(2, &[("Due", "")]).await;
    seconds(60).await;
    shop.set(2, &[("Due", "7")]).await;

    let expected = [(0, "en", 100), (1, "ar", 100), (2, "ar", 7)];
    let expected = expected.map(|(person, language, due)| reminder(person, language, due));
    assert_eq!(shop.sent(id).await, expected);
}

#[tokio::test(start_paused = true)]
async fn automatic_retry_sends_the_current_values() {
    let shop = Shop::open(false, 3).await;
    let id = shop.reminder(|new| new.rules.retry_declined = true).await;
    shop.set(2, &[("Due", "70")]).await;
    shop.command(id, BatchCommand::Start).await;
    shop.sent(id).await;
    for row in 0..3 {
        shop.world()
            .fail(row, Reason::NotAllowed, DECLINED[0])
            .await;
    }

    shop.set(0, &[("Due", "0")]).await;
    shop.set(1, &[("Due", "50")]).await;
    fast_forward(86_400 + 120).await;

    let retry = shop.world().batch(id).await.retries[0];
    let expected = [reminder(1, "ar", 50), reminder(2, "ar", 70)];
    assert_eq!(shop.sent(retry).await, expected);
}

#[tokio::test(start_paused = true)]
async fn rows_that_fail_the_filter_are_skipped_however_many() {
    let shop = Shop::open(false, 200).await;
    let id = shop.checked_reminder().await;

    for person in (0..200).filter(|person| person % 100 != 99) {
        shop.set(person, &[("Due", "0")]).await;
    }

    let expected = [99, 199].map(|person| reminder(person, "ar", 100));
    assert_eq!(shop.sent(id).await, expected);
    let skipped = &shop.world().batch(id).await.failures[0];
    assert_eq!(
        (skipped.failure.reason, skipped.count),
        (Reason::NotInFilter, 198)
    );
}

#[tokio::test(start_paused = true)]
async fn group_that_is_refilled_in_any_order_loses_nobody() {
    const PEOPLE: usize = 200;
    // The people come back against the order of the list, in that order, or scattered.
    for step in [1, PEOPLE - 1, 77] {
        let shop = Shop::open(false, PEOPLE as u64).await;
        let id = shop.reminder(|_| {}).await;
        shop.command(id, BatchCommand::Start).await;
        shop.await_frames(10).await;

        shop.regroup(Membership::Leave, 0..PEOPLE).await;
        seconds(30).await;
        let brake = WaitDetail::Brake(BrakeCause::LeftAudience);
        assert_eq!(shop.waits_for(id).await, Some(brake));
        let order = Vec::from_iter((0..PEOPLE).map(|place| place * step % PEOPLE));
        for people in order.chunks(10) {
            shop.regroup(Membership::Join, people.to_vec()).await;
            seconds(2).await;
        }

        assert_eq!(shop.sent(id).await, amounts([100; PEOPLE]), "{step}");
    }
}

#[tokio::test(start_paused = true)]
async fn unreadable_contacts_stop_only_the_campaign_that_needs_them() {
    let shop = Shop::open(false, 3).await;
    let (world, id) = (shop.world(), shop.checked_reminder().await);
    shop.faults.are_contacts_down.store(true, Ordering::Relaxed);
    seconds(130).await;

    let list = world.start_batch(world.offer_batch(), 3).await;
    world.send(vec![text("+966500000009", "Your code")]).await;
    seconds(2).await;

    assert_eq!(world.whatsapp.frames().len(), 4);
    fast_forward(20 * 60).await;
    assert_eq!(shop.record(list).await.life().state, BatchState::Finished);
    let brake = WaitDetail::Brake(BrakeCause::Unreadable);
    assert_eq!(shop.waits_for(id).await, Some(brake));
    shop.faults
        .are_contacts_down
        .store(false, Ordering::Relaxed);
    assert_eq!(shop.sent(id).await, amounts([100; 3]));
}

#[tokio::test(start_paused = true)]
async fn pause_of_0_8_lasts_until_a_resume_sends_current_values() {
    let (shop, id) = Shop::paused_by_values().await;

    shop.command(id, BatchCommand::Resume).await;

    assert_eq!(shop.sent(id).await, amounts([100, 50, 100]));
}
