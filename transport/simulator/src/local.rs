//! Transport to the simulated WhatsApp in this process.

use zajil_tasks::boxed;
use zajil_transport::{Outbound, StopMode, Transport};

use super::frame_outcome::Frame;
use super::runtime::OpenInstance;
use super::world::FrameSource;

#[derive(Debug)]
pub(super) struct LocalTransport {
    pub(super) instance: OpenInstance,
    pub(super) clock: std::sync::Arc<dyn zajil_model::time::Clock>,
}

#[boxed]
impl Transport for LocalTransport {
    fn submit(&self, mut frames: Vec<Outbound>) -> Vec<Outbound> {
        let now = self.clock.now();
        let simulator_frames: Vec<Frame> =
            frames.iter().map(|frame| Frame::of(frame, now)).collect();
        // Only writing a ledger can fail, and the simulator in this process has none.
        let accepted = self
            .instance
            .submit(&simulator_frames, FrameSource::Local)
            .unwrap_or(0);
        frames.split_off(accepted)
    }

    async fn stop(&self, _mode: StopMode) {
        self.instance.close_and_flush().await;
    }
}
