//! Everything about one person: their messages, their export and their erasure.

mod responses;
mod routes;

pub use responses::*;
pub use routes::*;
