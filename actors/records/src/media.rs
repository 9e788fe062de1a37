//! Files of messages: uploaded by accounts, downloaded from links, or received from people.
//!
//! The bytes are in the store, so every node can read them. If files of an account have the same
//! content, the content is stored once.
//!
//! An accepted message must find its file when it is sent, up to 37 days later. So a message gets
//! its file from [`MediaLibrary::use_until`], which first stores how long the content is needed.
//! Only erasures lower that time. A deletion is a compare-and-set on that row, and succeeds only if
//! the time is still the one that it has read. So if a message starts to use a file that is being
//! deleted, one of the two writes fails: either the deletion finds the new time, or the message is
//! refused before it is accepted.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::duties::{Driver, Duties};
use zajil_actors_runtime::ids::IdGenerator;
use zajil_actors_runtime::shard_locks::ShardLocks;
use zajil_cluster::Ownership;
use zajil_egress::Egress;
use zajil_model::id::{InstanceId, MediaId};
use zajil_model::message::MediaFile;
use zajil_model::problem::Problem;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::Tasks;
use zajil_transport::Unfit;

use crate::directory::Directory;
use crate::media::metrics::MediaMetrics;
use channel_files::ChannelFiles;
use draft::MAX_PART_WRITES;
use transfer_slots::TransferSlots;

pub mod channel_files;
mod container;
mod contents;
mod disposition;
mod downloads;
mod draft;
mod expiry;
mod file_type;
mod inbound_file;
mod links;
mod metrics;
mod read;
pub mod rows;
pub mod samples;
mod save;
#[cfg(test)]
mod tests;
mod transfer_slots;
pub mod upload_ahead;

pub use disposition::stated_file_name;
pub use downloads::download_row;
pub use inbound_file::InboundFile;
pub use save::FileCheck;
pub(crate) use save::MediaSource;
/// Link to a file.
pub use zajil_egress::Target;
pub use zajil_model::message::MAX_FILE_BYTES;

/// Default for the maximum size of all files of an account together: a hundred of the largest
/// files.
const DEFAULT_ACCOUNT_BYTES: u64 = 10 << 30;

/// How long an uploaded file is kept if no message needs it. Meta keeps uploads for the same time.
pub(crate) const UPLOAD_LIFETIME: Duration = Duration::from_secs(30 * 86_400);

/// How long a file that a person sent is kept: as long as its message with the shortest
/// `storage.retention`.
const INBOUND_LIFETIME: Duration = Duration::from_secs(45 * 86_400);

/// How long a file that was downloaded from a link is kept if the request with the link was
/// interrupted. Otherwise the request itself deletes the file, and its messages keep the content.
const LINK_LIFETIME: Duration = Duration::from_secs(86_400);

/// Maximum number of files that arrive at once on a node, as uploads or from links. Each takes up
/// to 512 KiB of memory, for the part that is arriving and the end of an archive.
const MAX_UPLOADS: usize = 64;

/// Maximum number of files that clients download at once from a node. Each takes up to 512 KiB of
/// memory, for the part that is being read and its copy in the store.
const MAX_CONTENT_DOWNLOADS: usize = 64;

/// The files of all accounts.
#[derive(Clone, derive_more::Debug)]
#[debug("MediaLibrary")]
pub struct MediaLibrary(Arc<Library>);

struct Library {
    ports: MediaPorts,
    settings: OnceLock<MediaSettings>,
    uploads: TransferSlots,
    content_downloads: TransferSlots,
    part_writes: Semaphore,
    /// Locks for changes of the used space of an account. Without them, files that arrive at the
    /// same time would change the same row, and most of the attempts would fail.
    space_locks: ShardLocks,
    channel_files: ChannelFiles,
    downloads: Driver,
    metrics: MediaMetrics,
}

#[derive(Debug)]
pub struct MediaPorts {
    pub store: Arc<dyn RowStore>,
    pub clock: Arc<dyn Clock>,
    pub ids: IdGenerator,
    /// Knows the instances and their channels.
    pub directory: Directory,
    pub ownership: Ownership,
    pub duties: Duties,
    pub tasks: Tasks,
    /// Cancelled when the node stops.
    pub stop: CancellationToken,
}

#[derive(Clone, Debug)]
pub struct MediaSettings {
    /// Downloads links.
    pub egress: Egress,
    /// Maximum total size of the files of an account. Equal files count once.
    pub account_bytes: u64,
}

/// A file of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredMedia {
    pub id: MediaId,
    /// Name that the sender gave.
    pub name: Option<Box<str>>,
    pub file: MediaFile,
    /// Instance to which a person sent the file. `None` for files of the account itself.
    pub instance: Option<InstanceId>,
    pub created_at: Timestamp,
    /// Messages with the file extend this time.
    pub expires_at: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MediaError {
    /// The account has no such file, or it has expired.
    #[error("no such file")]
    NotFound,
    #[error("the file is empty")]
    Empty,
    #[error("the file is larger than {} MB", MAX_FILE_BYTES >> 20)]
    TooLarge,
    /// The content is not the file that was meant, but for example a login page. A clause says why.
    #[error("{0}")]
    WrongContent(Problem),
    /// The channel does not accept the type or the size.
    #[error("the channel does not accept the file")]
    Unfit(Unfit),
    #[error("the files of the account would be larger than {} MB together: delete files, or raise `media.account_quota`", .0 >> 20)]
    AccountFull(u64),
    /// Too many transfers are running, or others keep changing the same rows.
    #[error("too many files at once")]
    Busy,
    #[error("the file did not arrive completely: {0}")]
    Interrupted(String),
    /// Contains the SHA-256 of the content that arrived.
    #[error("the content does not have the SHA-256 that its sender stated")]
    WrongHash([u8; 32]),
    #[error("the link cannot be downloaded: {0}")]
    Link(Problem),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl MediaPorts {
    pub fn of(node: &NodeContext, directory: Directory) -> Self {
        Self {
            store: node.store.clone(),
            clock: node.clock.clone(),
            ids: node.ids(),
            directory,
            ownership: node.ownership.clone(),
            duties: node.duties.clone(),
            tasks: node.tasks.clone(),
            stop: node.stop.clone(),
        }
    }
}

impl MediaLibrary {
    pub fn new(ports: MediaPorts) -> Self {
        Self(Arc::new(Library {
            channel_files: ChannelFiles::new(&ports),
            downloads: Driver::new::<Self>(&ports.duties),
            ports,
            settings: OnceLock::new(),
            uploads: TransferSlots::new(MAX_UPLOADS),
            content_downloads: TransferSlots::new(MAX_CONTENT_DOWNLOADS),
            part_writes: Semaphore::new(MAX_PART_WRITES),
            space_locks: ShardLocks::default(),
            metrics: MediaMetrics::new(),
        }))
    }

    /// Applies the settings of the node. Before that, downloads of links fail. Later calls change
    /// nothing.
    pub fn configure(&self, settings: MediaSettings) {
        self.0.settings.get_or_init(|| settings);
    }

    fn store(&self) -> &dyn RowStore {
        &*self.0.ports.store
    }

    fn now(&self) -> Timestamp {
        self.0.ports.clock.now()
    }

    fn account_bytes(&self) -> u64 {
        let settings = self.0.settings.get();
        settings.map_or(DEFAULT_ACCOUNT_BYTES, |settings| settings.account_bytes)
    }
}
