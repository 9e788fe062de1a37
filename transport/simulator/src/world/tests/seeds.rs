//! Tests that a simulator run with the same seed repeats exactly.

use super::*;

const WILD: &str = r#"{"late_acks": {"probability": 0.1, "min_ms": 100, "max_ms": 900},
    "missing_acks": {"probability": 0.1, "lost": 0.5}, "repeated_acks": {"probability": 0.2},
    "refusals": [{"class": "temporary", "probability": 0.2}], "unknown_acks": {"probability": 0.1},
    "disconnects": [{"every_frames": 97, "for_ms": 1}]}"#;

/// Submits 1,000 frames, `gap` ms apart. Returns which were shown, and all events in sorted order.
fn outcomes(seed: u64, gap: u64) -> (Vec<bool>, Vec<String>) {
    let mut scene = Scene::seeded(WILD, seed);
    for number in 1..=1_000 {
        let now = number * gap;
        scene.until(now);
        assert_eq!(scene.submit(now, &[frame(number)]), 1);
    }
    let mut events = scene.until(10_000_000).take_events();
    events.sort();
    (scene.shown, events)
}

#[test]
fn same_seed_repeats_the_run() {
    assert_eq!(outcomes(7, 2), outcomes(7, 2));
    assert_ne!(outcomes(7, 2), outcomes(8, 2));
}

#[test]
fn shown_messages_do_not_depend_on_timing() {
    assert_eq!(outcomes(7, 2).0, outcomes(7, 50).0);
}

#[test]
fn every_accepted_frame_is_answered_exactly_once() {
    let script = WILD.replace(r#""missing_acks": {"probability": 0.1, "lost": 0.5}, "repeated_acks": {"probability": 0.2},"#, "")
        .replace(r#""unknown_acks": {"probability": 0.1},"#, "");
    let mut scene = Scene::of(&script);
    for number in 1..=1_000 {
        scene.until(number * 2);
        assert_eq!(scene.submit(number * 2, &[frame(number)]), 1);
    }

    let events = scene.until(10_000_000).take_events();

    let mut answers = FxHashMap::<String, u32>::default();
    for event in &events {
        if let Some((kind @ ("acked" | "refused" | "ambiguous"), rest)) = event.split_once(' ') {
            *answers
                .entry(rest.split(' ').next().unwrap_or(kind).to_owned())
                .or_default() += 1;
        }
    }
    assert_eq!(answers.len(), 1_000);
    assert!(answers.values().all(|count| *count == 1), "{answers:?}");
}
