//! Requests that send messages.

mod bulk;
mod interactive;
pub mod meta_content;
pub(crate) mod options;
mod raw;
mod readers;
mod requests;
mod responses;
mod routes;
mod values;

pub use bulk::*;
pub use interactive::*;
pub use options::*;
pub use raw::*;
pub use readers::{read_bulk_message, recipient_error};
pub use requests::*;
pub use responses::*;
pub use routes::*;
pub use values::*;
