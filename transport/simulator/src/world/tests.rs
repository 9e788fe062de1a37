//! Tests of the simulated WhatsApp, without a real clock: each call gets the time as a parameter.

use zajil_model::message::refusal::Reason;
use zajil_model::message::wa_id::WaId;
use zajil_model::time::Timestamp;

use super::*;
use zajil_transport::TransportEvent as Event;

mod seeds;
mod sessions;

const PHONE: &str = "+966501234567";

fn at(ms: u64) -> ClockReading {
    ClockReading {
        mono: Mono::from_nanos(ms * 1_000_000),
        wall: Timestamp::from_millis(ms as i64),
    }
}

fn instance(number: u64) -> InstanceId {
    InstanceId::new(number).unwrap()
}

fn id(number: u64) -> WaId {
    format!("3EB0{number:018X}").parse().unwrap()
}

fn frame(number: u64) -> Frame {
    let recipient = Phone::parse(PHONE).unwrap();
    Frame {
        wa_id: id(number),
        recipient,
        attempt: 1,
        submitted_at: Timestamp::from_millis(0),
        sample_person: None,
    }
}

/// A world with one instance, and the events that it received.
struct Scene {
    world: World,
    key: SessionKey,
    events: Vec<Event>,
    shown: Vec<bool>,
}

impl Scene {
    fn of(script: &str) -> Self {
        Self::seeded(script, 1)
    }

    fn seeded(script: &str, seed: u64) -> Self {
        let mut world = World::new(seed, 1_000);
        let opened = open(&mut world, script, 0);
        Self {
            world,
            key: opened.key,
            events: opened.events,
            shown: Vec::new(),
        }
    }

    fn submit(&mut self, ms: u64, frames: &[Frame]) -> usize {
        let result = self
            .world
            .submit(self.key, frames, FrameSource::Local, at(ms));
        self.events.extend(result.events);
        self.shown.extend(result.shown);
        result.count
    }

    fn until(&mut self, ms: u64) -> &mut Self {
        for (key, events) in self.world.due(at(ms)) {
            assert_eq!(key, self.key);
            self.events.extend(events);
        }
        self
    }

    /// Returns the events since the last call, without times.
    fn take_events(&mut self) -> Vec<String> {
        self.events
            .drain(..)
            .map(|event| describe(&event))
            .collect()
    }
}

fn open(world: &mut World, script: &str, ms: u64) -> OpenResult {
    let script = Arc::new(Script::parse(script).unwrap());
    world.open(instance(1), Phone::parse(PHONE).unwrap(), script, at(ms))
}

fn describe(event: &Event) -> String {
    let last = |wa_id: &WaId| {
        wa_id
            .to_string()
            .trim_start_matches("3EB0")
            .trim_start_matches('0')
            .to_owned()
    };
    match event {
        Event::Acked { wa_id, .. } => format!("acked {}", last(wa_id)),
        Event::Refused {
            wa_id,
            refusal,
            code,
            ..
        } => {
            format!("refused {} {refusal:?} {code}", last(wa_id))
        }
        Event::Ambiguous { wa_id, .. } => format!("ambiguous {}", last(wa_id)),
        Event::Received { wa_id, .. } => format!("received {}", last(wa_id)),
        Event::Read { wa_id, .. } => format!("read {}", last(wa_id)),
        other @ (Event::Played { .. }
        | Event::Named { .. }
        | Event::Template { .. }
        | Event::HeldBack { .. }
        | Event::Explained { .. }
        | Event::Billed { .. }
        | Event::Inbound(_)
        | Event::Linked(_)
        | Event::Identified { .. }
        | Event::SamePerson(_)
        | Event::Change(_)
        | Event::Preference { .. }
        | Event::Warned(_)
        | Event::Quality(_)) => {
            format!("{other:?}")
        }
        Event::Session(SessionEvent::Online { .. }) => "online".to_owned(),
        Event::Session(SessionEvent::Offline { .. }) => "offline".to_owned(),
        Event::Session(SessionEvent::Restricted(hold)) => {
            format!("restricted until {}", hold.until.as_millis())
        }
        Event::Session(other) => format!("{other:?}").to_lowercase(),
    }
}

