//! Removes deleted keys and old values from the files of fjall. On a quiet node, they would stay
//! there for years.

use std::path::Path;

use fjall::PersistMode;
use zajil_storage::{Result, StoreError};

use super::{FjallKv, JOURNAL_BYTES, SEALED_POLL_INTERVAL, failed};
use crate::embedded::fjall_recovery::newest_journal;
use crate::kv::{Kv, KvSpace, KvWrite};

/// Key of a value without meaning. fjall begins a new journal only when it has filled one.
const FILLER: &[u8] = b"Mfiller";

/// Just below the size from which fjall compresses a value in its journal.
const FILLER_BYTES: usize = 4_000;

/// Writes that share a sync: 1 MB, which delays a commit of the log by milliseconds.
const FILLERS_AT_ONCE: usize = 250;

impl FjallKv {
    /// Disk space that a scrub needs while it runs.
    pub(in crate::embedded) fn scrub_bytes(&self) -> u64 {
        self.main.disk_space() + JOURNAL_BYTES
    }

    /// The keyspaces of periods have no texts or addresses, so they are not compacted.
    pub(in crate::embedded) fn scrub(&self, dir: &Path) -> Result<()> {
        self.clear_redo_file()?;
        let journal = || {
            newest_journal(dir)
                .map_err(fjall::Error::from)
                .map_err(failed("find the journal"))
        };
        let old = journal()?;
        while journal()? == old {
            self.commit(vec![filler(Some(vec![0; FILLER_BYTES])); FILLERS_AT_ONCE])?;
        }
        self.write_tables()?;
        self.main
            .major_compact()
            .map_err(failed("compact the projection"))?;
        // fjall deletes the replaced tables when it next seals a memtable.
        self.write_tables()
    }

    fn clear_redo_file(&self) -> Result<()> {
        let redo_file = self.redo_file.lock();
        // After a failed flush, the next start needs the file.
        if self.redo_mark()?.is_some() {
            return Err(StoreError::Closed);
        }
        redo_file.clear()
    }

    /// Writes all memtables to tables, so that no older journal is needed.
    fn write_tables(&self) -> Result<()> {
        self.commit(vec![filler(None)])?;
        let written = self.keyspaces().iter().try_for_each(|keyspace| {
            keyspace.rotate_memtable()?;
            while keyspace.sealed_memtable_count() > 0 && self.db.keyspace_exists(keyspace.name()) {
                // Returns an error if the worker has failed.
                self.db.persist(PersistMode::Buffer)?;
                std::thread::sleep(SEALED_POLL_INTERVAL);
            }
            Ok::<_, fjall::Error>(())
        });
        written.map_err(failed("write the projection"))
    }
}

fn filler(value: Option<Vec<u8>>) -> KvWrite {
    KvWrite {
        space: KvSpace::Main,
        key: FILLER.to_vec(),
        value,
    }
}
