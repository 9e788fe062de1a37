//! How Zajil names a person: phone numbers, other addresses, and the links between them.

pub mod address;
pub mod identity;
pub mod phone;
pub mod scrub_times;
pub mod search;
pub mod tenure;
pub mod zone;
