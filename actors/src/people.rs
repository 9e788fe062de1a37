//! Erases people, and protects them after a restore.
//!
//! An erasure is stored and told to all nodes like an opt-out. From then on, it hides and stops the
//! messages to the person. What is stored in rows is deleted afterwards.

mod earlier;
mod erase;
mod lift;
mod messages;
mod restore;
mod survey;
mod unfinished;
mod window;

use std::sync::Arc;

pub use erase::Erased;

use crate::batch::Batches;
use crate::contacts::Contacts;
use crate::directory::Directory;
use crate::instance::Instances;
use crate::media::MediaLibrary;
use crate::opt_outs::OptOuts;
use crate::runtime::context::NodeContext;
use crate::runtime::duties::Driver;

#[derive(Clone, Debug)]
pub struct People {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) batches: Batches,
    pub(crate) contacts: Contacts,
    pub(crate) directory: Directory,
    pub(crate) instances: Instances,
    pub(crate) media: MediaLibrary,
    pub(crate) opt_outs: OptOuts,
    pub(crate) erasures: Arc<Driver>,
}
