//! Contacts and their groups.

mod columns;
mod imported;
pub mod matching;
mod requests;
mod responses;
mod routes;

pub use columns::*;
pub use imported::*;
pub use matching::{
    AddMatchingContacts, ContactColumnNames, ContactProgress, ContactScan, DeleteMatchingContacts,
    ListContactColumns, MatchingContacts, RemoveMatchingContacts, ScanContacts,
};
pub use requests::*;
pub use responses::*;
pub use routes::*;