#[test]
fn default_script_acks_then_delivers_then_reads() {
    let mut scene = Scene::of("{}");
    scene.submit(0, &[frame(1)]);

    assert_eq!(scene.take_events(), ["online"]);
    assert_eq!(scene.until(9).take_events(), ["acked 1"]);
    assert_eq!(scene.until(310).take_events(), ["received 1"]);
    assert_eq!(scene.until(2_000).take_events(), ["read 1"]);
    assert_eq!(scene.until(100_000).take_events(), [""; 0]);
}

#[test]
fn instant_script_acks_all_frames_in_one_batch() {
    let mut scene = Scene::of(super::super::script::INSTANT_SCRIPT);

    assert_eq!(scene.submit(0, &[frame(1), frame(2), frame(3)]), 3);

    assert_eq!(
        scene.take_events(),
        ["online", "acked 1", "acked 2", "acked 3"]
    );
    assert_eq!(scene.world.next_due(), None);
}

#[test]
fn repeated_id_is_acked_again_but_shown_once() {
    for script in ["{}", super::super::script::INSTANT_SCRIPT] {
        let mut scene = Scene::of(script);

        scene.submit(0, &[frame(1)]);
        scene.until(2_000).take_events();
        scene.submit(
            2_000,
            &[Frame {
                attempt: 2,
                ..frame(1)
            }],
        );

        assert_eq!(scene.shown, [true, false]);
        assert_eq!(scene.until(10_000).take_events(), ["acked 1"]);
    }
}

#[test]
fn channel_without_idempotency_shows_repeated_ids() {
    let mut scene = Scene::of(r#"{"idempotent": false, "receipts": null}"#);

    scene.submit(
        0,
        &[
            frame(1),
            Frame {
                attempt: 2,
                ..frame(1)
            },
        ],
    );

    assert_eq!(scene.shown, [true, true]);
}

#[test]
fn refused_frames_return_their_class_and_are_not_shown() {
    let classes = [
        ("throttled", Refusal::Throttled { wait_ms: 700 }),
        ("temporary", Refusal::Temporary),
        (
            "no_such_recipient",
            Refusal::Permanent(Reason::NoSuchRecipient),
        ),
        (
            "invalid_content",
            Refusal::Permanent(Reason::InvalidContent),
        ),
        ("not_allowed", Refusal::Permanent(Reason::NotAllowed)),
        ("hold_instance", Refusal::HoldInstance),
    ];
    for (class, refusal) in classes {
        let wait = if class == "throttled" { 700 } else { 0 };
        let mut scene = Scene::of(&format!(
            r#"{{"refusals": [{{"class": "{class}", "code": 479, "wait_ms": {wait}, "every": 2}}]}}"#
        ));

        scene.submit(0, &[frame(1), frame(2), frame(3)]);

        assert_eq!(scene.shown, [true, false, true]);
        let events = scene.until(20).take_events();
        assert!(
            events.contains(&format!("refused 2 {refusal:?} 479")),
            "{events:?}"
        );
        assert!(events.contains(&"acked 1".to_owned()) && events.contains(&"acked 3".to_owned()));
    }
}

#[test]
fn refusal_rule_matches_recipients_and_attempts() {
    let script = r#"{"latency": {"min_ms": 0, "max_ms": 0}, "receipts": null,
        "refusals": [{"class": "temporary", "recipients": ["4567"], "first_attempts": 2}]}"#;
    let mut scene = Scene::of(script);
    let other = Frame {
        recipient: Phone::parse("+966501234568").unwrap(),
        ..frame(9)
    };

    scene.submit(
        0,
        &[
            frame(1),
            Frame {
                attempt: 2,
                ..frame(1)
            },
            Frame {
                attempt: 3,
                ..frame(1)
            },
        ],
    );
    scene.submit(0, &[other]);

    let refused = "refused 1 Temporary 0";
    assert_eq!(
        scene.take_events(),
        ["online", refused, refused, "acked 1", "acked 9"]
    );
}

#[test]
fn frames_above_rate_limit_are_throttled() {
    let script = r#"{"latency": {"min_ms": 0, "max_ms": 0}, "receipts": null,
        "throttle": {"per_second": 2, "wait_ms": 1500, "code": 429}}"#;
    let mut scene = Scene::of(script);

    scene.submit(100, &[frame(1), frame(2), frame(3)]);
    scene.submit(1_100, &[frame(4)]);

    let refused = "refused 3 Throttled { wait_ms: 1500 } 429";
    assert_eq!(
        scene.take_events(),
        ["online", "acked 1", "acked 2", refused, "acked 4"]
    );
}

