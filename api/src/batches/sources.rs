//! Looks up the contacts and batches of an audience that a request takes or excludes.

use zajil_actors::batch::BatchRecord;
use zajil_contract::batches as contract;
use zajil_model::access::Permission;
use zajil_model::batch::audience::{Audience, EarlierRows, MAX_SOURCES, RowOutcome};
use zajil_model::message::Purpose;
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use super::find_numbered;
use super::results::ButtonLabels;
use crate::auth::{Caller, Identity};
use crate::edge::error::{Answer, ApiError};
use crate::messages::login_codes::require_copyable;

struct SourceLookup<'a> {
    caller: &'a Caller,
    path: &'static str,
    warnings: &'a mut Vec<Problem>,
}

/// `path` stands before the names of the fields in errors, such as `exclude.`.
#[boxed]
pub(super) async fn find_audience(
    caller: &Caller,
    body: contract::Audience,
    path: &'static str,
    warnings: &mut Vec<Problem>,
) -> Answer<Audience> {
    SourceLookup {
        caller,
        path,
        warnings,
    }
    .find(body)
    .await
}

impl SourceLookup<'_> {
    async fn find(mut self, body: contract::Audience) -> Answer<Audience> {
        let mut audience = Audience::default();
        if let Some(group) = body.group_id {
            self.check_group(group, "group_id").await?;
            audience.groups.push(group);
        }
        for (index, group) in body.group_ids.unwrap_or_default().0.into_iter().enumerate() {
            self.check_group(group, &format!("group_ids.{index}"))
                .await?;
            audience.groups.push(group);
        }
        if body.all_contacts == Some(true) {
            self.check_all_contacts(&audience.groups).await?;
            audience.all_contacts = true;
        }
        let batches = body.batches.0.unwrap_or_default();
        let named = Vec::from_iter(batches.iter().map(|rows| rows.batch_id.unsigned_abs()));
        for (index, rows) in batches.into_iter().enumerate() {
            audience
                .batches
                .push(self.find_rows(rows, index, &named).await?);
        }
        if audience.is_empty() {
            return Err(self.wrong(
                "group_id",
                problem::required_unless("`group_ids` and `batches`"),
            ));
        }
        if self.is_exclusion() {
            Box::pin(self.warn_of_other_purchases(&audience.batches)).await?;
        }
        Ok(audience)
    }

    /// A purchase counts for only one campaign, so an exclusion of one campaign's buyers misses
    /// those who have bought after a later one. Looks at as many campaigns as can be excluded.
    async fn warn_of_other_purchases(&mut self, excluded: &[EarlierRows]) -> Answer<()> {
        let mut named = Vec::new();
        for rows in excluded {
            named.extend((rows.outcome == RowOutcome::Converted).then_some(rows.batch));
        }
        let Some(first) = named.iter().min().copied() else {
            return Ok(());
        };
        let (batches, account) = (self.caller.batches(), self.caller.account);
        let (mut later, _) = batches.page(account, None, None, MAX_SOURCES).await?;
        later.retain(|batch| {
            batch.id > first
                && !named.contains(&batch.id)
                && batch.life().started_at.is_some()
                && batch.retry_of.is_none()
                && batch.text.purpose() == Purpose::Marketing
        });
        if !later.is_empty() {
            let ids = Vec::from_iter(later.iter().map(|batch| batch.id.to_string()));
            self.warnings
                .push(problem::later_purchases_not_excluded(ids.join(", ")));
        }
        Ok(())
    }

    /// A group that has a name may be empty. Any other empty one is probably a wrong id.
    async fn check_group(&mut self, id: i64, field: &str) -> Answer<()> {
        require_contacts(self.caller)?;
        let (contacts, account) = (self.caller.contacts(), self.caller.account);
        let mut members = contacts.group_members(account, id).await?;
        if members.next_page(1).await?.is_empty() {
            let named = contacts.groups(account).await?;
            if !named.iter().any(|group| group.id == id) {
                return Err(self.wrong(field, problem::group_without_contacts()));
            }
            self.warnings.push(problem::group_empty(id));
        }
        Ok(())
    }

    /// Groups beside all contacts are refused, because they look as if they narrowed the audience.
    async fn check_all_contacts(&self, groups: &[i64]) -> Answer<()> {
        let wrong = |error| Err(self.wrong("all_contacts", error));
        require_contacts(self.caller)?;
        if self.is_exclusion() {
            return wrong(problem::all_contacts_excluded());
        }
        if !groups.is_empty() {
            return wrong(problem::all_contacts_with_groups());
        }
        let (contacts, account) = (self.caller.contacts(), self.caller.account);
        let mut contacts = contacts.scan(account, None, None).await?;
        if contacts.next_page(1).await?.is_empty() {
            return wrong(problem::no_contacts());
        }
        Ok(())
    }

    async fn find_rows(
        &mut self,
        rows: contract::EarlierRows,
        index: usize,
        named: &[u64],
    ) -> Answer<EarlierRows> {
        let wrong = |field, error| self.wrong(&format!("batches.{index}.{field}"), error);
        let record = match find_numbered(self.caller, rows.batch_id).await {
            Err(error) if error.is_not_found() => {
                return Err(wrong("batch_id", problem::unknown_batch()));
            }
            found => found?,
        };
        record.check_not_replaced()?;
        if !self.is_exclusion() {
            require_copyable(self.caller, &record)?;
        }
        let is_last_tap = rows.outcome == RowOutcome::LastTapped;
        if rows.button.is_some() && rows.outcome != RowOutcome::Tapped && !is_last_tap {
            return Err(wrong("button", problem::button_needs_tapped()));
        }
        let labels = ButtonLabels::of(&record.text);
        let button = rows.button.map(|label| labels.find(&label.0));
        let button = button.transpose().map_err(|error| wrong("button", error))?;
        match record.why_unconfirmed() {
            // Taking these rows is a retry by another way.
            Some(why) if rows.outcome.is_unsent() => {
                return Err(why.into());
            }
            why => self.warnings.extend(why),
        }
        // Somebody who names a later attempt means only that one, and `again` asks for the people
        // of other attempts.
        let relatives = self.caller.batches().relatives(&record).await?;
        let means_campaign = rows.outcome.is_reaction()
            && relatives.ancestors.is_empty()
            && rows.again != Some(true);
        let found = EarlierRows {
            translated_buttons: button
                .iter()
                .flat_map(|label| labels.translations_of(label))
                .collect(),
            button,
            with_attempts: rows.with_attempts.unwrap_or(means_campaign),
            again: rows.again == Some(true),
            ..EarlierRows::of(record.id, rows.outcome)
        };
        // Only the sender can tell whether the buttons in one position mean the same.
        if let Some(button) = &found.button
            && !found.translated_buttons.is_empty()
        {
            let others = found
                .translated_buttons
                .iter()
                .map(|key| labels.label(*key));
            let others = Vec::from_iter(others).join(", ");
            self.warnings
                .push(problem::button_includes_translations(button, others));
        }
        if rows.outcome != RowOutcome::All {
            Box::pin(self.warn_of_other_outcomes(&record, &found, named)).await?;
        }
        Ok(found)
    }

    async fn warn_of_other_outcomes(
        &mut self,
        record: &BatchRecord,
        rows: &EarlierRows,
        named: &[u64],
    ) -> Answer<()> {
        let (batches, id) = (self.caller.batches(), record.id);
        if !record.life().state.is_ended() {
            let is_rest = self.is_exclusion() && rows.outcome == RowOutcome::Delivered;
            self.warnings.push(if is_rest {
                problem::excluded_running(id)
            } else {
                problem::source_running(id)
            });
        }
        for attempt in batches.relatives(record).await?.attempts {
            let attempt = attempt.batch;
            if rows.with_attempts {
                let other = batches.record(record.account, attempt).await?;
                let is_running = !other.life().state.is_ended();
                self.warnings
                    .extend(is_running.then(|| problem::source_running(attempt)));
            } else if !rows.outcome.is_unsent() && !named.contains(&attempt.get()) {
                self.warnings.push(problem::source_retried(attempt, id));
                break;
            }
        }
        Ok(())
    }

    fn is_exclusion(&self) -> bool {
        self.path == "exclude."
    }

    fn wrong(&self, field: &str, error: Problem) -> ApiError {
        ApiError::field(&format!("{}{field}", self.path), error)
    }
}

/// Refuses an API key that may not read contacts.
pub(super) fn require_contacts(caller: &Caller) -> Answer<()> {
    let needed = Permission::ManageContacts;
    if matches!(&caller.identity, Identity::Key(key, _) if !key.may(needed)) {
        return Err(problem::missing_permission(needed.label()).into());
    }
    Ok(())
}
