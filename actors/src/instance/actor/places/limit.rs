//! Places in the daily limit of the instance's business.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::first_contacts::FirstContactUsage;
use zajil_model::instance::Instance;

use crate::daily_limit::Business;
use crate::daily_limit::change::{Change, CountPeople, Counted};
use crate::instance::actor::InstanceState;
use crate::instance::actor::daily_limit::{person, windows_of};
use crate::instance::context::InstanceContext;
use crate::marketing_cap::Ticket;
use crate::runtime::EngineError;

/// What the daily limit has to know about a message, besides its ticket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) is_row: bool,
    /// If so, the window of its recipient is not read again.
    pub(super) was_denied: bool,
}

/// Asks the owner of the count for an instance, outside of its actor.
pub(in crate::instance::actor) struct LimitClient {
    context: Arc<InstanceContext>,
    instance: Arc<Instance>,
    reply_window: Option<Duration>,
    stated: Option<u32>,
    saved: Option<u32>,
}

impl InstanceState {
    pub(in crate::instance::actor) fn limit_client(&self) -> LimitClient {
        LimitClient {
            context: Arc::clone(&self.me.context),
            instance: Arc::clone(&self.me.instance),
            reply_window: self.session.reply_window(),
            stated: self.daily_limit.stated(),
            saved: self.daily_limit.limit(),
        }
    }
}

impl LimitClient {
    /// Returns for each message whether it may leave. It needs no place within an open window.
    pub(super) async fn take(
        &self,
        tickets: &[Ticket],
        terms: &[Terms],
    ) -> Result<Counted, EngineError> {
        let mut are_open = vec![false; tickets.len()];
        if let Some(length) = self.reply_window {
            let unread: Vec<_> = (0..tickets.len())
                .filter(|at| !terms[*at].was_denied)
                .collect();
            let people: Vec<_> = unread
                .iter()
                .map(|at| tickets[*at].recipient.clone())
                .collect();
            let ends = windows_of(&self.context, &self.instance, &people, length).await?;
            for (at, end) in unread.into_iter().zip(ends) {
                are_open[at] = end > Some(tickets[at].use_by);
            }
        }
        let take = |at: usize| {
            let kept = if terms[at].is_row {
                self.instance.pace.singles_percent
            } else {
                0
            };
            let ticket = &tickets[at];
            Change::Take(
                person(&ticket.recipient),
                ticket.message,
                ticket.use_by,
                kept,
            )
        };
        let changes = (0..tickets.len())
            .filter(|at| !are_open[*at])
            .map(take)
            .collect();
        let Counted { made, usage } = self.send(changes).await?;
        let mut taken = made.into_iter();
        let made = are_open
            .into_iter()
            .map(|is_open| is_open || taken.next() == Some(true));
        Ok(Counted {
            made: made.collect(),
            usage,
        })
    }

    pub(super) async fn give_back(
        &self,
        tickets: &[Ticket],
    ) -> Result<Option<FirstContactUsage>, EngineError> {
        let changes = tickets
            .iter()
            .map(|ticket| {
                Change::GiveBack(person(&ticket.recipient), ticket.message, ticket.use_by)
            })
            .collect();
        Ok(self.send(changes).await?.usage)
    }

    pub(in crate::instance::actor) async fn send(
        &self,
        changes: Vec<Change>,
    ) -> Result<Counted, EngineError> {
        let business = Business::of(&self.context.directory, &self.instance);
        let request = CountPeople {
            business,
            stated: self.stated,
            saved: self.saved,
            changes,
        };
        self.context.daily_limits.send(request).await
    }
}
