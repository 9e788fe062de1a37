//! After a carry-over, a restored store counts all that the old store knows.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use zajil_actors::batch::batches_with_groups;
use zajil_actors::directory::{NewKey, Permission};
use zajil_actors::engine::tables;
use zajil_actors::restore::{Contacts, OldStore, Part};
use zajil_actors::webhooks::EndpointChange;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::contacts::NewContact;
use zajil_model::contacts::column::Columns;
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::opt_outs::stop_words::button::DeclaredButton;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::reports::results::MessageResult;
use zajil_model::restore::{CarriedOver, OUTCOMES_SOURCE};
use zajil_model::webhooks::EventKind;
use zajil_storage::transfer::restore_marks;
use zajil_storage_engines::MemoryStore;
use zajil_storage_engines::transfer::{self, FeedLayout, Import};
use zajil_transport::{Quality, TransportEvent};

use super::daily_limit::gets_code;
use super::{RATE, seconds};
use crate::support::batches::{club, copy_audience, new_batch, rows};
use crate::support::people::{inbound_page, nth_person, report, suppresses, written};
use crate::support::simulated_receiver::SimulatedReceiver;
use crate::support::{World, per_second, phone, run_case};

mod changed_texts;
mod contacts;
mod deleted_account;
mod kept_totals;
mod site;

use site::Site;

#[tokio::test(start_paused = true)]
async fn daily_limit_and_windows_count_what_came_later() {
    let mut site = Site::new().await;
    let quality = Quality {
        people_a_day: Some(250),
        ..Quality::default()
    };
    site.world
        .callback(vec![TransportEvent::Quality(quality)])
        .await;
    let id = site.draft(500).await;
    site.back_up().await;
    site.world.command(id, BatchCommand::Start).await;
    seconds(10).await;
    site.people_write(900..901, "Hello").await;
    site.restore().await;
    // Showing the number reads the count of the backup.
    site.world
        .engine
        .daily_limits()
        .usage(&site.world.instance)
        .await;

    site.carry_over_and_release().await;

    assert_eq!(site.sent(), 250);
    assert!(gets_code(&site.world, "+966500000900").await);
    assert!(!gets_code(&site.world, "+966500000901").await);
}

#[tokio::test(start_paused = true)]
async fn later_cap_counts_the_later_campaign() {
    let mut site = Site::new().await;
    site.back_up().await;
    let caps = site.world.engine.marketing_caps();
    caps.set(site.world.account, "1/7d".parse().ok())
        .await
        .unwrap();
    site.campaign(100).await;
    site.restore().await;
    site.carry_over_and_release().await;

    site.campaign(101).await;

    assert_eq!(site.sent(), 101);
}

#[tokio::test(start_paused = true)]
async fn later_reads_and_replies_are_kept_with_their_texts() {
    let mut site = Site::new().await;
    let id = site.campaign(40).await;
    site.receipts(0..40, false).await;
    site.back_up().await;
    site.receipts(0..30, true).await;
    site.people_write(0..10, "Yes, please").await;
    site.restore().await;

    site.carry_over_and_release().await;

    assert_eq!(site.read_and_replied(id).await, (30, 10));
    let (count, replies) = inbound_page(&site.world.engine, &[&site.world.instance], 20).await;
    let texts = Vec::from_iter(
        replies
            .iter()
            .filter_map(|reply| reply.message.text.as_deref()),
    );
    assert_eq!((count, texts), (10, vec!["Yes, please"; 10]));
}

#[tokio::test(start_paused = true)]
async fn callbacks_during_the_hold_count_for_later_campaigns() {
    let mut site = Site::new().await;
    site.back_up().await;
    let id = site.campaign(5).await;
    site.people_write(0..1, "Before").await;
    site.restore().await;
    site.receipts(0..3, true).await;
    site.people_write(1..3, "During").await;

    site.carry_over_and_release().await;

    assert_eq!(site.read_and_replied(id).await, (3, 3));
    assert_eq!(
        inbound_page(&site.world.engine, &[&site.world.instance], 9)
            .await
            .0,
        3
    );
}

#[tokio::test(start_paused = true)]
async fn later_stop_words_and_buttons_apply_again() {
    let mut site = Site::new().await;
    site.back_up().await;
    let (account, directory) = (site.world.account, site.world.engine.directory());
    let changed = directory.change_account(account, |account| {
        account.stop_words = vec!["Genug".to_owned()];
    });
    changed.await.unwrap();
    let button = DeclaredButton {
        template: "offer".into(),
        label: "Blue".into(),
        scope: OptOutScope::All,
    };
    directory
        .declare_stop_button(account, &button)
        .await
        .unwrap();
    site.restore().await;
    site.people_write(1..2, "Genug").await;
    let engine = &site.world.engine;
    assert!(!suppresses(engine, account, "+966500000001").await);

    site.carry_over_and_release().await;
    site.people_write(2..3, "Genug").await;

    for person in ["+966500000001", "+966500000002"] {
        assert!(suppresses(engine, account, person).await, "{person}");
    }
    let removed = engine
        .directory()
        .remove_stop_button(account, "offer", "Blue");
    assert_eq!(removed.await, Ok(true));
}

