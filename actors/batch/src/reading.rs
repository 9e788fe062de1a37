//! Reads the rows of lists and audiences: finds their recipients, applies the filter and the consent
//! rule, and notes what the sender should know. Imports read their rows in the same way.

mod block;
mod columns;
pub mod contacts;
mod recipient;
mod rows;
mod survey;
mod tally;

pub use block::RowBlock;
pub use columns::{CONTACT_GROUPS, OPT_OUT_SCOPE, cells, note_name};
pub use rows::{ImportedConsent, ListOrigin, RowReader, list_problem};
