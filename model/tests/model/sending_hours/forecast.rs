//! The forecast of a batch from its hours, pace, daily cap and daily limit together.

use zajil_model::batch::{Forecast, RemainingPart, forecast};
use zajil_model::id::InstanceId;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::instance::pace::CapUsage;
use zajil_model::people::zone::Zone;
use zajil_model::time::Timestamp;

use super::{at, daily, local};

const MONDAY: &str = "2027-01-04T00:00Z";

fn part(rows: u64, rate: f64) -> RemainingPart {
    RemainingPart {
        instance: InstanceId::new(1).unwrap(),
        is_own: true,
        sends_from: at(MONDAY),
        expires_at: Some(at("2027-01-11T00:00Z")),
        zones: vec![(None, rows)],
        rate,
        part_rate: None,
        cap: None,
        is_limited: true,
        kept_percent: 0,
        stopped_at: None,
    }
}

fn on_second_number(part: RemainingPart) -> RemainingPart {
    let instance = InstanceId::new(2).unwrap();
    RemainingPart { instance, ..part }
}

/// A part of another batch, on a number that sends one message a second.
fn neighbour(rows: u64) -> RemainingPart {
    RemainingPart {
        is_own: false,
        ..part(rows, 1.0)
    }
}

fn on_weekdays(rows: u64) -> RemainingPart {
    let mut hours = daily(9 * 60, 17 * 60);
    hours.windows[0].days = [false, true, true, true, true, true, false];
    RemainingPart {
        zones: vec![(Some(local(hours, None)), rows)],
        ..part(0, 10.0)
    }
}

/// A limit of 250, whose used places become free from 10:00 to 12:00.
fn limit(used: u32) -> Option<FirstContactUsage> {
    let frees = (at("2027-01-04T10:00Z"), at("2027-01-04T12:00Z"));
    Some(FirstContactUsage {
        limit: 250,
        used,
        frees,
    })
}

/// Returns the end, and the rows that are left after a week.
fn end(parts: &[RemainingPart], people: Option<FirstContactUsage>) -> (Timestamp, u64) {
    let found = forecast(parts, people, at(MONDAY));
    (
        Timestamp::from_seconds(found.ends_at.unwrap().as_seconds()),
        found.expiring,
    )
}

#[test]
fn open_zones_share_the_rate() {
    let end = |zones: &[(&str, u64)]| {
        let zones = zones.iter().map(|(name, hours)| {
            (
                Some(local(daily(9 * 60, 11 * 60), Zone::named(name))),
                hours * 3_600,
            )
        });
        end(
            &[RemainingPart {
                zones: zones.collect(),
                ..part(0, 1.0)
            }],
            None,
        )
        .0
    };
    assert_eq!(end(&[("UTC", 5)]), at("2027-01-06T10:00Z"));
    assert_eq!(
        end(&[("UTC", 2), ("Asia/Riyadh", 2)]),
        at("2027-01-04T11:00Z")
    );
    assert_eq!(
        end(&[("UTC", 2), ("Europe/London", 1)]),
        at("2027-01-05T10:00Z")
    );
}

#[test]
fn closed_days_give_no_allowance() {
    assert_eq!(
        end(&[on_weekdays(1_700)], limit(0)),
        (at("2027-01-12T09:01:20Z"), 450)
    );

    let cap = Some(CapUsage {
        cap: 200,
        used: 50,
        ends: at("2027-01-05T00:00Z"),
    });
    let capped = RemainingPart {
        cap,
        ..on_weekdays(1_700)
    };
    assert_eq!(end(&[capped], None), (at("2027-01-14T09:00:15Z"), 750));
}

#[test]
fn parts_share_one_limit() {
    let parts = [part(200, 10.0), on_second_number(part(200, 5.0))];
    assert_eq!(end(&parts, None), (at("2027-01-04T00:00:40Z"), 0));
    assert_eq!(end(&parts, limit(0)), (at("2027-01-05T00:01:23Z"), 0));

    let modest = RemainingPart {
        kept_percent: 20,
        ..part(1_500, 10.0)
    };
    assert_eq!(end(&[modest], limit(0)).1, 100);
}

#[test]
fn used_places_delay_the_end() {
    assert_eq!(
        end(&[part(50, 10.0)], limit(200)).0,
        at("2027-01-04T00:00:05Z")
    );
    assert_eq!(
        end(&[part(150, 10.0)], limit(200)).0,
        at("2027-01-04T11:00Z")
    );
}

