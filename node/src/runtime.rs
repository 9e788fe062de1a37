//! Tokio runtimes of nodes and simulators: the number and the priority of their threads.

use anyhow::Result;
use tokio::runtime::{Builder, Runtime};

/// Maximum number of threads for blocking disk access. With Tokio's default of 512, a thousand
/// instances that read ahead at once started hundreds of threads and stalled the node for half a
/// second. A read takes well under a millisecond, so eight are enough.
const WAITING_THREADS: usize = 8;

/// Amount by which the nice value of a single node's workers exceeds that of its other threads. On
/// a busy processor, a worker then gets two fifths of the time of another thread. That is enough
/// for sending to keep up with accepting; with seven, responses were slower.
#[cfg(target_os = "linux")]
const WORKER_NICENESS: i32 = 4;

/// Maximum number of polling threads. One of them handles several thousand messages a second with
/// their callbacks, so the store is the limit long before these are full.
const MAX_POLLING_THREADS: usize = 16;

/// Creates the runtime of a simulator or an import: one worker for each core, and no huge pages.
///
/// # Errors
/// The system cannot create the threads.
pub fn build_runtime() -> Result<Runtime> {
    Ok(workers().build()?)
}

/// Creates the runtime in which a node handles requests.
///
/// With the embedded store, its threads have a lower priority than the instance actors and the
/// store. Otherwise, a busy node accepts messages faster than it sends them. The messages then
/// leave the cache before they are sent, and the node has to read them from the log.
///
/// Threads inherit the priority. So start those of the store from another thread.
///
/// # Errors
/// The system cannot create the threads.
pub fn build_node_runtime(is_in_cluster: bool) -> Result<Runtime> {
    let mut builder = workers();
    if !is_in_cluster {
        lower_priority(&mut builder);
    }
    Ok(builder.build()?)
}

/// Creates the runtime for the instance actors of a node.
///
/// With the embedded store, the actors get half of the cores, and at least one thread: with as many
/// threads as cores, a wake-up costs more than the work that follows it.
///
/// In a cluster, they get a thread for each core. With fewer, a busy node accepts messages faster
/// than it sends them. The messages then leave the cache of the store before they are sent, and the
/// node has to read them from the database.
///
/// # Errors
/// The system cannot create the threads.
pub fn build_sending_runtime(is_in_cluster: bool) -> Result<Runtime> {
    let threads = if is_in_cluster { cores() } else { cores() / 2 };
    Ok(Builder::new_multi_thread()
        .worker_threads(threads.max(1))
        .max_blocking_threads(WAITING_THREADS)
        .enable_all()
        .thread_name("zajil-sender")
        .build()?)
}

/// Creates a runtime with a single thread for each core. These become the
/// [polling threads](zajil_transport::polling) of a node, and have the priority of its workers.
///
/// # Errors
/// The system cannot create the threads.
pub fn build_polling_runtimes(is_in_cluster: bool) -> Result<Vec<Runtime>> {
    let mut builder = workers();
    builder.worker_threads(1).thread_name("zajil-poller");
    if !is_in_cluster {
        lower_priority(&mut builder);
    }
    let runtimes = (0..cores().min(MAX_POLLING_THREADS)).map(|_| builder.build());
    Ok(runtimes.collect::<Result<_, _>>()?)
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Keeps Tokio's default of one worker for each core. With half as many, the benchmark
/// `accept_bulk` lost about a third of its rate, and with twice as many almost a tenth.
fn workers() -> Builder {
    disable_huge_pages();
    let mut builder = Builder::new_multi_thread();
    builder
        .max_blocking_threads(WAITING_THREADS)
        .enable_all()
        .thread_name("zajil-worker");
    builder
}

/// Gives the threads of a runtime a lower priority than the calling thread.
#[cfg(target_os = "linux")]
fn lower_priority(builder: &mut Builder) {
    use rustix::process::{getpriority_process, setpriority_process};

    // Read it only once: a thread that a worker starts has already inherited the lower priority.
    let base = getpriority_process(None);
    builder.on_thread_start(move || {
        let lowered = base.and_then(|base| setpriority_process(None, base + WORKER_NICENESS));
        if let Err(error) = lowered {
            tracing::debug!(%error, "cannot lower the priority of a worker");
        }
    });
}

/// Does nothing, because other systems have one nice value for the whole process.
#[cfg(not(target_os = "linux"))]
fn lower_priority(_: &mut Builder) {}

/// Disables transparent huge pages for this process and its children. Some systems always use them,
/// and the first access to each waits until the kernel has cleared 2 MiB. Without huge pages, the
/// time to accept a message fell from 56 to 7 ms (99th percentile, at half the maximum rate).
fn disable_huge_pages() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::thread::disable_transparent_huge_pages(true) {
        tracing::debug!(%error, "cannot disable huge pages");
    }
}
