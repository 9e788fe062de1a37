//! The session of a linked device: its pairing, its ban, and the deletion of its keys.

use tokio::sync::{OwnedSemaphorePermit, oneshot};
use zajil_model::instance::pairing::{Pairing, PairingFailure, Pairings};
use zajil_model::instance::{Ban, CloseReason, Instance};
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use super::SessionManager;
use crate::actor::ActorContext;
use crate::actor::requests::answer;
use crate::context::InstanceContext;
use crate::devices::Opening;
use crate::{DeviceView, PairingAction, PairingRefusal, PairingView};

const INTERRUPTED: Pairing = Pairing::Failed(PairingFailure::Interrupted);

#[derive(Debug, Default)]
pub(in crate::actor) struct LinkedDevice {
    /// `None` while no phone is linked.
    phone: Option<Phone>,
    pairings: Pairings,
    /// While a pairing runs: the number that it expects, and its place among those of the node.
    pairing: Option<(Option<Phone>, OwnedSemaphorePermit)>,
    said: DeviceView,
}

impl LinkedDevice {
    /// Returns `None` if the instance is no linked device.
    pub(in crate::actor) async fn read(
        context: &InstanceContext,
        instance: &Instance,
        ban: Option<Box<Ban>>,
    ) -> Result<Option<Box<Self>>, StoreError> {
        if !context.channels.is_device(instance) {
            return Ok(None);
        }
        Ok(Some(Box::new(Self {
            phone: context.devices.phone_of(instance.id).await?,
            said: DeviceView {
                ban,
                ..DeviceView::default()
            },
            ..Self::default()
        })))
    }

    pub(super) fn opening(&self) -> Opening {
        self.pairing
            .as_ref()
            .map_or(Opening::Paired, |(wanted, _)| Opening::ToPair(*wanted))
    }

    fn ban_ends_at(&self) -> Option<Timestamp> {
        self.said.ban.as_ref()?.until
    }

    fn interrupt_pairing(&mut self) {
        self.pairings.advance(INTERRUPTED);
        self.pairing = None;
    }
}

impl SessionManager {
    /// Opens the first session of an actor. An unpaired device may have keys from before a restore.
    pub(in crate::actor) fn start(&mut self, me: &ActorContext) {
        if self.is_unpaired() {
            // This may be the only sign of a former phone, and even a failed pairing ends it.
            if self.close_reason == Some(CloseReason::LoggedOut) && !me.instance.link.was_linked() {
                me.context.devices.note_unknown_phone(&me.instance);
            }
            self.discard(me, || {});
        } else {
            self.open(me);
        }
    }

    /// Whether the actor runs even without messages: to receive, or to report that a person must act.
    pub(in crate::actor) fn stays_awake(&self) -> bool {
        self.device.is_some() && self.close_reason != Some(CloseReason::Disconnected)
    }

    pub(in crate::actor) fn device_view(&self) -> Option<DeviceView> {
        let said = self.device.as_ref()?.said.clone();
        let transport = self.opened.transport.as_ref();
        let first_sync = transport.and_then(|transport| transport.first_sync());
        Some(DeviceView { first_sync, ..said })
    }

    pub(in crate::actor) fn explain(&mut self, detail: Option<String>) {
        if let Some(device) = &mut self.device {
            device.said.detail = detail;
        }
    }

    pub(in crate::actor) fn pair(
        &mut self,
        me: &ActorContext,
        action: PairingAction,
    ) -> Result<PairingView, PairingRefusal> {
        let is_new = match action {
            PairingAction::Start(wanted) => self.start_pairing(me, wanted)?,
            PairingAction::Show => false,
            PairingAction::Cancel => {
                self.on_pairing(me, &INTERRUPTED);
                false
            }
        };
        let device = self.device.as_ref().ok_or(PairingRefusal::NoDevice)?;
        let latest = device
            .phone
            .map(Pairing::Paired)
            .or(device.pairings.latest().cloned());
        let pairing = latest.ok_or(PairingRefusal::NoPairing)?;
        Ok(PairingView { pairing, is_new })
    }

    pub(in crate::actor) fn on_pairing(&mut self, me: &ActorContext, step: &Pairing) {
        let Some(device) = &mut self.device else {
            return;
        };
        if !device.pairings.advance(step.clone()) || step.is_running() {
            return;
        }
        tracing::info!(instance = %me.id(), result = step.label(), "a pairing ended");
        let Pairing::Paired(phone) = *step else {
            return self.discard(me, || {});
        };
        (device.phone, device.pairing) = (Some(phone), None);
        me.handle.update_status(|status| status.phone = Some(phone));
        self.show(me, super::SessionState::Connecting);
    }

