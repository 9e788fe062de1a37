//! The packed form of opt-outs: it answers like a plain map, and needs at most 32 bytes an address.
//! A mark needs no more than an opt-out.

use std::collections::BTreeMap;
use std::process::Command;

use proptest::prelude::*;
use zajil_model::contacts::column::consent::Answers;
use zajil_model::id::MessageId;
use zajil_model::opt_outs::suppression::OptOutScope::{All, Marketing};
use zajil_model::opt_outs::suppression::{
    Mark, OptOutRequest, OptOutState, REPLY, Suppressions, Wish,
};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;

/// Set in the process that measures, in which no other test allocates memory.
const MEASURING: &str = "ZAJIL_TEST_MEASURING";

fn consent(recipient: &Address, wish: Wish, source: &str, micros: i64) -> OptOutState {
    OptOutState::of(&OptOutRequest {
        recipient: recipient.clone(),
        wish,
        at: Timestamp::from_micros(micros),
        source: source.to_owned(),
        reason: None,
        is_copy: false,
    })
}

/// The state of a person whom an import has marked in one of several columns, or in two.
fn mark(recipient: &Address, n: u64, micros: i64) -> OptOutState {
    let cells = [("Status", "Blocked"), ("Tags", "STOP"), ("label", "DNC")];
    let mut cells = cells.into_iter().skip(n as usize % 3).take(2);
    let marks = Answers::default().with_marks_of(&mut cells);
    let mark = Mark::default().next(&marks, Timestamp::from_micros(micros));
    OptOutState::of(&mark.request(recipient, &marks))
}

fn any_address() -> impl Strategy<Value = Address> {
    let forms = r"\+96650000[0-9]{2}|\+[1-9][0-9]{6,14}|SA\.[019Az]{1,5}|US\.ENT\.[0-9a-zA-Z]{120,128}|[09]{1,3}(@lid|-[09]@g\.us)";
    let texts = prop::string::string_regex(forms).unwrap();
    texts.prop_map(|text| Address::parse(&text).unwrap())
}

fn any_entry() -> impl Strategy<Value = (Address, OptOutState)> {
    let possible = Wish::PossibleStop(MessageId::new(1 << 52));
    let wishes = prop::sample::select(vec![
        Wish::Stop(All),
        Wish::Stop(Marketing),
        Wish::Start(All),
        Wish::Erase,
        Wish::Mark,
        Wish::Leave,
        Wish::Return,
        possible,
    ]);
    let times = prop_oneof![0..3_i64, 0..i64::MAX];
    (
        any_address(),
        wishes,
        prop::sample::select(vec![REPLY, "api"]),
        times,
    )
        .prop_map(|(to, wish, source, at)| match wish {
            Wish::Mark => (to.clone(), mark(&to, at.unsigned_abs(), at / 2)),
            _ => (to.clone(), consent(&to, wish, source, at)),
        })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4))]

    #[test]
    fn packed_set_answers_like_a_plain_map(
        entries in prop::collection::vec(any_entry(), 0..1_500),
        others in prop::collection::vec(any_address(), 50),
    ) {
        let (mut set, mut plain) = (Suppressions::new(), BTreeMap::<Address, OptOutState>::new());
        for (address, consent) in &entries {
            set.merge(address, *consent);
            let known = plain.entry(address.consent_key()).or_default();
            *known = known.merged(*consent);
        }
        let stopped = |(address, consent): (&Address, &OptOutState)| consent.scope().map(|_| address.clone());
        prop_assert_eq!(set.opted_out_below(None, 0, usize::MAX), Vec::from_iter(plain.iter().rev().filter_map(stopped)));
        for address in entries.iter().map(|(address, _)| address).chain(&others) {
            prop_assert_eq!(set.consent(address), plain.get(&address.consent_key()).copied().unwrap_or_default());
            let below = plain.range(..address.clone()).rev().filter_map(stopped);
            prop_assert_eq!(set.opted_out_below(Some(address), 1, 2), Vec::from_iter(below.skip(1).take(2)));
        }
    }
}

