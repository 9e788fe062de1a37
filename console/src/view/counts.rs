//! Numbers of messages, their shares, and the bar that shows them.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;

/// Shown with a comma between thousands.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(crate) struct Count(pub(crate) u64);

/// Messages by status.
#[derive(Deserialize)]
pub(crate) struct Statuses(BTreeMap<String, u64>);

/// A part of the bar. Its place is in percent.
pub(crate) struct Segment {
    pub(crate) name: &'static str,
    pub(crate) count: Count,
    pub(crate) start: String,
    pub(crate) width: String,
}

impl Count {
    pub(crate) const fn any(self) -> bool {
        self.0 > 0
    }

    /// Rounds down, so that 100% means all.
    pub(crate) fn share_of(self, all: Self) -> String {
        match (self.0 * 1_000).checked_div(all.0) {
            None => "–".to_owned(),
            Some(share) if share % 10 == 0 => format!("{}%", share / 10),
            Some(share) => format!("{}.{}%", share / 10, share % 10),
        }
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 / 1_000 {
            0 => write!(f, "{}", self.0),
            thousands => write!(f, "{},{:03}", Self(thousands), self.0 % 1_000),
        }
    }
}

impl Statuses {
    pub(crate) fn total(&self) -> Count {
        Count(self.0.values().sum())
    }

    pub(crate) fn waiting(&self) -> Count {
        self.sum(&["scheduled", "pending", "processing"])
    }

    /// Without the cancelled ones, so that a cancelled campaign shows how far it came.
    pub(crate) fn progress(&self) -> Count {
        Count(self.total().0 - self.waiting().0 - self.of("cancelled").0)
    }

    pub(crate) fn sent(&self) -> Count {
        self.sum(&["sent", "delivered", "read"])
    }

    pub(crate) fn tried(&self) -> Count {
        Count(self.sent().0 + self.sum(&["failed", "unknown"]).0)
    }

    pub(crate) fn delivered(&self) -> Count {
        self.sum(&["delivered", "read"])
    }

    pub(crate) fn of(&self, status: &str) -> Count {
        self.sum(&[status])
    }

    pub(crate) fn segments(&self) -> Vec<Segment> {
        let settled = [
            "read",
            "delivered",
            "sent",
            "failed",
            "unknown",
            "expired",
            "suppressed",
            "cancelled",
        ];
        let counts = settled
            .map(|name| (name, self.of(name)))
            .into_iter()
            .chain([("pending", self.waiting())]);
        let percent = |count: u64| format!("{:.2}%", 100.0 * count as f64 / self.total().0 as f64);
        let mut before = 0;
        let place = |(name, count): (_, Count)| {
            let start = percent(before);
            before += count.0;
            Segment {
                name,
                count,
                start,
                width: percent(count.0),
            }
        };
        counts.filter(|(_, count)| count.any()).map(place).collect()
    }

    fn sum(&self, statuses: &[&str]) -> Count {
        Count(
            statuses
                .iter()
                .filter_map(|status| self.0.get(*status))
                .sum(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancelled_messages_are_no_progress() {
        let counts = r#"{"read": 3, "failed": 1, "pending": 2, "cancelled": 14}"#;
        let counts: Statuses = serde_json::from_str(counts).unwrap();
        assert_eq!(counts.progress().share_of(counts.total()), "20%");
    }

    #[test]
    fn thousands_are_grouped_and_shares_round_down() {
        assert_eq!(Count(10_002_030).to_string(), "10,002,030");
        assert_eq!(Count(99_999).share_of(Count(100_000)), "99.9%");
        assert_eq!(Count(0).share_of(Count(0)), "–");
    }
}
