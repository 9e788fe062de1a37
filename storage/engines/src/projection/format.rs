//! The format number that a projection stores with its position.

use std::sync::atomic::Ordering;

use zajil_model::format::FORMAT;
use zajil_storage::Result;

use super::chunk_cache::ChunkSource;
use super::load::ProjectionPosition;
use super::{Projection, key};
use crate::kv::{Kv, KvSpace, KvWrite};

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Makes flushes store this number instead of the current one.
    pub(crate) fn keep_format(&self, format: u8) {
        self.format.store(format, Ordering::Release);
    }

    /// Stores the current number. Does not flush, so it also works on a disk that is nearly full.
    pub(crate) fn raise_format(&self) -> Result<()> {
        let _no_flush = self.flushes.lock();
        let stored = self.kv.get(KvSpace::Main, key::PROJECTED)?;
        let position = stored.as_deref().map(ProjectionPosition::decode);
        let value = Some(position.transpose()?.unwrap_or_default().encode(FORMAT));
        if value != stored {
            let (space, key) = (KvSpace::Main, key::PROJECTED.to_vec());
            self.kv.commit(vec![KvWrite { space, key, value }])?;
        }
        self.keep_format(FORMAT);
        Ok(())
    }
}
