//! Enums of the OpenAPI documents, such as the statuses of a message.
//!
//! Each enum is a list of words. The `format` of a string field names the enum with the possible
//! values of the field.
//!
//! Where possible, the values come from the lists with which the code reads requests or writes
//! responses.

use std::collections::BTreeSet;

use zajil_actors::directory::{Permission, Role};
use zajil_model::batch::BatchState;
use zajil_model::batch::auto_pause::PauseRule;
use zajil_model::batch::hours::DAYS;
use zajil_model::channel_template::{TemplateCategory, TemplateStatus};
use zajil_model::channel_warning::WarningKind;
use zajil_model::hold::HoldScope;
use zajil_model::instance::CloseReason;
use zajil_model::lifecycle::Status;
use zajil_model::message::{Lane, MediaKind};
use zajil_model::pairing::PairingFailure;
use zajil_model::refusal::Reason;
use zajil_model::results::PriceCategory;
use zajil_model::wait::WaitReason;
use zajil_model::webhook::{EventKind, StatusEvents};

use crate::error::ERROR_CODES;
use crate::integration::batches::new_batch::DUPLICATES;
use crate::integration::bulk::ON_INVALID;
use crate::integration::changes::TYPES;
use crate::integration::instances::pacing::UNITS;
use crate::integration::linked_phones::typing::TYPING_STATES;
use crate::integration::people::DIRECTIONS;
use crate::integration::send_common::{ON_AMBIGUOUS, PRIORITIES, PURPOSES};
use crate::integration::suppressions::SCOPES;
use crate::integration::upload::HIDDEN_ROWS;

type Words = Vec<&'static str>;

/// Returns the lists with their names.
pub(super) fn lists() -> Vec<(&'static str, Words)> {
    vec![
        ("BatchState", BatchState::ALL.map(BatchState::label).into()),
        (
            "ChangeReason",
            joined([
                CloseReason::ALL.map(CloseReason::label).into(),
                Reason::ALL.map(Reason::label).into(),
            ]),
        ),
        (
            "ChangeScope",
            joined([
                words_of(SCOPES),
                HoldScope::ALL.map(HoldScope::label).into(),
            ]),
        ),
        (
            "ChangeStatus",
            joined([
                Status::ALL.map(Status::label).into(),
                BatchState::ALL.map(BatchState::label).into(),
                vec!["connected", "disconnected", "restricted"],
            ]),
        ),
        ("ChangeType", words_of(&TYPES)),
        (
            "CloseReason",
            CloseReason::ALL.map(CloseReason::label).into(),
        ),
        ("ConnectionStatus", vec!["open", "connecting", "close"]),
        (
            "DeliveryResult",
            vec!["delivered", "failed", "given_up", "gone"],
        ),
        ("DisabledReason", vec!["requested", "gone", "failing"]),
        ("Duplicates", words_of(DUPLICATES)),
        ("ErrorCode", ERROR_CODES.into()),
        ("EventType", EventKind::ALL.map(EventKind::label).into()),
        ("FailureReason", Reason::ALL.map(Reason::label).into()),
        ("FileStatus", vec!["available", "pending", "gone"]),
        ("HiddenRows", words_of(HIDDEN_ROWS)),
        ("HoldScope", HoldScope::ALL.map(HoldScope::label).into()),
        (
            "ListFormat",
            vec!["csv", "ndjson", "json", "xlsx", "xls", "ods"],
        ),
        ("MediaKind", MediaKind::ALL.map(MediaKind::label).into()),
        ("MessagePriority", Lane::ALL.map(Lane::label).into()),
        (
            "MessageType",
            joined([
                vec![
                    "text",
                    "poll",
                    "list",
                    "reaction",
                    "template",
                    "buttons",
                    "link_button",
                    "location",
                    "contacts",
                    "edit",
                    "delete",
                ],
                MediaKind::ALL.map(MediaKind::label).into(),
            ]),
        ),
        ("OnAmbiguous", words_of(ON_AMBIGUOUS)),
        ("OnInvalid", words_of(ON_INVALID)),
        ("OptOutScope", words_of(SCOPES)),
        (
            "OptOutSource",
            vec!["api", "dashboard", "operator", "reply", "channel"],
        ),
        ("Direction", DIRECTIONS.into()),
        (
            "PairingFailure",
            PairingFailure::ALL.map(PairingFailure::label).into(),
        ),
        (
            "PairingStatus",
            vec!["starting", "waiting", "paired", "expired", "failed"],
        ),
        ("PausedBy", vec!["client", "rule"]),
        ("PauseRule", PauseRule::ALL.map(PauseRule::label).into()),
        ("Permission", Permission::ALL.map(Permission::label).into()),
        (
            "PriceCategory",
            PriceCategory::ALL.map(PriceCategory::label).into(),
        ),
        ("Priority", words_of(PRIORITIES)),
        ("Purpose", words_of(PURPOSES)),
        ("RateUnit", words_of(UNITS)),
        ("Role", Role::ALL.map(Role::label).into()),
        ("Status", Status::ALL.map(Status::label).into()),
        (
            "StatusEvents",
            StatusEvents::ALL.map(StatusEvents::label).into(),
        ),
        (
            "TemplateCategory",
            TemplateCategory::ALL.map(TemplateCategory::label).into(),
        ),
        (
            "TemplateStatus",
            TemplateStatus::ALL.map(TemplateStatus::label).into(),
        ),
        ("TypingState", words_of(TYPING_STATES)),
        (
            "WarningKind",
            WarningKind::ALL.map(WarningKind::label).into(),
        ),
        ("WaitReason", WaitReason::ALL.map(WaitReason::label).into()),
        ("Weekday", DAYS.into()),
    ]
}

/// Returns each word of several lists once, for a field whose list depends on another field.
fn joined<const N: usize>(lists: [Words; N]) -> Words {
    let words: BTreeSet<&str> = lists.into_iter().flatten().collect();
    words.into_iter().collect()
}

/// Returns the words of a list of pairs. Each pair has a word and the value that it stands for.
fn words_of<T>(words: &[(&'static str, T)]) -> Words {
    words.iter().map(|(word, _)| *word).collect()
}
