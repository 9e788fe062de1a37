//! Tests of simulated sessions: disconnects, restrictions, bans and replacement by another client.

use super::*;

#[test]
fn disconnect_makes_unanswered_frames_ambiguous_then_reconnects() {
    let script = r#"{"latency": {"min_ms": 50, "max_ms": 50}, "receipts": null,
        "disconnects": [{"after_frames": 2, "for_ms": 1000, "shown": 0}]}"#;
    let mut scene = Scene::of(script);

    assert_eq!(scene.submit(0, &[frame(1), frame(2), frame(3)]), 2);

    assert_eq!(scene.shown, [true, false]);
    assert_eq!(
        scene.take_events(),
        ["online", "ambiguous 1", "ambiguous 2", "offline"]
    );
    assert_eq!(scene.submit(500, &[frame(3)]), 0);
    assert_eq!(scene.until(999).take_events(), [""; 0]);
    assert_eq!(scene.until(1_000).take_events(), ["online"]);
    assert_eq!(scene.submit(1_000, &[frame(3)]), 1);
    assert_eq!(scene.until(1_100).take_events(), ["acked 3"]);
}

#[test]
fn disconnect_shows_no_message_that_the_script_refuses() {
    let shown = |refusals: &str| {
        let mut scene = Scene::of(&format!(
            r#"{{"refusals": {refusals},
            "disconnects": [{{"after_frames": 1, "for_ms": 1000, "shown": 1}}]}}"#
        ));
        scene.submit(0, &[frame(1)]);
        scene.shown
    };

    assert_eq!(shown("[]"), [true]);
    assert_eq!(
        shown(r#"[{"class": "no_such_recipient", "every": 1}]"#),
        [false]
    );
}

#[test]
fn receipts_for_offline_instance_arrive_after_reconnect() {
    let script = r#"{"latency": {"min_ms": 1, "max_ms": 1},
        "disconnects": [{"at_ms": 10, "for_ms": 5000}]}"#;
    let mut scene = Scene::of(script);
    scene.submit(0, &[frame(1)]);

    assert_eq!(
        scene.until(10).take_events(),
        ["online", "acked 1", "offline"]
    );
    assert_eq!(scene.until(5_009).take_events(), [""; 0]);
    assert_eq!(
        scene.until(5_010).take_events(),
        ["online", "received 1", "read 1"]
    );
}

#[test]
fn restricted_instance_refuses_frames_until_the_restriction_ends() {
    let script = r#"{"latency": {"min_ms": 0, "max_ms": 0}, "receipts": null,
        "restrictions": [{"after_frames": 2, "for_ms": 1000}]}"#;
    let mut scene = Scene::of(script);

    scene.submit(0, &[frame(1), frame(2)]);
    scene.submit(1_000, &[frame(2)]);

    let held = "refused 2 HoldInstance 463";
    assert_eq!(
        scene.take_events(),
        [
            "online",
            "acked 1",
            "restricted until 1000",
            held,
            "acked 2"
        ]
    );
}

#[test]
fn only_a_ban_survives_reopening() {
    let next = [
        ("replaced", "online"),
        ("logged_out", "online"),
        ("banned", "banned"),
    ];
    for (session, next) in next {
        let script = format!(r#"{{"endings": [{{"session": "{session}", "after_frames": 2}}]}}"#);
        let mut scene = Scene::of(&script);

        assert_eq!(scene.submit(0, &[frame(1), frame(2), frame(3)]), 2);

        let events = scene.take_events();
        assert_eq!(
            events[1..],
            ["ambiguous 1", "ambiguous 2", &session.replace('_', "")]
        );
        assert_eq!(scene.shown, [true, false]);
        assert_eq!(scene.submit(1, &[frame(3)]), 0);
        scene.world.close(scene.key, at(2));
        let opened = open(&mut scene.world, &script, 3);
        assert_eq!(
            opened.events.iter().map(describe).collect::<Vec<_>>(),
            [next]
        );
    }
}

#[test]
fn new_client_replaces_the_previous_one() {
    let mut scene = Scene::of("{}");
    scene.submit(0, &[frame(1)]);

    let opened = open(&mut scene.world, "{}", 1);

    assert_eq!(
        opened
            .previous_client_events
            .iter()
            .map(describe)
            .collect::<Vec<_>>(),
        ["ambiguous 1", "replaced"]
    );
    assert_eq!(scene.submit(2, &[frame(2)]), 0);
    let result = scene
        .world
        .submit(opened.key, &[frame(2)], FrameSource::Local, at(2));
    assert_eq!(result.count, 1);
}

#[test]
fn remote_frames_for_offline_instance_are_ambiguous_and_not_shown() {
    let mut scene = Scene::of(r#"{"connect": {"min_ms": 100, "max_ms": 100}}"#);

    let result = scene
        .world
        .submit(scene.key, &[frame(1)], FrameSource::Remote, at(1));

    assert_eq!((result.count, result.shown), (1, vec![false]));
    assert_eq!(
        result.events.iter().map(describe).collect::<Vec<_>>(),
        ["ambiguous 1"]
    );
    assert_eq!(scene.until(100).take_events(), ["online"]);
}
