//! Instances: the WhatsApp numbers of an account.

mod faults;
mod linked_phone;
mod pacing;
mod requests;
mod responses;
mod routes;

pub use faults::*;
pub use linked_phone::*;
pub use pacing::*;
pub use requests::*;
pub use responses::*;
pub use routes::*;
