//! Finishes a flush that the end of the process has interrupted.
//!
//! A full disk may have been the cause. So a start writes nothing: it puts the flush into fjall's
//! memtables, past the journal, and keeps the redo file. The next commit writes it durably.

use std::sync::atomic::Ordering;

use fjall::AbstractTree;
use zajil_storage::Result;

use super::{FjallKv, RedoFile, RedoMark, key};
use crate::kv::{Kv, KvSpace, KvWrite};

/// Has the mark once the loaded position has replaced it. If fjall writes that memtable to a table
/// but not the others, the next start still knows of the flush.
pub(super) const UNFINISHED: &[u8] = b"Munfinished";

impl FjallKv {
    pub(super) fn redo_mark(&self) -> Result<Option<RedoMark>> {
        let position = self.get(KvSpace::Main, key::PROJECTED)?;
        let mark = self.get(KvSpace::Main, UNFINISHED)?.or(position);
        mark.as_deref().map_or(Ok(None), RedoMark::decode)
    }

    pub(super) fn load_interrupted(&self) -> Result<()> {
        let redo_file = self.redo_file.lock();
        let Some(mark) = self.redo_mark()? else {
            return redo_file.clear();
        };
        let (writes, supervisor) = (redo_file.read(mark)?, &self.db.supervisor);
        tracing::info!(writes = writes.len(), "finishing an interrupted flush");
        for KvWrite { space, key, value } in [unfinished(Some(mark))].into_iter().chain(writes) {
            let (keyspace, seqno) = (self.ensure_keyspace(space)?, supervisor.seqno.next());
            match value {
                Some(value) => keyspace.tree.insert(key, value, seqno),
                None => keyspace.tree.remove(key, seqno),
            };
            supervisor.snapshot_tracker.publish(seqno);
        }
        self.unfinished_bytes.store(mark.len, Ordering::Relaxed);
        Ok(())
    }

    pub(super) fn finish_interrupted(&self, redo_file: &RedoFile) -> Result<()> {
        if self.unfinished_bytes.load(Ordering::Relaxed) > 0
            && let Some(mark) = self.redo_mark()?
        {
            let mut writes = redo_file.read(mark)?;
            writes.push(unfinished(None));
            self.write(writes)?;
            self.unfinished_bytes.store(0, Ordering::Relaxed);
        }
        Ok(())
    }
}

fn unfinished(mark: Option<RedoMark>) -> KvWrite {
    KvWrite {
        space: KvSpace::Main,
        key: UNFINISHED.to_vec(),
        value: mark.map(RedoMark::encode),
    }
}
