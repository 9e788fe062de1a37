//! Routes for instances.

use zajil_model::access::Role::{Admin, Viewer};

use super::{
    ChannelCredentials, DiscoveredNumber, InstanceChange, InstanceChecks, InstanceDetail,
    InstanceStatus, InstanceSummary, NewInstance, Pacing, Registration, Unconfirmed,
};
use crate::envelope::Done;
use crate::route::Access::{KeyOrUser, User};
use crate::route::{Content, Grant, about, routes};
use crate::validate::values::IdOrName;

routes! {
    /// Creates a number.
    ///
    /// A Cloud API number is stored, then set up at Meta. `warnings` says what is missing.
    CreateInstance {
        create_instance: POST "/instances",
        access: User(Admin),
        audit: InstanceCreated,
        body: NewInstance<'a>,
        returns: InstanceDetail,
        message: "Number created successfully",
        reference: "Instances" [201 = "The new number."],
    }

    /// Lists the numbers that an access token reaches.
    ///
    /// Pass the `transport_settings` of one of them when you create a number. Nothing is stored, or
    /// changed at Meta. `warnings` says why a number may be missing.
    DiscoverNumbers {
        discover_numbers: POST "/channel-numbers/discover",
        access: User(Admin),
        repeatable: true,
        no_audit: ChangesNothing,
        body: ChannelCredentials<'a>,
        returns: Vec<DiscoveredNumber>,
        reference: "Instances" [200 = "The numbers."],
    }

    /// Updates the given fields of a number.
    ///
    /// New settings and secrets are stored, then set up at Meta. `warnings` says what is missing.
    UpdateInstance {
        update_instance: PATCH "/instances/{instance}",
        access: User(Admin),
        audit: InstanceUpdated,
        path: [instance: IdOrName (example "my-instance")],
        body: InstanceChange<'a>,
        returns: InstanceDetail,
        message: "Number updated successfully",
        reference: "Instances" [200 = "The change is active.", 202 = (about::INSTANCE_UNCONFIRMED)],
    }

    /// Deletes a number and cancels its unsent messages.
    ///
    /// For seven more days, a STOP to a Cloud API number still becomes an opt-out of the account.
    DeleteInstance {
        delete_instance: DELETE "/instances/{instance}",
        access: User(Admin),
        audit: InstanceDeleted,
        path: [instance: IdOrName],
        returns: Option<Unconfirmed>,
        message: "Number deleted successfully",
        reference: "Instances" [
            200 as (Content::json::<Done>()) = "The number is deleted.",
            202 as (Content::data::<Unconfirmed>()) = "The number is deleted, but has not \
                confirmed it yet.",
        ],
    }

    /// Connects a number to its channel.
    ///
    /// Lost connections are restored automatically.
    ConnectInstance {
        connect_instance: POST "/instances/{instance}/connect",
        access: User(Admin),
        audit: InstanceConnected,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        message: "Number connecting",
        reference: "Instances" [
            200 = "The number is connecting.",
            202 = (about::INSTANCE_UNCONFIRMED),
        ],
    }

    /// Disconnects a number from its channel.
    ///
    /// It stays logged in.
    DisconnectInstance {
        disconnect_instance: POST "/instances/{instance}/disconnect",
        access: User(Admin),
        audit: InstanceDisconnected,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        message: "Number disconnected",
        reference: "Instances" [
            200 = "The number is disconnecting.",
            202 = (about::INSTANCE_UNCONFIRMED),
        ],
    }

    /// Logs a number out.
    ///
    /// A linked phone is unlinked, and its keys are deleted. It must be paired again.
    LogoutInstance {
        logout_instance: POST "/instances/{instance}/logout",
        access: User(Admin),
        audit: InstanceLoggedOut,
        path: [instance: IdOrName],
        returns: InstanceDetail,
        message: "Number logged out",
        reference: "Instances" [
            200 = "The number is logged out.",
            202 = (about::INSTANCE_UNCONFIRMED),
        ],
    }

    /// Checks whether a number can send and receive messages.
    ///
    /// If the Meta app is not subscribed to the number's account, this subscribes it. The number
    /// needs the channel `cloud`: the simulator refuses this with `unsupported_by_channel`.
    CheckInstance {
        check_instance: POST "/instances/{instance}/check",
        access: User(Admin),
        no_audit: ChangesNothing,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceChecks,
        reference: "Instances" [200 = "The results of all checks, passed or not."],
    }

    /// Registers a number for the Cloud API.
    ///
    /// A new number cannot send before that. Meta allows ten attempts in 72 hours, so do not repeat
    /// this request automatically. The number needs the channel `cloud`: the simulator refuses this
    /// with `unsupported_by_channel`.
    RegisterInstance {
        register_instance: POST "/instances/{instance}/register",
        access: User(Admin),
        audit: InstanceRegistered,
        path: [instance: IdOrName (example "my-instance")],
        body: Registration,
        returns: InstanceDetail,
        message: "Number registered",
        reference: "Instances" [
            200 = "The number is registered.",
            202 = "The number is registered, but its node has not confirmed it yet.",
        ],
    }

    /// Lets marketing go on without waiting for missed callbacks.
    ///
    /// This ends `marketing_waiting` and the fault `callbacks_stopped`. People whose STOP has not
    /// arrived yet may then get marketing. A later gap in the callbacks begins a new wait.
    /// It also ends a hold that only Meta's health status has caused, if its trial got no callback.
    SkipWait {
        skip_wait: POST "/instances/{instance}/skip-wait",
        access: User(Admin),
        timing: AtOnce,
        audit: InstanceWaitSkipped,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        message: "Wait skipped",
        reference: "Instances" [200 = "Marketing no longer waits for callbacks."],
    }

    /// Shows how fast a number may send.
    ///
    /// To change that, send `pacing` to `PATCH /instances/{instance}`.
    GetPacing {
        get_pacing: GET "/instances/{instance}/pacing",
        access: User(Viewer),
        path: [instance: IdOrName (example "my-instance")],
        returns: Pacing,
        reference: "Instances" [200 = "The pacing of the number."],
    }

    /// Lists the numbers of the account.
    ListInstances {
        list_instances: GET "/instances",
        access: KeyOrUser(Grant::INSTANCES, Viewer),
        returns: Vec<InstanceSummary>,
        reference: "Instances" [200 = "All numbers."],
    }

    /// Shows a number with its settings and current state.
    GetInstance {
        get_instance: GET "/instances/{instance}",
        access: KeyOrUser(Grant::INSTANCES, Viewer),
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        reference: "Instances" [200 = "The number."],
    }

    /// Shows whether a number is connected.
    GetInstanceStatus {
        get_instance_status: GET "/instances/{instance}/status",
        access: KeyOrUser(Grant::INSTANCES, Viewer),
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceStatus,
        reference: "Instances" [200 = "The connection of the number."],
    }

    /// Pauses a number.
    ///
    /// After a 200 response, the number sends no further messages until it is resumed.
    PauseInstance {
        pause_instance: POST "/instances/{instance}/pause",
        access: KeyOrUser(Grant::INSTANCES, Admin),
        audit: InstancePaused,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        message: "Number paused",
        reference: "Instances" [
            200 = "The number is paused.",
            202 = "The pause is stored, but the number has not confirmed it yet.",
        ],
    }

    /// Resumes a paused number.
    ///
    /// This also confirms its `pause_cause`. If a linked phone was paused for another reason and still
    /// waits for its history, it stays paused for that, with a warning.
    ResumeInstance {
        resume_instance: POST "/instances/{instance}/resume",
        access: KeyOrUser(Grant::INSTANCES, Admin),
        timing: AtOnce,
        audit: InstanceResumed,
        path: [instance: IdOrName (example "my-instance")],
        returns: InstanceDetail,
        message: "Number resumed",
        reference: "Instances" [
            200 = "The number sends again.",
            202 = (about::INSTANCE_UNCONFIRMED),
        ],
    }

    /// Cancels all messages that a number has not sent yet.
    PurgeInstance {
        purge_instance: POST "/instances/{instance}/purge",
        access: KeyOrUser(Grant::INSTANCES, Admin),
        audit: InstancePurged,
        path: [instance: IdOrName],
        returns: InstanceDetail,
        message: "Unsent messages cancelled",
        reference: "Instances" [
            200 = "The unsent messages are cancelled.",
            202 = "The cancellation is stored, but the number has not confirmed it yet.",
        ],
    }
}
