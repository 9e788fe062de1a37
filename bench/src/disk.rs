//! Disk baseline: measures how many writes with a sync the disk completes per second. This limits
//! every durable operation.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;

use anyhow::{Context, Result};

use crate::measure::Measurement;

/// Block size of a full group commit: 1,000 messages of 250 bytes.
pub(crate) const BLOCK: usize = 250_000;

/// Size of the file. The file is filled before the measurement, so that the measured writes do not
/// change its metadata.
const FILE: u64 = 256 << 20;

/// Overwrites an existing file block by block, with a sync after each.
pub(crate) fn syncs_per_second(dir: &Path, seconds: f64) -> Result<f64> {
    let file = prepared(&dir.join("disk.bench"))?;
    let bytes = vec![0x5a; BLOCK];
    let (mut at, mut count) = (0, 0);
    let measurement = Measurement::begin()?;
    while measurement.elapsed().as_secs_f64() < seconds {
        file.write_all_at(&bytes, at).context("cannot write")?;
        file.sync_data().context("cannot sync")?;
        count += 1;
        at += BLOCK as u64;
        if at + BLOCK as u64 > FILE {
            at = 0;
        }
    }
    Ok(count as f64 / measurement.elapsed().as_secs_f64())
}

fn prepared(path: &Path) -> Result<File> {
    let mut options = OpenOptions::new();
    let file = options
        .read(true)
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)?;
    let zeros = vec![0; 1 << 20];
    for at in (0..FILE).step_by(zeros.len()) {
        file.write_all_at(&zeros, at)
            .context("cannot fill the file")?;
    }
    file.sync_all()?;
    Ok(file)
}
