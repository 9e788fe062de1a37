//! The client version that a node announces: its daily fetch, and what WhatsApp has said about it.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;
use whatsapp_rust::anyhow::{Context, Result};
use zajil_model::time::{Clock, Timestamp};

use crate::config::ClientVersion;
use crate::metrics;
use crate::network::Network;

/// The library's own, with the day of its release.
const BUILT_IN: Version = Version {
    number: 1_042_742_319,
    since: Timestamp::from_seconds(1_785_974_400),
};

/// A version lasts about two months, so many fetches may fail.
const FETCH_INTERVAL: Duration = Duration::from_hours(24);

/// Applies after a failed fetch, and while sessions need a new version.
const URGENT_FETCH_INTERVAL: Duration = Duration::from_mins(15);

/// Exact enough for the metric of an age in days.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Short, because a person waits for the QR code meanwhile.
const FIRST_FETCH_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    /// The `N` of `2.3000.N`.
    pub(crate) number: u32,
    since: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum VersionState {
    Usable,
    Expiring,
    Refused,
}

#[derive(Debug)]
pub(crate) struct Versions {
    is_auto: bool,
    clock: Arc<dyn Clock>,
    state: watch::Sender<State>,
    /// Held by the session that fetches for all. So a node without sessions fetches nothing.
    fetcher: Mutex<()>,
}

#[derive(Clone, Copy, Debug)]
struct State {
    version: Version,
    verdict: VersionState,
    /// Its time, and whether it succeeded.
    last_fetch: Option<(Timestamp, bool)>,
}

/// Keeps the metrics of a node whose last session has ended from raising alerts.
struct ResetMetrics;

impl Versions {
    pub(crate) fn new(setting: ClientVersion, clock: Arc<dyn Clock>) -> Self {
        let version = match setting {
            ClientVersion::Auto => BUILT_IN,
            ClientVersion::Fixed(number) => Version {
                number,
                since: clock.now(),
            },
        };
        Self {
            is_auto: setting == ClientVersion::Auto,
            clock,
            state: watch::Sender::new(State {
                version,
                verdict: VersionState::Usable,
                last_fetch: None,
            }),
            fetcher: Mutex::default(),
        }
    }

    /// `None` while WhatsApp refuses the version.
    pub(crate) fn usable(&self) -> Option<Version> {
        let state = self.state.borrow();
        (state.verdict != VersionState::Refused).then_some(state.version)
    }

    pub(crate) async fn until_usable(&self) {
        self.until(|state| state.verdict != VersionState::Refused)
            .await;
    }

    /// A new device has no stored version, and a phone silently rejects the codes of a stale one.
    pub(crate) async fn for_pairing(&self) -> Option<Version> {
        if self.is_auto {
            let fetched = self.until(|state| state.last_fetch.is_some());
            timeout(FIRST_FETCH_WAIT, fetched).await.ok();
        }
        self.usable()
    }

    /// Takes note of a fetched or stored version. The number never falls.
    pub(crate) fn offer(&self, version: Version) {
        self.state.send_modify(|state| {
            if version.number == state.version.number {
                state.version.since = state.version.since.min(version.since);
            } else if self.is_auto && version.number > state.version.number {
                (state.version, state.verdict) = (version, VersionState::Usable);
            }
        });
    }

    pub(crate) fn judge(&self, version: Version, verdict: VersionState) {
        self.state.send_if_modified(|state| {
            let is_news = state.version.number == version.number && state.verdict < verdict;
            if is_news {
                state.verdict = verdict;
                tracing::warn!(
                    version = version.number,
                    ?verdict,
                    "WhatsApp wants a newer client: check web.client_version, or update Zajil"
                );
            }
            is_news
        });
    }

    /// Never returns.
    pub(crate) async fn keep_current(&self, network: &Network) {
        let _turn = self.fetcher.lock().await;
        let _reset = ResetMetrics;
        let mut changes = self.state.subscribe();
        loop {
            let (state, now) = (*changes.borrow_and_update(), self.clock.now());
            metrics::client_version(
                now.since(state.version.since),
                state.verdict != VersionState::Usable,
            );
            if self.is_auto && state.is_fetch_due(now) {
                let fetched = Box::pin(self.fetch(network)).await;
                if let Err(error) = &fetched {
                    tracing::warn!(%error, "cannot fetch the version of WhatsApp Web");
                }
                self.state
                    .send_modify(|state| state.last_fetch = Some((now, fetched.is_ok())));
            }
            timeout(CHECK_INTERVAL, changes.changed()).await.ok();
        }
    }

    async fn fetch(&self, network: &Network) -> Result<()> {
        let script = network.sdk_script().await?;
        let number = revision(&String::from_utf8_lossy(&script));
        self.offer(Version {
            number: number.context("Meta's script states no revision")?,
            since: self.clock.now(),
        });
        Ok(())
    }

    async fn until(&self, condition: fn(&State) -> bool) {
        self.state.subscribe().wait_for(condition).await.ok();
    }
}

impl State {
    fn is_fetch_due(&self, now: Timestamp) -> bool {
        match (self.last_fetch, self.verdict) {
            (None, _) => true,
            (Some((at, true)), VersionState::Usable) => now >= at + FETCH_INTERVAL,
            (Some((at, _)), _) => now >= at + URGENT_FETCH_INTERVAL,
        }
    }
}

impl Drop for ResetMetrics {
    fn drop(&mut self) {
        metrics::client_version(Duration::ZERO, false);
    }
}

fn revision(script: &str) -> Option<u32> {
    script.split("JSSDKRuntimeConfig").skip(1).find_map(|rest| {
        let (_, value) = rest.split('}').next()?.split_once("\"revision\"")?;
        let value = value.trim_start_matches([':', ' ', '"']);
        let digits = value.split(|c: char| !c.is_ascii_digit()).next()?;
        digits.parse().ok().filter(|number| *number > 0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revision_is_read_from_the_runtime_config_only() {
        let other = r#"need("JSSDKRuntimeConfig")};x={"revision":"5"};"#;
        let config = r#"__d("JSSDKRuntimeConfig",[],{"locale":"en_US","revision":"77"})"#;
        assert_eq!(revision(other), None);
        assert_eq!(revision(&format!("{other}{config}")), Some(77));
    }

    #[test]
    fn refused_version_is_fetched_again_sooner() {
        let at = BUILT_IN.since;
        let state = |verdict| State {
            version: BUILT_IN,
            verdict,
            last_fetch: Some((at, true)),
        };
        assert!(!state(VersionState::Usable).is_fetch_due(at + URGENT_FETCH_INTERVAL));
        assert!(state(VersionState::Usable).is_fetch_due(at + FETCH_INTERVAL));
        assert!(state(VersionState::Refused).is_fetch_due(at + URGENT_FETCH_INTERVAL));
    }
}
