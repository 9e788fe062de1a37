//! Table of the requests between nodes.
//!
//! Each request is a type with a number, a retry policy and the code that executes it. To add a
//! request, write the type in a file of its own and add its path here. Requests with numbers below
//! 100 go to the owner of a shard, the others to a given node. New fields need `#[serde(default)]`.
//! A request that changes its meaning needs a new number. Earlier versions have used numbers that
//! are missing here, such as 100 to 102, 110 and 140: never use one again.

use bytes::Bytes;
use zajil_cluster::link::{Method, Reply};

use super::Engine;
use crate::runtime::shard_router::OwnerRequest;
use crate::runtime::shard_router::OwnerResponse;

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
    accept::reserve::ReserveIds,
    accept::reserved::AcceptReserved,
    accept::send::SendMessages,
    batch::change::ChangeBatch,
    batch::command::RunBatchCommand,
    batch::copy::CopyRows,
    batch::get::GetBatch,
    batch::incomplete::MarkCopy,
    batch::part_append::AppendPartRows,
    batch::remote_upload::AppendBatchRows,
    batch::restore::RestoreBatch,
    callbacks::confirmation::ClaimConfirmations,
    callbacks::report::ReportEvents,
    channel_management::proof::CollectObservations,
    channel_management::support::SupportsChannel,
    channel_templates::read::ReadTemplates,
    engine::shards::accept_shard::AcceptShard,
    engine::upgrade::GetStoredFormat,
    feed::events::AppendEvents,
    feed::new_shard::AddFeedShard,
    feed::new_shard::AdvanceLog,
    feed::owners::ReadFeed,
    feed::quiet::FeedChanged,
    feed::shards::FindFeedShards,
    idempotency::read::ReadStoredResponses,
    idempotency::replace::ReplaceStoredResponse,
    idempotency::reservation::CheckReservation,
    instance::commands::apply::ApplyInstance,
    instance::commands::cancel::CancelMessage,
    instance::commands::connect::ConnectInstance,
    instance::commands::device_call::CallDevice,
    instance::commands::erase_in_device::EraseInDevice,
    instance::commands::pairing::PairInstance,
    instance::commands::part_appended::PartAppended,
    instance::commands::part_outlook::GetPartOutlook,
    instance::commands::part_state::SetPartState,
    instance::commands::purge::PurgeInstance,
    instance::commands::remove::RemoveInstance,
    instance::commands::review_holds::ReviewHolds,
    instance::commands::session_status::GetSessionStatus,
    instance::commands::unlink::UnlinkDevice,
    instance::commands::view::GetInstanceView,
    instance::commands::wait_reason::GetWaitReason,
    instance::timeline::GetTimeline,
    key_quota::check::CheckQuota,
    daily_limit::change::CountPeople,
    daily_limit::earlier::GetPeopleOfShare,
    daily_limit::earlier::HaveSharesEnded,
    marketing_cap::change::ChangePlaces,
    marketing_cap::setting::ApplyMarketingCap,
    media::upload_ahead::UploadAhead,
    opt_outs::apply::ApplyConsents,
    runtime::ids::generator::IssueId,
    runtime::shard_router::routed_store::message::ReadMessage,
    runtime::shard_router::routed_store::queries::ReadOwnedIds,
    runtime::shard_router::routed_store::queries::ReadOwnedMessages,
    runtime::shard_router::routed_store::queries::ReadOwnedTotals,
    runtime::shard_router::routed_store::recipients::ReadRecipients,
    webhooks::current_progress::GetProgress,
    webhooks::refresh::RefreshEndpoint,
    webhooks::resend::ResendEvents,
}

async fn execute_as<Q: OwnerRequest>(engine: &Engine, body: &Bytes) -> Reply
where
    Engine: AsRef<Q::Owner>,
{
    match rmp_serde::from_slice::<Q>(body) {
        Ok(request) => {
            let owner = <Engine as AsRef<Q::Owner>>::as_ref(engine);
            Reply::Ok(request.execute(owner).await.encode())
        }
        Err(error) => Reply::Failed(format!("cannot decode the request: {error}")),
    }
}
