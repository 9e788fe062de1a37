//! Groups the rows of a list into blocks, which are limited in rows and in bytes.

use zajil_lists::Row;

/// Maximum number of rows in a block, which is stored as a whole.
pub const BLOCK_ROWS: usize = 1_000;

/// Size in bytes at which a block is full: [`BLOCK_ROWS`] rows of 4 KiB, and a quarter of the limit
/// of an append. Without it, a block of the longest rows would take 128 MiB.
pub const BLOCK_BYTES: usize = 4 << 20;

#[derive(Debug, Default)]
pub struct RowBlock {
    rows: Vec<Row>,
    bytes: usize,
}

impl RowBlock {
    /// Adds a row. If that fills the block, returns its rows and begins the next block.
    pub fn push(&mut self, row: Row) -> Option<Vec<Row>> {
        self.bytes += row.size_bytes();
        self.rows.push(row);
        let is_full = self.rows.len() == BLOCK_ROWS || self.bytes >= BLOCK_BYTES;
        is_full.then(|| std::mem::take(self).rows)
    }

    /// Returns the rows of the last block, if it has any.
    pub fn finish(self) -> Option<Vec<Row>> {
        Some(self.rows).filter(|rows| !rows.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use zajil_lists::RowContent;

    use super::*;

    /// Returns the number of rows in each block of a list with one column beside the recipient.
    fn blocks(rows: u64, name_bytes: usize, text_bytes: usize) -> Vec<usize> {
        let row = |number| Row {
            number,
            line: number + 2,
            content: Ok(RowContent {
                variables: vec![("n".repeat(name_bytes), "t".repeat(text_bytes))],
                ..RowContent::default()
            }),
        };
        let mut block = RowBlock::default();
        let mut blocks: Vec<_> = (0..rows)
            .filter_map(|number| block.push(row(number)))
            .collect();
        blocks.extend(block.finish());
        blocks.iter().map(Vec::len).collect()
    }

    #[test]
    fn short_rows_fill_a_block_by_number() {
        assert_eq!(blocks(2_000, 4, 100), [1_000, 1_000]);
    }

    #[test]
    fn long_cells_and_names_fill_a_block_by_size() {
        assert_eq!(blocks(300, 4, 32 << 10), [128, 128, 44]);
        assert_eq!(blocks(300, 32 << 10, 4), [128, 128, 44]);
    }
}
