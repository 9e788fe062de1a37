//! Tests of the verdict on a row at its turn.

use std::sync::Arc;

use zajil_model::batch::audience::{Audience, AudienceMode, EarlierRows, RowOutcome, SourceKind};
use zajil_model::batch::machine::Definition;
use zajil_model::batch::turn::RowVerdict::{Send, SendChanged, Skip, Suspect};
use zajil_model::batch::turn::{
    ChangedText, CurrentText, EarlierOutcome, History, RowFacts, RowRules, RowVerdict, Suspicion,
};
use zajil_model::batch::{BatchRecord, BatchRules, BatchText, Duplicates};
use zajil_model::contacts::Contact;
use zajil_model::contacts::column::Condition;
use zajil_model::contacts::column::consent::{AskedColumns, StoredConsent};
use zajil_model::id::{AccountId, BatchId, ContactId};
use zajil_model::message::refusal::Reason;
use zajil_model::message::{OnAmbiguous, Payload};
use zajil_model::time::Timestamp;

const DEBTORS: i64 = 5;
const BLOCKED: i64 = 6;
const OTHERS: i64 = 7;

const COLUMNS: [&str; 3] = ["Due", "Since", "Opt-in"];

fn group(group: i64) -> Audience {
    Audience {
        groups: vec![group],
        ..Audience::default()
    }
}

/// Returns a batch to the debtors who owe something, without the blocked people.
fn reminder() -> BatchRecord {
    let only = ["Due>0", "Since>=2026-12-01"].map(|text| Condition::parse(text).unwrap());
    let definition = Definition {
        id: BatchId::new(2).unwrap(),
        account: AccountId::new(1).unwrap(),
        name: "Reminder".to_owned(),
        senders: Vec::new(),
        text: BatchText {
            only: only.into(),
            ..BatchText::default()
        },
        ttl_seconds: 86_400,
        start_at: None,
        deadline: None,
        duplicates: Duplicates::Skip,
        on_ambiguous: OnAmbiguous::default(),
        country: None,
        recipient_column: None,
        rules: BatchRules::default(),
        exclude: group(BLOCKED),
    };
    let mut record = BatchRecord::draft(definition, Timestamp::default());
    record.audience = group(DEBTORS);
    record
}

fn rules(record: &BatchRecord) -> RowRules {
    let consent = StoredConsent::new(&COLUMNS, &[], &AskedColumns::default());
    let mut rules = RowRules::of(record);
    rules.obey_contacts(record, (&COLUMNS, consent), false);
    rules
}

fn contact(groups: &[i64], cells: [&str; 3]) -> Contact {
    let (id, phone) = (ContactId::new(1).unwrap(), "+966501110101".parse().unwrap());
    Contact {
        columns: COLUMNS.into_iter().zip(cells).collect(),
        group_id: Some(groups[0]),
        further_groups: groups[1..].to_vec(),
        ..Contact::blank(id, phone, Timestamp::default())
    }
}

fn debtor(groups: &[i64]) -> Contact {
    contact(groups, ["900", "2026-12-05", "yes"])
}

fn row_of(contact: Option<&Contact>) -> RowFacts<'_> {
    RowFacts {
        source: Some(SourceKind::Group),
        contact,
        ..RowFacts::default()
    }
}

#[test]
fn row_obeys_its_contact() {
    let with = |cells| Some(contact(&[DEBTORS], cells));
    for (contact, expected) in [
        (Some(debtor(&[DEBTORS])), Send),
        (Some(debtor(&[OTHERS, DEBTORS])), Send),
        (with(["0", "2026-12-05", "yes"]), Skip(Reason::NotInFilter)),
        (with(["900", "2026-12-05", "no"]), Skip(Reason::NoConsent)),
        (Some(debtor(&[DEBTORS, BLOCKED])), Skip(Reason::Excluded)),
        (Some(debtor(&[BLOCKED])), Skip(Reason::Excluded)),
        (Some(debtor(&[OTHERS])), Suspect(Suspicion::LeftGroups)),
        (
            with(["900", "05/12/2026", "yes"]),
            Suspect(Suspicion::UnclearCell),
        ),
        (None, Suspect(Suspicion::Deleted)),
    ] {
        let verdict = rules(&reminder()).judge(row_of(contact.as_ref()));

        assert_eq!(verdict, expected, "{contact:?}");
    }
}

