//! Measures the CPU time and memory of processes, as `/proc` reports them.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use hdrhistogram::Histogram;

mod switches;

pub(crate) use switches::ContextSwitches;

/// Resolution of CPU times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// Index of the user time in `/proc/PID/stat`, counted from the process state. The system time
/// follows.
const SPENT: usize = 11;

/// Index of the user time of children that ended and were waited for. Their system time follows.
const REAPED: usize = 13;

#[expect(
    clippy::disallowed_methods,
    reason = "a benchmark measures the real time"
)]
pub(crate) fn now() -> Instant {
    Instant::now()
}

/// CPU time of this process since its start, user and system, including threads that ended.
pub(crate) fn cpu() -> Result<Duration> {
    cpu_in("/proc/self/stat")
}

/// CPU time of another process since its start.
pub(crate) fn cpu_of(pid: u32) -> Result<Duration> {
    cpu_in(&format!("/proc/{pid}/stat"))
}

fn cpu_in(file: &str) -> Result<Duration> {
    let line = fs::read_to_string(file).with_context(|| format!("cannot read {file}"))?;
    ticks_of(&line).with_context(|| format!("{file} has an unexpected format"))
}

/// CPU time of all children of this process, including those that ended and were waited for.
pub(crate) fn cpu_of_children() -> Result<Duration> {
    let own = fs::read_to_string("/proc/self/stat").context("cannot read /proc/self/stat")?;
    let mut all = ticks(&own, REAPED).context("/proc/self/stat has an unexpected format")?;
    let this = std::process::id().to_string();
    for process in fs::read_dir("/proc")
        .context("cannot list /proc")?
        .flatten()
    {
        // Skip entries of `/proc` that are not processes, and processes that ended after they were
        // listed.
        let Ok(line) = fs::read_to_string(process.path().join("stat")) else {
            continue;
        };
        let fields = line
            .rsplit_once(')')
            .map(|(_, rest)| rest.split_whitespace());
        if fields.and_then(|mut fields| fields.nth(1)) == Some(&this) {
            all += ticks_of(&line).unwrap_or_default();
        }
    }
    Ok(all)
}

/// Returns the CPU time of this process by thread name. Threads whose names differ only in the
/// number at the end are added up.
pub(crate) fn cpu_by_thread() -> BTreeMap<String, Duration> {
    let mut by_name = BTreeMap::new();
    let Ok(tasks) = fs::read_dir("/proc/self/task") else {
        return by_name;
    };
    for task in tasks.flatten() {
        // The thread may have ended after it was listed.
        let Ok(line) = fs::read_to_string(task.path().join("stat")) else {
            continue;
        };
        let Some(name) = line
            .split_once('(')
            .and_then(|(_, rest)| rest.rsplit_once(')'))
        else {
            continue;
        };
        let name = name
            .0
            .trim_end_matches(|c: char| c.is_ascii_digit() || c == '-');
        *by_name.entry(name.to_owned()).or_default() += ticks_of(&line).unwrap_or_default();
    }
    by_name
}

fn ticks_of(line: &str) -> Option<Duration> {
    ticks(line, SPENT)
}

fn ticks(line: &str, first: usize) -> Option<Duration> {
    let (_, rest) = line.rsplit_once(')')?;
    let mut fields = rest.split_whitespace().skip(first);
    let user: u32 = fields.next()?.parse().ok()?;
    let system: u32 = fields.next()?.parse().ok()?;
    Some(TICK * (user + system))
}

/// Memory of this process in bytes. Shared pages count proportionally (PSS).
pub(crate) fn memory() -> Result<u64> {
    bytes_in("/proc/self/smaps_rollup", "Pss:")
}

/// Highest resident memory of another process since its start, in bytes.
pub(crate) fn peak_memory_of(pid: u32) -> Result<u64> {
    bytes_in(&format!("/proc/{pid}/status"), "VmHWM:")
}

/// Resident memory of another process without that of mapped files, in bytes.
pub(crate) fn anonymous_memory_of(pid: u32) -> Result<u64> {
    bytes_in(&format!("/proc/{pid}/status"), "RssAnon:")
}

/// Bytes that another process has written to disks since its start.
pub(crate) fn bytes_written_by(pid: u32) -> Result<u64> {
    let file = format!("/proc/{pid}/io");
    let text = fs::read_to_string(&file).with_context(|| format!("cannot read {file}"))?;
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix("write_bytes: "));
    let bytes = value.and_then(|value| value.parse().ok());
    bytes.with_context(|| format!("{file} has no number for write_bytes"))
}

