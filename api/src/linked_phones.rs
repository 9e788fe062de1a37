//! Routes that need the live session of a linked phone, and their errors.

use zajil_actors::instance::DeviceCallError;
use zajil_model::problem::{self, Problem};
use zajil_transport::device::CallError;

use crate::error::ApiError;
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
    problem::linked_phone_needed().into()
}

impl From<DeviceCallError> for ApiError {
    fn from(error: DeviceCallError) -> Self {
        match error {
            DeviceCallError::Closed(reason) => Problem::from(reason).into(),
            DeviceCallError::Engine(error) => error.into(),
            DeviceCallError::Channel(CallError::Unsupported) => unsupported(),
            DeviceCallError::Channel(CallError::Offline) => {
                ApiError::from(problem::no_connection())
            }
            DeviceCallError::Channel(error) => ApiError::from(problem::channel_refuses(error)),
        }
    }
}