#[tokio::test(start_paused = true)]
async fn started_draft_of_the_console_is_closed() {
    let mut site = Site::new().await;
    let (account, drafts) = (site.world.account, site.world.engine.drafts());
    let started = drafts
        .create(account, BTreeMap::new(), false)
        .await
        .unwrap();
    let untouched = drafts
        .create(account, BTreeMap::new(), false)
        .await
        .unwrap();
    site.back_up().await;
    let batch = site.campaign(2).await;
    drafts
        .save(account, started.id, None, &[], Some(batch))
        .await
        .unwrap();
    site.restore().await;

    site.carry_over_and_release().await;

    let open = site.world.engine.drafts().open(account).await.unwrap();
    let open = Vec::from_iter(open.iter().map(|draft| (draft.id, draft.is_restored)));
    assert_eq!(open, [(untouched.id, false)]);
}

#[tokio::test(start_paused = true)]
async fn withdrawn_access_stays_withdrawn_and_contacts_return_on_request() {
    let mut site = Site::new().await;
    site.contacts = Contacts::OfBackup;
    let (account, directory) = (site.world.account, site.world.engine.directory());
    let key = NewKey {
        user: None,
        name: "shop".to_owned(),
        permissions: BTreeSet::from(Permission::ALL),
        rate_limit: 100,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::new(),
    };
    let (key, _) = directory.create_key(account, key).await.unwrap();
    let contact = NewContact {
        phone: phone("+966500000001"),
        name: None,
        label: None,
        columns: Columns::default(),
        group_id: None,
    };
    let contacts = site.world.engine.contacts().clone();
    let contact = contacts.create(account, contact).await.unwrap();
    let number = site.world.add_instance("branch").await.id;
    site.back_up().await;
    directory.revoke_key(account, key.id).await.unwrap();
    contacts.delete(account, contact.id).await.unwrap();
    let instances = site.world.engine.instances();
    instances.delete_instance(account, number).await.unwrap();
    site.restore().await;

    site.carry_over_and_release().await;

    let directory = site.world.engine.directory();
    assert!(
        directory.keys(account).await.unwrap()[0]
            .revoked_at
            .is_some()
    );
    assert!(
        directory
            .instance(account, "branch")
            .await
            .unwrap()
            .is_none()
    );
    assert!(
        site.world
            .engine
            .contacts()
            .get(account, contact.id)
            .await
            .unwrap()
            .is_some()
    );
}

#[tokio::test(start_paused = true)]
async fn changes_during_the_hold_outlast_every_carry_over() {
    let mut site = Site::new().await;
    let id = site.draft(5).await;
    site.back_up().await;
    site.world
        .change(|instance| instance.pace.singles_percent = 10)
        .await;
    site.restore().await;
    site.world.change(|instance| instance.paused = true).await;
    site.carry_over().await;
    site.world.command(id, BatchCommand::Cancel).await;

    site.carry_over_and_release().await;

    let number = site
        .world
        .engine
        .directory()
        .instance(site.world.account, "shop")
        .await;
    let number = number.unwrap().unwrap();
    assert_eq!((number.paused, number.pace.singles_percent), (true, 10));
    assert_eq!(
        site.world.batch(id).await.record.life().state,
        BatchState::Cancelled
    );
}

#[tokio::test(start_paused = true)]
async fn erasure_during_the_hold_covers_later_replies() {
    let mut site = Site::new().await;
    site.back_up().await;
    site.people_write(1..3, "My address is …").await;
    site.restore().await;
    let (world, erased) = (&site.world, phone("+966500000001").into());
    let erasure = world
        .engine
        .people()
        .erase(world.account, &erased, "test", None);
    erasure.await.unwrap();

    site.carry_over_and_release().await;

    let (_, replies) = inbound_page(&world.engine, &[&world.instance], 9).await;
    let senders = Vec::from_iter(replies.iter().map(|reply| reply.message.sender.phone));
    assert_eq!(senders, [Some(phone("+966500000002"))]);
}

#[tokio::test(start_paused = true)]
async fn later_webhook_gets_events_after_the_release() {
    let mut site = Site::new().await;
    site.back_up().await;
    SimulatedReceiver::serve(&site.world.engine, 8);
    site.add_webhook(&[EventKind::MessageSent]).await;
    site.restore().await;
    let receiver = SimulatedReceiver::serve(&site.world.engine, 8);
    site.carry_over_and_release().await;

    site.campaign(2).await;

    assert_eq!(receiver.wait("sent", 2).await.len(), 2);
}

