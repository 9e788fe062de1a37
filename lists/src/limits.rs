//! Size limits for recipient lists. If a list exceeds one, reading ends with an error. A cell that
//! is too long does not end the reading: only its row is refused.

/// Maximum number of rows: ten times the longest possible worksheet.
pub const MAX_ROWS: u64 = 10_000_000;

/// Maximum number of columns. CRM exports have up to 150. Each row stores every column as a
/// variable, so the limit is not much higher.
pub const MAX_COLUMNS: usize = 200;

/// Maximum number of cells in a row: [`MAX_COLUMNS`], and 8 more for `refused.csv`. This download
/// of refused rows has 8 columns of its own before those of the list.
pub(crate) const MAX_ROW_CELLS: usize = MAX_COLUMNS + 8;

/// Maximum size of a row in bytes. The longest WhatsApp text takes 16 KiB, or 48 KiB if each
/// character is escaped.
pub const MAX_ROW_BYTES: usize = 64 * 1_024;

/// Maximum size of a cell in bytes: twice the longest WhatsApp text, and half of a row.
pub const MAX_CELL_BYTES: usize = 32 * 1_024;

/// Maximum size of a text file in bytes: about 100 bytes for each of [`MAX_ROWS`] rows.
pub const MAX_FILE_BYTES: u64 = 1 << 30;

/// Maximum size of a workbook file in bytes. The file is loaded into memory, because its directory
/// is at the end. A million rows of five columns take 40 MB.
pub const MAX_WORKBOOK_BYTES: u64 = 128 << 20;

/// Maximum size of the unpacked worksheets of a workbook in bytes. Worksheets are not loaded into
/// memory, so this limits only the time, to about 30 s. It applies to the XML, and again to the
/// texts of the cells after shared texts and repetitions are expanded.
pub const MAX_UNPACKED_BYTES: u64 = 512 << 20;

/// Size in bytes that the rows of any workbook may have, however small its file is: as much as the
/// largest upload of a text file.
pub const SMALL_WORKBOOK_ROW_BYTES: u64 = 64 << 20;

/// Bytes of rows that each byte of a workbook file may add to [`SMALL_WORKBOOK_ROW_BYTES`], so that
/// a tiny file cannot fill a disk. Ordinary lists expand by less than 20, and lists with the same
/// long text in every row by about 100.
pub const MAX_EXPANSION: u64 = 200;

/// Maximum size of the texts that the worksheets of an Excel workbook share, in bytes. These texts
/// are loaded into memory. A million rows with two different texts each take 110 MB.
pub const MAX_SHARED_TEXT_BYTES: u64 = 192 << 20;

/// Maximum number of worksheets: one for each day of several years. The first rows of each are
/// read.
pub const MAX_WORKSHEETS: usize = 2_000;

/// Maximum number of merged ranges in a worksheet: one for each row of the longest. They take
/// 32 MiB.
pub const MAX_MERGED_RANGES: usize = 1 << 20;

/// Maximum number of number formats in a workbook. Excel allows about 250, and each takes up to
/// 4 KiB.
pub const MAX_NUMBER_FORMATS: usize = 5_000;

/// Maximum number of bytes that are read again because a quote was left open: 250 times the longest
/// row. Without this limit, a file with an open quote in each line would be read a thousand times.
pub const MAX_REREAD_BYTES: u64 = 16 << 20;
