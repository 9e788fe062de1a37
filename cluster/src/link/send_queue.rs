//! Ordered and bounded send queue of a connection between nodes.
//!
//! A request can be withdrawn until the writer takes it from the queue. So a caller that gives up
//! knows for certain whether the request was sent.

use std::collections::VecDeque;
use std::io;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

use super::frame::Frame;

/// Maximum number of queued frames: enough for a burst of small ones during one write.
const MAX_FRAMES: usize = 1_024;

/// Maximum number of queued bytes. A frame longer than this waits until the queue is empty.
const MAX_BYTES: usize = 4 << 20;

/// Maximum number of queued small frames: pings, cancellations and refusals. They do not count
/// towards the limits above. If so many are waiting, the peer has stopped reading.
const MAX_SMALL_FRAMES: usize = 1_024;

/// Maximum size of a write that combines several frames, to save system calls and packets.
const COALESCED: usize = 64 << 10;

#[derive(Debug)]
pub(super) struct SendQueue {
    queue: Mutex<QueuedFrames>,
    /// Notified when a frame is queued and when the queue is closed.
    changed: Notify,
    frames: Semaphore,
    bytes: Semaphore,
}

#[derive(Debug, Default)]
struct QueuedFrames {
    waiting: VecDeque<QueuedFrame>,
    /// Number of waiting frames that are exempt from the limits.
    small: usize,
    closed: bool,
}

#[derive(Debug)]
struct QueuedFrame {
    frame: Frame,
    /// When the caller gives up.
    deadline: Option<Instant>,
    /// Permits held for the bytes of the frame; 0 for small frames.
    bytes: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueClosed;

impl SendQueue {
    pub(super) fn new() -> Self {
        Self {
            queue: Mutex::default(),
            changed: Notify::new(),
            frames: Semaphore::new(MAX_FRAMES),
            bytes: Semaphore::new(MAX_BYTES),
        }
    }

    /// Appends a frame once there is room. A request tells the other node how much time is left
    /// until its deadline. This time is calculated only when the frame is written, because the
    /// frame may wait in the queue.
    pub(super) async fn push(
        &self,
        frame: Frame,
        deadline: Option<Instant>,
    ) -> Result<(), QueueClosed> {
        let bytes = u32::try_from(frame.weight().min(MAX_BYTES)).expect("the bound fits");
        let frames = self.frames.acquire().await.map_err(|_| QueueClosed)?;
        let room = self
            .bytes
            .acquire_many(bytes)
            .await
            .map_err(|_| QueueClosed)?;
        let mut queue = self.queue.lock();
        if queue.closed {
            return Err(QueueClosed);
        }
        frames.forget();
        room.forget();
        queue.waiting.push_back(QueuedFrame {
            frame,
            deadline,
            bytes,
        });
        drop(queue);
        self.changed.notify_one();
        Ok(())
    }

    /// Appends a small frame without waiting. Returns `false` if the peer does not read or is gone.
    pub(super) fn try_push_control(&self, frame: Frame) -> bool {
        let mut queue = self.queue.lock();
        if queue.closed || queue.small == MAX_SMALL_FRAMES {
            return false;
        }
        queue.small += 1;
        queue.waiting.push_back(QueuedFrame {
            frame,
            deadline: None,
            bytes: 0,
        });
        drop(queue);
        self.changed.notify_one();
        true
    }

    /// Removes a request. Returns `false` if the writer has already taken it.
    pub(super) fn cancel(&self, id: u64) -> bool {
        let mut queue = self.queue.lock();
        let is_request =
            |it: &QueuedFrame| matches!(it.frame, Frame::Request { id: it, .. } if it == id);
        let Some(at) = queue.waiting.iter().position(is_request) else {
            return false;
        };
        if let Some(gone) = queue.waiting.remove(at) {
            self.release(&gone);
        }
        true
    }

    /// Closes the queue and returns the ids of the requests that were not written.
    pub(super) fn close(&self) -> Vec<u64> {
        let mut queue = self.queue.lock();
        queue.closed = true;
        let left = std::mem::take(&mut queue.waiting);
        drop(queue);
        self.frames.close();
        self.bytes.close();
        self.changed.notify_one();
        let request_id = |queued: QueuedFrame| match queued.frame {
            Frame::Request { id, .. } => Some(id),
            Frame::Cast(_)
            | Frame::Reply { .. }
            | Frame::Cancel { .. }
            | Frame::Ping
            | Frame::Goaway
            | Frame::Unknown { .. } => None,
        };
        left.into_iter().filter_map(request_id).collect()
    }

    /// Writes queued frames until the queue is closed.
    pub(super) async fn write_to(&self, mut out: impl AsyncWrite + Unpin) -> io::Result<()> {
        let mut buffer = Vec::with_capacity(COALESCED);
        loop {
            let Some(long) = self.gather(&mut buffer) else {
                // The queue is closed only when the connection ends, so an error here has no
                // effect.
                return out.shutdown().await;
            };
            if buffer.is_empty() {
                self.changed.notified().await;
                // Let tasks that are ready add their frames first, so that one write sends them
                // all.
                tokio::task::yield_now().await;
                continue;
            }
            crate::metrics::link::sent(buffer.len() + long.len());
            out.write_all(&buffer).await?;
            out.write_all(&long).await?;
            out.flush().await?;
            buffer.clear();
        }
    }