fn bytes_of(field: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let mut words = status.split_whitespace().skip_while(|word| *word != field);
    words.nth(1).unwrap().parse::<u64>().unwrap() * 1_024
}

/// Runs a test in a process of its own, with this value of [`MEASURING`]. Returns its output.
fn run_alone(test: &str, value: &str) -> String {
    let mut alone = Command::new(std::env::current_exe().unwrap());
    let output = alone.args([test, "--nocapture"]).env(MEASURING, value);
    let output = output.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    println!("{printed}");
    assert!(printed.contains("ok. 1 passed"), "{output:?}");
    printed
}

/// Each person has a number and a user id. One in four is also imported, or has written START before.
fn add_person(set: &mut Suppressions, n: u64) {
    let random = n.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let at = (1_800_000_000 + (random >> 38) as i64) * 1_000_000;
    for text in [
        format!("+91{}", 6_000_000_000 + n * 2_654_435_761 % 4_000_000_000),
        format!("IN.{random:020}"),
    ] {
        let to = &Address::parse(&text).unwrap();
        set.merge(to, consent(to, Wish::Stop(All), REPLY, at));
        match n % 8 {
            0 => set.merge(
                to,
                consent(to, Wish::Stop(All), "api", 1_790_000_000_654_321),
            ),
            1 => set.merge(
                to,
                consent(to, Wish::Start(All), REPLY, 1_790_000_000_000_000),
            ),
            _ => {}
        }
    }
}

#[test]
fn growing_set_never_needs_over_32_bytes_an_address() {
    if std::env::var_os(MEASURING).is_none() {
        run_alone("never_needs_over_32_bytes", "1");
        return;
    }
    let step = if std::env::var_os("ZAJIL_TEST_LONG").is_some() {
        500_000
    } else {
        4_000
    };
    // Builds what all sets share.
    let mut other = Suppressions::new();
    (0..500).for_each(|n| add_person(&mut other, n));
    let (mut set, before) = (Suppressions::new(), bytes_of("RssAnon:"));
    for people in 1..=10 * step {
        add_person(&mut set, people);
        // The kernel counts in steps, which a small set would not outweigh.
        if people % step == 0 && people >= 32_000 {
            // The peak includes the program's code, which the kernel loads in pieces of any size.
            let peak = bytes_of("VmHWM:") - bytes_of("RssFile:");
            let each = peak.saturating_sub(before) as f64 / set.len() as f64;
            println!("{} addresses: {each:.1} bytes each at the peak", set.len());
            assert!(each <= 32.0);
        }
    }
    assert_eq!(set.len() as u64, 20 * step);
}

#[test]
fn marks_need_no_more_memory_than_imported_opt_outs() {
    let Some(kind) = std::env::var_os(MEASURING) else {
        let [marks, opt_outs] = ["marks", "opt-outs"].map(|kind| {
            let printed = run_alone("marks_need_no_more_memory", kind);
            let bytes = printed.split('|').nth(1).unwrap();
            bytes.parse::<u64>().unwrap()
        });
        assert!(marks <= opt_outs, "{marks} against {opt_outs} bytes");
        return;
    };
    let is_long = std::env::var_os("ZAJIL_TEST_LONG").is_some();
    let people = if is_long { 1_000_000 } else { 200_000 };
    let somebody = Address::parse("+966500000000").unwrap();
    let (mut set, before) = (Suppressions::new(), bytes_of("RssAnon:"));
    let mut state = OptOutState::default();
    for n in 0..people {
        // An import stores a thousand rows at a time.
        if n % 1_000 == 0 {
            let at = 1_800_000_000_654_321 + n as i64 * 37;
            state = if kind == "marks" {
                mark(&somebody, n, at)
            } else {
                consent(&somebody, Wish::Stop(Marketing), "contact_import", at)
            };
            assert_eq!(state.is_marked(), kind == "marks");
        }
        let phone = format!("+91{}", 6_000_000_000 + n * 2_654_435_761 % 4_000_000_000);
        set.merge(&Address::parse(&phone).unwrap(), state);
    }
    let bytes = bytes_of("RssAnon:") - before;
    println!("{people} {} need |{bytes}| bytes", kind.display());
    std::hint::black_box(set);
}
