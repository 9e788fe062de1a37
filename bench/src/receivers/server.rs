//! HTTP server that receives webhooks. It parses as little as possible, because its own work would
//! delay the next webhooks.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;

use super::Command;
use super::arrivals::Arrivals;
use crate::driver::http_message;
use crate::measure;
use crate::worker::next_command;

/// Response to every webhook.
const ACCEPTED: &[u8] = b"HTTP/1.1 204 No Content\r\n\r\n";

/// Size of the read buffer. A webhook has about 1 KiB.
const READ: usize = 4 << 10;

#[derive(Clone, Debug)]
struct Receiver {
    number: usize,
    arrivals: Arc<Mutex<Arrivals>>,
    clock: Arc<SystemClock>,
}

/// Runs the receivers in the child process.
pub(crate) async fn run(count: usize) -> Result<()> {
    let arrivals = Arc::new(Mutex::new(Arrivals::new()));
    let clock = Arc::new(SystemClock::new());
    let (mut addresses, mut serving) = (Vec::new(), JoinSet::new());
    for number in 0..count {
        // Give each receiver its own address, as in reality. The node reuses only a few connections
        // to the same address.
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.context("cannot listen; `ulimit -n` may be too low")?;
        addresses.push(listener.local_addr()?);
        let receiver = Receiver {
            number,
            arrivals: arrivals.clone(),
            clock: clock.clone(),
        };
        serving.spawn(receiver.listen(listener));
    }
    println!("{}", serde_json::to_string(&addresses)?);
    while let Some(command) = next_command::<Command>().await? {
        let Command::Measure { seconds } = command else {
            println!("{}", arrivals.lock().read_events);
            continue;
        };
        *arrivals.lock() = Arrivals::new();
        let cpu = measure::cpu()?;
        tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
        let cpu = measure::cpu()?.saturating_sub(cpu);
        let report = arrivals.lock().report(cpu.as_secs_f64() / seconds);
        println!("{}", serde_json::to_string(&report)?);
    }
    Ok(())
}

impl Receiver {
    async fn listen(self, listener: TcpListener) {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            connections.spawn(self.clone().serve(stream));
            while connections.try_join_next().is_some() {}
        }
    }

    async fn serve(self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut buffer = Vec::with_capacity(READ);
        while stream.read_buf(&mut buffer).await? > 0 {
            if let Some((_, length)) = http_message(&buffer) {
                self.note(&buffer[..length]);
                // The node sends its next request only after the response, so the buffer has no
                // other data.
                buffer.clear();
                stream.write_all(ACCEPTED).await?;
            }
        }
        Ok(())
    }

    fn note(&self, request: &[u8]) {
        let now = self.clock.now();
        if let Ok(request) = std::str::from_utf8(request) {
            self.arrivals.lock().add(self.number, request, now);
        }
    }
}
