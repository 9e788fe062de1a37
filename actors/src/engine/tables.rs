//! The list of all tables of rows. The retention sweep, the carry-over after a restore and the
//! tests of personal data follow it. The group of a table says how it is [carried over](Carry).
//! Beside each table is the place where the deletion of an account finds the [`Owner`] of a row.
//!
//! A test of the repository fails if a table is declared anywhere in the engine, but is missing
//! here. Messages and the change feed are no rows: the store keeps them in its logs, and deletes
//! them in [`apply_retention`](zajil_storage::Store::apply_retention).

use zajil_actors_records::changed_texts;
use zajil_storage::Table;
use zajil_storage::transfer::META_ROWS;

use crate::account_deletion::Owner::{
    self, Exempt, InField, InPartition, InSort, InValue, MessageInSort, MessageInValue, Nobody,
    ReadBy,
};
use crate::account_deletion::owner::{of_journal_entry, of_unsent_event};
pub use crate::rows::{
    Age, Carry, Declaration, Export, Kept, KeyPattern, OnErasure, Personal, Shape, Sweep, Sweeper,
    Swept, Versions, carry_of,
};
use crate::rows::{TypedTable, carry};
use crate::runtime::duties::Duty as _;
use crate::{
    account_deletion, audit, batch, callbacks, channel, contacts, conversions, daily_limit,
    devices, directory, drafts, feed, holders, idempotency, identity, inbound, instance, key_quota,
    marketing_cap, media, migration_record, opt_outs, people, reports, restore, rows, runtime,
    webhooks,
};

/// Returns the tables of all features, and those that the stores write for themselves.
pub fn all() -> Vec<Declaration> {
    with_carry().into_iter().map(|(table, _)| table).collect()
}

/// Returns all tables, each with what a carry-over after a restore does with its rows.
pub fn with_carry() -> Vec<(Declaration, Carry)> {
    let of_stores = META_ROWS.map(|name| (META_ROW.prefixed(name).declaration, OF_THIS_STORE));
    let listed = GROUPS
        .iter()
        .flat_map(|(carry, tables)| tables.iter().map(|(table, _)| (*table, *carry)));
    listed.chain(of_stores).collect()
}

/// Returns the tables of all features, each with the way in which its rows name their account.
pub fn with_owner() -> Vec<(Declaration, Owner)> {
    let listed = GROUPS.iter().flat_map(|(_, tables)| tables.iter());
    listed.copied().collect()
}

const AUDIT: Owner = Exempt("the audit log stays");
const BILLING: Owner = Exempt("the totals stay, with the names and prices that explain them");
const MARK: Owner = Exempt("they have no data, and the node would write them again");
const OF_DEVICE: Owner = Exempt("the deletion of their number destroys their key");
const UNTIL_RELEASE: Owner = Exempt("the release of the restore deletes them");

const OF_THIS_STORE: Carry = Carry::No("they describe the store or the node itself");

const GROUPS: &[(Carry, &[(Declaration, Owner)])] = &[
    (Carry::Copied, RECORDS),
    (Carry::Merged(carry::by_field), SETTINGS),
    (
        Carry::Merged(account_deletion::merge_account),
        &[(directory::accounts::ACCOUNTS.declaration, BILLING)],
    ),
    (
        Carry::Merged(batch::commands::restore::merge),
        &[(batch::definition::store::BATCHES.declaration, InPartition)],
    ),
    (
        Carry::Merged(carry::as_count),
        &[(inbound::tables::COUNTS.declaration, InPartition)],
    ),
    // A record of the old store is void here, because it names another restore. It only tells the
    // node that a later instance can be paired.
    (
        Carry::Merged(carry::if_missing),
        &[(devices::record::RECORDS.declaration, InSort)],
    ),
    (
        Carry::No("old keys must never be used again"),
        &[
            (devices::rows::EXPIRING.declaration, OF_DEVICE),
            (devices::rows::LASTING.declaration, OF_DEVICE),
        ],
    ),
    (
        Carry::No("their positions belong to the change feed of the old folder"),
        &[
            (webhooks::parked::BLOCKS.declaration, InPartition),
            (webhooks::progress::PROGRESS.declaration, InPartition),
        ],
    ),
    (
        Carry::AsContact,
        &[
            (contacts::rows::partitions::FIRST.declaration, InPartition),
            (contacts::rows::partitions::FURTHER.declaration, InPartition),
            (contacts::rows::GROUPS.declaration, InPartition),
        ],
    ),
    (
        Carry::No("the node derives them from the contacts"),
        CONTACT_INDEXES,
    ),
    (OF_THIS_STORE, BOOKKEEPING),
];