#[test]
fn acks_can_be_late_repeated_missing_or_unknown() {
    let zero = r#""receipts": null, "latency": {"min_ms": 1, "max_ms": 1}"#;
    let events = |more: &str| {
        let mut scene = Scene::of(&format!("{{{zero}, {more}}}"));
        scene.submit(0, &[frame(1)]);
        let soon = scene.until(100).take_events();
        (soon[1..].to_vec(), scene.until(100_000).take_events())
    };

    let late = events(r#""late_acks": {"probability": 1, "min_ms": 90000, "max_ms": 90000}"#);
    assert_eq!(late, (vec![], vec!["acked 1".to_owned()]));
    let repeated = events(r#""repeated_acks": {"probability": 1, "times": 2}"#);
    assert_eq!(repeated.0, ["acked 1", "acked 1", "acked 1"]);
    let missing = events(r#""missing_acks": {"probability": 1}"#);
    assert_eq!(missing, (vec![], vec![]));
    let unknown = events(r#""unknown_acks": {"probability": 1}"#).0;
    assert_eq!((unknown.len(), unknown[0].as_str()), (2, "acked 1"));
    assert_ne!(unknown[1], "acked 1");
}

#[test]
fn frame_with_missing_ack_is_shown_unless_lost() {
    for (lost, shown) in [(0, true), (1, false)] {
        let script = format!(r#"{{"missing_acks": {{"probability": 1, "lost": {lost}}}}}"#);
        let mut scene = Scene::of(&script);

        scene.submit(0, &[frame(1)]);

        assert_eq!(scene.shown, [shown]);
        let receipts = if shown {
            vec!["received 1", "read 1"]
        } else {
            vec![]
        };
        assert_eq!(scene.until(100_000).take_events()[1..], receipts);
    }
}

#[test]
fn missing_acks_match_recipients_and_attempts() {
    let script = r#"{"latency": {"min_ms": 0, "max_ms": 0}, "receipts": null,
        "missing_acks": {"probability": 1, "recipients": ["4567"], "first_attempts": 1}}"#;
    let mut scene = Scene::of(script);
    let other = Frame {
        recipient: Phone::parse("+966501234568").unwrap(),
        ..frame(9)
    };
    let second = Frame {
        attempt: 2,
        ..frame(1)
    };

    scene.submit(0, &[frame(1), other, second]);

    assert_eq!(scene.take_events(), ["online", "acked 9", "acked 1"]);
}

#[test]
fn receipts_can_arrive_in_any_order_and_twice() {
    let script = r#"{"latency": {"min_ms": 30, "max_ms": 30}, "receipts": {"order": "any", "repeated": 1,
        "received": {"probability": 1, "min_ms": 20, "max_ms": 20},
        "read": {"probability": 1, "min_ms": 10, "max_ms": 10}}}"#;
    let mut scene = Scene::of(script);

    scene.submit(0, &[frame(1)]);

    let all = [
        "online",
        "read 1",
        "read 1",
        "received 1",
        "received 1",
        "acked 1",
    ];
    assert_eq!(scene.until(100).take_events(), all);
}

#[test]
fn channel_can_report_failure_after_ack() {
    let script = r#"{"receipts": null, "nacks_after_sent":
        {"probability": 1, "min_ms": 100, "max_ms": 100, "class": "not_allowed", "code": 131}}"#;
    let mut scene = Scene::of(script);

    scene.submit(0, &[frame(1)]);

    assert_eq!(scene.until(50).take_events(), ["online", "acked 1"]);
    assert_eq!(
        scene.until(200).take_events(),
        ["refused 1 Permanent(NotAllowed) 131"]
    );
}

#[test]
fn unanswered_frames_are_bounded() {
    let frames: Vec<_> = (1..=10_000).map(frame).collect();
    let mut scene = Scene::of("{}");
    assert_eq!(scene.submit(0, &frames), UNANSWERED_LIMIT);

    let mut silent = Scene::of(r#"{"missing_acks": {"probability": 1}}"#);
    assert_eq!(silent.submit(0, &frames), 10_000);
}

#[test]
fn idle_instance_uses_little_memory() {
    assert!(
        size_of::<SimulatedInstance>() <= 512,
        "{}",
        size_of::<SimulatedInstance>()
    );
}
