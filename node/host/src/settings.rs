//! The list of all settings, and the layers from which their values come: defaults, a TOML file,
//! environment variables and flags.

pub mod layers;
pub mod schema;
pub mod units;

pub use layers::{ConfigError, Layers, ValueSource};

/// Configuration file that is read if it exists and no other is named.
pub const DEFAULT_FILE: &str = "zajil.toml";

/// Configuration file of the packages.
pub const PACKAGE_FILE: &str = "/etc/zajil/zajil.toml";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the configuration has {} error(s):{}", .0.len(), listed(.0))]
pub struct ConfigErrors(pub Vec<ConfigError>);

fn listed(errors: &[ConfigError]) -> String {
    errors.iter().map(|error| format!("\n  {error}")).collect()
}
