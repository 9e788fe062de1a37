//! Log and metrics of the process.
//!
//! A process has one log and one metrics recorder, but may run several nodes. So the commands set
//! them up, and not the nodes.

use std::io::{self, IsTerminal};
use std::panic::PanicHookInfo;
use std::sync::Arc;

use metrics::SetRecorderError;
use parking_lot::Mutex;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Registry, reload};
use zajil_api::{ACCESS_LOG, LogFilter};
use zajil_model::time::Timestamp;
use zajil_node_host::COMMIT;
use zajil_node_host::settings::schema::ValueKind;

use crate::config::{LogConfig, LogFormat};
use crate::systemd::journal;

mod histogram;
mod process;
mod recorder;

pub use recorder::MetricsRecorder;

const BUILD: &str = "zajil_build_info";
const STARTED: &str = "zajil_start_time_seconds";

/// The lines in which the driver repeats a warning of the database. Cassandra's warning about
/// tombstones quotes a key, which can contain a phone number.
const DATABASE_WARNINGS: &str = "scylla::network::connection[{warning}]";

/// Starts to log to standard error, including panics.
pub fn start_log(config: &LogConfig) -> Arc<dyn LogFilter> {
    let json = match config.format {
        LogFormat::Json => true,
        LogFormat::Text => false,
        LogFormat::Auto => !io::stderr().is_terminal(),
    };
    let (filter, handle) = reload::Layer::new(filter(&config.level, config.access));
    let lines = tracing_subscriber::fmt::layer().with_writer(journal::Stderr::detect());
    let log = tracing_subscriber::registry().with(filter);
    // If the log was started before, this fails, and the first subscriber stays.
    let begun = if json {
        log.with(lines.json().flatten_event(true).with_current_span(false))
            .try_init()
    } else {
        log.with(lines.with_ansi(io::stderr().is_terminal()))
            .try_init()
    };
    if begun.is_ok() {
        std::panic::set_hook(Box::new(log_panic));
    }
    Arc::new(ReloadedFilter {
        handle,
        configured: config.clone(),
        level: Mutex::new(config.level.clone()),
    })
}

struct ReloadedFilter {
    handle: reload::Handle<EnvFilter, Registry>,
    configured: LogConfig,
    level: Mutex<String>,
}

impl LogFilter for ReloadedFilter {
    fn get(&self) -> String {
        self.level.lock().clone()
    }

    fn set(&self, level: &str) -> Result<(), String> {
        // The library takes a misspelt level for the name of a target, and then logs nothing.
        let has_level = |part: &str| {
            part.rsplit('=')
                .next()
                .is_some_and(|it| it.parse::<LevelFilter>().is_ok())
        };
        let level = match level {
            "default" => &self.configured.level,
            _ if level.split(',').all(has_level) && EnvFilter::try_new(level).is_ok() => level,
            _ => return Err(format!("default, {}", ValueKind::Filter.requirement())),
        };
        let mut current = self.level.lock();
        self.handle
            .reload(filter(level, self.configured.access))
            .map_err(|error| error.to_string())?;
        level.clone_into(&mut current);
        Ok(())
    }
}

fn filter(level: &str, access: bool) -> EnvFilter {
    let access = if access { "info" } else { "off" };
    EnvFilter::new(format!(
        "{ACCESS_LOG}={access},{DATABASE_WARNINGS}=off,{level}"
    ))
}

fn log_panic(panic: &PanicHookInfo<'_>) {
    let at = panic.location().map_or_default(ToString::to_string);
    let what = panic.payload_as_str().unwrap_or("no text");
    tracing::error!(at, what, "a task panicked");
}

/// Installs and returns the metrics recorder of the process.
///
/// # Errors
/// A recorder is already installed.
pub fn start_metrics(
    started_at: Timestamp,
) -> Result<Arc<MetricsRecorder>, SetRecorderError<Arc<MetricsRecorder>>> {
    let recorder = Arc::new(MetricsRecorder::default());
    metrics::set_global_recorder(Arc::clone(&recorder))?;
    zajil_storage::metrics::describe();
    zajil_transport::metrics::describe();
    zajil_cloud::metrics::describe();
    process::describe(started_at);
    // Collect once now, so that the first scrape contains these values.
    collect_process();
    metrics::describe_gauge!(
        BUILD,
        "Always 1, with the running version and the commit that it was built from."
    );
    metrics::gauge!(BUILD, "version" => env!("CARGO_PKG_VERSION"), "commit" => COMMIT).set(1.0);
    metrics::describe_gauge!(
        STARTED,
        metrics::Unit::Seconds,
        "Start time of the process, as Unix time."
    );
    metrics::gauge!(STARTED).set(started_at.as_micros() as f64 / 1e6);
    Ok(recorder)
}

/// Updates the gauges for memory, CPU and open files of this process.
pub fn collect_process() {
    process::collect();
    #[cfg(feature = "allocation-counts")]
    collect_allocations();
}

/// A reallocation counts as an allocation of the bytes that it adds.
#[cfg(feature = "allocation-counts")]
fn collect_allocations() {
    let stats = crate::ALLOCATOR.stats();
    let counts = [
        (
            "process_allocations_total",
            stats.allocations + stats.reallocations,
        ),
        ("process_allocated_bytes_total", stats.bytes_allocated),
    ];
    for (name, count) in counts {
        metrics::describe_counter!(name, "Counted only by a build for tests.");
        metrics::counter!(name).absolute(count as u64);
    }
}

#[cfg(test)]
mod tests {
    use tracing::{Level, event_enabled};

    use super::*;

    #[test]
    fn log_omits_only_the_warnings_that_the_driver_repeats() {
        const DRIVER: &str = "scylla::network::connection";
        let log = tracing_subscriber::registry().with(filter("debug", false));
        let _guard = tracing::subscriber::set_default(log);

        assert!(!event_enabled!(target: DRIVER, Level::WARN, message, warning));
        assert!(event_enabled!(target: DRIVER, Level::WARN, message));
    }
}