/// What was sent, received and counted. Most new tables belong here.
const RECORDS: &[(Declaration, Owner)] = &[
    (
        account_deletion::close::FORMER_IDS.declaration,
        Exempt("the deletion needs them"),
    ),
    (audit::earlier::LINES.declaration, AUDIT),
    (audit::HOURS.declaration, AUDIT),
    (audit::LINES.declaration, AUDIT),
    (batch::attempts::RELATIVES.declaration, InPartition),
    (
        batch::definition::provenance::PROVENANCE.declaration,
        InPartition,
    ),
    (
        batch::attempts::earlier::FOLLOW_UP_NOTES.declaration,
        InPartition,
    ),
    (
        batch::attempts::earlier::RETRY_LISTS.declaration,
        InPartition,
    ),
    (holders::HOLDERS.declaration, MessageInSort),
    (holders::REMINDED.declaration, MessageInSort),
    (batch::rows::cells::PIECES.declaration, InPartition),
    (changed_texts::CHANGED_TEXTS.declaration, InPartition),
    (batch::rows::receipts::RECEIPTS.declaration, InPartition),
    (batch::definition::store::ACCOUNTS.declaration, InValue),
    (batch::definition::store::PARTS.declaration, InPartition),
    (batch::rows::refused::REFUSED.declaration, InPartition),
    (batch::results::totals::TOTALS.declaration, InPartition),
    (reports::kept::BLOCKS.declaration, BILLING),
    (reports::kept::DATED_BLOCKS.declaration, BILLING),
    (reports::kept::DATED_DAYS.declaration, BILLING),
    (reports::kept::DAYS.declaration, BILLING),
    (reports::kept::KEPT_DAYS.declaration, BILLING),
    (
        callbacks::opt_outs::declarations::SEARCHES.declaration,
        InSort,
    ),
    (channel::earlier::CHANNEL_IDS.declaration, InPartition),
    (channel::earlier::MESSAGE_IDS.declaration, InPartition),
    (channel::errors::ERRORS.declaration, MessageInSort),
    (channel::ids::CHANNEL_IDS.declaration, InSort),
    (channel::ids::MESSAGE_IDS.declaration, InSort),
    (channel::refusals::REFUSALS.declaration, MessageInSort),
    (channel::sent_ids::CHANNEL_IDS.declaration, InSort),
    (channel::sent_ids::MESSAGE_IDS.declaration, InSort),
    (conversions::claims::CLAIMS.declaration, MessageInValue),
    (conversions::claims::PURCHASES.declaration, MessageInSort),
    (daily_limit::counted_people::PEOPLE.declaration, InSort),
    (
        daily_limit::journal::JOURNAL.declaration,
        ReadBy(of_journal_entry),
    ),
    (daily_limit::stored::BLOCKS.declaration, InPartition),
    (daily_limit::stored::LIMITS.declaration, InPartition),
    (daily_limit::stored::PEOPLE.declaration, InSort),
    (directory::bootstrap::FIRST_START.declaration, Nobody),
    (directory::deleted_instances::DELETED.declaration, BILLING),
    (directory::templates::NAMES.declaration, InPartition),
    (directory::templates::TEMPLATES.declaration, InPartition),
    (feed::Feed::ROWS.declaration, ReadBy(of_unsent_event)),
    (feed::earlier::EVENTS.declaration, InPartition),
    (
        idempotency::sweep::earlier::EARLIER_LISTS.declaration,
        Nobody,
    ),
    (idempotency::sweep::LISTS.declaration, Nobody),
    (idempotency::sweep::RESPONSES.declaration, InField),
    (identity::earlier::ENDINGS.declaration, InPartition),
    (identity::lasting::JOINED_RANGES.declaration, InPartition),
    (identity::lasting::LINKS.declaration, InPartition),
    (identity::passing::LINKS.declaration, InSort),
    (inbound::by_person::BY_PERSON.declaration, InSort),
    (inbound::changes::BY_PERSON.declaration, InSort),
    (inbound::changes::CHANGES.declaration, InField),
    (inbound::earlier::CONVERSATIONS.declaration, InPartition),
    (inbound::earlier::INDEXED.declaration, MARK),
    (inbound::earlier::MESSAGES.declaration, InPartition),
    (inbound::status_bodies::BODIES.declaration, MessageInSort),
    (inbound::tables::BY_INSTANCE.declaration, InPartition),
    (inbound::tables::DAYS.declaration, InPartition),
    (inbound::tables::DISMISSED.declaration, InPartition),
    (inbound::tables::MESSAGES.declaration, InPartition),
    (inbound::tables::SLOTS.declaration, InPartition),
    (inbound::votes::VOTES.declaration, MessageInSort),
    (inbound::window::WINDOWS.declaration, InSort),
    (inbound::without_taps::IDS.declaration, InPartition),
    (
        instance::actor::daily_cap::RESERVATIONS.declaration,
        InPartition,
    ),
    (marketing_cap::earlier::CLOSED.declaration, MARK),
    (
        marketing_cap::earlier::pages::PAGES.declaration,
        InPartition,
    ),
    (marketing_cap::places::PLACES.declaration, InPartition),
    (media::MediaLibrary::ROWS.declaration, InField),
    (media::channel_files::CHANNEL_FILES.declaration, InPartition),
    (media::rows::CONTENTS.declaration, InPartition),
    (media::rows::DAY_LISTS.declaration, InPartition),
    (media::rows::FILES.declaration, InPartition),
    (media::rows::PARTS.declaration, InPartition),
    (media::rows::SPACE.declaration, InPartition),
    (media::samples::SAMPLES.declaration, InPartition),
    (opt_outs::OptOuts::ROWS.declaration, InField),
    (opt_outs::earlier::CONVERTED.declaration, MARK),
    (opt_outs::earlier::OPT_OUTS.declaration, InPartition),
    (opt_outs::requests::REQUESTS.declaration, InPartition),
    (opt_outs::requests::USED_BUCKETS.declaration, InPartition),
    (people::People::ROWS.declaration, InPartition),
    (rows::sweep::LAST_RUNS.declaration, Nobody),
    (
        runtime::duties::damaged::SET_ASIDE.declaration,
        Exempt("they cannot be read, and expire"),
    ),
    (migration_record::earlier::FORMAT_3.declaration, Nobody),
    (migration_record::earlier::FORMAT_4.declaration, Nobody),
    (webhooks::delivery_log::BLOCKS.declaration, InPartition),
    (webhooks::delivery_log::LARGE.declaration, InPartition),
    (webhooks::list::VERSIONS.declaration, InPartition),
];

