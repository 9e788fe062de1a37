//! What only a linked phone can do: pairing, groups, lookups and typing.

mod requests;
mod responses;
mod routes;

pub use requests::*;
pub use responses::*;
pub use routes::*;
