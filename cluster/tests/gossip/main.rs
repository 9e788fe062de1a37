//! Gossip tests over UDP sockets on loopback: membership, key rotation and rejected datagrams.
#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod support;

mod fifty;
mod joining;
mod keys;
mod trust;