#[test]
fn extreme_rates_and_sizes_have_an_answer() {
    let latest = at("2028-01-05T00:00Z");
    assert_eq!(
        forecast(&[part(1, 0.0)], None, at(MONDAY)),
        Forecast::default()
    );
    assert_eq!(end(&[part(9, f64::MIN_POSITIVE)], None), (latest, 9));
    assert_eq!(
        end(&[part(50_000_000, f64::INFINITY)], limit(0)),
        (latest, 49_998_250)
    );
}

#[test]
fn stopped_part_is_assumed_to_send_again_in_an_hour() {
    let stopped = RemainingPart {
        stopped_at: Some(at(MONDAY)),
        ..part(3_600, 1.0)
    };
    let parts = [stopped, on_second_number(part(600, 1.0))];
    for (from, expiry, expiring) in [
        (MONDAY, "2027-01-04T00:30Z", 3_600),
        (MONDAY, "2027-01-04T01:45Z", 900),
        (MONDAY, "2027-01-04T02:00Z", 0),
        ("2027-01-05T00:00Z", "2027-01-05T01:00Z", 0),
    ] {
        let parts = parts.clone().map(|part| RemainingPart {
            sends_from: at(from),
            expires_at: Some(at(expiry)),
            ..part
        });

        let found = forecast(&parts, None, at(MONDAY));

        assert_eq!(
            (found.ends_at, found.expiring),
            (None, expiring),
            "{expiry}"
        );
    }
}

#[test]
fn neighbours_take_their_share_of_the_rate() {
    let long = || neighbour(100_000);
    let slow = RemainingPart {
        part_rate: Some(0.25),
        ..long()
    };
    let later = RemainingPart {
        sends_from: at("2027-01-04T00:30Z"),
        ..long()
    };
    let expiring = RemainingPart {
        expires_at: Some(at("2027-01-04T00:20Z")),
        ..long()
    };
    let stopped = RemainingPart {
        stopped_at: Some(at(MONDAY)),
        ..long()
    };
    let closed = RemainingPart {
        zones: on_weekdays(100_000).zones,
        ..long()
    };
    // Alone, the batch takes an hour.
    for (others, expected) in [
        (vec![long()], "02:00"),
        (vec![long(), long()], "03:00"),
        (vec![neighbour(900)], "01:15"),
        (vec![slow.clone()], "01:20"),
        (vec![long(), slow], "02:40"),
        (vec![later], "01:30"),
        (vec![expiring], "01:10"),
        (vec![stopped], "01:00"),
        (vec![closed], "01:00"),
        (vec![on_second_number(long())], "01:00"),
    ] {
        let parts = [others, vec![part(3_600, 1.0)]].concat();

        let expected = at(&format!("2027-01-04T{expected}Z"));
        assert_eq!(end(&parts, None), (expected, 0), "{parts:?}");
    }
}

#[test]
fn neighbours_take_their_share_of_a_day() {
    let own = RemainingPart {
        expires_at: Some(at("2027-01-04T12:00Z")),
        ..part(200, 1.0)
    };
    let expiring = |other, people| end(&[own.clone(), other], people).1;
    let unlimited = RemainingPart {
        is_limited: false,
        ..neighbour(200)
    };

    assert_eq!(expiring(neighbour(200), limit(0)), 75);
    assert_eq!(expiring(on_second_number(neighbour(200)), limit(0)), 75);
    assert_eq!(expiring(neighbour(60), limit(0)), 10);
    assert_eq!(expiring(unlimited, limit(0)), 0);
    let cap = Some(CapUsage {
        cap: 300,
        used: 0,
        ends: at("2027-01-05T00:00Z"),
    });
    let capped = [own, neighbour(200)].map(|part| RemainingPart { cap, ..part });
    assert_eq!(end(&capped, None).1, 50);
}

#[test]
fn scheduled_batch_meets_only_the_rest_of_a_neighbour() {
    let own = RemainingPart {
        sends_from: at("2027-01-04T01:00Z"),
        ..part(3_600, 1.0)
    };

    assert_eq!(
        end(&[own, neighbour(4_200)], None).0,
        at("2027-01-04T02:10Z")
    );
}
