//! Asks the instances of a batch what its rows wait for.

use std::sync::Arc;

use zajil_actors_records::batch_parts::{PartContent, PartOutlook};
use zajil_model::batch::cohort::LanguageIndex;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::instance::verdict::{MessageFacts, NumberFacts, Position, explain};
use zajil_model::instance::wait::WaitStatus;
use zajil_model::message::lifecycle::Status;
use zajil_storage::{CohortBacklog, StatusCounts, Totals};
use zajil_tasks::join_all;

use super::zones::UnsettledZones;
use crate::rows::counts::unsettled;
use crate::types::{BatchError, BatchPorts, PartWait};

/// The outlooks of the instances that exist and have responded.
#[derive(Debug, Default)]
pub(crate) struct Outlooks(pub(crate) Vec<(Arc<Instance>, PartOutlook)>);

impl Outlooks {
    pub(crate) async fn ask(ports: &BatchPorts, record: &BatchRecord) -> Result<Self, BatchError> {
        if record.life().state.is_ended() {
            return Ok(Self::default());
        }
        Ok(Self::ask_of(ports, record, read_senders(record, ports).await?).await)
    }

    pub(crate) async fn ask_of(
        ports: &BatchPorts,
        record: &BatchRecord,
        senders: Vec<Arc<Instance>>,
    ) -> Self {
        let template = record
            .text
            .channel_template
            .as_ref()
            .map(|sent| &sent.template);
        let content = &PartContent {
            template: template
                .map(|template| (template.name.to_string(), template.language.to_string())),
            purpose: record.text.purpose(),
            batch: Some(record.id),
            languages: match record.text.language_column() {
                Some(_) => record
                    .text
                    .templates()
                    .map(|one| one.language.clone())
                    .collect(),
                None => Vec::new(),
            },
        };
        let asked = senders.into_iter().map(|instance| async move {
            let outlook = ports.instances.outlook(&instance, content.clone()).await?;
            Some((instance, outlook))
        });
        Self(join_all(asked).await.into_iter().flatten().collect())
    }

    pub(crate) fn waiting(
        &self,
        record: &BatchRecord,
        totals: &Totals,
        zones: &UnsettledZones,
    ) -> Vec<PartWait> {
        if record.life().state.is_ended() {
            return Vec::new();
        }
        let part = |(instance, counts): &(InstanceId, StatusCounts)| {
            let outlook = self.of(*instance).map(|(_, outlook)| outlook);
            let wait = wait_of(record, outlook, counts)?;
            let error = outlook.and_then(|outlook| outlook.error.clone());
            let closed = zones.parts.get(instance).and_then(|part| part.closed);
            let closed = closed
                .filter(|_| record.life().state == BatchState::Running)
                .and_then(|(rows, until)| {
                    let wait = wait_at(record, Position::OutsideHours(until))?;
                    Some(PartWait::new(*instance, rows, wait))
                });
            let mut apart = Vec::from_iter(closed);
            let closed_zones = zones.parts.get(instance).filter(|_| !apart.is_empty());
            let is_open = |rows: &&CohortBacklog| {
                closed_zones.is_none_or(|part| !part.closed_zones.contains(&rows.cohort.zone()))
            };
            for (language, held) in outlook.iter().flat_map(|outlook| &outlook.held_languages) {
                let own =
                    wait_of(record, Some(held), counts).filter(|own| own.hold() != wait.hold());
                let open = backlogs(totals, *instance, *language).filter(is_open);
                let rows = open.map(|cohort| cohort.unsettled).sum();
                apart.extend(own.map(|own| {
                    PartWait {
                        language: record
                            .text
                            .template_in(*language)
                            .map(|one| one.language.clone()),
                        error: held.error.clone(),
                        ..PartWait::new(*instance, rows, own)
                    }
                }));
            }
            // A linked phone's limit for a minute is the same hold, with another end.
            let until = wait
                .hold()
                .filter(|hold| hold.is_own_limit())
                .map(|hold| hold.until);
            let people = outlook.and_then(|outlook| outlook.people);
            let others = PartWait {
                daily_limit: people
                    .filter(|usage| until == Some(usage.frees.0))
                    .map(|usage| usage.limit),
                instance: *instance,
                rows: unsettled(counts) - apart.iter().map(|part| part.rows).sum::<u64>(),
                language: None,
                faults: outlook
                    .map(|outlook| outlook.faults.clone())
                    .unwrap_or_default(),
                pause_cause: self
                    .of(*instance)
                    .and_then(|(sender, _)| sender.link.pause_cause),
                error: error.filter(|_| wait.hold().is_some()),
                wait,
            };
            Some(std::iter::once(others).chain(apart))
        };
        let parts = totals.by_instance.iter().filter_map(part).flatten();
        parts.filter(|part| part.rows > 0).collect()
    }

