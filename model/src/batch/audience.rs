//! Audiences: contacts and rows of earlier batches, which a batch takes or excludes.

use serde::{Deserialize, Serialize};

use crate::contacts::Contact;
use crate::contacts::column::{Condition, DateOrder};
use crate::id::BatchId;
use crate::message::lifecycle::{MessageState, Status};
use crate::message::refusal::{Failure, Reason};
use crate::reports::results::ButtonKey;

/// Maximum number of groups in an audience, and of batches. One request reads them all.
pub const MAX_SOURCES: usize = 20;

/// Maximum number of sources that a batch takes with all its requests together. They are part of
/// its stored record, which every request about the batch reads.
pub const MAX_SOURCES_OF_BATCH: usize = 1_000;

/// Maximum number of people that a batch excludes. An upload has them in memory, as it has the
/// recipients of the longest list: about 300 MB.
pub const MAX_EXCLUDED: usize = 10_000_000;

/// Everybody who is in at least one of the sources.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Audience {
    pub groups: Vec<i64>,
    pub batches: Vec<EarlierRows>,
    /// Acts as a group that has every contact of the account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_contacts: bool,
}

/// The definitions of the batches whose unsent rows a follow-up has copied. Its check applies them,
/// so that somebody who has left the audience of a campaign does not get its rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inherited {
    /// The sources of the follow-up for which these definitions stand.
    pub replaces: Vec<EarlierRows>,
    pub audience: Audience,
    pub exclude: Audience,
    /// The parts of `audience`, each with the filters of its batches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<FilteredAudience>,
}

/// The people of an audience who meet all of some filters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilteredAudience {
    pub audience: Audience,
    pub filters: Vec<(Vec<Condition>, Option<DateOrder>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierRows {
    pub batch: BatchId,
    pub outcome: RowOutcome,
    /// Only the rows whose first tap, or with `LastTapped` whose last tap, was on the button with
    /// this label.
    pub button: Option<String>,
    /// The same button in the other languages of the batch.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub translated_buttons: Vec<ButtonKey>,
    /// Whether each row has the best outcome among its [attempts](super::attempts).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_attempts: bool,
    /// Whether people get the message although another attempt or reminder sends it to them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub again: bool,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum RowOutcome {
        #[default]
        All => "all",
        Delivered => "delivered",
        Read => "read",
        NotRead => "not_read",
        Replied => "replied",
        Tapped => "tapped",
        LastTapped => "last_tapped",
        Cancelled => "cancelled",
        Failed => "failed",
        Expired => "expired",
        Clicked => "clicked",
        Converted => "converted",
    }
}

/// The kinds of sources. Every row of an audience stores its kind, so the stored names are short.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SourceKind {
    /// A group, or all contacts.
    #[serde(rename = "g")]
    Group,
    #[serde(rename = "b")]
    Batch,
    /// The row of an earlier batch that was made from a contact.
    #[serde(rename = "c")]
    BatchOfContacts,
}

impl SourceKind {
    /// Whether such a row has the values of its contact.
    pub const fn is_contact(self) -> bool {
        !matches!(self, Self::Batch)
    }
}

crate::listed_enum! {
    /// How a batch follows its audience and its exclusions after it has copied its rows.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum AudienceMode {
        /// Send the current values of contacts, and skip the people who have left the audience.
        #[default]
        Checked => "checked",
        /// Do the same, and at the start also add the people who have joined its groups.
        Growing => "growing",
        /// Send to the people who were copied, with the values that they had then.
        Fixed => "fixed",
    }
}

impl Audience {
    pub const fn sources(&self) -> usize {
        self.groups.len() + self.batches.len() + self.all_contacts as usize
    }

    pub const fn is_empty(&self) -> bool {
        self.sources() == 0
    }

    pub const fn has_contacts(&self) -> bool {
        self.all_contacts || !self.groups.is_empty()
    }

    /// Whether a contact is in one of the groups.
    pub fn includes(&self, contact: &Contact) -> bool {
        self.all_contacts || contact.groups().any(|group| self.groups.contains(&group))
    }

    /// Returns the groups to read. `None` stands for all contacts, who include every group.
    pub fn groups_to_read(&self) -> Vec<Option<i64>> {
        if self.all_contacts {
            vec![None]
        } else {
            self.groups.iter().copied().map(Some).collect()
        }
    }

    #[must_use]
    pub fn only_contacts(&self) -> Self {
        Self {
            groups: self.groups.clone(),
            batches: Vec::new(),
            all_contacts: self.all_contacts,
        }
    }

    #[must_use]
    pub fn only_batches(&self) -> Self {
        Self {
            batches: self.batches.clone(),
            ..Self::default()
        }
    }

    /// Adds the sources of another audience, except those that this one has already.
    pub fn add(&mut self, other: &Self) {
        add_missing(&mut self.groups, &other.groups);
        add_missing(&mut self.batches, &other.batches);
        self.all_contacts |= other.all_contacts;
    }

