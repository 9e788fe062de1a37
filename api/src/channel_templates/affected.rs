//! The unfinished batches that a change of their template stops.

use std::sync::Arc;

use zajil_actors::batch::BatchRecord;
use zajil_actors::channel_management::{ChannelError, ExampleFile};
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::channel_template::{ChannelTemplate, TemplateCommand};
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem};
use zajil_tasks::join_all;

use crate::auth::Caller;
use crate::error::Answer;
use crate::instances::lookup::instances_of;

/// More than a reader takes in. The others are counted.
const MAX_NAMED_BATCHES: usize = 20;

#[derive(Default)]
pub(super) struct AffectedBatches {
    batches: Vec<BatchRecord>,
    /// The other instances of the business account that send these batches.
    other_senders: Vec<Arc<Instance>>,
}

impl AffectedBatches {
    pub(super) async fn find(
        caller: &Caller,
        instance: &Instance,
        command: &TemplateCommand,
    ) -> Answer<Self> {
        let (TemplateCommand::Edit(template, _) | TemplateCommand::Delete(template)) = command
        else {
            return Ok(Self::default());
        };
        if !command.affects_batches() {
            return Ok(Self::default());
        }
        let business = |one: &Instance| Some(caller.channels().route_of(one)?.account);
        let (own, mut others) = (business(instance), Vec::new());
        if own.is_some() {
            let all = instances_of(caller).await?;
            let shares = |other: &&Arc<Instance>| other.id != instance.id && business(other) == own;
            others.extend(all.iter().filter(shares).cloned());
        }
        let sharing = Vec::from_iter(others.iter().map(|other| other.id).chain([instance.id]));
        let batches = caller
            .batches()
            .using_templates(caller.account, &sharing, &[template])
            .await?;
        others.retain(|other| {
            let mut senders = batches.iter().flat_map(|record| record.senders.iter());
            senders.any(|sender| sender.instance == other.id)
        });
        Ok(Self {
            batches,
            other_senders: others,
        })
    }

    pub(super) fn warning(&self, command: &TemplateCommand) -> Option<Problem> {
        let named = self.batches.iter().take(MAX_NAMED_BATCHES);
        let mut names = Vec::from_iter(named.map(|one| format!("{} ({})", one.name, one.id)));
        let unnamed = self.batches.len() - names.len();
        names.extend((unnamed > 0).then(|| format!("+{unnamed}")));
        match command {
            _ if names.is_empty() => None,
            TemplateCommand::Delete(_) => Some(problem::deletion_affects_batches(names.join(", "))),
            _ => Some(problem::edit_affects_batches(names.join(", "))),
        }
    }

    /// Makes the change. Running batches pause before an edit, and resume if it has not happened.
    pub(super) async fn change(
        &self,
        caller: &Caller,
        instance: &Arc<Instance>,
        command: TemplateCommand,
        files: Vec<ExampleFile>,
    ) -> Result<Option<ChannelTemplate>, ChannelError> {
        let (batches, templates) = (caller.batches(), caller.channel_templates());
        let (name, mut paused) = (command.name_and_language().0.to_owned(), Vec::new());
        if let Some(expected) = command.result() {
            let is_running = |record: &&BatchRecord| record.life.state == BatchState::Running;
            for record in self.batches.iter().filter(is_running) {
                match batches.pause_for_edit(record, &expected).await {
                    Ok(update) if update.view.record.is_paused_by_edit() => paused.push(record.id),
                    Ok(_) => {}
                    // The batch still stops as soon as the edit is read.
                    Err(error) => {
                        tracing::warn!(batch = %record.id, %error, "cannot pause a batch")
                    }
                }
            }
        }
        let changed = templates.change(instance, command, files).await;
        if changed.is_ok() {
            // After a failed read, the batch reads for itself before it starts or resumes.
            let others = self.other_senders.iter();
            join_all(others.map(|other| templates.current(other, &name))).await;
            return changed;
        }
        for batch in paused {
            // A resume reads the template, and is refused if the channel has made the edit after all.
            let resumed = batches.command(caller.account, batch, BatchCommand::Resume);
            if let Err(error) = resumed.await {
                tracing::warn!(%batch, %error, "cannot resume a batch after a failed edit");
            }
        }
        changed
    }
}