#[test]
fn values_count_only_for_somebody_who_gets_the_message() {
    let text = Arc::new(ChangedText {
        payload: Payload::Text("50 due".into()),
        has_token: false,
        cells: Vec::new(),
    });
    let has_paid = contact(&[DEBTORS], ["0", "2026-12-05", "yes"]);
    for (text, expected) in [
        (CurrentText::Changed(Arc::clone(&text)), SendChanged(text)),
        (CurrentText::Invalid, Suspect(Suspicion::InvalidValues)),
    ] {
        let judge = |contact: &Contact| {
            rules(&reminder()).judge(RowFacts {
                text: text.clone(),
                ..row_of(Some(contact))
            })
        };

        assert_eq!(judge(&debtor(&[DEBTORS])), expected);
        assert_eq!(judge(&has_paid), Skip(Reason::NotInFilter));
    }
}

#[test]
fn broken_cell_of_the_filter_is_no_payment() {
    let (broken, skip) = (Suspect(Suspicion::BrokenCell), Skip(Reason::NotInFilter));
    for (cells, text, expected) in [
        (["", "2026-12-05", "yes"], CurrentText::Invalid, &broken),
        (
            ["see invoice", "2026-12-05", "yes"],
            CurrentText::Same,
            &broken,
        ),
        (["", "2026-12-05", "yes"], CurrentText::Same, &skip),
        (["0", "", "yes"], CurrentText::Invalid, &skip),
    ] {
        let contact = contact(&[DEBTORS], cells);

        let verdict = rules(&reminder()).judge(RowFacts {
            text,
            ..row_of(Some(&contact))
        });

        assert_eq!(verdict, *expected, "{cells:?}");
    }
}

#[test]
fn row_of_a_list_obeys_only_exclusions() {
    let judge = |contact: Option<&Contact>, linked: &[Option<Contact>], history| {
        rules(&reminder()).judge(RowFacts {
            contact,
            linked,
            history,
            ..RowFacts::default()
        })
    };
    let (none, stranger) = (History::default(), contact(&[OTHERS], ["0", "", "no"]));
    let [excluded, overtaken] =
        [(true, false), (false, true)].map(|(is_excluded, is_overtaken)| History {
            is_excluded,
            is_overtaken,
            ..none
        });

    assert_eq!(judge(None, &[], none), Send);
    assert_eq!(judge(Some(&stranger), &[], none), Send);
    assert_eq!(
        judge(None, &[Some(debtor(&[BLOCKED]))], none),
        Skip(Reason::Excluded)
    );
    assert_eq!(judge(None, &[], excluded), Skip(Reason::Excluded));
    assert_eq!(judge(None, &[], overtaken), Skip(Reason::NewerMarketing));
}

#[test]
fn follow_up_obeys_the_current_outcome() {
    use EarlierOutcome::{Missing, Other, Wanted};
    let judge = |wanted, outcome| -> RowVerdict {
        let mut record = reminder();
        record.audience = Audience {
            batches: vec![EarlierRows::of(BatchId::new(1).unwrap(), wanted)],
            ..Audience::default()
        };
        rules(&record).judge(RowFacts {
            source: Some(SourceKind::Batch),
            history: History {
                outcome,
                ..History::default()
            },
            ..RowFacts::default()
        })
    };

    assert_eq!(judge(RowOutcome::NotRead, Wanted), Send);
    assert_eq!(
        judge(RowOutcome::NotRead, Other),
        Skip(Reason::OutcomeChanged)
    );
    assert_eq!(
        judge(RowOutcome::NotRead, Missing),
        Suspect(Suspicion::LostOutcome)
    );
    assert_eq!(judge(RowOutcome::Replied, Missing), Send);
}

#[test]
fn fixed_batch_sends_to_everybody() {
    let mut record = reminder();
    record.rules.audience_mode = AudienceMode::Fixed;

    for contact in [None, Some(contact(&[BLOCKED], ["0", "", "no"]))] {
        assert_eq!(RowRules::of(&record).judge(row_of(contact.as_ref())), Send);
    }
}
