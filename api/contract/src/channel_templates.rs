//! Channel templates: message templates that a channel such as WhatsApp stores and approves.

mod requests;
mod responses;
mod routes;

pub use requests::*;
pub use responses::*;
pub use routes::*;
