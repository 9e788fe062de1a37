//! The tasks that open and stop a transport. Those of a linked device take turns.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_limits::opt_outs::WithoutErased;
use zajil_actors_records::channel_management::ChannelIds;
use zajil_model::instance::Instance;
use zajil_transport::{EventSink, OpenError, StopMode, Transport, TransportSpec};

use super::SessionManager;
use crate::actor::handle::InstanceHandle;
use crate::actor::{ActorContext, InstanceMsg};
use crate::devices::DeviceOwner;

/// Time after which a transport that does not stop is dropped, so that the next one gets its turn.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

impl SessionManager {
    pub(super) fn spawn_open(&self, me: &ActorContext, sink: EventSink) {
        let (context, instance, epoch) = (me.context.clone(), me.instance.clone(), me.epoch());
        let opening = self.device.as_ref().map(|device| device.opening());
        let owner: Arc<dyn DeviceOwner> = me.handle.clone();
        let open = async move {
            let (kind, channels) = (instance.transport, &context.channels);
            let factory = channels.get(kind).ok_or(OpenError::Unsupported(kind))?;
            let mut spec = TransportSpec {
                secrets: channels.secrets_of(&instance)?,
                instance: instance.id,
                account: instance.account,
                epoch,
                kind,
                settings: instance.settings.clone(),
                phone: instance.phone,
                media: Arc::new(context.media.clone()),
                message_ids: Some(Arc::new(ChannelIds {
                    node: context.node.clone(),
                    shown: Arc::new(WithoutErased::new(&context.node.queries, &context.opt_outs)),
                })),
                templates: Some(context.templates.of(instance.id, epoch)),
                device: None,
            };
            if let Some(opening) = opening {
                let device = Box::pin(context.devices.clone().open(
                    instance,
                    epoch,
                    opening,
                    Some(owner),
                ))
                .await?;
                (spec.phone, spec.device) = (device.phone(), Some(device));
            }
            let id = spec.instance;
            let opened = factory.open(spec, sink).await;
            if let (Ok(transport), Some(_)) = (&opened, opening) {
                context.devices.on_opened(id, transport);
            }
            opened
        };
        let (send, generation) = (me.sender(), self.generation());
        let task = async move { send(InstanceMsg::Opened(generation, open.await)) };
        match opening {
            Some(_) => me.context.devices.in_turn(me.id(), task),
            None => drop(me.context.node.tasks.spawn(task)),
        }
    }

    pub(super) fn spawn_stop(
        &mut self,
        me: &ActorContext,
        transport: Arc<dyn Transport>,
        mode: StopMode,
    ) {
        self.opened.stopping += 1;
        let send = me.sender();
        let stop = async move {
            let stopped = async move { transport.stop(mode).await };
            tokio::time::timeout(STOP_TIMEOUT, stopped).await.ok();
            send(InstanceMsg::TransportStopped);
        };
        if self.device.is_none() {
            me.context.node.tasks.spawn(stop);
            return;
        }
        let (devices, id) = (me.context.devices.clone(), me.id());
        me.context.devices.in_turn(id, async move {
            stop.await;
            devices.close(id).await;
        });
    }

    pub(in crate::actor) const fn on_stopped(&mut self) {
        self.opened.stopping -= 1;
    }
}

impl DeviceOwner for InstanceHandle {
    fn apply(&self, instance: Arc<Instance>, reply: oneshot::Sender<()>) {
        self.send(InstanceMsg::Apply(instance, reply));
    }
}
