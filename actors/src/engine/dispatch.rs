//! Table of the requests between nodes.
//!
//! Each request is a type with a number, a retry policy and the code that executes it. To add a
//! request, write the type in a file of its own and add its path here. Requests with numbers below
//! 100 go to the owner of a shard, the others to a given node. New fields need `#[serde(default)]`.
//! A request that changes its meaning needs a new number.

use bytes::Bytes;
use zajil_cluster::link::{Method, Reply};

use super::{OwnerRequest, encode};
use crate::engine::Engine;

macro_rules! requests {
    ($($($path:ident)::+),* $(,)?) => {
        $(pub use crate::$($path)::+;)*

        /// Executes a request of another node.
        pub(super) async fn execute(engine: &Engine, method: Method, body: &Bytes) -> Reply {
            match method {
                $(
                    <crate::$($path)::+ as OwnerRequest>::METHOD => {
                        execute_as::<crate::$($path)::+>(engine, body).await
                    }
                )*
                _ => Reply::Unsupported,
            }
        }
    };
}

requests! {
    batch::command::RunBatchCommand,
    batch::get::GetBatch,
    batch::part_append::AppendPartRows,
    batch::remote_upload::AppendBatchRows,
    endpoints::current_progress::GetProgress,
    endpoints::refresh::RefreshEndpoint,
    endpoints::resend::ResendEvents,
    engine::accept::reserve::ReserveIds,
    engine::accept::reserved::AcceptReserved,
    engine::accept::send::SendMessages,
    engine::instances::part_appended::PartAppended,
    engine::instances::part_state::SetPartState,
    engine::requests::apply::ApplyInstance,
    engine::requests::cancel::CancelMessage,
    engine::requests::channel_support::SupportsChannel,
    engine::requests::connect::ConnectInstance,
    engine::requests::purge::PurgeInstance,
    engine::requests::remove::RemoveInstance,
    engine::requests::session_status::GetSessionStatus,
    engine::requests::stored_format::GetStoredFormat,
    engine::requests::view::GetInstanceView,
    engine::requests::wait_reason::GetWaitReason,
    engine::shards::accept_shard::AcceptShard,
    engine::suppressions::apply::ApplySuppression,
    engine::webhooks::report::ReportEvents,
    idempotency::read::ReadStoredResponses,
    idempotency::replace::ReplaceStoredResponse,
    idempotency::reservation::CheckReservation,
    key_quota::check::CheckQuota,
    media::upload_ahead::UploadAhead,
    shard_router::routed_store::feed::ReadChanges,
    shard_router::routed_store::lists::ReadList,
    shard_router::routed_store::message::ReadMessage,
    shard_router::routed_store::recipients::ReadRecipients,
    shard_router::routed_store::totals::ReadTotals,
}

async fn execute_as<Q: OwnerRequest>(engine: &Engine, body: &Bytes) -> Reply
where
    Engine: AsRef<Q::Owner>,
{
    match rmp_serde::from_slice::<Q>(body) {
        Ok(request) => {
            let owner = <Engine as AsRef<Q::Owner>>::as_ref(engine);
            Reply::Ok(encode(&request.execute(owner).await))
        }
        Err(error) => Reply::Failed(format!("cannot decode the request: {error}")),
    }
}
