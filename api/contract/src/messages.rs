//! Messages that were accepted, with their status.

mod key;
mod responses;
mod routes;

pub use key::*;
pub use responses::*;
pub use routes::*;
