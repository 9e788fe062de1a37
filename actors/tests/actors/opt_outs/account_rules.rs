//! Tests of what an account chooses for opt-outs: ambiguous words, and a confirmation.

use serde_json::json;
use zajil_actors::audit::{AuditFilter, AuditLine};
use zajil_actors::directory::Account;
use zajil_actors::directory::accounts::ACCOUNTS;
use zajil_model::opt_outs::suppression::OptOutScope;

use super::*;

async fn world_with(change: impl Fn(&mut Account) + Send) -> World {
    let world = World::new(per_second(100.0)).await;
    let changed = world
        .engine
        .directory()
        .change_account(world.account, change);
    changed.await.unwrap();
    world
}

async fn confirming() -> World {
    world_with(|account| account.opt_out_confirmation = Some("Done.".into())).await
}

async fn sent(world: &World) -> Vec<String> {
    tokio::time::sleep(Duration::from_secs(10)).await;
    world.whatsapp.texts()
}

#[tokio::test(start_paused = true)]
async fn cancel_stops_what_the_account_has_chosen() {
    for (scope, stops_service) in [(OptOutScope::All, true), (OptOutScope::Marketing, false)] {
        let world = world_with(|account| account.choose_ambiguous_scope(scope)).await;

        world.receive(&person(Some(ANNA), None), "Cancel", 0).await;

        assert_eq!(world.suppresses(ANNA).await, stops_service);
    }
}

#[tokio::test(start_paused = true)]
async fn account_of_0_4_keeps_all_only_if_it_chose_that() {
    let form =
        "ambiguous_words_stop, opt_out_confirmation, possible_opt_outs_stop_marketing, stop_words";
    for (detail, expected, notices) in [
        ("country", OptOutScope::Marketing, 1),
        (form, OptOutScope::Marketing, 1),
        ("ambiguous_words_stop", OptOutScope::All, 0),
        (
            r#"ambiguous_words_stop "all", country "SA""#,
            OptOutScope::All,
            0,
        ),
    ] {
        // Version 0.4 leaves the value `all` out.
        let world = world_with(|account| {
            let stored =
                json!({ "id": account.id, "name": "shop", "created_at": account.created_at });
            *account = serde_json::from_value(stored).unwrap();
        })
        .await;
        let line = AuditLine {
            at: world.clock.now(),
            actor: "operator".to_owned(),
            actor_name: None,
            action: "account.updated".to_owned(),
            subject: world.account.to_string(),
            address: None,
            detail: Some(detail.to_owned()),
        };
        let log = world.engine.audit_log();
        log.append(world.account, &line).await.unwrap();

        for _ in 0..2 {
            world.migrate().await;
        }

        let account = ACCOUNTS
            .row((), world.account)
            .get(world.engine.rows())
            .await;
        assert_eq!(
            account.unwrap().unwrap().ambiguous_scope(),
            expected,
            "{detail}"
        );
        let by_system = AuditFilter {
            actor: Some("system".to_owned()),
            ..AuditFilter::default()
        };
        let (lines, _) = log.page(world.account, &by_system, None, 9).await.unwrap();
        assert_eq!(lines.len(), notices, "{detail}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_opt_out_is_confirmed_once() {
    let (mut world, anna) = (confirming().await, person(Some(ANNA), Some("SA.1")));
    let stop = world.written(&anna, "STOP", 0);
    for _ in 0..2 {
        report(&world.engine, &world.instance, [stop.clone()])
            .await
            .unwrap();
        assert_eq!(sent(&world).await, ["Done."]);
        world.crash_and_restart().await;
        world.receive(&anna, "stop please", 0).await;
    }
    assert_eq!(sent(&world).await, ["Done."]);
    assert!(world.suppresses(ANNA).await);

    world.receive(&anna, "START", 2).await;
    world.receive(&anna, "STOP", 0).await;

    assert_eq!(sent(&world).await, ["Done."; 2]);
}

#[tokio::test(start_paused = true)]
async fn late_reply_and_blocked_person_get_no_confirmation() {
    let world = confirming().await;
    world.block(ANNA).await;

    world.receive(&person(Some(ANNA), None), "STOP", 0).await;
    world.receive(&nth_person(1), "STOP", 301).await;

    assert_eq!(sent(&world).await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn stop_to_two_numbers_at_once_is_confirmed_once() {
    let (faults, store) = store_with_faults();
    let world = World::on(store, per_second(100.0)).await;
    let confirm = |account: &mut Account| account.opt_out_confirmation = Some("Done.".into());
    world
        .engine
        .directory()
        .change_account(world.account, confirm)
        .await
        .unwrap();
    let numbers = [world.instance.clone(), world.add_instance("other").await];
    let stop = world.written(&person(Some(ANNA), Some("SA.1")), "STOP", 0);
    faults.delay_row_reads(Duration::from_millis(10));

    join_all(
        numbers
            .iter()
            .map(|number| report(&world.engine, number, [stop.clone()])),
    )
    .await;

    assert_eq!(sent(&world).await, ["Done."]);
}

#[tokio::test(start_paused = true)]
async fn interrupted_search_of_earlier_replies_is_repeated() {
    let (faults, store) = store_with_faults();
    let mut world = World::on(store, per_second(100.0)).await;
    world.receive(&person(Some(ANNA), None), "Blue", 0).await;
    let (engine, account) = (world.engine.clone(), world.account);
    let add = |account: &mut Account| account.stop_words = vec!["blue".into()];
    engine
        .directory()
        .change_account(account, add)
        .await
        .unwrap();
    faults.refuse_writes_after(Some(1));
    engine
        .callbacks()
        .apply_declarations(account, engine.audit_log())
        .await;
    faults.refuse_writes_after(None);
    world.crash_and_restart().await;
    assert!(!world.suppresses(ANNA).await);

    let engine = &world.engine;
    engine
        .callbacks()
        .resume_searches(engine.audit_log())
        .await
        .unwrap();

    assert!(world.suppresses(ANNA).await);
    let left = zajil_actors::callbacks::opt_outs::declarations::SEARCHES.scan(());
    assert_eq!(left.entries(&*faults).await.unwrap(), []);
}
