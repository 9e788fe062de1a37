//! Verifies a backup without writing anything.
//!
//! A backup copies the log byte for byte, so its own checksums also cover whatever a failing disk
//! has damaged before. That is why each record of the log is checked, too.

use std::path::Path;

use zajil_model::time::Timestamp;
use zajil_storage::transfer::{backup_time_row_key, time_of_mark};

use super::RestoreError;
use super::backup_reader::{BackupReader, Frame};
use super::log::{LogCheck, SEGMENT_BYTES};
use crate::codec;
use crate::projection::key;

/// Reads a whole backup, and returns its time, if it has one. Reports the bytes read to `progress`.
/// Needs the memory of two segments.
///
/// # Errors
/// The file is not a backup, has another version, is damaged, or cannot be read.
pub fn verify(
    file: &Path,
    progress: &mut dyn FnMut(u64),
) -> Result<Option<Timestamp>, RestoreError> {
    let mut frames = BackupReader::open(file)?;
    let mut log = LogCheck::new(|_, _, payload| Ok(codec::decode(payload).map(drop)?));
    let (time_key, mut time) = (key::row(&backup_time_row_key()), None);
    let (mut size, mut current, mut bytes) = (0, None, Vec::new());
    while let Some(frame) = frames.next_frame()? {
        match frame {
            Frame::Pairs(pairs) => {
                let found = pairs.into_iter().find(|pair| pair.key == time_key);
                time = found.and_then(|pair| pair.value).or(time);
            }
            Frame::SegmentSize(stated) if stated <= SEGMENT_BYTES => size = stated as usize,
            Frame::Segment(next) => {
                if let Some(number) = current.replace(next) {
                    log.segment(number, &bytes, size)?;
                }
                bytes.clear();
            }
            Frame::Bytes(part) if bytes.len() + part.len() <= size => bytes.extend(part),
            Frame::SegmentSize(_) | Frame::Bytes(_) => {
                return Err(frames.damaged("a segment is too large"));
            }
        }
        progress(frames.bytes_read);
    }
    let last = current.ok_or_else(|| frames.damaged("the log is missing"))?;
    log.last_segment(last, &bytes, size)?;
    Ok(time.and_then(|value| time_of_mark(&value).ok()))
}
