//! The bytes of a response between nodes, with the code of its problem.
//!
//! An error such as `Unavailable(reason)` has room for a sentence only, and nodes of 0.4 cannot
//! read any other form. So the code of the problem follows the response as a second MessagePack
//! value. A node of 0.4 stops reading after the first.

use std::collections::BTreeMap;
use std::io::Cursor;

use bytes::Bytes;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use zajil_model::problem::{Problem, ProblemCode};
use zajil_storage::StoreError;

use super::EngineError;
use super::shard_router::encode;

/// A response, or an error in one, that may contain a [`Problem`].
pub trait CarriesProblem {
    fn problem(&mut self) -> Option<&mut Problem> {
        None
    }
}

/// What a request between nodes returns.
pub trait OwnerResponse: CarriesProblem + Serialize + DeserializeOwned + Send {
    fn encode(mut self) -> Bytes {
        let response = encode(&self);
        match self.problem() {
            Some(problem) => [response, encode(&problem.to_code())].concat().into(),
            None => response,
        }
    }

    fn decode(bytes: &[u8]) -> Result<Self, rmp_serde::decode::Error> {
        let mut response: Self = rmp_serde::from_slice(bytes)?;
        if let Some(problem) = response.problem() {
            let mut values = rmp_serde::Deserializer::new(Cursor::new(bytes));
            IgnoredAny::deserialize(&mut values)?;
            // A node of 0.4 sends no second value.
            *problem = problem.with_code(ProblemCode::deserialize(&mut values).ok());
        }
        Ok(response)
    }
}

impl<T: CarriesProblem + Serialize + DeserializeOwned + Send> OwnerResponse for T {}

impl<T, E: CarriesProblem> CarriesProblem for Result<T, E> {
    fn problem(&mut self) -> Option<&mut Problem> {
        self.as_mut().err()?.problem()
    }
}

impl CarriesProblem for EngineError {
    fn problem(&mut self) -> Option<&mut Problem> {
        match self {
            Self::Unavailable(reason) => Some(reason),
            Self::OutcomeUnknown | Self::Store(_) => None,
        }
    }
}

impl CarriesProblem for StoreError {}
impl CarriesProblem for () {}
impl CarriesProblem for bool {}
impl CarriesProblem for u32 {}
impl<T> CarriesProblem for Option<T> {}
impl<T> CarriesProblem for Vec<T> {}
impl<K, V> CarriesProblem for BTreeMap<K, V> {}
