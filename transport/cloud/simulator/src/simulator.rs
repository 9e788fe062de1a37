//! State of the simulated account, shared by all requests.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};
use rustc_hash::{FxHashMap, FxHashSet};
use tokio::sync::mpsc;
use zajil_model::time::Clock;

use crate::callbacks::Callbacks;
use crate::credentials::{WABA_ID, phone_number_index};
use crate::graph::ApiError;
use crate::ledger::{Ledger, LedgerLine};
use crate::limits::Limiter;
use crate::media::MediaStore;
use crate::restrictions::Restrictions;
use crate::script::GraphScript;
use crate::setup::{Registrations, Setup};
use crate::templates::Templates;
use memory::{Attempts, History};
use wamid::Wamids;

mod memory;
pub(crate) mod wamid;

#[derive(Debug)]
pub(crate) struct Simulator {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) seed: u64,
    pub(crate) numbers: u32,
    pub(crate) script: RwLock<Arc<GraphScript>>,
    pub(crate) setup: RwLock<Setup>,
    pub(crate) restrictions: RwLock<Restrictions>,
    pub(crate) registrations: Mutex<Registrations>,
    pub(crate) templates: RwLock<Templates>,
    pub(crate) limiter: Mutex<Limiter>,
    pub(crate) media: Mutex<MediaStore>,
    pub(crate) callbacks: Arc<Callbacks>,
    pub(crate) wamids: Wamids,
    pub(crate) history: Mutex<History>,
    pub(crate) attempts: Mutex<Attempts>,
    pub(crate) sends: SendCounts,
    /// Number of sends by phone number.
    by_number: Mutex<FxHashMap<u32, u64>>,
    deregistered: Mutex<FxHashSet<u32>>,
    ledger: Mutex<Ledger>,
    ledger_failed: mpsc::Sender<io::Error>,
}

/// Numbers of sends since the start.
#[derive(Debug, Default)]
pub(crate) struct SendCounts {
    pub(crate) accepted: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) shown: AtomicU64,
    pub(crate) answers_lost: AtomicU64,
    /// Files that the business uploaded.
    pub(crate) uploads: AtomicU64,
    /// Pages of templates that the business read.
    pub(crate) template_reads: AtomicU64,
}

/// Parameters of [`Simulator::new`].
pub(crate) struct Parts {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) seed: u64,
    pub(crate) numbers: u32,
    pub(crate) script: GraphScript,
    pub(crate) callbacks: Arc<Callbacks>,
    pub(crate) ledger: Ledger,
    pub(crate) ledger_failed: mpsc::Sender<io::Error>,
}

impl Simulator {
    pub(crate) fn new(parts: Parts) -> Self {
        Self {
            clock: parts.clock,
            seed: parts.seed,
            numbers: parts.numbers,
            script: RwLock::new(Arc::new(parts.script)),
            setup: RwLock::default(),
            restrictions: RwLock::default(),
            registrations: Mutex::default(),
            templates: RwLock::new(Templates::builtin()),
            limiter: Mutex::default(),
            media: Mutex::default(),
            callbacks: parts.callbacks,
            wamids: Wamids::new(),
            history: Mutex::default(),
            attempts: Mutex::default(),
            sends: SendCounts::default(),
            by_number: Mutex::default(),
            deregistered: Mutex::default(),
            ledger: Mutex::new(parts.ledger),
            ledger_failed: parts.ledger_failed,
        }
    }

    /// Returns the index of the phone number with this id.
    pub(crate) fn number(&self, id: &str) -> Result<u32, ApiError> {
        phone_number_index(id)
            .filter(|index| *index < self.numbers)
            .ok_or_else(|| ApiError::unknown_object(id))
    }

    pub(crate) fn is_registered(&self, number: u32) -> bool {
        !self.deregistered.lock().contains(&number)
    }

    pub(crate) fn set_registered(&self, number: u32, registered: bool) {
        let mut deregistered = self.deregistered.lock();
        if registered {
            deregistered.remove(&number);
        } else {
            deregistered.insert(number);
        }
    }

    /// Counts a send and returns its number, from 1.
    pub(crate) fn count_send(&self, number: u32) -> u64 {
        let mut by_number = self.by_number.lock();
        let sends = by_number.entry(number).or_default();
        *sends += 1;
        *sends
    }

    /// Writes a line to the ledger, the file that records every request to send a message. Must
    /// happen before any response or callback about the message. A failure stops the server.
    pub(crate) fn record(&self, line: &LedgerLine) -> Result<(), ApiError> {
        let counter = if line.accepted {
            &self.sends.accepted
        } else {
            &self.sends.refused
        };
        counter.fetch_add(1, Ordering::Relaxed);
        self.sends
            .shown
            .fetch_add(line.shown.into(), Ordering::Relaxed);
        self.ledger.lock().append(line).map_err(|error| {
            // If an earlier failure is queued already, the server reports that one.
            if let Err(error) = self.ledger_failed.try_send(error) {
                tracing::error!(%error, "cannot write the ledger");
            }
            ApiError::new(131_000)
        })
    }
}

/// Checks that this is the id of the account.
pub(crate) fn check_account(id: &str) -> Result<(), ApiError> {
    if id == WABA_ID {
        Ok(())
    } else {
        Err(ApiError::unknown_object(id))
    }
}
