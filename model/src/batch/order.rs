//! An order says where the rows of a batch come from, and what happens once they are all copied.
//!
//! It is stored with the batch before any work is done, and the batch's actor carries it out. So
//! neither a client that goes away nor a crash leaves half a campaign behind.

use serde::{Deserialize, Serialize};

use super::BatchCommand;
use super::audience::Audience;
use crate::id::{BatchId, MediaId};
use crate::message::MediaFile;
use crate::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub source: Source,
    /// Whether the batch takes no further rows afterwards.
    pub seals: bool,
    pub start: Start,
    pub replaces: Option<Predecessor>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// The rows that are kept of a replaced draft, and then those of an audience.
    Audience(Option<Kept>, Audience),
    List(Box<StoredList>),
    /// The rows that the batch sends again.
    Retry,
}

/// The rows of a draft that came from its lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kept {
    pub batch: BatchId,
    /// Whether the rows from its groups are kept, too.
    pub with_groups: bool,
}

/// An uploaded file that belongs to the order, and is deleted after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredList {
    pub id: MediaId,
    pub file: MediaFile,
    /// People who were erased after this time are left out.
    pub uploaded_at: Timestamp,
    pub worksheet: Option<String>,
    pub includes_hidden_rows: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// The order leaves the start to a command, or to the start time of the batch.
    Separate,
    /// The batch starts after the copy: at once, or at its start time.
    Wanted,
    /// Somebody has paused the batch during the copy, so it starts in that state.
    Paused,
}

/// The draft whose place the batch takes, as it was when the order was given. If it has changed by
/// the end of the copy, it stays, and the new batch is cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Predecessor {
    pub batch: BatchId,
    pub commands: u64,
    pub rows_received: u64,
    /// The start time that the new batch gets when it takes over.
    pub start_at: Option<Timestamp>,
}

/// How far a copy has read. It is stored with each block, so that the copy goes on from there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bookmark {
    /// Tells the copies of one batch apart.
    pub copy: u32,
    /// The kept rows are source 0. The earlier batches and then the groups follow.
    pub source: usize,
    /// The number of the next row of a batch, or the id of the last contact of a group.
    pub position: u64,
    /// Rows that were read from all sources but the kept rows.
    pub rows: u64,
}

impl Order {
    /// Adds an audience to a batch that its client fills step by step.
    pub const fn addition(audience: Audience) -> Self {
        Self {
            source: Source::Audience(None, audience),
            seals: false,
            start: Start::Separate,
            replaces: None,
        }
    }

    pub const fn retry() -> Self {
        Self {
            source: Source::Retry,
            seals: true,
            start: Start::Separate,
            replaces: None,
        }
    }

    /// No other retry starts after its copy.
    pub fn is_automatic_retry(&self) -> bool {
        self.source == Source::Retry && self.start != Start::Separate
    }

    /// Whether the batch may have other rows. If not, it is cancelled when its order fails.
    pub const fn is_addition(&self) -> bool {
        !self.seals && self.replaces.is_none()
    }

    /// Returns what becomes of the start if the draft gets this command during the copy, or `None`
    /// if the command is not about the start. `is_due` tells whether the start time, if there is
    /// one, has come.
    pub const fn start_after(&self, command: BatchCommand, is_due: Option<bool>) -> Option<Start> {
        let starts_now = match is_due {
            Some(is_due) => is_due && !self.is_addition(),
            None => !matches!(self.start, Start::Separate),
        };
        match command {
            BatchCommand::Pause if starts_now => Some(Start::Paused),
            BatchCommand::Resume if starts_now => Some(Start::Wanted),
            _ => None,
        }
    }
}

impl Source {
    /// Returns the groups and the earlier batches that are read.
    pub fn audience(&self) -> Audience {
        match self {
            Self::Audience(_, audience) => audience.clone(),
            Self::List(_) | Self::Retry => Audience::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_draft_about_to_start_can_be_paused() {
        let whole = |start| Order {
            start,
            ..Order::retry()
        };
        let paused = |order: Order, is_due| order.start_after(BatchCommand::Pause, is_due);

        assert_eq!(paused(whole(Start::Wanted), None), Some(Start::Paused));
        assert_eq!(
            paused(whole(Start::Separate), Some(true)),
            Some(Start::Paused)
        );
        assert_eq!(paused(whole(Start::Wanted), Some(false)), None);
        assert_eq!(paused(whole(Start::Separate), None), None);
        assert_eq!(
            paused(Order::addition(Audience::default()), Some(true)),
            None
        );
    }
}
