//! An account at a glance, and lists with figures for the console.

mod responses;
mod routes;

pub use responses::*;
pub use routes::*;