/// Settings and access, and small rows that the node changes by itself while sending is on hold.
const SETTINGS: &[(Declaration, Owner)] = &[
    (batch::definition::store::ACTIVE.declaration, InValue),
    (batch::definition::store::PROGRESS.declaration, InPartition),
    (directory::accounts::NAMES.declaration, InValue),
    (directory::callback_times::ARRIVED.declaration, InPartition),
    (
        directory::callback_times::BAN_STATED.declaration,
        InPartition,
    ),
    (
        directory::callback_times::LIMIT_STATED.declaration,
        InPartition,
    ),
    (
        directory::callback_times::RESTRICTION_STATED.declaration,
        InPartition,
    ),
    (directory::campaign_settings::SETTINGS.declaration, BILLING),
    (directory::channel_templates::MOVED.declaration, InPartition),
    (
        directory::channel_templates::REJECTIONS.declaration,
        InPartition,
    ),
    (
        directory::channel_templates::TEMPLATES.declaration,
        InPartition,
    ),
    (
        directory::channel_warnings::WARNINGS.declaration,
        InPartition,
    ),
    (directory::instances::ACCOUNTS.declaration, InPartition),
    (directory::instances::INSTANCES.declaration, InPartition),
    (directory::instances::NAMES.declaration, InPartition),
    (directory::access::keys::HASHES.declaration, InValue),
    (directory::access::keys::KEYS.declaration, InPartition),
    (directory::routes::NUMBERS.declaration, InValue),
    (directory::routes::ROUTES.declaration, InField),
    (directory::access::sessions::LISTED.declaration, InPartition),
    (directory::access::sessions::SESSIONS.declaration, InField),
    (directory::access::sso::REMOVED.declaration, InPartition),
    (directory::access::sso::SUBJECTS.declaration, InValue),
    (directory::stop_buttons::BUTTONS.declaration, InPartition),
    (directory::access::users::EMAILS.declaration, InValue),
    (directory::access::users::USERS.declaration, InPartition),
    (drafts::DRAFTS.declaration, InPartition),
    (
        instance::actor::checkpoint::CHECKPOINTS.declaration,
        InPartition,
    ),
    (instance::actor::purge::PURGED.declaration, InPartition),
    (
        instance::actor::status_reports::REPORTED.declaration,
        InPartition,
    ),
    (marketing_cap::setting::SETTINGS.declaration, InSort),
    (webhooks::record::BY_SHARD.declaration, InValue),
    (webhooks::record::ENDPOINTS.declaration, InPartition),
];

