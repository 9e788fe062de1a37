//! Webhooks: the URLs to which Zajil posts the events of an account.

mod requests;
mod responses;
mod routes;
mod values;

pub use requests::*;
pub use responses::*;
pub use routes::*;
pub use values::*;
