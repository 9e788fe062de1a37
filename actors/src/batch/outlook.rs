//! Asks the instances of a batch what its rows wait for, and estimates when it ends.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use zajil_model::batch::{
    BatchState, DailyLimit, RemainingPart, end_within_hours, estimate_duration,
};
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::lifecycle::Status;
use zajil_model::time::Timestamp;
use zajil_model::wait::{WaitDetail, WaitReason, WaitStatus};
use zajil_storage::{StatusCounts, Totals};

use super::port::{PartContent, PartOutlook};
use super::record::BatchRecord;
use super::zones::UnsettledZones;
use super::{BatchError, BatchPorts, PartWait, rate};

/// Assumed rest of the day of a cap whose instance has no actor, and so has not said.
const DAY: Duration = Duration::from_secs(86_400);

/// The outlooks of the instances that exist and have responded.
#[derive(Debug, Default)]
pub(super) struct Outlooks(pub(super) Vec<(Arc<Instance>, PartOutlook)>);

impl Outlooks {
    pub(super) async fn ask(ports: &BatchPorts, record: &BatchRecord) -> Result<Self, BatchError> {
        if record.life.state.is_ended() {
            return Ok(Self::default());
        }
        let template = record
            .text
            .channel_template
            .as_ref()
            .map(|sent| &sent.template);
        let content = &PartContent {
            template: template
                .map(|template| (template.name.to_string(), template.language.to_string())),
            purpose: record.text.purpose(),
        };
        let asked = record.senders.iter().map(|sender| async move {
            let found = ports.directory.instance_of(record.account, sender.instance);
            let Some(instance) = found.await? else {
                return Ok::<_, BatchError>(None);
            };
            let outlook = ports.instances.outlook(&instance, content.clone()).await;
            Ok(outlook.map(|outlook| (instance, outlook)))
        });
        Ok(Self(
            try_join_all(asked).await?.into_iter().flatten().collect(),
        ))
    }

    pub(super) fn waiting(
        &self,
        record: &BatchRecord,
        totals: &Totals,
        zones: &UnsettledZones,
    ) -> Vec<PartWait> {
        if record.life.state.is_ended() {
            return Vec::new();
        }
        let part = |(instance, counts): &(InstanceId, StatusCounts)| {
            let outlook = self.of(*instance).map(|(_, outlook)| outlook);
            let wait = wait_of(record, outlook, counts);
            let error = outlook.and_then(|outlook| outlook.error.clone());
            let closed = zones.parts.get(instance).and_then(|part| part.closed);
            let closed = closed
                .filter(|_| record.life.state == BatchState::Running)
                .map(|(rows, until)| PartWait {
                    instance: *instance,
                    rows,
                    wait: WaitStatus::new(WaitReason::SendingHours, Some(until)),
                    error: None,
                });
            let others = PartWait {
                instance: *instance,
                rows: rate::unsettled(counts) - closed.as_ref().map_or(0, |closed| closed.rows),
                error: error.filter(|_| wait.hold().is_some()),
                wait,
            };
            std::iter::once(others).chain(closed)
        };
        let parts = totals.by_instance.iter().flat_map(part);
        parts.filter(|part| part.rows > 0).collect()
    }

    pub(super) fn eta(
        &self,
        record: &BatchRecord,
        totals: &Totals,
        zones: &UnsettledZones,
        from: Timestamp,
    ) -> Option<Timestamp> {
        if !matches!(record.life.state, BatchState::Draft | BatchState::Running) {
            return None;
        }
        let mut end = Some(from);
        for (instance, counts) in &totals.by_instance {
            let rows = rate::unsettled(counts);
            if rows == 0 {
                continue;
            }
            let (instance, outlook) = self.of(*instance)?;
            if instance.paused || !outlook.wait.as_ref().is_none_or(WaitStatus::has_known_end) {
                return None;
            }
            if counts[Status::Processing as usize] > outlook.on_their_way {
                end = end.max(outlook.reports_until);
            }
            let mut part = remaining(instance, outlook, rows, from);
            part.rate = record
                .part_rate(instance.id)
                .map_or(part.rate, |own| own.per_second().min(part.rate));
            let mut part_end = from + estimate_duration(&[part])?;
            if let Some(zones) = zones.parts.get(&instance.id) {
                // The daily limits let the last row go at `part_end`, but its zone must be open too.
                let opens = zones
                    .rows
                    .iter()
                    .map(|(hours, _)| hours.span(part_end).opens_at());
                part_end = opens
                    .min()
                    .flatten()
                    .unwrap_or(part_end)
                    .max(end_within_hours(&zones.rows, part.rate, from));
            }
            end = end.max(Some(part_end));
        }
        end
    }

    fn of(&self, id: InstanceId) -> Option<&(Arc<Instance>, PartOutlook)> {
        self.0.iter().find(|(instance, _)| instance.id == id)
    }
}

/// What an instance says comes first, because the rows would wait for it after a start or a resume.
fn wait_of(
    record: &BatchRecord,
    outlook: Option<&PartOutlook>,
    counts: &StatusCounts,
) -> WaitStatus {
    let Some(outlook) = outlook else {
        return WaitStatus::new(WaitReason::Offline, None);
    };
    let are_all_submitted = rate::unsettled(counts) == counts[Status::Processing as usize];
    let awaited = outlook.reports_until.filter(|_| are_all_submitted);
    let stated = awaited
        .map(WaitStatus::answer_lost)
        .or(outlook.wait.clone());
    stated.unwrap_or(match (record.life.state, record.start_at) {
        (BatchState::Running, _) if record.rules.rate.is_some() => {
            WaitStatus::new(WaitReason::Pace, None).with(WaitDetail::BatchRate)
        }
        (BatchState::Running, _) => WaitStatus::new(WaitReason::Pace, None),
        (BatchState::Draft, Some(at)) => WaitStatus::new(WaitReason::Schedule, Some(at)),
        _ => WaitStatus::new(WaitReason::Paused, None),
    })
}

fn remaining(
    instance: &Instance,
    outlook: &PartOutlook,
    rows: u64,
    from: Timestamp,
) -> RemainingPart {
    let by_others = |used: u64| used.saturating_sub(outlook.on_their_way);
    let cap = instance.pace.daily_cap.map(|limit| {
        let usage = outlook.cap.filter(|usage| usage.ends > from);
        let ends_in = usage.map_or(DAY, |usage| usage.ends.since(from));
        DailyLimit {
            limit,
            used: usage.map_or(0, |usage| by_others(usage.used)),
            frees_in: (ends_in, ends_in),
        }
    });
    let people = outlook.people.map(|usage| DailyLimit {
        limit: usage.limit_beside(instance.pace.singles_percent).into(),
        used: by_others(usage.used.into()),
        frees_in: (usage.frees.0.since(from), usage.frees.1.since(from)),
    });
    RemainingPart {
        rows,
        rate: outlook.rate,
        cap,
        people,
    }
}
