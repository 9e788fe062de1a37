//! Routes that need the live session of a linked phone, and their errors.

use zajil_actors::instance::DeviceCallError;
use zajil_model::instance::CloseReason;
use zajil_transport::device::CallError;

use crate::error::ApiError;

pub(crate) mod groups;
pub(crate) mod numbers;
pub(crate) mod typing;
pub(crate) mod view;

pub(crate) fn unsupported() -> ApiError {
    ApiError::UnsupportedByChannel(
        "Only a linked phone can do this: create an instance with the channel web.".to_owned(),
    )
}

pub(crate) fn unavailable(reason: CloseReason) -> ApiError {
    let mut message = format!(
        "The instance is not available: {}.",
        reason.label().replace('_', " ")
    );
    message.push_str(match reason {
        CloseReason::Unpaired => " Link a phone with `zajil instance pair`.",
        _ => " See `zajil instance show`.",
    });
    ApiError::InstanceUnavailable(message)
}

impl From<DeviceCallError> for ApiError {
    fn from(error: DeviceCallError) -> Self {
        match error {
            DeviceCallError::Closed(reason) => unavailable(reason),
            DeviceCallError::Engine(error) => error.into(),
            DeviceCallError::Channel(CallError::Unsupported) => unsupported(),
            DeviceCallError::Channel(CallError::Offline) => {
                Self::unavailable("the instance has no connection to WhatsApp")
            }
            DeviceCallError::Channel(error) => {
                Self::WrongState(format!("The channel refused the request: {error}.").into())
            }
        }
    }
}
