//! The contacts of accounts, with their groups and columns.
//!
//! An account's contacts have one [writer]: the owner of the account's shard. It stores a
//! contact, its phone number, its memberships and the counts in one append to its log. Every node
//! reads these [rows] from the store, so reading needs no owner. The rules are in
//! [`zajil_model::contacts`]. The rows of an import are read like those of a campaign, in
//! `actors/reading/src/contacts.rs`.

use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashSet;
use tokio::sync::Semaphore;
use zajil_actors_limits::opt_outs::OptOuts;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::context::NodeContext;
use zajil_model::id::AccountId;
use zajil_model::problem::Problem;
use zajil_storage::{RowStore, StoreError};

mod change;
mod columns;
pub mod earlier;
mod find;
mod groups;
pub mod import;
mod list;
mod matching;
pub mod restore;
pub mod rows;
mod scan;
mod selection;
pub mod writer;

pub use columns::READER_SEARCH_ROWS;
pub use import::{Decisions, ImportEffect, ListImport, ListRow, Mode, RowContent, RowImport};
pub use list::ContactFilter;
pub use matching::{MatchAction, MatchProgress, Matching};
pub use scan::ContactScan;
pub use selection::{Choice, Selection};

/// Maximum number of concurrent searches. Each reads all contacts of an account.
const MAX_CONCURRENT_SEARCHES: usize = 2;

/// Number of contacts that one request can read without a noticeable wait.
const SEARCH_ROWS: usize = 32_000;

#[derive(Clone, derive_more::Debug)]
#[debug("Contacts")]
pub struct Contacts(Arc<Shared>);

struct Shared {
    node: Arc<NodeContext>,
    opt_outs: OptOuts,
    queues: Arc<writer::Queues>,
    searching: Semaphore,
    /// The accounts whose unused columns this node is forgetting.
    forgetting: Mutex<FxHashSet<AccountId>>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContactError {
    /// A value is invalid or in use, or the contact does not exist.
    #[error(transparent)]
    Refused(#[from] Problem),
    #[error(transparent)]
    Engine(#[from] EngineError),
}

impl Contacts {
    pub fn new(node: Arc<NodeContext>, opt_outs: OptOuts) -> Self {
        Self(Arc::new(Shared {
            queues: Arc::default(),
            searching: Semaphore::new(MAX_CONCURRENT_SEARCHES),
            forgetting: Mutex::default(),
            node,
            opt_outs,
        }))
    }

    fn store(&self) -> &dyn RowStore {
        &*self.0.node.store
    }
}

impl From<StoreError> for ContactError {
    fn from(error: StoreError) -> Self {
        Self::Engine(error.into())
    }
}

impl From<ContactError> for Problem {
    fn from(error: ContactError) -> Self {
        match error {
            ContactError::Refused(problem) => problem,
            ContactError::Engine(error) => error.into(),
        }
    }
}
