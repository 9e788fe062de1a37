//! The list of all tables of rows. The retention sweep and the tests of personal data follow it.
//!
//! A test of the repository fails if a table is declared anywhere in this crate, but is missing
//! here. Messages and the change feed are no rows: the store keeps them in its logs, and deletes
//! them in [`apply_retention`](zajil_storage::Store::apply_retention).

use zajil_storage::Table;
use zajil_storage::transfer::META_ROWS;

use super::upgrade;
use crate::rows::TypedTable;
pub use crate::rows::{
    Age, Declaration, Export, Kept, KeyPattern, OnErasure, Personal, Shape, Sweep, Sweeper, Swept,
};
use crate::runtime::duties::Duty as _;
use crate::{
    audit, batch, channel, daily_limit, devices, directory, drafts, feed, idempotency, identity,
    inbound, instance, key_quota, marketing_cap, media, opt_outs, people, rows, runtime, webhooks,
};

/// Returns the tables of all features, and those that the stores write for themselves.
pub fn all() -> Vec<Declaration> {
    let of_stores = META_ROWS.map(|name| META_ROW.prefixed(name).declaration);
    [OF_FEATURES, &of_stores, &[DATED_PARTITIONS.declaration]].concat()
}

const OF_FEATURES: &[Declaration] = &[
    audit::EARLIER_LINES.declaration,
    audit::HOURS.declaration,
    audit::LINES.declaration,
    batch::attempts::RELATIVES.declaration,
    batch::attempts::earlier::CONVERTED.declaration,
    batch::attempts::earlier::FOLLOW_UP_NOTES.declaration,
    batch::attempts::earlier::RETRY_LISTS.declaration,
    batch::attempts::holders::HOLDERS.declaration,
    batch::cells::PIECES.declaration,
    batch::refused::EXPIRED.declaration,
    batch::restore::MARKED.declaration,
    batch::store::ACCOUNTS.declaration,
    batch::store::ACTIVE.declaration,
    batch::store::BATCHES.declaration,
    batch::store::PARTS.declaration,
    batch::store::PROGRESS.declaration,
    batch::store::REFUSED.declaration,
    channel::earlier::CHANNEL_IDS.declaration,
    channel::earlier::MESSAGE_IDS.declaration,
    channel::errors::ERRORS.declaration,
    channel::ids::CHANNEL_IDS.declaration,
    channel::ids::MESSAGE_IDS.declaration,
    daily_limit::counted_people::PEOPLE.declaration,
    daily_limit::stored::LIMITS.declaration,
    daily_limit::stored::PEOPLE.declaration,
    devices::record::RECORDS.declaration,
    devices::rows::EXPIRING.declaration,
    devices::rows::LASTING.declaration,
    directory::accounts::ACCOUNTS.declaration,
    directory::accounts::NAMES.declaration,
    directory::bootstrap::FIRST_START.declaration,
    directory::callback_times::ARRIVED.declaration,
    directory::callback_times::BAN_STATED.declaration,
    directory::callback_times::LIMIT_STATED.declaration,
    directory::callback_times::RESTRICTION_STATED.declaration,
    directory::campaign_settings::SETTINGS.declaration,
    directory::channel_templates::MOVED.declaration,
    directory::channel_templates::REJECTIONS.declaration,
    directory::channel_templates::TEMPLATES.declaration,
    directory::channel_warnings::WARNINGS.declaration,
    directory::contacts::COUNTS.declaration,
    directory::contacts::PHONES.declaration,
    directory::contacts::earlier::ALL_INDEXED.declaration,
    directory::contacts::earlier::PROGRESS.declaration,
    directory::contacts::generations::STARTS.declaration,
    directory::contacts::groups::GROUPS.declaration,
    directory::contacts::index::MEMBERS.declaration,
    directory::contacts::index::SIZES.declaration,
    directory::contacts::partitions::FIRST.declaration,
    directory::contacts::partitions::FURTHER.declaration,
    directory::contacts::partitions::SPREAD.declaration,
    directory::instances::ACCOUNTS.declaration,
    directory::instances::DELETED.declaration,
    directory::instances::INSTANCES.declaration,
    directory::instances::NAMES.declaration,
    directory::keys::HASHES.declaration,
    directory::keys::KEYS.declaration,
    directory::routes::NUMBERS.declaration,
    directory::routes::ROUTES.declaration,
    directory::sessions::LISTED.declaration,
    directory::sessions::SESSIONS.declaration,
    directory::stop_buttons::BUTTONS.declaration,
    directory::templates::NAMES.declaration,
    directory::templates::TEMPLATES.declaration,
    directory::users::EMAILS.declaration,
    directory::users::USERS.declaration,
    drafts::DRAFTS.declaration,
    feed::Feed::ROWS.declaration,
    feed::earlier::EVENTS.declaration,
    feed::shards::ADDED.declaration,
    feed::shards::FOUND.declaration,
    idempotency::sweep::EARLIER_LISTS.declaration,
    idempotency::sweep::LISTS.declaration,
    idempotency::sweep::RESPONSES.declaration,
    identity::lasting::JOINED_RANGES.declaration,
    identity::lasting::LINKS.declaration,
    identity::passing::LINKS.declaration,
    inbound::by_person::BY_PERSON.declaration,
    inbound::changes::BY_PERSON.declaration,
    inbound::changes::CHANGES.declaration,
    inbound::earlier::CONVERSATIONS.declaration,
    inbound::earlier::INDEXED.declaration,
    inbound::earlier::MESSAGES.declaration,
    inbound::tables::BY_INSTANCE.declaration,
    inbound::tables::COUNTS.declaration,
    inbound::tables::DAYS.declaration,
    inbound::tables::DISMISSED.declaration,
    inbound::tables::MESSAGES.declaration,
    inbound::tables::SLOTS.declaration,
    inbound::votes::VOTES.declaration,
    inbound::window::WINDOWS.declaration,
    instance::actor::checkpoint::CHECKPOINTS.declaration,
    instance::actor::daily_cap::RESERVATIONS.declaration,
    instance::actor::purge::PURGED.declaration,
    instance::actor::status_reports::REPORTED.declaration,
    instance::restore_hold::CARRIED_OVER.declaration,
    instance::uptime::UPTIME.declaration,
    key_quota::actor::RESERVATIONS.declaration,
    marketing_cap::pages::PAGES.declaration,
    marketing_cap::setting::SETTINGS.declaration,
    media::MediaLibrary::ROWS.declaration,
    media::channel_files::CHANNEL_FILES.declaration,
    media::rows::CONTENTS.declaration,
    media::rows::DAY_LISTS.declaration,
    media::rows::FILES.declaration,
    media::rows::PARTS.declaration,
    media::rows::SPACE.declaration,
    opt_outs::OptOuts::ROWS.declaration,
    opt_outs::earlier::CONVERTED.declaration,
    opt_outs::earlier::OPT_OUTS.declaration,
    opt_outs::requests::REQUESTS.declaration,
    opt_outs::requests::USED_BUCKETS.declaration,
    people::People::ROWS.declaration,
    rows::sweep::LAST_RUNS.declaration,
    runtime::duties::damaged::SET_ASIDE.declaration,
    runtime::shard_router::ownership_store::AUTHORITY.declaration,
    runtime::shard_router::ownership_store::CLUSTER.declaration,
    runtime::shard_router::ownership_store::LEASES.declaration,
    runtime::shard_router::ownership_store::MEMBERS.declaration,
    runtime::shard_router::ownership_store::OWNERS.declaration,
    upgrade::FORMAT_3.declaration,
    upgrade::FORMAT_4.declaration,
    webhooks::delivery_log::BLOCKS.declaration,
    webhooks::delivery_log::LARGE.declaration,
    webhooks::list::VERSIONS.declaration,
    webhooks::parked::BLOCKS.declaration,
    webhooks::progress::PROGRESS.declaration,
    webhooks::record::BY_SHARD.declaration,
    webhooks::record::ENDPOINTS.declaration,
];

/// Each of [`META_ROWS`], such as the epoch of a store or the hold after a restore.
const META_ROW: TypedTable<(), (), Vec<u8>> = TypedTable::plain(
    Table::Meta,
    "state of the store",
    Kept::Forever("a store has at most one row of each name"),
    Personal::No,
);

/// The lists in which the CQL store finds the partitions of a day, by their table.
const DATED_PARTITIONS: TypedTable<Vec<u8>, Vec<u8>, ()> = TypedTable::plain(
    Table::Checkpoints,
    "listed partition of a day",
    Kept::Until("the store finds the partition empty"),
    Personal::No,
)
.prefixed("dated");
