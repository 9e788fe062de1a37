//! The operations API: health, metrics and operator commands. It has an address of its own.

mod requests;
mod responses;
mod restore;
mod routes;

pub use requests::*;
pub use responses::*;
pub use restore::*;
pub use routes::*;