    /// Moves waiting frames into the buffer, up to the size of one write. The body of a long frame
    /// is not copied but returned, and has to be written after the buffer. Returns `None` when
    /// closed.
    fn gather(&self, buffer: &mut Vec<u8>) -> Option<Bytes> {
        let mut queue = self.queue.lock();
        if queue.closed {
            return None;
        }
        while buffer.len() < COALESCED {
            let Some(next) = queue.waiting.pop_front() else {
                break;
            };
            if next.bytes == 0 {
                queue.small -= 1;
            }
            self.release(&next);
            let body = next.frame_now().encode(buffer);
            if buffer.len() + body.len() > COALESCED {
                return Some(body);
            }
            buffer.extend_from_slice(&body);
        }
        Some(Bytes::new())
    }

    fn release(&self, gone: &QueuedFrame) {
        if gone.bytes > 0 {
            self.frames.add_permits(1);
            self.bytes.add_permits(gone.bytes as usize);
        }
    }
}

impl QueuedFrame {
    /// Returns the frame with the remaining time until its deadline.
    fn frame_now(self) -> Frame {
        let left = |deadline: Instant| deadline.saturating_duration_since(Instant::now());
        let mut frame = self.frame;
        if let (Some(deadline), Frame::Request { call, .. } | Frame::Cast(call)) =
            (self.deadline, &mut frame)
        {
            call.time_left = left(deadline);
        }
        frame
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use bytes::BytesMut;
    use tokio::io::AsyncReadExt;
    use tokio::time::timeout;
    use zajil_model::id::Epoch;

    use super::super::{IncomingCall, Method, TrafficClass};
    use super::*;

    const MOMENT: Duration = Duration::from_millis(10);

    fn request(id: u64, bytes: usize) -> Frame {
        let call = IncomingCall {
            shard: None,
            epoch: Epoch(1),
            method: Method(1),
            body: Bytes::from(vec![1; bytes]),
            time_left: Duration::from_secs(9),
        };
        Frame::Request { id, call }
    }

    #[tokio::test(start_paused = true)]
    async fn full_queue_blocks_until_a_frame_leaves() {
        let queue = SendQueue::new();
        for id in 1..=MAX_FRAMES as u64 {
            queue.push(request(id, 0), None).await.unwrap();
        }

        let full = timeout(MOMENT, queue.push(request(5_000, 0), None)).await;
        assert!(queue.cancel(7));
        let room = timeout(MOMENT, queue.push(request(5_001, 0), None)).await;

        assert!(full.is_err());
        assert_eq!(room, Ok(Ok(())));
    }

    #[tokio::test(start_paused = true)]
    async fn queued_bytes_are_limited_but_one_long_frame_passes() {
        let queue = SendQueue::new();

        queue.push(request(1, MAX_BYTES * 2), None).await.unwrap();
        let second = timeout(MOMENT, queue.push(request(2, 1), None)).await;
        assert!(second.is_err());

        assert!(queue.cancel(1));
        let alone = timeout(MOMENT, queue.push(request(3, MAX_BYTES), None)).await;
        assert_eq!(alone, Ok(Ok(())));
    }

    #[tokio::test(start_paused = true)]
    async fn small_frames_pass_a_full_queue_up_to_their_limit() {
        let queue = SendQueue::new();
        queue.push(request(1, MAX_BYTES), None).await.unwrap();

        let taken = (0..MAX_SMALL_FRAMES * 2).filter(|_| queue.try_push_control(Frame::Ping));

        assert_eq!(taken.count(), MAX_SMALL_FRAMES);
    }

    #[tokio::test]
    async fn written_requests_cannot_be_withdrawn_and_close_returns_the_others() {
        let queue = Arc::new(SendQueue::new());
        let (out, mut peer) = tokio::io::duplex(64);
        let writer = queue.clone();
        let written = async move { writer.write_to(out).await };
        let read = async {
            queue.push(request(1, 200), None).await.unwrap();
            peer.read_u8().await.unwrap();
            queue.push(request(2, 0), None).await.unwrap();
            assert!(!queue.cancel(1));
            assert_eq!(queue.close(), [2]);
            assert_eq!(queue.push(request(3, 0), None).await, Err(QueueClosed));
            drop(peer);
        };

        let (written, ()) = tokio::join!(written, read);

        // The peer closed the connection during the first frame.
        written.unwrap_err();
    }

    #[tokio::test(start_paused = true)]
    async fn frames_are_written_in_order_with_their_remaining_time() {
        let queue = SendQueue::new();
        let lengths = [10, COALESCED * 2, 0, COALESCED];
        for (id, bytes) in (1..).zip(lengths) {
            let deadline = Instant::now() + Duration::from_secs(5);
            queue
                .push(request(id, bytes), Some(deadline))
                .await
                .unwrap();
        }
        tokio::time::advance(Duration::from_secs(2)).await;

        let mut wire = Vec::new();
        let mut buffer = Vec::new();
        while let Some(long) = queue.gather(&mut buffer) {
            if buffer.is_empty() {
                break;
            }
            wire.append(&mut buffer);
            wire.extend(long);
        }

        let mut wire = BytesMut::from(&wire[..]);
        for (id, bytes) in (1..).zip(lengths) {
            let Frame::Request { id: read, call } =
                Frame::take(&mut wire, TrafficClass::Bulk).unwrap().unwrap()
            else {
                panic!("it was a request");
            };
            assert_eq!((read, call.body.len()), (id, bytes));
            assert_eq!(call.time_left, Duration::from_secs(3));
        }
    }
}