    pub(in crate::actor) fn on_ban(&mut self, me: &ActorContext, ban: Box<Ban>) {
        let reason = if ban.is_temporary {
            CloseReason::TemporarilyBanned
        } else {
            CloseReason::Banned
        };
        self.end(me, reason);
        self.open_at = ban.until;
        if let Some(device) = &mut self.device {
            device.said.ban = Some(ban);
        }
    }

    pub(in crate::actor) fn unlink(&mut self, me: &ActorContext, reply: oneshot::Sender<()>) {
        self.discard(me, || answer(reply, ()));
    }

    pub(super) fn is_unpaired(&self) -> bool {
        self.device
            .as_ref()
            .is_some_and(|device| device.phone.is_none())
    }

    /// Returns why no transport may be opened now. Nothing that a user does shortens a ban.
    pub(super) fn stays_closed(&mut self, me: &ActorContext) -> Option<CloseReason> {
        let Some(device) = &mut self.device else {
            return self.close_reason;
        };
        if let Some(until) = device.ban_ends_at() {
            self.close_reason
                .take_if(|reason| *reason == CloseReason::TemporarilyBanned);
            if until > me.now() {
                self.close_reason
                    .get_or_insert(CloseReason::TemporarilyBanned);
                self.open_at = Some(until);
            }
        }
        if self.close_reason.is_some() && device.pairing.is_some() {
            device.interrupt_pairing();
            me.context.devices.discard(me.id(), me.epoch(), || {});
        }
        let is_unpaired = device.phone.is_none() && device.pairing.is_none();
        self.close_reason
            .or(is_unpaired.then_some(CloseReason::Unpaired))
    }

    pub(super) fn pairing_ends_at(&self) -> Option<Timestamp> {
        self.device.as_ref()?.pairings.ends_at()
    }

    pub(super) fn end_overdue_pairing(&mut self, me: &ActorContext) {
        if self.pairing_ends_at().is_some_and(|at| at <= me.now()) {
            self.on_pairing(me, &INTERRUPTED);
        }
    }

    /// The transport before this one may have been closed before it reported the end of its pairing.
    pub(super) fn on_device_online(&mut self, me: &ActorContext, phone: Option<Phone>) {
        let Some(device) = &mut self.device else {
            return;
        };
        device.said = DeviceView::default();
        if let Some(phone) = phone {
            self.on_pairing(me, &Pairing::Paired(phone));
        }
    }

    pub(super) fn on_device_ended(&mut self, me: &ActorContext, reason: CloseReason) {
        self.explain(None);
        if reason == CloseReason::LoggedOut || self.is_unpaired() {
            self.discard(me, || {});
        }
    }

    /// Closes the session, and deletes the keys. Then calls `done`.
    pub(super) fn discard(&mut self, me: &ActorContext, done: impl FnOnce() + Send + 'static) {
        let Some(device) = &mut self.device else {
            return;
        };
        device.interrupt_pairing();
        if device.phone.take().is_some() {
            device.pairings.forget();
        }
        device.said.detail = None;
        let of_keys = [CloseReason::Replaced, CloseReason::LoginRefused];
        self.close_reason.take_if(|reason| of_keys.contains(reason));
        me.handle.update_status(|status| status.phone = None);
        self.close(me);
        me.context.devices.discard(me.id(), me.epoch(), done);
        self.open(me);
    }

    /// Returns `false` if a pairing is running already.
    fn start_pairing(
        &mut self,
        me: &ActorContext,
        wanted: Option<Phone>,
    ) -> Result<bool, PairingRefusal> {
        let device = self.device.as_mut().ok_or(PairingRefusal::NoDevice)?;
        if device.phone.is_some() {
            return Err(PairingRefusal::AlreadyPaired);
        }
        if device.pairing.is_some() {
            return Ok(false);
        }
        if let Some(until) = device.ban_ends_at().filter(|until| *until > me.now()) {
            return Err(PairingRefusal::BannedUntil(until));
        }
        let permit = me
            .context
            .devices
            .pairing_permit()
            .ok_or(PairingRefusal::Busy)?;
        device
            .pairings
            .start(me.now())
            .map_err(PairingRefusal::TooManyUntil)?;
        device.pairing = Some((wanted, permit));
        self.close_reason = None;
        self.open(me);
        Ok(true)
    }
}
