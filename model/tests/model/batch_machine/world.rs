//! A campaign and its edits, with the tasks that their actors run.

use std::time::Duration;

use zajil_model::batch::audience::{Audience, Inherited};
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::check::{CheckPause, Checked, CountedStart, TooManyPeople};
use zajil_model::batch::machine::{
    Command, CopyMark, Definition, Edited, Event, KeptPeople, OrderStep, PlannedBatch, Recipients,
    Rejection, ReplaceStep, RestoreStep, RetryStep, Revision, TemplateReview, Work,
};
use zajil_model::batch::order::Order;
use zajil_model::batch::review::ReviewedVersions;
use zajil_model::batch::{
    BatchCommand, BatchRecord, BatchRules, BatchText, ChosenTemplate, DeletedGroups, Duplicates,
    Phase, Progress,
};
use zajil_model::channel_templates::{ChannelTemplate, TemplateCategory, TemplateDraft};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::OnAmbiguous;
use zajil_model::problem;
use zajil_model::restore::RestoreHold;
use zajil_model::time::Timestamp;

use super::steps::{Settings, Setup, Step};

const GROUP: i64 = 7;

/// Rows that an upload or a copy adds.
const ROWS: u64 = 10;

#[derive(Clone, Debug)]
pub(super) struct Campaign {
    pub record: BatchRecord,
    progress: Progress,
    /// Whether a cancel of the campaign was confirmed.
    pub was_cancelled: bool,
    /// Whether its instances were ever allowed to send.
    pub has_sent: bool,
    /// The campaign that was edited into this one.
    pub edit_of: Option<usize>,
}

#[derive(Clone, Debug)]
pub(super) struct World {
    pub campaigns: Vec<Campaign>,
    pub now: Timestamp,
    /// How often the template was edited.
    edits: u32,
}

impl Campaign {
    pub(super) fn may_send(&self) -> bool {
        self.record.phase() == Phase::Sending
    }
}

impl World {
    pub(super) fn new(setup: Setup) -> Self {
        let mut world = Self {
            campaigns: Vec::new(),
            now: Timestamp::from_seconds(1_800_000_000),
            edits: 0,
        };
        let mut record = world.draft(setup.settings, setup.has_template);
        if setup.is_whole {
            let planned = PlannedBatch::new(
                record,
                Recipients::Audience(group()),
                None,
                setup.starts_now,
            );
            record = planned.unwrap().into_record();
        }
        world.add(record, None);
        world
    }

    /// Most steps are refused in most states, and then change nothing.
    pub(super) fn take(&mut self, at: usize, step: Step) -> Result<(), Rejection> {
        let record = self.campaigns[at].record.clone();
        let after = record.life().commands;
        let command = |kind, after, max_people| {
            Event::Command(Command {
                kind,
                after,
                max_people,
            })
        };
        let event = match step {
            Step::Command(kind, late) => command(kind, after.saturating_sub(late), None),
            Step::StartWithLimit(max) => command(BatchCommand::Start, after, Some(max)),
            Step::Change(settings) => {
                let mut new = record.settings();
                (new.start_at, new.rules) = (self.later(settings.start_in), self.rules(settings));
                Event::Change(Box::new(new), after)
            }
            Step::Upload => return self.add_rows(at),
            Step::AddAudience => {
                Event::Order(OrderStep::Place(Box::new(Order::addition(group())), after))
            }
            Step::Copy => return self.copy(at, true),
            Step::CopyUntilCrash => return self.copy(at, false),
            Step::FailCopy => return self.fail_copy(at),
            Step::MarkCopy if record.has_order() => return Ok(()),
            Step::MarkCopy => mark(&record),
            Step::Check(pause) => return self.check(at, pause),
            Step::EndWait => Event::EndWait(record.life().checked_at.unwrap_or(self.now)),
            Step::Tick { is_settled } => return self.tick(at, is_settled),
            Step::PauseByRule => Event::Pause(PauseCause::restriction(None)),
            Step::EditTemplate => {
                self.edits += 1;
                Event::TemplateRead(self.review(false))
            }
            Step::AcceptTemplate => Event::ReviewTemplate(self.review(true)),
            Step::DeleteGroup => Event::ReleaseGroup(GROUP),
            Step::Edit { is_whole, goes_on } => return self.edit(at, is_whole, goes_on),
            Step::Restore { is_import } => {
                self.restore(is_import);
                return Ok(());
            }
            Step::Release { resend } => Event::Restore(RestoreStep::Release { resend }),
            Step::Confirm => Event::Restore(RestoreStep::Confirm),
            Step::Wait { minutes } => {
                self.now = self.now + Duration::from_mins(minutes);
                return Ok(());
            }
        };
        self.send(at, &event)
    }

