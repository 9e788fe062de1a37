//! Routes that need the live session of a linked phone, and their errors.

use zajil_actors::instance::DeviceCallError;
use zajil_transport::device::CallError;

use crate::error::{ApiError, unavailable};
use crate::router::Router;
use crate::state::ApiState;

mod groups;
mod numbers;
mod pairing;
mod typing;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(pairing::start_pairing);
    router.serve(pairing::get_pairing);
    router.serve(pairing::cancel_pairing);
    router.serve(groups::list_groups);
    router.serve(groups::get_group);
    router.serve(numbers::check_numbers);
    router.serve(typing::send_typing);
}

pub(crate) fn unsupported() -> ApiError {
    ApiError::UnsupportedByChannel(
        "Only a linked phone can do this: create an instance with the channel web.".to_owned(),
    )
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
