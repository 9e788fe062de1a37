//! The settings, the data folder, the clock and the signals, which both a node and the command line
//! use.

pub mod clock;
pub mod data_dir;
pub mod secret;
pub mod settings;
pub mod signals;

/// The commit from which the program was built, or `unknown`. `build.rs` sets it.
pub const COMMIT: &str = env!("ZAJIL_COMMIT");

/// Output of `zajil --version`. `-V` prints only the number.
pub const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (commit ",
    env!("ZAJIL_COMMIT"),
    ")"
);
