//! The bytes of a response between nodes, with the code of its problem.
//!
//! An error such as `Unavailable(reason)` is sent as a sentence. The code of its problem follows the
//! response as a second MessagePack value, which is where nodes of released versions expect it.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use zajil_model::problem::{Problem, ProblemCode};
use zajil_msgpack::DecodeError;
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

    fn decode(mut bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut response: Self = zajil_msgpack::read(&mut bytes)?;
        if let Some(problem) = response.problem() {
            *problem = problem.with_code(zajil_msgpack::from_slice::<ProblemCode>(bytes).ok());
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
