//! The metrics of a process that all clients of Prometheus have, such as its memory and open files.

use std::fs;
use std::time::Duration;

use metrics::{Unit, counter, describe_counter, describe_gauge, gauge};
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};
use zajil_model::time::Timestamp;

const CPU: &str = "process_cpu_seconds_total";
const OPEN_FILES: &str = "process_open_fds";
const MAX_FILES: &str = "process_max_fds";
const RESIDENT: &str = "process_resident_memory_bytes";
const VIRTUAL: &str = "process_virtual_memory_bytes";
const MAX_VIRTUAL: &str = "process_virtual_memory_max_bytes";
const THREADS: &str = "process_threads";
const STARTED: &str = "process_start_time_seconds";

pub(super) fn describe(started_at: Timestamp) {
    describe_counter!(
        CPU,
        Unit::Seconds,
        "CPU time that the process has used, in user and system mode."
    );
    describe_gauge!(
        OPEN_FILES,
        Unit::Count,
        "Files and sockets that the process has open."
    );
    describe_gauge!(
        MAX_FILES,
        Unit::Count,
        "Limit of open files and sockets, or 0 without a limit."
    );
    describe_gauge!(
        RESIDENT,
        Unit::Bytes,
        "Physical memory that the process uses."
    );
    describe_gauge!(
        VIRTUAL,
        Unit::Bytes,
        "Size of the address space of the process."
    );
    describe_gauge!(
        MAX_VIRTUAL,
        Unit::Bytes,
        "Limit of the address space, or 0 without a limit."
    );
    describe_gauge!(THREADS, Unit::Count, "Threads of the process.");
    describe_gauge!(
        STARTED,
        Unit::Seconds,
        "Start time of the process, in whole seconds of Unix time."
    );
    gauge!(STARTED).set((started_at.as_micros() / 1_000_000) as f64);
}

/// A value that cannot be read, as when no further file can be opened, keeps its last state.
pub(super) fn collect() {
    counter!(CPU).absolute(cpu_time().as_secs());
    let limit = |resource| Some(getrlimit(resource).current.unwrap_or(0));
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    for (name, value) in [
        (OPEN_FILES, open_files()),
        (MAX_FILES, limit(Resource::Nofile)),
        (RESIDENT, number_in(&status, "VmRSS:")),
        (VIRTUAL, number_in(&status, "VmSize:")),
        (MAX_VIRTUAL, limit(Resource::As)),
        (THREADS, number_in(&status, "Threads:")),
    ] {
        if let Some(value) = value {
            gauge!(name).set(value as f64);
        }
    }
}

pub(super) fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

/// Gives the CPU time on a page of metrics its fractions of a second, if the page has that metric.
/// The counters of the recorder are integers. They would show 0 for a node that uses little CPU.
pub(super) fn refine_cpu_time(page: &mut String, time: Duration) {
    let label = format!("\n{CPU} ");
    if let Some(start) = page.find(&label) {
        let start = start + label.len();
        let length = page[start..].find('\n').unwrap_or(page.len() - start);
        page.replace_range(start..start + length, &time.as_secs_f64().to_string());
    }
}

/// Since Linux 6.2, the size of the folder is the count, which saves listing thousands of sockets.
fn open_files() -> Option<u64> {
    match fs::metadata("/proc/self/fd").ok()?.len() {
        0 => Some(fs::read_dir("/proc/self/fd").ok()?.count() as u64),
        count => Some(count),
    }
}

/// Returns the number behind a label of `/proc/self/status`. A size is converted to bytes.
fn number_in(status: &str, label: &str) -> Option<u64> {
    let value = status.lines().find_map(|line| line.strip_prefix(label))?;
    match value.trim().strip_suffix(" kB") {
        Some(size) => Some(size.parse::<u64>().ok()? * 1_024),
        None => value.trim().parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_has_fractions_of_seconds() {
        let page = |time: &str| format!("a 1\nprocess_cpu_seconds_total {time}\nb 2\n");
        let mut rendered = page("3");

        refine_cpu_time(&mut rendered, Duration::from_millis(3_250));

        assert_eq!(rendered, page("3.25"));
    }

    #[test]
    fn status_gives_counts_and_sizes_in_bytes() {
        let status = "Name:\tzajil\nVmRSS:\t    2048 kB\nThreads:\t12\n";

        let numbers = ["VmRSS:", "Threads:", "VmSize:"].map(|label| number_in(status, label));

        assert_eq!(numbers, [Some(2 << 20), Some(12), None]);
    }
}
