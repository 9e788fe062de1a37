//! The enums of responses.

use zajil_model::channel_templates;
use zajil_model::contacts::column;
use zajil_model::instance::channel_warning;
use zajil_model::instance::fault;
use zajil_model::instance::hold;
use zajil_model::instance::pace;
use zajil_model::instance::pairing;
use zajil_model::instance::wait;
use zajil_model::message::lifecycle;
use zajil_model::message::refusal;
use zajil_model::opt_outs::suppression;
use zajil_model::reports::results;
use zajil_model::webhooks;
use zajil_model::{access, batch, instance, message, problem};

use super::declare::words;

words! {
    /// How a click or a purchase has found its message.
    AttributedBy: results::AttributedBy { Token, Recipient }
    /// What became of a reported click or purchase.
    ConversionStatus { Counted = "counted", Repeated = "repeated", NotCounted = "not_counted" }
    /// What a person has done on your site.
    ConversionType: results::ConversionKind { Clicked, Converted }
    /// How a campaign follows its audience and its exclusions.
    AudienceMode: batch::audience::AudienceMode { Checked, Growing, Fixed }
    /// Where a campaign stands, more exactly than its state.
    BatchPhase {
        TakingRows = "taking_rows", Copying = "copying", CopyPaused = "copy_paused",
        Ready = "ready", Scheduled = "scheduled", Counting = "counting",
        NotStarted = "not_started", Blocked = "blocked", Checking = "checking",
        Sending = "sending", Paused = "paused", PausedItself = "paused_itself",
        Unconfirmed = "unconfirmed", RetryPlanned = "retry_planned", Finished = "finished",
        Cancelled = "cancelled", Replaced = "replaced",
    }
    BatchState: batch::BatchState { Draft, Running, Paused, Finished, Cancelled }
    /// Why the connection of a number is closed.
    CloseReason: instance::CloseReason {
        Disconnected, Offline, Replaced, LoggedOut, Banned, Quarantined, Unpaired,
        TemporarilyBanned, ClientOutdated, LoginRefused,
    }
    /// How a filter reads a date such as 03/04/2027.
    DateOrder: column::DateOrder { DayFirst, MonthFirst }
    /// Why a webhook is disabled.
    DisabledReason: webhooks::DisabledReason { Requested, Gone, Failing }
    /// What a campaign does with a recipient who occurs twice.
    Duplicates: batch::Duplicates { Skip, Keep }
    ErrorCode: problem::ErrorCode {
        IdempotencyInFlight, IdempotencyMismatch, InstanceUnavailable, Internal, InvalidCredentials,
        InvalidKey, InvalidSignature, IpNotAllowed, Malformed, MethodNotAllowed, MissingPermission,
        NoOpenWindow, NotFound, OutcomeUnknown, RateLimited, RecipientSuppressed, RequestTimeout,
        RowGap, TooLarge, Unavailable, UnsupportedByChannel, UnsupportedMediaType, Validation,
        WrongState
    }
    /// Type of an event that a webhook gets.
    EventType: webhooks::EventKind {
        MessageSent, MessageDelivered, MessageRead, MessageFailed, MessageExpired, MessageCancelled,
        MessageSuppressed, MessageUnknown, MessageReceived, InstanceConnected, InstanceDisconnected,
        InstanceRestricted, InstanceWarned, BatchStarted, BatchProgress, BatchFinished,
        RecipientOptedOut, RecipientPossiblyOptedOut, EndpointTest, EndpointDisabled, EndpointGap,
        TemplateChanged, RecipientOptOutLifted, BatchNotStarted,
    }
    FailureReason: refusal::Reason {
        Throttled, Temporary, NoSuchRecipient, InvalidContent, NotAllowed, Session,
        AttemptsExhausted, Poison, NoOpenWindow, TemplateUnavailable, Restricted, InvalidToken,
        MissingPermission, PaymentRequired, Dropped, MarketingCap, AlreadySent, ContactDeleted,
        LeftGroup, Excluded, OutcomeChanged, TemplateEdited, NoConsent, NotInFilter,
        InvalidValues, NewerMarketing, RecipientMoved,
    }
    /// What is wrong with the delivery of a number.
    FaultCause: fault::FaultCause { Outage, TemplateHeld, CallbacksStopped, NoCallbacks, Failing }
    /// How much of its settings or history a linked phone has given.
    FirstSyncState: pairing::SyncState { Waiting, Failing, Done, Lost, Unknown }
    HoldScope: hold::HoldScope { Account, Instance, Recipient, Template, FirstContacts, Marketing }
    /// Why a row without errors became no message.
    LeftOutReason: batch::LeftOut {
        Duplicate, Excluded, NotInFilter, NoConsent, NeverAsked, OptedOut,
    }
    MessagePriority: message::Lane { High, Normal, Bulk }
    /// What happens when the outcome of a send is unknown.
    OnAmbiguous: message::OnAmbiguous { Unknown, Resend }
    OptOutScope: suppression::OptOutScope { All, Marketing }
    PairingFailure: pairing::PairingFailure {
        PasskeyRequired, AccountNotSupported, WrongNumber, NumberInUse, ClientOutdated, Interrupted,
    }
    /// Why Zajil has paused a number after a pairing.
    PauseCause: instance::PauseCause { AwaitsHistory, OtherNumber, UnconfirmedNumber }
    PauseRule: batch::auto_pause::PauseRule {
        SameFailure, Failed, Limited, OptOuts, Restriction, TemplateEdited, AudienceGone,
        ValuesChanged, InvalidValues,
    }
    Permission: access::Permission {
        SendMessage, ReadMessages, ManageInstances, ManageContacts, ManageTemplates, ManageWebhooks,
        ReportConversions,
    }
    PriceCategory: results::PriceCategory {
        Other, Marketing, MarketingLite, Utility, Authentication, AuthenticationInternational,
        Service, ReferralConversion,
    }
    RateUnit: pace::Per { Second, Minute, Hour }
    Role: access::Role { Admin, Sender, Viewer }
    /// Which rows of an earlier campaign an audience has.
    RowOutcome: batch::audience::RowOutcome {
        All, Delivered, Read, NotRead, Replied, Tapped, LastTapped, Cancelled, Failed, Expired,
        Clicked, Converted,
    }
    /// Status of a message.
    Status: lifecycle::Status {
        Scheduled, Pending, Processing, Sent, Delivered, Read, Failed, Expired, Cancelled,
        Suppressed, Unknown,
    }
    /// The statuses of messages that a webhook gets.
    StatusEvents: webhooks::StatusEvents { Each, Final, None }
    TemplateCategory: channel_templates::TemplateCategory { Marketing, Utility, Authentication }
    TemplateStatus: channel_templates::TemplateStatus {
        Approved, Pending, Rejected, Paused, Disabled, Archived,
    }
    WaitReason: wait::WaitReason {
        Pace, Order, Offline, Cap, Schedule, Paused, Restricted, SendingHours,
    }
    WarningKind: channel_warning::WarningKind {
        BanScheduled, PolicyViolation, NumberQuality, TemplateQuality, AccountAlert,
        TemplateCategory, TemplateStopped, UtilityRestriction, Offboarded, UnknownNotice,
        TokenEnds, CallbacksMissing,
    }
    /// The format in which a webhook gets its events.
    WebhookFormat: webhooks::WebhookFormat { Zajil, Meta }

    AuditAction {
        AccountCreated = "account.created", AccountResumed = "account.resumed",
        AccountDeleted = "account.deleted", KeyUpdated = "key.updated",
        AccountSuspended = "account.suspended", AccountUpdated = "account.updated",
        BatchCancelled = "batch.cancelled", BatchCreated = "batch.created",
        BatchDownloaded = "batch.downloaded", BatchPaused = "batch.paused",
        BatchResumed = "batch.resumed", BatchRetried = "batch.retried",
        BatchSealed = "batch.sealed", BatchStarted = "batch.started",
        BatchUpdated = "batch.updated", ContactDeleted = "contact.deleted",
        BatchRowsAdded = "batch.rows_added", MediaDeleted = "media.deleted",
        DraftCreated = "draft.created", DraftDeleted = "draft.deleted",
        DraftListStored = "draft.list_stored",
        ContactColumnDeleted = "contact_column.deleted",
        ContactGroupCleared = "contact_group.cleared", ContactGroupJoined = "contact_group.joined",
        ContactGroupCreated = "contact_group.created", ContactGroupLeft = "contact_group.left",
        ContactGroupDeleted = "contact_group.deleted", ContactGroupNamed = "contact_group.named",
        ContactExported = "contact.exported", SuppressionExported = "suppression.exported",
        ContactImported = "contact.imported", InstanceConnected = "instance.connected",
        InstanceCreated = "instance.created", InstanceDeleted = "instance.deleted",
        InstanceDisconnected = "instance.disconnected", InstanceLoggedOut = "instance.logged_out",
        InstancePaced = "instance.paced", InstancePairingCancelled = "instance.pairing_cancelled",
        InstancePairingStarted = "instance.pairing_started", InstancePaused = "instance.paused",
        InstancePurged = "instance.purged", InstanceRegistered = "instance.registered",
        InstanceResumed = "instance.resumed", InstanceUpdated = "instance.updated",
        InstanceWaitSkipped = "instance.wait_skipped",
        KeyCreated = "key.created", KeyRevoked = "key.revoked", KeyRotated = "key.rotated",
        PersonErased = "person.erased", PersonExported = "person.exported",
        PersonUnmarked = "person.unmarked",
        RestoreCarriedOver = "restore.carried_over", RestoreReleased = "restore.released",
        RestoreConfirmed = "restore.confirmed",
        StopButtonDeclared = "stop_button.declared", StopButtonRemoved = "stop_button.removed",
        SuppressionApplied = "suppression.applied", SuppressionConfirmed = "suppression.confirmed",
        SuppressionDismissed = "suppression.dismissed", SuppressionLifted = "suppression.lifted",
        SuppressionCreated = "suppression.created", SuppressionDeleted = "suppression.deleted",
        TemplateCreated = "template.created", TemplateDeleted = "template.deleted",
        TemplateEdited = "template.edited", TemplateUnpaused = "template.unpaused",
        UserCreated = "user.created", UserDisabled = "user.disabled", UserEnabled = "user.enabled",
        UserLogin = "user.login", UserLoginFailed = "user.login_failed", UserLogout = "user.logout",
        UserPasswordChanged = "user.password_changed", UserPasswordReset = "user.password_reset",
        UserRemoved = "user.removed", UserUpdated = "user.updated",
        WebhookCreated = "webhook.created", WebhookDeleted = "webhook.deleted",
        WebhookDisabled = "webhook.disabled", WebhookEnabled = "webhook.enabled",
        WebhookSecretRotated = "webhook.secret_rotated", WebhookUpdated = "webhook.updated",
        WebhookResent = "webhook.resent",
    }
    /// Type of an entry of the change feed.
    ChangeType {
        MessageStatus = "message.status", MessageReceived = "message.received",
        InstanceStatus = "instance.status", InstanceWarned = "instance.warned",
        BatchStatus = "batch.status", RecipientOptedOut = "recipient.opted_out",
        RecipientPossiblyOptedOut = "recipient.possibly_opted_out",
        TemplateChanged = "template.changed", RecipientOptOutLifted = "recipient.opt_out_lifted",
    }
    ConnectionStatus { Open = "open", Connecting = "connecting", Close = "close" }
    /// Result of the last attempt to post an event.
    DeliveryResult {
        Delivered = "delivered", Failed = "failed", GivenUp = "given_up", Gone = "gone",
    }
    Direction { Outbound = "outbound", Inbound = "inbound" }
    /// Whether the file of an inbound message is stored.
    FileStatus { Available = "available", Pending = "pending", Gone = "gone" }
    /// What happens to the hidden and filtered rows of a workbook.
    HiddenRows { Skip = "skip", Include = "include" }
    ListFormat {
        Csv = "csv", Ndjson = "ndjson", Json = "json", Xlsx = "xlsx", Xls = "xls", Ods = "ods",
        Audience = "audience",
    }
    MessageType {
        Audio = "audio", Buttons = "buttons", Contacts = "contacts", Delete = "delete",
        Document = "document", Edit = "edit", Image = "image", LinkButton = "link_button",
        List = "list", Location = "location", Poll = "poll", Raw = "raw", Reaction = "reaction",
        Sticker = "sticker", Template = "template", Text = "text", Video = "video",
    }
    NodeState {
        Joining = "joining", Live = "live", Draining = "draining", Suspended = "suspended",
        Fenced = "fenced", Silent = "silent", Dead = "dead", CutOff = "cut_off",
    }
    OptOutSource {
        Api = "api", Dashboard = "dashboard", Operator = "operator", Reply = "reply",
        Channel = "channel", ContactImport = "contact_import",
    }
    PairingStatus {
        Starting = "starting", Waiting = "waiting", Paired = "paired", Expired = "expired",
        Failed = "failed",
    }
    PausedBy { Client = "client", Rule = "rule" }
    /// Whether a person has got an answer.
    ReplyState {
        Unanswered = "unanswered", Missed = "missed", Sending = "sending", Answered = "answered",
        Dismissed = "dismissed", Tapped = "tapped",
    }
    /// The result of a check of a number. A `doubtful` check does not fail, but needs a look.
    CheckState { Done = "done", Open = "open", Doubtful = "doubtful" }
    /// What a user can create that gives access to an account or to its data.
    CreationKind { Key = "key", User = "user", Webhook = "webhook" }
    /// What a user has to do with a key, another user or a webhook.
    Involvement {
        Created = "created", Rotated = "rotated", CreatedWithKey = "created_with_key",
        Unknown = "unknown",
    }
    /// What a person has asked for.
    RequestKind {
        OptOut = "opt_out", OptIn = "opt_in", Erasure = "erasure",
        NumberLeft = "number_left", NumberRegained = "number_regained",
        PossibleOptOut = "possible_opt_out", Dismissal = "dismissal", Mark = "mark",
        MarkEnded = "mark_ended",
    }
    StoreKind { Embedded = "embedded", Cql = "cql" }
    /// What messages wait for, more exactly than a `WaitReason`.
    WaitCause {
        Pace = "pace", BatchRate = "batch_rate", Slowed = "slowed", Order = "order",
        Offline = "offline", Outage = "outage", Unanswered = "unanswered",
        AnswerLost = "answer_lost", Cap = "cap", CapUnread = "cap_unread",
        DailyLimit = "daily_limit", Schedule = "schedule", SendingHours = "sending_hours",
        Paused = "paused", AwaitsHistory = "awaits_history", OtherNumber = "other_number",
        UnconfirmedNumber = "unconfirmed_number", Restricted = "restricted", Stalled = "stalled",
        AudienceCheck = "audience_check", ClockJump = "clock_jump",
        RecipientsMissing = "recipients_missing", ValuesInvalid = "values_invalid",
        ContactsUnread = "contacts_unread", Migration = "migration",
        DiskFull = "disk_full", CallbacksStopped = "callbacks_stopped", Database = "database",
        Node = "node", Retry = "retry", CallbackRepeats = "callback_repeats",
    }
}
