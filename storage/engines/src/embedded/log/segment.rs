//! Segment files of the log: names, headers and write modes.
//!
//! | name | content |
//! | --- | --- |
//! | `000000000001.seg` | a segment: full, current, or prepared and still empty |
//! | `preparing.seg` | a file that is being filled with zeros; its length shows the progress |
//! | `spare-000000000001.seg` | a retired segment that waits to be deleted |
//! | `probe.tmp` | exists while the log tests which write mode the file system supports |

use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::buffer::AlignedBuffer;
use super::record::{SECTOR, u32_at, u64_at};
use super::{LogError, Lsn};

/// Offset of the first group. The segment header has its own page.
pub(super) const FIRST: u64 = 4096;

/// Number of the first segment of a log. Not zero, so that no record is at [`Lsn::ZERO`].
pub(super) const FIRST_NUMBER: u64 = 1;

/// Name of the file that is being filled with zeros.
pub(super) const PREPARING: &str = "preparing.seg";

/// Size of a segment header: five words and their checksum.
const HEADER_BYTES: usize = 44;

/// "ZAJILLG" and the version of the layout.
const MAGIC: u64 = u64::from_le_bytes(*b"ZAJILLG\x01");

/// File operations of the log. Tests inject errors here.
pub trait LogIo: fmt::Debug + Send + Sync {
    /// Writes to a segment. With direct access, the data is durable on return.
    ///
    /// # Errors
    /// Any error makes the log fail permanently.
    fn write(&self, file: &File, bytes: &[u8], at: u64) -> io::Result<()>;

    /// Makes written data durable.
    ///
    /// # Errors
    /// Any error makes the log fail permanently: after a failed sync, the system may treat pages
    /// that never reached the disk as clean.
    fn sync(&self, file: &File) -> io::Result<()>;

    /// Allocates space for a part of a new segment. Afterwards, that part reads as zeros.
    ///
    /// # Errors
    /// If the disk is full, the log retries later. Any other error makes the log fail permanently.
    fn fill(&self, file: &File, zeros: &[u8], at: u64) -> io::Result<()>;
}

/// The real disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Disk;

impl LogIo for Disk {
    fn write(&self, file: &File, bytes: &[u8], at: u64) -> io::Result<()> {
        file.write_all_at(bytes, at)
    }

    fn sync(&self, file: &File) -> io::Result<()> {
        file.sync_data()
    }

    fn fill(&self, file: &File, zeros: &[u8], at: u64) -> io::Result<()> {
        file.write_all_at(zeros, at)
    }
}

/// Write mode of segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WriteMode {
    /// Whether writes bypass the page cache and are durable on return. If not, each write needs a
    /// sync.
    pub(super) direct: bool,
    /// The length of a write must be a multiple of this many bytes.
    pub(super) unit: usize,
}

impl WriteMode {
    pub(super) const BUFFERED: Self = Self {
        direct: false,
        unit: SECTOR,
    };

    /// Tests which write mode the file system of `dir` supports.
    pub(super) fn probe(dir: &Path) -> Result<Self, LogError> {
        let path = dir.join("probe.tmp");
        let mut best = Self::BUFFERED;
        for unit in [SECTOR, FIRST as usize] {
            let write_mode = Self { direct: true, unit };
            let Ok(file) = write_mode.open(&path) else {
                break;
            };
            let zeros = AlignedBuffer::zeros(unit);
            // Write at the second unit, because the alignment rules may be weaker at the start of a
            // file.
            if file.write_all_at(zeros.as_slice(), unit as u64).is_ok() {
                best = write_mode;
                break;
            }
        }
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(LogError::io("remove", &path)(error))
            }
            _ => Ok(best),
        }
    }

    /// Opens or creates a file for writing.
    pub(super) fn open(self, path: &Path) -> io::Result<File> {
        let flags = if self.direct {
            libc::O_DIRECT | libc::O_DSYNC
        } else {
            0
        };
        OpenOptions::new()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .custom_flags(flags)
            .open(path)
    }
}

/// Content of the first page of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SegmentHeader {
    pub(super) number: u64,
    /// Size of each segment of the log, in bytes.
    pub(super) segment_bytes: u64,
    /// Random number that identifies the log.
    pub(super) store: u64,
    /// Changes with each use of the file.
    pub(super) salt: u64,
}

impl SegmentHeader {
    /// Position of byte `offset` in this segment.
    pub(super) fn lsn(&self, offset: u64) -> Lsn {
        Lsn(self.number * self.segment_bytes + offset)
    }

