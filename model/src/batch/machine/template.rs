//! Stores an edit of its template with a batch, which then pauses or does not start, until a user
//! accepts the new text.

use super::Rejection;
use crate::batch::auto_pause::PauseCause;
use crate::batch::check::CountedStart;
use crate::batch::review::RefusedStart;
use crate::batch::{BatchCommand, BatchRecord, BatchState, CommandEffect, Progress};
use crate::channel_templates::TemplateCategory::{Marketing, Utility};
use crate::channel_templates::{ChannelTemplate, TemplateVersion};
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// The templates that the instances of a batch have now, and the version that a user accepts.
#[derive(Clone, Debug)]
pub struct TemplateReview {
    pub current: Vec<ChannelTemplate>,
    pub accepted: Option<TemplateVersion>,
}

impl TemplateReview {
    pub(super) fn apply(
        &self,
        record: &mut BatchRecord,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, Rejection> {
        let (before, state) = (record.clone(), record.life.state);
        if record.text.channel_template.is_none() {
            return Ok(CommandEffect::Unchanged);
        }
        if state.is_ended() {
            return match self.accepted {
                Some(_) => Err(problem::batch_ended(state).into()),
                None => Ok(CommandEffect::Unchanged),
            };
        }
        // A translation without rows may change freely. It is compared once a row chooses it.
        let (used, mut relevant) = (before.text.used_templates(progress.languages), self.clone());
        relevant
            .current
            .retain(|now| used.iter().any(|own| own.language == now.language));
        for (own, review) in record.text.reviews_mut() {
            let current = relevant.current_in(&own.language);
            review.compare(own, &current);
        }
        if let Some(version) = self.accepted {
            relevant.accept(record, version, progress, now)?;
        }
        relevant.stop(record, now)?;
        if *record == before {
            return Ok(CommandEffect::Unchanged);
        }
        record.life.revision += 1;
        Ok(CommandEffect::Changed)
    }

    fn current_in(&self, language: &str) -> Vec<ChannelTemplate> {
        let all = self.current.iter();
        all.filter(|now| *now.language == *language)
            .cloned()
            .collect()
    }

    /// Takes the edited template, and does what the edit has prevented.
    fn accept(
        &self,
        record: &mut BatchRecord,
        version: TemplateVersion,
        progress: Progress,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        let id = record.id;
        let refused = record.refused_start();
        // The language that has this version, or else one that is edited.
        let meant = record
            .text
            .reviews_mut()
            .into_iter()
            .min_by_key(|(_, review)| {
                let edited = review.edited_version();
                (
                    edited != Some(version),
                    !review.versions.contains(&version),
                    edited.is_none(),
                )
            });
        let Some((own, review)) = meant else {
            return Ok(());
        };
        match review.edited.as_deref() {
            // The request may be a repetition.
            _ if review.versions.contains(&version) => return Ok(()),
            Some(edited) if edited.version() == version && edited.takes_values_of(own) => {}
            Some(edited) if edited.version() == version => {
                return Err(problem::template_variables_edited(id).into());
            }
            edited => {
                let present = edited.unwrap_or(own).version();
                return Err(problem::template_edited_again(present).into());
            }
        }
        let current = self.current_in(&own.language);
        review.accept(own, &current);
        if record.edited_template().is_some() {
            record.set_refused_start(refused);
            return Ok(());
        }
        let commands = record.life.commands;
        if let Some(RefusedStart { max_people }) = refused {
            record.check_confirmed()?;
            record.start_by_hand(commands, max_people, progress, now)?;
        } else if record.is_paused_by_edit() {
            record.check_confirmed()?;
            let life = &mut record.life;
            life.command_after(commands, BatchCommand::Resume, now)?;
        }
        Ok(())
    }

    /// Stops a batch whose template is edited. If its sender wants that, also pauses it once when the
    /// template has become marketing, which costs more.
    fn stop(&self, record: &mut BatchRecord, now: Timestamp) -> Result<(), Rejection> {
        let is_template_edited = record.edited_template().is_some();
        if let Some(CountedStart::Counting { max_people }) = record.life.counted_start
            && is_template_edited
        {
            record.refuse_start_for_edit(max_people, now);
        }
        let is_running = record.life.state == BatchState::Running;
        let Some(chosen) = record.text.channel_template.as_mut().filter(|_| is_running) else {
            return Ok(());
        };
        let is_price_raised = !is_template_edited
            && record.rules.auto_pause.on_restriction
            && chosen.template.category == Utility
            && self.current.iter().any(|now| now.category == Marketing);
        if is_price_raised {
            // So a resume accepts the price for good.
            chosen.template.category = Marketing;
        }
        if is_template_edited || is_price_raised {
            let cause = PauseCause {
                is_price_raised,
                is_template_edited,
                ..PauseCause::restriction(None)
            };
            record.pause_for(cause, now)?;
        }
        Ok(())
    }
}

impl BatchRecord {
    /// Returns the template as it is now, if the batch has yet to send it and it is not reviewed.
    pub fn edited_template(&self) -> Option<&ChannelTemplate> {
        self.template_edit().map(|(_, edited)| edited)
    }

    /// Returns the reviewed and the present template of the first language that is edited.
    pub fn template_edit(&self) -> Option<(&ChannelTemplate, &ChannelTemplate)> {
        let mut reviews = self.text.reviews();
        let edit = reviews.find_map(|(own, review)| Some((own, review.edited.as_deref()?)));
        edit.filter(|_| !self.life.state.is_ended())
    }

    /// Says what to do about an edited template.
    pub fn why_template_stops(&self) -> Option<Problem> {
        let (own, edited) = self.template_edit()?;
        Some(if edited.takes_values_of(own) {
            problem::template_edited_since(self.id, edited.version())
        } else {
            problem::template_variables_edited(self.id)
        })
    }

    pub fn is_paused_by_edit(&self) -> bool {
        self.pause_cause
            .is_some_and(|cause| cause.is_template_edited)
    }

    pub fn is_refused_by_edit(&self) -> bool {
        self.life.state == BatchState::Draft && self.refused_start().is_some()
    }

    fn refused_start(&self) -> Option<RefusedStart> {
        self.text
            .reviews()
            .find_map(|(_, review)| review.refused_start)
    }

    /// Remembers or forgets a start, which happens when the edit is accepted.
    pub(super) fn set_refused_start(&mut self, start: Option<RefusedStart>) {
        for (_, review) in self.text.reviews_mut() {
            review.refused_start = start.filter(|_| review.edited.is_some());
        }
    }

    pub(super) fn refuse_start_for_edit(
        &mut self,
        max_people: Option<u64>,
        now: Timestamp,
    ) -> CommandEffect {
        self.set_refused_start(Some(RefusedStart { max_people }));
        self.withdraw_start(now)
    }
}
