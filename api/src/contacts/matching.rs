//! Routes that change all contacts that match a filter, in steps whose state is in a cursor.
//!
//! The first steps only count. So an ambiguous date or an unexpected number of matches stops the
//! request before it has changed anybody.

use std::hash::BuildHasher as _;

use rustc_hash::FxBuildHasher;
use zajil_actors::directory::{Contact, Membership};
use zajil_contract::contacts::{
    AddMatchingContacts, ContactProgress, DeleteMatchingContacts, MatchingContacts,
    RemoveMatchingContacts,
};
use zajil_model::id::ContactId;
use zajil_model::problem;

use super::columns;
use super::selection::Selection;
use crate::call::{Call, Context, Reply};
use crate::error::{Answer, ApiError};

#[derive(Clone, Copy, Hash)]
pub(super) enum Action<'a> {
    Join(i64),
    Leave(i64),
    Delete,
    /// Ends after the count.
    CountColumn(&'a str),
    DeleteColumn(&'a str),
}

#[derive(Default)]
struct Cursor {
    /// A hash of the action and the filter, so that no other request skips its own count.
    request: u64,
    has_counted: bool,
    /// Just above the newest match. Contacts that are created after the count stay as they are.
    top: Option<ContactId>,
    before: Option<ContactId>,
    checked: u64,
    matched: u64,
    changed: u64,
    /// Which conditions the counted contacts have met, so that the last count can warn of the rest.
    hits: Vec<bool>,
}

pub(super) async fn add_matching_contacts(
    call: &Call<AddMatchingContacts>,
) -> Answer<Reply<ContactProgress>> {
    let body = call.body()?;
    call.run_once(Box::pin(step(call, body, Action::Join(call.id))))
        .await
}

pub(super) async fn remove_matching_contacts(
    call: &Call<RemoveMatchingContacts>,
) -> Answer<Reply<ContactProgress>> {
    let body = call.body()?;
    call.run_once(Box::pin(step(call, body, Action::Leave(call.id))))
        .await
}

pub(super) async fn delete_matching_contacts(
    call: &Call<DeleteMatchingContacts>,
) -> Answer<Reply<ContactProgress>> {
    let body = call.body()?;
    if body.expected.is_none() {
        return Err(ApiError::field("expected", problem::required()));
    }
    call.run_once(Box::pin(step(call, body, Action::Delete)))
        .await
}

pub(super) async fn step(
    call: &Context,
    body: MatchingContacts,
    action: Action<'_>,
) -> Answer<ContactProgress> {
    let (search, only) = (body.search.as_deref(), body.only.as_ref());
    let mut selection = Selection::new(call, search, body.group_id, only, body.date_order);
    if selection.is_unfiltered() && body.all != Some(true) {
        return Err(problem::contact_filter_empty().at("only").into());
    }
    if let Action::CountColumn(column) | Action::DeleteColumn(column) = action {
        selection.column = Some(column.to_owned());
    }
    let mut cursor = Cursor::of(&body, action)?;
    call.unchanged();
    if !cursor.has_counted {
        columns::check_conditions(call, only).await?;
        let total = cursor.count(&mut selection).await?;
        if cursor.before.is_some() {
            call.warn(selection.filter.warnings());
            return Ok(cursor.progress(total));
        }
        call.warn(selection.filter.final_warnings());
        if let Some(expected) = body
            .expected
            .filter(|expected| expected.0 != cursor.matched)
        {
            return Err(problem::contacts_changed(cursor.matched, expected.0)
                .at("expected")
                .into());
        }
        (cursor.has_counted, cursor.before, cursor.checked) = (true, cursor.top, 0);
    }
    if matches!(action, Action::CountColumn(_)) {
        cursor.before = None;
    }
    if cursor.before.is_some() {
        let (contacts, next) = selection.take(cursor.before).await?;
        let ids = Vec::from_iter(contacts.into_iter().map(|contact| contact.id));
        cursor.checked += ids.len() as u64;
        cursor.changed += apply(call, action, ids).await?;
        cursor.before = next;
    }
    Ok(cursor.progress(cursor.matched))
}

async fn apply(call: &Context, action: Action<'_>, ids: Vec<ContactId>) -> Answer<u64> {
    let (directory, account) = (call.directory(), call.account);
    let changed = match action {
        Action::Join(group) => {
            directory
                .change_members(account, group, ids, Membership::Join)
                .await
        }
        Action::Leave(group) => {
            directory
                .change_members(account, group, ids, Membership::Leave)
                .await
        }
        Action::Delete => directory.delete_contacts(account, ids).await,
        Action::CountColumn(_) => Ok(0),
        Action::DeleteColumn(column) => directory.delete_column(account, ids, column).await,
    };
    let changed = changed.inspect_err(|_| call.may_have_changed())?;
    let contacts = format!("{changed} contacts");
    match action {
        _ if changed == 0 => {}
        Action::Join(group) | Action::Leave(group) => call.changed(group, Some(contacts)),
        Action::Delete => call.changed(contacts, None),
        Action::CountColumn(column) | Action::DeleteColumn(column) => {
            call.changed(column, Some(contacts));
        }
    }
    Ok(changed)
}

impl Cursor {
    fn of(body: &MatchingContacts, action: Action<'_>) -> Answer<Self> {
        let conditions = body.only.iter().flat_map(|only| &only.0);
        let request = FxBuildHasher.hash_one((
            action,
            body.search.as_deref(),
            body.group_id,
            Vec::from_iter(conditions.map(ToString::to_string)),
            body.date_order.map(|order| order as u8),
        ));
        let Some(text) = &body.cursor else {
            return Ok(Self {
                request,
                ..Self::default()
            });
        };
        let cursor = Self::parse(text).filter(|cursor| cursor.request == request);
        cursor.ok_or_else(|| ApiError::field("cursor", problem::not_a_cursor_of_request()))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('-');
        let mut count = || parts.next()?.parse::<u32>().ok().map(u64::from);
        Some(Self {
            has_counted: count()? == 1,
            checked: count()?,
            matched: count()?,
            changed: count()?,
            top: parts.next()?.parse().ok(),
            before: Some(parts.next()?.parse().ok()?),
            request: parts.next()?.parse().ok()?,
            hits: parts.flat_map(str::chars).map(|hit| hit == '1').collect(),
        })
    }

    fn progress(&self, total: u64) -> ContactProgress {
        let Self {
            request,
            checked,
            matched,
            changed,
            ..
        } = *self;
        let phase = u8::from(self.has_counted);
        let top = self.top.map(|id| id.to_string()).unwrap_or_default();
        let hits = String::from_iter(self.hits.iter().map(|hit| if *hit { '1' } else { '0' }));
        let text = |before| {
            format!("{phase}-{checked}-{matched}-{changed}-{top}-{before}-{request}-{hits}")
        };
        ContactProgress {
            is_counting: !self.has_counted,
            checked: checked.min(total),
            total,
            matched,
            changed,
            next_cursor: self.before.map(text),
        }
    }

    /// Counts the matches of one step, and returns the number of contacts that all steps read.
    async fn count(&mut self, selection: &mut Selection) -> Answer<u64> {
        let mut count = |page: Vec<Contact>| {
            let above = page
                .first()
                .and_then(|newest| ContactId::new(newest.id.get() + 1));
            self.top = self.top.or(above);
            self.matched += page.len() as u64;
            true
        };
        let step = selection.step(self.before, &mut count).await?;
        selection.filter.add_hits(&self.hits);
        self.hits = selection.filter.hits();
        self.checked += step.checked;
        self.before = step.next;
        Ok(step.total)
    }
}
