//! Generates campaigns, and what may happen to them.

use proptest::prelude::*;
use proptest::sample::select;
use zajil_model::batch::BatchCommand;
use zajil_model::batch::audience::AudienceMode;
use zajil_model::batch::check::CheckPause;

#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    /// Whether the campaign copies its rows by itself. Otherwise, its client fills it.
    pub is_whole: bool,
    pub starts_now: bool,
    pub settings: Settings,
    pub has_template: bool,
}

/// Times are minutes from now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Settings {
    pub start_in: Option<u64>,
    pub end_in: Option<u64>,
    pub max_people: Option<u64>,
    pub mode: AudienceMode,
    pub retries: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// The number says how many other commands have overtaken this one.
    Command(BatchCommand, u64),
    StartWithLimit(u64),
    Change(Settings),
    Upload,
    AddAudience,
    /// The task of the order gets as far as it can.
    Copy,
    /// That task crashes after the old draft has given way.
    CopyUntilCrash,
    FailCopy,
    /// A copy of version 0.6, which has no order, begins.
    MarkCopy,
    Check(Option<CheckPause>),
    EndWait,
    Tick {
        is_settled: bool,
    },
    PauseByRule,
    EditTemplate,
    AcceptTemplate,
    DeleteGroup,
    /// The campaign gets a replacement: as a whole campaign, or as a revision.
    Edit {
        is_whole: bool,
        goes_on: bool,
    },
    Restore {
        is_import: bool,
    },
    Release {
        resend: bool,
    },
    Confirm,
    Wait {
        minutes: u64,
    },
}

pub(super) fn setup() -> impl Strategy<Value = Setup> {
    (any::<[bool; 3]>(), settings()).prop_map(|([is_whole, starts_now, has_template], settings)| {
        Setup {
            is_whole,
            starts_now,
            settings,
            has_template,
        }
    })
}

/// Each step has a number that chooses its campaign.
pub(super) fn steps() -> impl Strategy<Value = Vec<(usize, Step)>> {
    prop::collection::vec((0..6_usize, step()), 0..40)
}

fn settings() -> impl Strategy<Value = Settings> {
    let parts = (
        select(&[None, None, Some(0), Some(60)]),
        select(&[None, None, None, Some(90)]),
        select(&[None, None, Some(5), Some(500)]),
        select(AudienceMode::ALL.to_vec()),
        any::<bool>(),
    );
    parts.prop_map(|(start_in, end_in, max_people, mode, retries)| Settings {
        start_in,
        end_in,
        max_people,
        mode,
        retries,
    })
}

fn step() -> impl Strategy<Value = Step> {
    use BatchCommand::{Cancel, Pause, Resume, Seal, Start};
    let commands = select(&[
        Start, Start, Start, Pause, Pause, Resume, Resume, Seal, Seal, Cancel,
    ]);
    let pauses = [
        None,
        None,
        Some(CheckPause::Unclear(1)),
        Some(CheckPause::ValuesChanged(1)),
        Some(CheckPause::InvalidValues(1)),
    ];
    let rare = [
        Step::StartWithLimit(5),
        Step::Upload,
        Step::AddAudience,
        Step::CopyUntilCrash,
        Step::FailCopy,
        Step::MarkCopy,
        Step::EndWait,
        Step::PauseByRule,
        Step::EditTemplate,
        Step::AcceptTemplate,
        Step::DeleteGroup,
        Step::Confirm,
    ];
    let minutes = select(&[1, 3, 3, 60, 60, 60, 1_500, 60_000]);
    prop_oneof![
        7 => (commands, select(&[0, 0, 0, 1])).prop_map(|(kind, late)| Step::Command(kind, late)),
        9 => select(rare.to_vec()),
        4 => Just(Step::Copy),
        3 => select(pauses.to_vec()).prop_map(Step::Check),
        3 => prop::bool::weighted(0.3).prop_map(|is_settled| Step::Tick { is_settled }),
        3 => any::<[bool; 2]>().prop_map(|[is_whole, goes_on]| Step::Edit { is_whole, goes_on }),
        2 => settings().prop_map(Step::Change),
        2 => minutes.prop_map(|minutes| Step::Wait { minutes }),
        1 => any::<bool>().prop_map(|is_import| Step::Restore { is_import }),
        1 => any::<bool>().prop_map(|resend| Step::Release { resend }),
    ]
}