#[test]
fn interrupted_carry_over_sends_each_row_once() {
    for stored in 0.. {
        let is_last = run_case(async {
            let mut site = Site::new().await;
            site.back_up().await;
            site.world.start_batch(site.world.offer_batch(), 400).await;
            site.restore().await;
            let (parts, before) = (site.parts().await, site.sent());
            let is_last = stored == parts.len();
            site.store_parts(parts.into_iter().take(stored)).await;
            site.world.engine.drain(Duration::from_secs(10)).await;
            site.world.crash_and_restart().await;

            site.carry_over_and_release().await;

            let frames = site.world.whatsapp.frames();
            let people = BTreeSet::from_iter(frames.iter().map(|frame| frame.recipient));
            assert!((1..400).contains(&before), "{before}");
            assert_eq!(
                (frames.len(), people.len()),
                (400, 400),
                "after {stored} parts"
            );
            is_last
        });
        if is_last {
            break;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn damaged_later_messages_are_named_and_not_sent() {
    let mut site = Site::new().await;
    site.back_up().await;
    let id = site.campaign(3).await;
    site.restore().await;
    let mut parts = site.parts().await;
    for part in &mut parts {
        if let Part::Messages(chunks) = part {
            for chunk in chunks {
                chunk.chunk = None;
            }
        }
    }

    let carried = site.store_parts(parts).await;
    site.world.engine.restore().release(false).await.unwrap();
    seconds(15).await;

    assert_eq!((carried.lost, carried.lost_from), (3, BTreeSet::from([id])));
    assert_eq!(site.sent(), 3);
}

#[tokio::test(start_paused = true)]
async fn later_campaign_reaches_its_later_group() {
    let mut site = Site::new().await;
    site.back_up().await;
    let (account, engine) = (site.world.account, &site.world.engine);
    let named = engine
        .contacts()
        .name_group(account, Some(5), "Club".to_owned());
    named.await.unwrap();
    let (_, audience) = club(engine.contacts(), account, 3).await;
    let mut new = new_batch(std::slice::from_ref(&site.world.instance));
    new.start_at = Some(site.world.clock.now() + Duration::from_secs(60));
    let id = engine
        .batches()
        .create(account, new)
        .await
        .unwrap()
        .record
        .id;
    copy_audience(engine.batches(), account, id, &audience).await;
    site.restore().await;
    site.carry_over().await;
    seconds(60).await;

    let engine = &site.world.engine;
    engine.restore().release(false).await.unwrap();
    seconds(15).await;

    assert_eq!(site.world.whatsapp.frames().len(), 3);
    let groups = engine.contacts().groups(account).await.unwrap();
    assert_eq!(groups[0].name, "Club");
    assert_eq!(batches_with_groups(&*site.old).await, Ok(vec![id]));
}

#[tokio::test(start_paused = true)]
async fn only_unposted_events_are_posted_and_only_once() {
    let mut site = Site::new().await;
    let before = SimulatedReceiver::serve(&site.world.engine, 8);
    let kinds = [EventKind::MessageReceived, EventKind::RecipientOptedOut];
    site.add_webhook(&kinds).await;
    site.back_up().await;
    site.people_write(0..3, "Hello").await;
    before.wait("received", 3).await;
    before.refuse("");
    site.people_write(3..4, "STOP").await;
    site.restore().await;
    let after = SimulatedReceiver::serve(&site.world.engine, 8);

    site.carry_over().await;
    site.carry_over_and_release().await;

    // The reply, and an opt-out for both the phone number and the user id.
    assert_eq!(after.wait("opted_out", 2).await.len(), 2);
    assert_eq!(after.posts(), 3);
}

#[tokio::test(start_paused = true)]
async fn carried_lift_does_not_follow_a_newer_stop() {
    let mut site = Site::new().await;
    SimulatedReceiver::serve(&site.world.engine, 8).refuse("");
    site.add_webhook(&[EventKind::RecipientOptOutLifted]).await;
    site.back_up().await;
    site.people_write(0..2, "STOP").await;
    seconds(2).await;
    site.people_write(0..2, "START").await;
    site.restore().await;
    let receiver = SimulatedReceiver::serve(&site.world.engine, 8);
    seconds(2).await;
    site.people_write(0..1, "STOP").await;

    site.carry_over_and_release().await;

    // Only the second person's, for their phone number and their user id.
    receiver.wait("opt_out_lifted", 2).await;
    seconds(30).await;
    assert_eq!(receiver.posts(), 2);
}

#[tokio::test(start_paused = true)]
async fn later_webhook_gets_its_unposted_statuses() {
    let mut site = Site::new().await;
    site.back_up().await;
    site.campaign(3).await;
    SimulatedReceiver::serve(&site.world.engine, 8).refuse("");
    site.add_webhook(&[EventKind::MessageSent]).await;
    site.campaign(2).await;
    site.restore().await;
    let receiver = SimulatedReceiver::serve(&site.world.engine, 8);

    site.carry_over_and_release().await;

    assert_eq!(receiver.wait("sent", 2).await.len(), 2);
}