    fn send(&mut self, at: usize, event: &Event) -> Result<(), Rejection> {
        let campaign = &mut self.campaigns[at];
        if let Some(effects) = campaign.record.on(event, campaign.progress, self.now)? {
            campaign.record = effects.record;
        }
        campaign.has_sent |= campaign.may_send();
        campaign.was_cancelled |=
            matches!(event, Event::Command(command) if command.kind == BatchCommand::Cancel);
        Ok(())
    }

    fn add_rows(&mut self, at: usize) -> Result<(), Rejection> {
        let Campaign {
            record, progress, ..
        } = &mut self.campaigns[at];
        record.check_confirmed()?;
        if record.life().takes_rows() {
            progress.rows_received += ROWS;
            progress.accepted += ROWS;
        }
        Ok(())
    }

    fn copy(&mut self, at: usize, finishes: bool) -> Result<(), Rejection> {
        let record = self.campaigns[at].record.clone();
        record.check_confirmed()?;
        let Some(order) = record.open_order() else {
            let place =
                OrderStep::Place(Box::new(Order::addition(group())), record.life().commands);
            return self.send(at, &Event::Order(OrderStep::Adopt(Box::new(place))));
        };
        let mut attempt = || {
            if record.copying().is_none() {
                self.send(at, &mark(&record))?;
            }
            self.add_rows(at)?;
            if let Some(old) = order.replaces {
                let step = ReplaceStep::GiveWay {
                    to: record.id,
                    commands: old.commands,
                    rows_received: old.rows_received,
                };
                self.send(self.campaigns[at].edit_of.unwrap(), &Event::Replace(step))?;
            }
            if !finishes {
                return Ok(());
            }
            let finish = OrderStep::Finish {
                checked_at: order.replaces.is_none().then_some(self.now),
                may_start: !order.is_addition(),
            };
            self.send(at, &Event::Order(finish))
        };
        attempt().or_else(|_: Rejection| self.fail_copy(at))
    }

    fn fail_copy(&mut self, at: usize) -> Result<(), Rejection> {
        let Some(order) = self.campaigns[at].record.open_order() else {
            return Ok(());
        };
        let (why, cancels) = (problem::list_gone(), !order.is_addition());
        self.send(at, &Event::Order(OrderStep::Fail { why, cancels }))
    }

    fn check(&mut self, at: usize, pause: Option<CheckPause>) -> Result<(), Rejection> {
        let Campaign {
            record, progress, ..
        } = &self.campaigns[at];
        if !record.awaits_check() {
            return Ok(());
        }
        let mut refusal = None;
        if let Some(CountedStart::Counting { max_people }) = record.life().counted_start {
            record.check_complete()?;
            refusal = TooManyPeople::of(progress.accepted, max_people);
        }
        let checked = Checked {
            revision: record.life().revision,
            began_at: self.now,
            refusal,
            pause,
        };
        self.send(at, &Event::Checked(checked))
    }

    fn tick(&mut self, at: usize, is_settled: bool) -> Result<(), Rejection> {
        let record = &self.campaigns[at].record;
        let event = match (record.work(self.now), record.retry_planned_at()) {
            (Work::TimeOut, _) => Event::TimedOut,
            (Work::Start, _) => Event::StartTime,
            (Work::CountRows, _) if is_settled => Event::Settled,
            (Work::Retry, Some(planned_at)) if planned_at <= self.now => {
                Event::AutoRetry(Box::new(RetryStep {
                    planned_at,
                    next: None,
                }))
            }
            _ => return Ok(()),
        };
        self.send(at, &event)
    }

