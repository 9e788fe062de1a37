//! Signals that stop the process: SIGTERM and SIGINT.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Exit code after a second signal ended the process immediately.
pub const EXIT_AT_ONCE: i32 = 130;

/// Receiver of stop signals. Once it exists, these signals no longer end the process by default.
#[derive(Debug)]
pub struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Starts to receive signals.
    ///
    /// # Errors
    /// The system does not allow it.
    pub fn take() -> io::Result<Self> {
        let terminate = signal(SignalKind::terminate())?;
        let interrupt = signal(SignalKind::interrupt())?;
        Ok(Self {
            terminate,
            interrupt,
        })
    }

    pub async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }

    /// Waits for `stopping` to end. Another signal ends the process immediately.
    pub async fn or_second_signal<T>(&mut self, stopping: impl Future<Output = T>) -> T {
        tokio::select! {
            done = stopping => done,
            () = self.next() => {
                tracing::warn!("second signal: exiting immediately");
                std::process::exit(EXIT_AT_ONCE)
            }
        }
    }
}
