//! Starts tasks and awaits several futures, with code that is compiled once.
//!
//! The functions of Tokio and `futures-util` for these jobs are generic, so the compiler copies all
//! their machinery for each type of future: a few hundred functions for one call of `spawn`. The
//! functions here put the future into a box first, which costs one allocation.

mod concurrent;
mod task;
mod tracker;

pub use concurrent::{join_all, join_some_at_a_time, try_join_all, try_join_some_at_a_time};
pub use task::{AbortOnDrop, SpawnBoxed, Task, spawn_blocking};
pub use tracker::{TaskToken, Tasks};
/// Makes an `async fn` return a boxed future. On a trait or an `impl`, it does that for each of them.
///
/// The body of a plain `async fn` is compiled in each crate that awaits it, test programs included.
/// With this attribute, it is compiled once, in its own crate. It also lets a trait with async
/// methods be used as `dyn`. The future is `Send`, unless you write `#[boxed(?Send)]`. The function
/// must not have type parameters or named lifetimes.
pub use zajil_boxed::boxed;