fn bytes_in(file: &str, field: &str) -> Result<u64> {
    let text = fs::read_to_string(file).with_context(|| format!("cannot read {file}"))?;
    let value = text.lines().find_map(|line| line.strip_prefix(field));
    let kib = value.and_then(|value| value.trim().trim_end_matches(" kB").parse::<u64>().ok());
    let kib = kib.with_context(|| format!("{file} has no number for {field}"))?;
    Ok(kib << 10)
}

/// Busy time and total time of all processors since the machine started.
fn processors() -> Result<(Duration, Duration)> {
    let text = fs::read_to_string("/proc/stat").context("cannot read /proc/stat")?;
    let line = text.lines().next().context("/proc/stat is empty")?;
    let fields: Vec<u64> = line
        .split_whitespace()
        .skip(1)
        .take(8)
        .map_while(|field| field.parse().ok())
        .collect();
    let all: u64 = fields.iter().sum();
    // The fourth field is idle time, the fifth is idle time during I/O.
    let idle: u64 = fields.iter().skip(3).take(2).sum();
    let time = |ticks: u64| Duration::from_millis(ticks * 10);
    Ok((time(all - idle), time(all)))
}

/// Measures the use of resources during a period.
#[derive(Debug)]
pub(crate) struct Measurement {
    began: Instant,
    cpu: Duration,
    processors: (Duration, Duration),
    threads: BTreeMap<String, Duration>,
}

impl Measurement {
    pub(crate) fn begin() -> Result<Self> {
        Ok(Self {
            began: now(),
            cpu: cpu()?,
            processors: processors()?,
            threads: cpu_by_thread(),
        })
    }

    pub(crate) fn elapsed(&self) -> Duration {
        now() - self.began
    }

    /// CPU time of this process since the start of the period.
    pub(crate) fn cpu(&self) -> Result<Duration> {
        Ok(cpu()?.saturating_sub(self.cpu))
    }

    /// Returns the share of the machine's CPU time that other programs used. The CPU time of this
    /// process is not included. `driver`, the CPU time of the load generator, is not included
    /// either. If the share is above 0.1, the measured rates are unreliable, and the CPU times per
    /// message are too high.
    pub(crate) fn other_cpu_share(&self, driver: Duration) -> Result<f64> {
        let (busy, all) = processors()?;
        let ours = (self.cpu()? + driver).as_secs_f64();
        let busy = busy.saturating_sub(self.processors.0).as_secs_f64();
        let all = all.saturating_sub(self.processors.1).as_secs_f64();
        let share = (busy - ours).max(0.0) / all.max(1e-9);
        Ok((share * 100.0).round() / 100.0)
    }

    /// CPU time per message by thread name, in microseconds.
    pub(crate) fn by_thread(&self, messages: u64) -> BTreeMap<String, f64> {
        let each = |spent: Duration| {
            let exact = spent.as_secs_f64() * 1e6 / messages.max(1) as f64;
            (exact * 1_000.0).round() / 1_000.0
        };
        let spent = cpu_by_thread().into_iter().map(|(name, total)| {
            let before = self.threads.get(&name).copied().unwrap_or_default();
            (name, each(total.saturating_sub(before)))
        });
        spent.filter(|(_, spent)| *spent > 0.0).collect()
    }
}

/// CPU time per message in microseconds.
pub(crate) fn each(cpu: Duration, messages: u64) -> f64 {
    cpu.as_secs_f64() * 1e6 / messages.max(1) as f64
}

/// Creates a histogram for microseconds, up to ten minutes with three significant digits.
pub(crate) fn micros() -> Histogram<u64> {
    Histogram::new_with_bounds(1, 600_000_000, 3).expect("the bounds are right")
}

/// Median of the values, or 0 if there are none. For an even number of values, this is the mean of
/// the two in the middle.
pub(crate) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let Some(last) = sorted.len().checked_sub(1) else {
        return 0.0;
    };
    f64::midpoint(sorted[last / 2], sorted[last.div_ceil(2)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_includes_user_and_system_time() {
        let line = "12 (a (b) c) S 1 2 3 4 5 6 7 8 9 10 250 50 4 3 20 0";

        assert_eq!(ticks_of(line), Some(Duration::from_secs(3)));
        assert_eq!(ticks(line, REAPED), Some(Duration::from_millis(70)));
    }

    #[test]
    fn median_of_an_even_number_is_between_the_middle_two() {
        assert_eq!(median(&[]), 0.0);
        assert_eq!(median(&[5.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(&[4.0, 1.0, 9.0, 2.0]), 3.0);
    }

    #[test]
    fn busy_process_uses_cpu() {
        let measurement = Measurement::begin().unwrap();
        while measurement.cpu().unwrap() < TICK {}

        assert!(memory().unwrap() > 100_000);
        assert!(peak_memory_of(std::process::id()).unwrap() > 100_000);
    }
}
