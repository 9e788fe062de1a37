//! Pairing: a person links an instance to their phone by scanning a QR code.

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::people::phone::Phone;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Pairings of an instance in an hour. A person needs one or two; a program in a loop must not keep
/// asking WhatsApp for codes.
pub const MAX_PAIRINGS: usize = 5;

const COUNTED_FOR: Duration = Duration::from_secs(3_600);

/// Time after which a pairing ends even if the channel says nothing. Its codes last 160 seconds.
const TIME_LIMIT: Duration = Duration::from_secs(240);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pairing {
    /// The channel has not given a code yet.
    Starting,
    Waiting(QrCode),
    Paired(Phone),
    /// Nobody scanned a code in time.
    Expired,
    Failed(PairingFailure),
}

/// Whoever scans it links their phone, so `Debug` hides the text.
#[derive(Clone, derive_more::Debug, PartialEq, Eq, Serialize, Deserialize)]
#[debug("QrCode(…)")]
pub struct QrCode {
    pub text: Box<str>,
    pub expires_at: Timestamp,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum PairingFailure {
        PasskeyRequired => "passkey_required",
        AccountNotSupported => "account_not_supported",
        WrongNumber => "wrong_number",
        NumberInUse => "number_in_use",
        ClientOutdated => "client_outdated",
        Interrupted => "interrupted",
    }
}

/// The latest pairing of an instance, and the times of those before it.
#[derive(Debug, Default)]
pub struct Pairings {
    latest: Option<Pairing>,
    starts: VecDeque<Timestamp>,
}

impl Pairings {
    pub const fn latest(&self) -> Option<&Pairing> {
        self.latest.as_ref()
    }

    pub fn is_running(&self) -> bool {
        self.latest.as_ref().is_some_and(Pairing::is_running)
    }

    /// # Errors
    /// The instance has had [`MAX_PAIRINGS`]. Returns when the next may begin.
    pub fn start(&mut self, now: Timestamp) -> Result<(), Timestamp> {
        self.starts.retain(|at| *at + COUNTED_FOR > now);
        if self.starts.len() >= MAX_PAIRINGS {
            return Err(self.starts[0] + COUNTED_FOR);
        }
        self.starts.push_back(now);
        self.latest = Some(Pairing::Starting);
        Ok(())
    }

    /// Returns `false` if no pairing is running: its end is final.
    pub fn advance(&mut self, next: Pairing) -> bool {
        let is_running = self.is_running();
        if is_running {
            self.latest = Some(next);
        }
        is_running
    }

    /// Drops the result of a pairing whose device was unlinked.
    pub fn forget(&mut self) {
        self.latest = None;
    }

    /// Returns when the running pairing is given up.
    pub fn ends_at(&self) -> Option<Timestamp> {
        let start = self.starts.back().filter(|_| self.is_running())?;
        Some(*start + TIME_LIMIT)
    }
}

impl Pairing {
    pub const fn is_running(&self) -> bool {
        matches!(self, Self::Starting | Self::Waiting(_))
    }

    /// Value in the API and in metrics.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Waiting(_) => "waiting",
            Self::Paired(_) => "paired",
            Self::Expired => "expired",
            Self::Failed(_) => "failed",
        }
    }

    pub const fn remedy(&self) -> Option<Problem> {
        match self {
            Self::Starting | Self::Waiting(_) | Self::Paired(_) => None,
            Self::Expired => Some(problem::pairing_expired()),
            Self::Failed(failure) => Some(failure.remedy()),
        }
    }
}

/// How much a new device has got from its phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstSync {
    pub settings: SyncState,
    pub history: SyncState,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum SyncState {
        Waiting => "waiting",
        /// The last try has failed, and another follows.
        Failing => "failing",
        Done => "done",
        Lost => "lost",
        /// The device has no record of its first sync.
        Unknown => "unknown",
    }
}

impl FirstSync {
    pub const fn remedy(self) -> Option<Problem> {
        use SyncState::{Failing, Lost, Waiting};
        Some(match (self.settings, self.history) {
            (_, Lost) => problem::history_lost(),
            (Failing, _) | (_, Failing) => problem::sync_is_retried(),
            (Waiting, _) | (_, Waiting) => problem::keep_phone_online(),
            _ => return None,
        })
    }
}

impl PairingFailure {
    const fn remedy(self) -> Problem {
        match self {
            Self::PasskeyRequired => problem::passkey_required(),
            Self::AccountNotSupported => problem::hosted_account(),
            Self::WrongNumber => problem::pairing_wrong_phone(),
            Self::NumberInUse => problem::number_linked_elsewhere(),
            Self::ClientOutdated => problem::client_outdated(),
            Self::Interrupted => problem::pairing_interrupted(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sixth_pairing_waits_for_the_hour_to_pass() {
        let (mut pairings, first) = (Pairings::default(), Timestamp::from_micros(1));
        for minutes in 0..5 {
            let now = first + Duration::from_secs(minutes * 60);
            assert_eq!(pairings.start(now), Ok(()));
        }

        let (early, end) = (first + Duration::from_secs(3_599), first + COUNTED_FOR);

        assert_eq!(pairings.start(early), Err(end));
        assert_eq!(pairings.start(end), Ok(()));
    }

    #[test]
    fn end_of_a_pairing_is_final() {
        let mut pairings = Pairings::default();
        assert_eq!(pairings.start(Timestamp::from_micros(1)), Ok(()));

        assert!(pairings.advance(Pairing::Expired));
        assert!(!pairings.advance(Pairing::Starting));

        assert_eq!(pairings.latest(), Some(&Pairing::Expired));
        assert_eq!(pairings.ends_at(), None);
    }

    #[test]
    fn debug_hides_the_text_of_a_code() {
        let code = QrCode {
            text: "hush".into(),
            expires_at: Timestamp::default(),
        };

        assert_eq!(format!("{code:?}"), "QrCode(…)");
    }
}
