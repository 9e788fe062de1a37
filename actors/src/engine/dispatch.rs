//! The number of each request between nodes, and the code that finds a request by its number.
//!
//! A request is declared with `owner_request!`, and does not compile until it has a line here. New
//! fields of a request need `#[serde(default)]`, and a request that changes its meaning needs a new
//! number. Earlier versions have used numbers that are missing here, such as 100 to 102, 110 and
//! 140, so give a new request a number above all others.

use bytes::Bytes;
use zajil_cluster::link::{Method, Reply};

use super::Engine;
use crate::runtime::shard_router::{Numbered, OwnerRequest, OwnerResponse};

macro_rules! requests {
    ($($number:literal => $($path:ident)::+,)*) => {
        $(
            pub use crate::$($path)::+;

            impl Numbered for crate::$($path)::+ {
                const METHOD: Method = Method($number);
            }
        )*

        /// Executes a request of another node.
        #[deny(unreachable_patterns, reason = "two requests must not have the same number")]
        pub(super) async fn execute(engine: &Engine, method: Method, body: &Bytes) -> Reply {
            match method.0 {
                $($number => execute_as::<crate::$($path)::+>(engine, body).await,)*
                _ => Reply::Unsupported,
            }
        }

        /// The number and the path of each request.
        #[cfg(test)]
        const TABLE: &[(u16, &[&str])] = &[$(($number, &[$(stringify!($path)),+])),*];
    };
}

requests! {
    1 => accept::send::SendMessages,
    2 => accept::reserve::ReserveIds,
    3 => accept::reserved::AcceptReserved,
    4 => instance::commands::cancel::CancelMessage,
    5 => instance::commands::session::GetSessionStatus,
    6 => instance::commands::view::GetInstanceView,
    7 => instance::commands::apply::ApplyInstance,
    8 => instance::commands::session::ConnectInstance,
    9 => instance::commands::purge::PurgeInstance,
    10 => instance::commands::remove::RemoveInstance,
    11 => instance::commands::wait_reason::GetWaitReason,
    12 => idempotency::reservation::CheckReservation,
    13 => callbacks::report::ReportEvents,
    14 => idempotency::read::ReadStoredResponses,
    15 => idempotency::replace::ReplaceStoredResponse,
    16 => instance::commands::parts::GetPartOutlook,
    17 => instance::commands::pairing::PairInstance,
    18 => instance::commands::device_call::CallDevice,
    19 => instance::commands::unlink::UnlinkDevice,
    20 => key_quota::check::CheckQuota,
    30 => batch::get::GetBatch,
    31 => batch::command::RunBatchCommand,
    32 => batch::remote_upload::AppendBatchRows,
    33 => instance::commands::parts::PartAppended,
    34 => instance::commands::parts::SetPartState,
    35 => batch::part_append::AppendPartRows,
    36 => batch::copy::CopyRows,
    37 => batch::change::ChangeBatch,
    40 => runtime::shard_router::routed_store::reads::ReadMessage,
    41 => runtime::shard_router::routed_store::reads::ReadRecipients,
    50 => media::upload_ahead::UploadAhead,
    60 => webhooks::refresh::RefreshEndpoint,
    61 => webhooks::resend::ResendEvents,
    62 => webhooks::current_progress::GetProgress,
    85 => callbacks::confirmation::ClaimConfirmations,
    86 => marketing_cap::earlier::ChangePlaces,
    87 => daily_limit::change::CountPeople,
    88 => daily_limit::earlier::GetPeopleOfShare,
    111 => engine::shards::accept_shard::AcceptShard,
    112 => channel_management::support::SupportsChannel,
    113 => runtime::stored_format::GetStoredFormat,
    120 => opt_outs::apply::ApplyConsents,
    150 => feed::events::AppendEvents,
    151 => feed::owners::ReadFeed,
    152 => feed::new_shard::AddFeedShard,
    153 => feed::new_shard::AdvanceLog,
    154 => feed::shards::FindFeedShards,
    155 => feed::quiet::FeedChanged,
    156 => runtime::shard_router::routed_store::queries::ReadOwnedTotals,
    157 => runtime::shard_router::routed_store::queries::ReadOwnedMessages,
    158 => runtime::shard_router::routed_store::queries::ReadOwnedIds,
    166 => instance::commands::erase_in_device::EraseInDevice,
    170 => channel_templates::read::ReadTemplates,
    180 => instance::timeline::GetTimeline,
    195 => marketing_cap::setting::ApplyMarketingCap,
    205 => instance::commands::session::ReviewHolds,
    215 => daily_limit::earlier::HaveSharesEnded,
    220 => channel_management::proof::CollectObservations,
    225 => batch::restore::RestoreBatch,
    230 => batch::incomplete::MarkCopy,
    247 => runtime::ids::generator::IssueId,
    263 => instance::commands::skip_wait::SkipWait,
    281 => batch::attempts::holders::HoldRows,
    300 => instance::commands::skip::SkipRows,
    301 => batch::replace::ReplaceBatch,
    302 => daily_limit::holdings::RecallBlocks,
    303 => callbacks::standby::HoldReplies,
}

async fn execute_as<Q: OwnerRequest>(engine: &Engine, body: &Bytes) -> Reply
where
    Engine: AsRef<Q::Owner>,
{
    match zajil_msgpack::from_slice::<Q>(body) {
        Ok(request) => {
            let owner = <Engine as AsRef<Q::Owner>>::as_ref(engine);
            Reply::Ok(request.execute(owner).await.encode())
        }
        Err(error) => Reply::Failed(format!("cannot decode the request: {error}")),
    }
}

#[cfg(test)]
mod tests;
