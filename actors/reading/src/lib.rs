//! Reads the rows of lists and audiences: finds their recipients, applies the filter and the consent
//! rule, and notes what the sender should know. Imports read their rows in the same way.

mod block;
mod columns;
pub mod contacts;
mod recipient;
mod rows;
mod source;
mod survey;
mod tally;
pub mod wording;

pub use block::{BLOCK_BYTES, BLOCK_ROWS, RowBlock};
pub use columns::{CONTACT_GROUPS, OPT_OUT_SCOPE, cells, note_name};
pub use rows::{ImportedConsent, ListOrigin, RowReader, list_problem};
pub use source::{NewRow, RowErrors, RowSource, UploadRow, fault};
pub use wording::Wording;