    pub(super) fn page(&self) -> AlignedBuffer {
        let mut page = AlignedBuffer::new(FIRST as usize);
        for word in [
            MAGIC,
            self.number,
            self.segment_bytes,
            self.store,
            self.salt,
        ] {
            page.extend(&word.to_le_bytes());
        }
        let crc = crc32c::crc32c(page.as_slice());
        page.extend(&crc.to_le_bytes());
        page.pad(FIRST as usize);
        page
    }

    /// Opens a segment for reading and checks its header.
    pub(super) fn open(dir: &Path, number: u64, size: u64) -> Result<(Self, File), LogError> {
        let path = dir.join(segment_name(number));
        let file = File::open(&path).map_err(LogError::io("open", &path))?;
        let mut page = [0; HEADER_BYTES];
        let length = file
            .metadata()
            .map_err(LogError::io("read the size of", &path))?
            .len();
        if length != size {
            return Err(corrupt(
                &path,
                format!("the file has {length} bytes instead of {size}"),
            ));
        }
        file.read_exact_at(&mut page, 0)
            .map_err(LogError::io("read", &path))?;
        Ok((Self::read(&path, &page, number, size)?, file))
    }

    /// Checks the header at the start of `page`. `path` names the segment in errors.
    pub(super) fn read(path: &Path, page: &[u8], number: u64, size: u64) -> Result<Self, LogError> {
        let word = |index: usize| u64_at(page, index * 8);
        if page.len() < HEADER_BYTES
            || crc32c::crc32c(&page[..40]) != u32_at(page, 40)
            || word(0) != MAGIC
        {
            return Err(corrupt(
                path,
                "the segment header is missing or damaged".into(),
            ));
        }
        let header = Self {
            number: word(1),
            segment_bytes: word(2),
            store: word(3),
            salt: word(4),
        };
        if (header.number, header.segment_bytes) != (number, size) {
            return Err(corrupt(
                path,
                format!("the file is segment {} of another log", header.number),
            ));
        }
        Ok(header)
    }
}

fn corrupt(path: &Path, detail: String) -> LogError {
    LogError::Corrupt {
        file: path.to_owned(),
        offset: 0,
        detail,
    }
}

/// A segment that is open for writing.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) header: SegmentHeader,
    pub(super) path: PathBuf,
    pub(super) file: File,
}

pub(crate) fn segment_name(number: u64) -> String {
    format!("{number:012}.seg")
}

pub(super) fn retired_name(number: u64) -> String {
    format!("spare-{number:012}.seg")
}

/// Syncs a directory, which makes new names durable.
pub(super) fn sync_names(dir: &Path) -> Result<(), LogError> {
    File::open(dir)
        .and_then(|dir| dir.sync_all())
        .map_err(LogError::io("sync the directory", dir))
}

/// Log files in a directory.
#[derive(Debug, Default)]
pub(super) struct LogFiles {
    /// Segment numbers, ascending and without gaps.
    pub(super) segments: Vec<u64>,
    pub(super) retired: Vec<PathBuf>,
}

impl LogFiles {
    /// Lists the files in `dir`. Creates the directory if it is missing.
    pub(super) fn read(dir: &Path) -> Result<Self, LogError> {
        if !dir.exists() {
            fs::create_dir_all(dir).map_err(LogError::io("create", dir))?;
            dir.parent()
                .filter(|parent| parent.exists())
                .map_or(Ok(()), sync_names)?;
        }
        let mut log_files = Self::default();
        let refused = || LogError::io("list", dir);
        for entry in fs::read_dir(dir).map_err(refused())? {
            let path = entry.map_err(refused())?.path();
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else {
                continue;
            };
            let Some(stem) = name.strip_suffix(".seg") else {
                continue;
            };
            if stem.starts_with("spare-") {
                log_files.retired.push(path);
            } else if let Ok(number) = stem.parse() {
                log_files.segments.push(number);
            }
        }
        log_files.segments.sort_unstable();
        let gap = log_files
            .segments
            .windows(2)
            .find(|pair| pair[0] + 1 != pair[1]);
        gap.map_or(Ok(()), |pair| {
            Err(LogError::Corrupt {
                file: dir.join(segment_name(pair[0] + 1)),
                offset: 0,
                detail: "the segment is missing".into(),
            })
        })?;
        Ok(log_files)
    }
}
