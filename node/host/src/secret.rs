//! Random secrets: the operator token and generated passwords.

use rand::distr::{Alphanumeric, SampleString};

/// Length of a token in letters and digits: 190 bits of entropy.
const TOKEN_LENGTH: usize = 32;

/// Length of a generated password in letters and digits: 119 bits of entropy, and short enough to
/// type.
const PASSWORD_LENGTH: usize = 20;

pub fn token() -> String {
    Alphanumeric.sample_string(&mut rand::rng(), TOKEN_LENGTH)
}

pub fn password() -> String {
    Alphanumeric.sample_string(&mut rand::rng(), PASSWORD_LENGTH)
}
