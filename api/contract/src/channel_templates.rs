//! Channel templates: message templates that a channel such as WhatsApp stores and approves.

mod requests;
mod responses;
mod routes;
mod stop_buttons;

pub use requests::*;
pub use responses::*;
pub use routes::*;
pub use stop_buttons::*;
