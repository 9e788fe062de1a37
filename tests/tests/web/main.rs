//! Scenarios of linked phones: real nodes, the test server, and Baileys as every recipient.

mod conversation;
mod limits;
mod moves;
mod released_data;
mod sessions;
mod support;