    fn edit(&mut self, at: usize, is_whole: bool, goes_on: bool) -> Result<(), Rejection> {
        let Campaign {
            record: old,
            progress,
            ..
        } = &self.campaigns[at];
        old.check_replaceable()?;
        let planned = if is_whole {
            let settings = Settings {
                start_in: old.start_at().map(|_| 60),
                end_in: None,
                max_people: None,
                mode: old.rules.audience_mode,
                retries: false,
            };
            let (new, edited) = (self.draft(settings, true), Edited::Draft(old, *progress));
            PlannedBatch::new(new, Recipients::Audience(group()), Some(edited), goes_on)?
        } else {
            let revision = Revision {
                text: old.text.clone(),
                audience: group(),
                exclude: Audience::default(),
                deleted_groups: DeletedGroups::default(),
                people: KeptPeople::OfLists,
            };
            PlannedBatch::revised(old, *progress, self.next_id(), revision)
        };
        self.add(planned.into_record(), Some(at));
        Ok(())
    }

    fn restore(&mut self, is_import: bool) {
        let hold = RestoreHold {
            restored_at: self.now,
            backup_at: Some(self.now),
            is_import,
            is_carried_over: false,
        };
        for campaign in &mut self.campaigns {
            campaign.record = campaign.record.clone().unconfirmed(hold);
        }
    }

    fn add(&mut self, record: BatchRecord, edit_of: Option<usize>) {
        self.campaigns.push(Campaign {
            record,
            progress: Progress::default(),
            was_cancelled: false,
            has_sent: false,
            edit_of,
        });
    }

    fn next_id(&self) -> BatchId {
        BatchId::new(self.campaigns.len() as u64 + 1).unwrap()
    }

    fn draft(&self, settings: Settings, has_template: bool) -> BatchRecord {
        let chosen = ChosenTemplate {
            template: self.template(),
            parameters: Vec::new(),
            components: None,
            replaces_line_breaks: false,
            review: ReviewedVersions::of([&self.template()]),
            languages: None,
        };
        let definition = Definition {
            id: self.next_id(),
            account: AccountId::new(1).unwrap(),
            name: "Reminder".to_owned(),
            senders: Vec::new(),
            text: BatchText {
                channel_template: has_template.then(|| Box::new(chosen)),
                ..BatchText::default()
            },
            ttl_seconds: 86_400,
            start_at: self.later(settings.start_in),
            deadline: None,
            duplicates: Duplicates::Skip,
            on_ambiguous: OnAmbiguous::default(),
            country: None,
            recipient_column: None,
            rules: self.rules(settings),
            exclude: Audience::default(),
        };
        BatchRecord::draft(definition, self.now)
    }

    fn rules(&self, settings: Settings) -> BatchRules {
        BatchRules {
            end_at: self.later(settings.end_in),
            max_people: settings.max_people,
            audience_mode: settings.mode,
            retry_declined: settings.retries,
            ..BatchRules::default()
        }
    }

    fn later(&self, minutes: Option<u64>) -> Option<Timestamp> {
        minutes.map(|minutes| self.now + Duration::from_mins(minutes))
    }

    fn template(&self) -> ChannelTemplate {
        let body = format!(r#"[{{"type": "BODY", "text": "Edit {}"}}]"#, self.edits);
        TemplateDraft::new("invoice", "en", TemplateCategory::Utility, &body).submitted()
    }

    fn review(&self, accepts: bool) -> TemplateReview {
        TemplateReview {
            accepted: accepts.then(|| self.template().version()),
            current: vec![self.template()],
        }
    }
}

fn group() -> Audience {
    Audience {
        groups: vec![GROUP],
        ..Audience::default()
    }
}

fn mark(record: &BatchRecord) -> Event {
    Event::MarkCopy(Box::new(CopyMark {
        audience: group(),
        former_audience: None,
        inherited: Inherited::default(),
        after: record.life().commands,
    }))
}
