//! Everything that the server knows, behind one lock that is never held across a wait.

use std::{
    collections::{BTreeMap, HashMap},
    net::SocketAddr,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::{
    Group, Ledger, Totals, account::Account, address::DeviceId, app_state::Patches, device::Device,
    inbound::Written, noise::Identity, outbound::Route, pairing::Pairing, phones::Phones,
};

#[derive(derive_more::Debug)]
#[debug("{address}")]
pub(crate) struct Shared {
    pub(crate) address: SocketAddr,
    pub(crate) identity: Identity,
    pub(crate) state: Mutex<State>,
    pub(crate) tasks: Tasks,
}

#[derive(Default)]
pub(crate) struct State {
    accounts: HashMap<String, Account>,
    pub(crate) groups: BTreeMap<String, Group>,
    /// By the first part of their QR codes.
    pub(crate) pairings: HashMap<String, Pairing>,
    pub(crate) phones: Phones,
    pub(crate) ledger: Ledger,
    /// How the messages of the ledger arrived, by person and id.
    pub(crate) routes: HashMap<(String, String), Route>,
    /// What people have written, by id, in case the client asks for it again.
    pub(crate) written: HashMap<String, Written>,
    /// Encrypted files by name.
    pub(crate) files: HashMap<String, Bytes>,
    /// The HTTP status that every download gets.
    pub(crate) download_failure: Option<u16>,
    pub(crate) patches: Patches,
    pub(crate) minimum_version: u32,
    pub(crate) connections: u64,
    pub(crate) uploads: u64,
    pub(crate) downloads: u64,
    pub(crate) failed_downloads: u64,
}

impl State {
    pub(crate) fn account(&mut self, number: &str) -> &mut Account {
        self.accounts.entry(number.to_owned()).or_default()
    }

    pub(crate) fn device(&mut self, id: &DeviceId) -> Option<&mut Device> {
        self.accounts
            .get_mut(&id.number)?
            .devices
            .get_mut(&id.index)
    }

    pub(crate) fn totals(&self) -> Totals {
        let mut totals = Totals {
            connections: self.connections,
            uploads: self.uploads,
            downloads: self.downloads,
            failed_downloads: self.failed_downloads,
            ..Totals::default()
        };
        for account in self.accounts.values() {
            totals.connected += account.links().count();
            totals.pairings += account.seen.pairings;
            totals.logins += account.seen.logins;
            totals.conflicts += account.seen.conflicts;
            totals.messages += account.seen.messages;
        }
        totals
    }
}

/// Tasks that end with the server.
#[derive(Default)]
pub(crate) struct Tasks {
    tracker: zajil_tasks::Tasks,
    stop: CancellationToken,
}

impl Tasks {
    pub(crate) fn spawn(&self, task: impl Future<Output: Send + 'static> + Send + 'static) {
        self.tracker
            .spawn(self.stop.child_token().run_until_cancelled_owned(task));
    }

    pub(crate) fn stop_on_drop(&self) -> DropGuard {
        self.stop.clone().drop_guard()
    }
}