    /// Whether both name the same sources, with or without their attempts.
    pub fn has_sources_of(&self, other: &Self) -> bool {
        let plain = |rows: &EarlierRows| EarlierRows {
            with_attempts: false,
            ..rows.clone()
        };
        self.groups == other.groups
            && self.all_contacts == other.all_contacts
            && self
                .batches
                .iter()
                .map(plain)
                .eq(other.batches.iter().map(plain))
    }

    /// Whether a person who was copied from this kind of source can cease to belong to it.
    pub fn can_lose(&self, kind: SourceKind) -> bool {
        match kind {
            SourceKind::Group => self.has_contacts(),
            SourceKind::Batch | SourceKind::BatchOfContacts => {
                self.batches.iter().any(|rows| rows.outcome.is_reaction())
            }
        }
    }
}

impl Inherited {
    pub const fn is_empty(&self) -> bool {
        self.replaces.is_empty()
    }

    pub fn add(&mut self, other: &Self) {
        add_missing(&mut self.replaces, &other.replaces);
        self.audience.add(&other.audience);
        self.exclude.add(&other.exclude);
        add_missing(&mut self.parts, &other.parts);
    }
}

impl FilteredAudience {
    pub fn filters_contacts_by(&self, column: &str) -> bool {
        let mut conditions = self.filters.iter().flat_map(|(only, _)| only);
        self.audience.has_contacts() && conditions.any(|condition| condition.is_about(column))
    }
}

impl From<Audience> for FilteredAudience {
    fn from(audience: Audience) -> Self {
        Self {
            audience,
            filters: Vec::new(),
        }
    }
}

impl EarlierRows {
    pub const fn of(batch: BatchId, outcome: RowOutcome) -> Self {
        Self {
            batch,
            outcome,
            button: None,
            translated_buttons: Vec::new(),
            with_attempts: false,
            again: false,
        }
    }

    /// Whether a batch that takes these rows may have to give way to another reminder.
    pub const fn may_repeat_reminder(&self) -> bool {
        !self.again && !self.outcome.is_unsent()
    }

    /// Judges a row by its own message, and by the `best` one among its attempts. A reaction to the
    /// first still counts when the person has ignored a second one.
    pub fn selects_among(&self, own: &MessageState, best: &MessageState) -> bool {
        match self.outcome {
            _ if !self.with_attempts => self.selects(own),
            RowOutcome::NotRead => self.selects(best) && !RowOutcome::Read.is_that_of(own),
            RowOutcome::LastTapped if best.results.button.is_some() => self.selects(best),
            outcome => self.selects(best) || (outcome.is_reaction() && self.selects(own)),
        }
    }

    pub fn selects(&self, state: &MessageState) -> bool {
        let tapped = match self.outcome {
            RowOutcome::LastTapped => state.results.last_button(),
            _ => state.results.button,
        };
        let is_tapped = |label| {
            tapped.is_some_and(|key| {
                key == ButtonKey::of(label) || self.translated_buttons.contains(&key)
            })
        };
        self.outcome.is_that_of(state) && self.button.as_deref().is_none_or(is_tapped)
    }
}

impl RowOutcome {
    /// Whether rows with this outcome have not reached their people. A batch that takes such rows
    /// is another attempt of their campaign.
    pub const fn is_unsent(self) -> bool {
        matches!(self, Self::Cancelled | Self::Failed | Self::Expired)
    }

    /// Whether the outcome depends on what the person does with the message. The other outcomes say
    /// that a row was not sent, and a check of the audience does not judge them.
    pub const fn is_reaction(self) -> bool {
        matches!(
            self,
            Self::Delivered
                | Self::Read
                | Self::NotRead
                | Self::Replied
                | Self::Tapped
                | Self::LastTapped
                | Self::Clicked
                | Self::Converted
        )
    }

    /// Whether a person loses this outcome by a further reaction.
    pub const fn is_temporary(self) -> bool {
        matches!(self, Self::NotRead | Self::LastTapped)
    }

    fn is_that_of(self, state: &MessageState) -> bool {
        let (status, is_answered) = (state.status, state.results.replied_at().is_some());
        let is_sent = matches!(status, Status::Sent | Status::Delivered);
        // People can turn read receipts off. A reminder must not go to one who has answered.
        let is_read = status == Status::Read || (is_sent && is_answered);
        // The cap only asks for a wait. Other rows are skipped because they are not wanted.
        let is_unwanted =
            |Failure { reason, .. }| reason.is_skip() && reason != Reason::MarketingCap;
        match self {
            Self::All => true,
            Self::Delivered => is_read || status == Status::Delivered,
            Self::Read => is_read,
            Self::NotRead => is_sent && !is_read,
            Self::Replied => is_answered,
            Self::Tapped | Self::LastTapped => state.results.button.is_some(),
            Self::Clicked => state.results.clicked,
            Self::Converted => state.results.converted.is_some(),
            _ if state.doubtful => false,
            Self::Cancelled => status == Status::Cancelled,
            Self::Failed => status == Status::Failed && !state.failure.is_some_and(is_unwanted),
            Self::Expired => status == Status::Expired,
        }
    }
}

fn add_missing<T: Clone + PartialEq>(sources: &mut Vec<T>, others: &[T]) {
    for source in others {
        if !sources.contains(source) {
            sources.push(source.clone());
        }
    }
}
