//! Disk baseline: measures how many writes with a sync the disk completes per second. This limits
//! every durable operation.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;

use anyhow::{Context, Result};
use hdrhistogram::Histogram;

use crate::measure::{Measurement, micros, now};

/// Block size of a full group commit: 1,000 messages of 250 bytes.
pub(crate) const BLOCK: usize = 250_000;

/// Block size of a group commit of single messages.
pub(crate) const SMALL_BLOCK: usize = 25_000;

/// Size of the file. The file is filled before the measurement, so that the measured writes do not
/// change its metadata.
const FILE: u64 = 256 << 20;

#[derive(Debug)]
pub(crate) struct DiskResult {
    /// Syncs per second.
    pub(crate) rate: f64,
    /// Duration of each write with its sync, in microseconds.
    pub(crate) times: Histogram<u64>,
}

/// Overwrites an existing file block by block, with a sync after each.
pub(crate) fn sync(dir: &Path, block: usize, seconds: f64) -> Result<DiskResult> {
    let file = prepared(&dir.join("disk.bench"))?;
    let bytes = vec![0x5a; block];
    let mut times = micros();
    let (mut at, mut count) = (0, 0);
    let measurement = Measurement::begin()?;
    while measurement.elapsed().as_secs_f64() < seconds {
        let began = now();
        file.write_all_at(&bytes, at).context("cannot write")?;
        file.sync_data().context("cannot sync")?;
        times.saturating_record((now() - began).as_micros() as u64);
        count += 1;
        at += block as u64;
        if at + block as u64 > FILE {
            at = 0;
        }
    }
    let rate = count as f64 / measurement.elapsed().as_secs_f64();
    Ok(DiskResult { rate, times })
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
