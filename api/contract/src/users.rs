//! Users and their sessions.

pub mod creations;
mod requests;
mod responses;
mod routes;

pub use requests::*;
pub use responses::*;
pub use routes::*;
