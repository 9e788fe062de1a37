//! The table of all requests between nodes, and the code that finds a request by its number.
//!
//! A request is declared with `owner_request!`, and needs a line here. The table is in the order of
//! the numbers, so a new request goes to the end. Nodes with the same format number run beside each
//! other: until that number is raised, a request keeps its number and its meaning.

use std::future::ready;

use futures_util::future::BoxFuture;
use zajil_cluster::link::{Method, Reply};
use zajil_msgpack::DecodeError;

use super::Engine;
use crate::runtime::shard_router::{OwnerRequest, encode};

macro_rules! requests {
    ($($($path:ident)::+,)*) => {
        $(pub use crate::$($path)::+;)*

        /// Executes a request of another node.
        #[deny(unreachable_patterns, reason = "two requests must not have the same number")]
        pub(super) fn execute<'a>(
            engine: &'a Engine,
            method: Method,
            body: &[u8],
        ) -> BoxFuture<'a, Reply> {
            match method {
                $(<crate::$($path)::+>::METHOD => execute_as::<crate::$($path)::+>(engine, body),)*
                _ => Box::pin(ready(Reply::Unsupported)),
            }
        }

        /// The number and the path of each request.
        #[cfg(test)]
        const TABLE: &[(u16, &[&str])] =
            &[$((<crate::$($path)::+>::METHOD.0, &[$(stringify!($path)),+])),*];
    };
}

requests! {
    accept::send::SendMessages,
    accept::reserve::ReserveIds,
    accept::reserved::AcceptReserved,
    instance::commands::cancel::CancelMessage,
    instance::commands::session::GetSessionStatus,
    instance::commands::view::GetInstanceView,
    instance::commands::apply::ApplyInstance,
    instance::commands::session::ConnectInstance,
    instance::commands::purge::PurgeInstance,
    instance::commands::remove::RemoveInstance,
    instance::commands::wait_reason::GetWaitReason,
    idempotency::reservation::CheckReservation,
    callbacks::report::ReportEvents,
    idempotency::read::ReadStoredResponses,
    idempotency::replace::ReplaceStoredResponse,
    instance::commands::parts::GetPartOutlook,
    instance::commands::pairing::PairInstance,
    instance::commands::device_call::CallDevice,
    instance::commands::unlink::UnlinkDevice,
    key_quota::check::CheckQuota,
    batch::results::get::GetBatch,
    batch::commands::command::RunBatchCommand,
    batch::upload::remote::AppendBatchRows,
    instance::commands::parts::PartAppended,
    instance::commands::parts::SetPartState,
    batch::rows::part_append::AppendPartRows,
    batch::upload::copy::CopyRows,
    batch::commands::change::ChangeBatch,
    runtime::shard_router::routed_store::reads::ReadMessage,
    runtime::shard_router::routed_store::reads::ReadRecipients,
    media::upload_ahead::UploadAhead,
    webhooks::refresh::RefreshEndpoint,
    webhooks::resend::ResendEvents,
    webhooks::current_progress::GetProgress,
    callbacks::opt_outs::confirmation::ClaimConfirmations,
    daily_limit::change::CountPeople,
    daily_limit::shares::GetPeopleOfShare,
    engine::shards::accept_shard::AcceptShard,
    channel_management::support::SupportsChannel,
    opt_outs::apply::ApplyConsents,
    feed::events::AppendEvents,
    feed::owners::ReadFeed,
    feed::new_shard::AddFeedShard,
    feed::new_shard::AdvanceLog,
    feed::shards::FindFeedShards,
    feed::quiet::FeedChanged,
    runtime::shard_router::routed_store::queries::ReadOwnedTotals,
    runtime::shard_router::routed_store::queries::ReadOwnedMessages,
    runtime::shard_router::routed_store::queries::ReadOwnedIds,
    instance::commands::erase_in_device::EraseInDevice,
    channel_templates::read::ReadTemplates,
    instance::timeline::GetTimeline,
    marketing_cap::setting::ApplyMarketingCap,
    instance::commands::session::ReviewHolds,
    channel_management::proof::CollectObservations,
    batch::commands::restore::RestoreBatch,
    batch::commands::incomplete::MarkCopy,
    runtime::ids::generator::IssueId,
    instance::commands::skip_wait::SkipWait,
    holders::HoldRows,
    instance::commands::skip::SkipRows,
    batch::commands::replace::ReplaceBatch,
    daily_limit::holdings::RecallBlocks,
    callbacks::opt_outs::standby::HoldReplies,
    batch::commands::review::ReviewTemplate,
    batch::start::check::EndWait,
    instance::commands::obstacle::GetObstacle,
    batch::commands::group_deletion::ReleaseGroup,
    batch::start::order::request::PlaceOrder,
    batch::start::order::wait::AwaitOrder,
    engine::shards::probe::Probe,
    engine::shards::probe::ProbeBulk,
    conversions::AddResults,
    contacts::writer::WriteContacts,
    callbacks::forward::ReportStatuses,
    channel::sent_ids::ReadDeferredRow,
    callbacks::opt_outs::bystanders::StoreOptOuts,
}

fn execute_as<'a, Q: OwnerRequest + 'a>(engine: &'a Engine, body: &[u8]) -> BoxFuture<'a, Reply>
where
    Engine: AsRef<Q::Owner>,
{
    match zajil_msgpack::from_slice::<Q>(body) {
        Ok(request) => {
            let owner = <Engine as AsRef<Q::Owner>>::as_ref(engine);
            Box::pin(async move { Reply::Ok(encode(&request.execute(owner).await)) })
        }
        Err(error) => undecodable(&error),
    }
}

fn undecodable(error: &DecodeError) -> BoxFuture<'static, Reply> {
    let reason = format!("cannot decode the request: {error}");
    Box::pin(ready(Reply::Failed(reason)))
}

#[cfg(test)]
mod tests;