    pub(crate) fn of(&self, id: InstanceId) -> Option<&(Arc<Instance>, PartOutlook)> {
        self.0.iter().find(|(instance, _)| instance.id == id)
    }
}

impl PartWait {
    const fn new(instance: InstanceId, rows: u64, wait: WaitStatus) -> Self {
        Self {
            instance,
            language: None,
            rows,
            wait,
            daily_limit: None,
            pause_cause: None,
            error: None,
            faults: Vec::new(),
        }
    }
}

/// Returns the outlook of a part, and those of its held languages that have unsettled rows.
pub(crate) fn with_held_languages<'a>(
    outlook: &'a PartOutlook,
    instance: InstanceId,
    totals: &'a Totals,
) -> impl Iterator<Item = &'a PartOutlook> {
    let held = outlook.held_languages.iter();
    let held =
        held.filter(move |(language, _)| backlogs(totals, instance, *language).next().is_some());
    std::iter::once(outlook).chain(held.map(|(_, outlook)| outlook))
}

fn backlogs(
    totals: &Totals,
    instance: InstanceId,
    language: LanguageIndex,
) -> impl Iterator<Item = &CohortBacklog> {
    let all = totals.cohorts.iter();
    all.filter(move |rows| rows.instance == instance && rows.cohort.language() == Some(language))
}

/// A pause or a schedule of the batch comes first, as in the verdict on each of its messages. A draft
/// shows what its rows would wait for after the start.
fn wait_of(
    record: &BatchRecord,
    outlook: Option<&PartOutlook>,
    counts: &StatusCounts,
) -> Option<WaitStatus> {
    let Some(outlook) = outlook else {
        let unreachable = NumberFacts {
            is_moving: true,
            ..NumberFacts::default()
        };
        return explain(&unreachable, &MessageFacts::default());
    };
    let are_all_submitted = unsettled(counts) == counts[Status::Processing as usize];
    if let Some(until) = outlook.reports_until.filter(|_| are_all_submitted) {
        return wait_at(record, Position::AwaitsReport(until));
    }
    if record.awaits_check() {
        return wait_at(record, Position::AwaitsCheck);
    }
    let position = match (record.life().state, record.start_at()) {
        (BatchState::Running, _) => Position::Queued,
        (BatchState::Draft, Some(at)) => Position::NotDue(Some(at)),
        _ => Position::BatchPaused,
    };
    let is_own =
        record.life().state == BatchState::Paused || matches!(position, Position::NotDue(_));
    let of_instance = outlook.wait.clone().filter(|_| !is_own);
    of_instance.or_else(|| wait_at(record, position))
}

/// Returns the verdict on rows that nothing but their own batch keeps back.
fn wait_at(record: &BatchRecord, position: Position) -> Option<WaitStatus> {
    let rows = MessageFacts {
        position,
        has_batch_rate: record.rules.rate.is_some(),
        ..MessageFacts::default()
    };
    explain(&NumberFacts::default(), &rows)
}

/// Reads the instances that still exist with one request, in the order of the senders.
pub(crate) async fn read_senders(
    record: &BatchRecord,
    ports: &BatchPorts,
) -> Result<Vec<Arc<Instance>>, BatchError> {
    let ids = record.instances();
    Ok(ports.directory.instances_at(record.account, &ids).await?)
}