const CONTACT_INDEXES: &[(Declaration, Owner)] = &[
    (migration_record::earlier::CONTACT_GATES.declaration, Nobody),
    (
        migration_record::earlier::CONTACT_WRITER.declaration,
        Nobody,
    ),
    (contacts::earlier::recount::ALL_INDEXED.declaration, Nobody),
    (
        contacts::earlier::recount::ALL_RECOUNTED.declaration,
        Nobody,
    ),
    (contacts::earlier::recount::INDEXING.declaration, MARK),
    (contacts::earlier::recount::RECOUNT.declaration, MARK),
    (opt_outs::marks::AWAITED_MARKS.declaration, MARK),
    (contacts::import::number::BEGUN_IMPORTS.declaration, InSort),
    (contacts::rows::COUNTS.declaration, InPartition),
    (contacts::rows::left_out::LEFT_OUT.declaration, InSort),
    (contacts::rows::index::MEMBERS.declaration, InPartition),
    (contacts::rows::NAMES.declaration, InPartition),
    (contacts::rows::PHONES.declaration, InPartition),
    (contacts::rows::index::SIZES.declaration, InPartition),
    (contacts::rows::partitions::SPREAD.declaration, InPartition),
    (contacts::rows::generations::STARTS.declaration, InPartition),
];

const BOOKKEEPING: &[(Declaration, Owner)] = &[
    (DATED_PARTITIONS.declaration, Nobody),
    (account_deletion::progress::PROGRESS.declaration, Nobody),
    (
        migration_record::earlier::ATTEMPTS_CONVERTED.declaration,
        Nobody,
    ),
    (batch::rows::refused::EXPIRED.declaration, InPartition),
    (batch::commands::restore::MARKED.declaration, Nobody),
    (batch::retry::cancel::CANCELS.declaration, InValue),
    (batch::results::totals::COPIED.declaration, InPartition),
    (batch::run::watch::SAMPLES.declaration, InPartition),
    (feed::forks::FORKS.declaration, Nobody),
    (feed::restore::KNOWN.declaration, UNTIL_RELEASE),
    (feed::restore::NOTED_UNTIL.declaration, UNTIL_RELEASE),
    (feed::shards::ADDED.declaration, MARK),
    (feed::shards::FOUND.declaration, MARK),
    (instance::restore_hold::CARRIED_OVER.declaration, Nobody),
    (instance::restore_hold::REPORTS.declaration, UNTIL_RELEASE),
    (instance::restore_hold::WRITTEN_OFF.declaration, Nobody),
    (instance::uptime::UPTIME.declaration, Nobody),
    (key_quota::actor::RESERVATIONS.declaration, InPartition),
    (migration_record::RECORD.declaration, Nobody),
    (restore::rows::BASE.declaration, UNTIL_RELEASE),
    (runtime::barrier_log::ENDS.declaration, Nobody),
    (
        runtime::barrier_log::RECORDS.declaration,
        Exempt("a log must have no gaps, and later records overwrite them"),
    ),
    (
        runtime::shard_router::ownership_store::AUTHORITY.declaration,
        Nobody,
    ),
    (crate::fence::earlier::LEASES.declaration, Nobody),
    (crate::fence::earlier::MEMBERS.declaration, Nobody),
    (crate::fence::earlier::STAGE.declaration, Nobody),
    (
        runtime::shard_router::ownership_store::CLOCK.declaration,
        Nobody,
    ),
    (
        runtime::shard_router::ownership_store::CLUSTER.declaration,
        Nobody,
    ),
    (
        runtime::shard_router::ownership_store::GROUP_OWNERS.declaration,
        Nobody,
    ),
    (
        runtime::shard_router::ownership_store::LEASES.declaration,
        Nobody,
    ),
    (
        runtime::shard_router::ownership_store::MEMBERS.declaration,
        Nobody,
    ),
    (
        runtime::shard_router::ownership_store::earlier::SINGLE_OWNERS.declaration,
        Nobody,
    ),
    (migration_record::earlier::ABSENT_SINCE.declaration, Nobody),
    (migration_record::earlier::UPGRADED.declaration, Nobody),
    (migration_record::earlier::FORMAT_5.declaration, Nobody),
    (migration_record::earlier::FORMAT_6.declaration, Nobody),
    (migration_record::earlier::FORMAT_7.declaration, Nobody),
    (
        migration_record::earlier::REPLIES_INDEXED.declaration,
        Nobody,
    ),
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
