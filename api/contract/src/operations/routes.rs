//! Routes of the operations API.
//!
//! The routes of a carry-over have no `reference`. Only the command line can call them, because
//! they take data in its stored form.

use zajil_model::id::InstanceId;

use super::{
    AccountChange, AccountDetail, Backup, BatchConfirmation, CarriedOver, CarryOverRequests,
    ClusterReport, LogLevel, MAX_WORDS, NewAccount, NewAccountUser, NewBackup, NewLevel, Noted,
    Readiness, Release, Released, RestorePreview, Source, Suspension,
};
use crate::envelope::Failure;
use crate::route::Access::{Operator, Probe};
use crate::route::{Content, File, Nothing, routes};
use crate::users::AccountUser;
use crate::validate::values::{Text, Whole};

/// How many numbers a response of `/metrics/instances` has at most.
pub const MAX_INSTANCE_METRICS: i64 = 1_000;

/// Media type of the body of `/restore/part`.
pub const PART_TYPE: &str = "application/msgpack";

/// The text format of Prometheus.
const METRICS: Content = Content::file("text/plain");

routes! {
    /// Responds as long as the event loop runs.
    Livez {
        livez: GET "/livez",
        access: Probe,
        returns: Nothing,
        message: "alive",
        reference: "Health" [200 = "The node is alive."],
    }

    /// Responds as long as the event loop runs.
    ///
    /// This is another name for `/livez`.
    Healthz {
        healthz: GET "/healthz",
        access: Probe,
        returns: Nothing,
        message: "alive",
        reference: "Health" [200 = "The node is alive."],
    }

    /// Says whether the node should get requests.
    ///
    /// Both 200 and 503 have the results of the checks.
    Readyz {
        readyz: GET "/readyz",
        access: Probe,
        returns: Readiness,
        reference: "Health" [200 = "The node is ready.", 503 = "At least one check fails."],
    }

    /// Says whether the node should get callbacks from Meta.
    ///
    /// Unlike `/readyz`, it does not depend on the database, because a STOP holds without it.
    Callbackz {
        callbackz: GET "/callbackz",
        access: Probe,
        returns: Nothing,
        message: "takes callbacks",
        reference: "Health" [
            200 = "The node takes callbacks.",
            503 as (Content::json::<Failure>()) = "The node is starting, draining or cut off.",
        ],
    }

    /// Shows the metrics of the node, for Prometheus.
    GetMetrics {
        get_metrics: GET "/metrics",
        access: Probe,
        returns: File,
        reference: "Metrics" [200 as (METRICS) = "The metrics."],
    }

    /// Shows the metrics of single numbers.
    ///
    /// `/metrics` has none of them, to stay small.
    GetInstanceMetrics {
        get_instance_metrics: GET "/metrics/instances",
        access: Probe,
        query: [
            instance: InstanceId = "Only the number with this id",
            state: Text<1, MAX_WORDS> = "Only numbers in this state",
            limit: Whole<u64, 1, MAX_INSTANCE_METRICS> = "How many numbers to show at most",
        ],
        returns: File,
        reference: "Metrics" [200 as (METRICS) = "The metrics."],
    }

    /// Shows the progress and the forecast of active campaigns.
    ///
    /// Only campaigns that are active on this node are shown.
    GetBatchMetrics {
        get_batch_metrics: GET "/metrics/batches",
        access: Probe,
        returns: File,
        reference: "Metrics" [200 as (METRICS) = "The metrics."],
    }

    /// Shows how many requests the API keys sent to this node.
    GetKeyMetrics {
        get_key_metrics: GET "/metrics/keys",
        access: Probe,
        returns: File,
        reference: "Metrics" [200 as (METRICS) = "The metrics."],
    }

    /// Shows the nodes and their shards.
    GetClusterReport {
        get_cluster_report: GET "/cluster",
        access: Probe,
        returns: ClusterReport,
        reference: "Node" [200 = "The cluster, as this node knows it."],
    }

    /// Lets the node finish its work and end.
    Drain {
        drain: POST "/drain",
        access: Operator,
        class: NoTimeout,
        no_audit: Node,
        returns: Nothing,
        message: "Draining",
        reference: "Node" [202 = "The node is draining."],
    }

    /// Lists all accounts, oldest first.
    ListAccounts {
        list_accounts: GET "/accounts",
        access: Operator,
        returns: Vec<AccountDetail>,
        reference: "Accounts" [200 = "The accounts."],
    }

    /// Creates an account.
    CreateAccount {
        create_account: POST "/accounts",
        access: Operator,
        audit: AccountCreated,
        body: NewAccount,
        returns: AccountDetail,
        message: "Account created successfully",
        reference: "Accounts" [201 = "The new account."],
    }

    /// Changes the name, defaults and limits of an account.
    ChangeAccount {
        change_account: PATCH "/accounts",
        access: Operator,
        class: NoTimeout,
        audit: AccountUpdated,
        body: AccountChange,
        returns: AccountDetail,
        message: "Account updated successfully",
        reference: "Accounts" [200 = "The changed account."],
    }

    /// Suspends an account, or ends its suspension.
    ///
    /// A repetition completes an interrupted request.
    SuspendAccount {
        suspend_account: POST "/accounts/suspension",
        access: Operator,
        class: NoTimeout,
        audit: AccountSuspended,
        body: Suspension,
        returns: AccountDetail,
        reference: "Accounts" [200 = "The account."],
    }

    /// Lists the users of one account or of all, oldest first.
    ListAllUsers {
        list_all_users: GET "/users",
        access: Operator,
        query: [account_id: String = "Id or name of an account"],
        returns: Vec<AccountUser>,
        reference: "Accounts" [200 = "The users."],
    }

    /// Creates a user in any account.
    CreateAccountUser {
        create_account_user: POST "/users",
        access: Operator,
        audit: UserCreated,
        body: NewAccountUser,
        returns: AccountUser,
        message: "User created successfully",
        reference: "Accounts" [201 = "The new user."],
    }

    /// Writes a consistent copy of the store to a new file.
    CreateBackup {
        create_backup: POST "/backup",
        access: Operator,
        class: NoTimeout,
        no_audit: Node,
        body: NewBackup,
        returns: Backup,
        message: "Backup written",
        reference: "Backups" [200 = "The backup is written."],
    }

    /// Shows what a release of the restore hold would do.
    ///
    /// After the hold has ended, it lists the unconfirmed campaigns.
    PreviewRestore {
        preview_restore: POST "/restore/preview",
        access: Operator,
        class: NoTimeout,
        no_audit: ChangesNothing,
        body: Release,
        body_kind: OptionalJson,
        returns: RestorePreview,
        reference: "Backups" [200 = "The preview."],
    }

    /// Notes how far a carry-over has got, for the preview.
    NoteSource {
        note_source: POST "/restore/source",
        access: Operator,
        no_audit: Node,
        body: Source,
        returns: Noted,
    }

    /// Adds the opt-outs and erasures from the store that the restore has replaced.
    CarryOver {
        carry_over: POST "/restore/carry-over",
        access: Operator,
        class: NoTimeout,
        audit: RestoreCarriedOver,
        body: CarryOverRequests,
        read_with: serde,
        returns: CarriedOver,
    }

    /// Adds messages or rows of that store. The body is a part of the type `PART_TYPE`, which only
    /// the command of the same version can make.
    CarryOverPart {
        carry_over_part: POST "/restore/part",
        access: Operator,
        class: NoTimeout,
        audit: RestoreCarriedOver,
        returns: CarriedOver,
    }

    /// Lets a restored campaign send, and be retried.
    ConfirmRestoredBatch {
        confirm_restored_batch: POST "/restore/confirm",
        access: Operator,
        class: NoTimeout,
        audit: RestoreConfirmed,
        body: BatchConfirmation,
        read_with: serde,
        returns: Noted,
        message: "Confirmed",
        reference: "Backups" [200 = "The campaign is confirmed."],
    }

    /// Ends the restore hold.
    ///
    /// After a restore or import, the node sends nothing until this request.
    ReleaseRestore {
        release_restore: POST "/restore/release",
        access: Operator,
        class: NoTimeout,
        timing: AtOnce,
        audit: RestoreReleased,
        body: Release,
        body_kind: OptionalJson,
        returns: Released,
        message: "Released",
        reference: "Backups" [200 = "The node sends again."],
    }

    /// Shows the level of the log.
    GetLogLevel {
        get_log_level: GET "/log-level",
        access: Operator,
        returns: LogLevel,
        reference: "Node" [200 = "The level."],
    }

    /// Changes the level of the log until the node ends.
    SetLogLevel {
        set_log_level: PUT "/log-level",
        access: Operator,
        no_audit: Node,
        body: NewLevel,
        returns: LogLevel,
        reference: "Node" [200 = "The new level."],
    }
}
