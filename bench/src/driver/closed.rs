//! Closed-loop load generator: each connection sends its next request after the previous response.
//! All connections run on one thread.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::{JoinSet, LocalSet};

use super::requests::answer;
use super::{Counts, LoadPlan, RequestOutcome, Requests};
use crate::measure;

/// Size of the read buffer. The response to a full bulk has about 12 KiB.
const READ: usize = 32 << 10;

/// Delay before reconnecting after an error.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);

/// State that all connections share.
struct Shared {
    plan: LoadPlan,
    requests: Requests,
    began: Instant,
    next: Cell<u64>,
    counts: RefCell<Counts>,
}

impl Shared {
    fn is_over(&self, now: Instant) -> bool {
        now >= self.began + Duration::from_secs_f64(self.plan.seconds)
    }

    /// Returns the number of the next request.
    fn take(&self) -> u64 {
        let n = self.next.get();
        self.next.set(n + 1);
        n
    }

    fn note(&self, outcome: RequestOutcome, sent: Instant, at: Instant) {
        if at >= self.began {
            self.counts.borrow_mut().note(outcome, at - sent);
        }
    }
}

pub(super) async fn run(plan: &LoadPlan, requests: Requests, began: Instant) -> Counts {
    let shared = Rc::new(Shared {
        plan: plan.clone(),
        requests,
        began,
        next: Cell::new(0),
        counts: RefCell::new(Counts::new(began)),
    });
    let all = shared.clone();
    LocalSet::new()
        .run_until(async move {
            let mut connections = JoinSet::new();
            for _ in 0..all.plan.connections {
                connections.spawn_local(keep_open(all.clone()));
            }
            while connections.join_next().await.is_some() {}
        })
        .await;
    shared.counts.replace(Counts::new(began))
}

/// Runs one connection. Reconnects after errors.
async fn keep_open(shared: Rc<Shared>) {
    while !shared.is_over(measure::now()) {
        let sent = measure::now();
        if converse(&shared).await.is_err() {
            shared.note(RequestOutcome::Broke, sent, measure::now());
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }
}

async fn converse(shared: &Shared) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(shared.plan.address).await?;
    stream.set_nodelay(true)?;
    let mut buffer = Vec::with_capacity(READ);
    let mut sent = measure::now();
    while !shared.is_over(sent) {
        stream.write_all(shared.requests.get(shared.take())).await?;
        let status = loop {
            if let Some((status, length)) = answer(&buffer) {
                buffer.drain(..length);
                break status;
            }
            if stream.read_buf(&mut buffer).await? == 0 {
                return Err(std::io::ErrorKind::UnexpectedEof.into());
            }
        };
        let at = measure::now();
        shared.note(RequestOutcome::Answered(status), sent, at);
        sent = at;
    }
    Ok(())
}
