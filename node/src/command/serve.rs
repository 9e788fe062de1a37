//! `zajil serve`: runs a node until a signal or a drain.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use serde_json::json;
use zajil_model::time::Clock;
use zajil_node_cli::exit::Failure;
use zajil_node_cli::output;
use zajil_node_cli::settings::{Settings, environment};
use zajil_node_host::clock::SystemClock;
use zajil_node_host::settings::ValueSource;
use zajil_node_host::signals::{EXIT_AT_ONCE, Hangups, Signals};
use zajil_transport::polling::PollingThreads;

use crate::config::{Config, LogFormat, files};
use crate::node::{Node, ProcessHooks};
use crate::runtime::{build_node_runtime, build_polling_runtimes, build_sending_runtime};
use crate::systemd::{self, journal};
use crate::telemetry;

/// Run a node.
#[derive(Args, Debug)]
pub struct ServeArgs {
    /// Address of the Integration and Dashboard APIs [default: 127.0.0.1:8080].
    #[arg(long, value_name = "HOST:PORT")]
    pub listen: Option<String>,
    /// Address of health checks, metrics and operator commands [default: 127.0.0.1:8081].
    #[arg(long, value_name = "HOST:PORT")]
    pub operations_listen: Option<String>,
    /// Whether `zajil` was started without a command. If so, it first prints that it starts a node,
    /// and where the data is, for people who only wanted to see what the program does.
    #[arg(skip)]
    pub is_default: bool,
}

/// Arguments of `zajil` without a command.
pub const NO_COMMAND: ServeArgs = ServeArgs {
    listen: None,
    operations_listen: None,
    is_default: true,
};

/// Runs a node until a signal or a drain. A second signal ends the process immediately.
///
/// # Errors
/// The settings are invalid, or the node fails to start or to stop.
pub fn run(settings: &Settings, args: &ServeArgs) -> Result<ExitCode> {
    run_in(settings, args, std::convert::identity)
}

/// Like [`run`], with hooks that crash tests replace.
///
/// # Errors
/// See [`run`].
pub fn run_in(
    settings: &Settings,
    args: &ServeArgs,
    change: impl FnOnce(ProcessHooks) -> ProcessHooks,
) -> Result<ExitCode> {
    let hangups = Hangups::take()?;
    let mut layers = settings.layers(environment());
    let flags = [
        ("api.listen", "--listen", &args.listen),
        (
            "operations.listen",
            "--operations-listen",
            &args.operations_listen,
        ),
    ];
    for (key, flag, value) in flags {
        if let Some(value) = value {
            layers.set(key, value.clone(), ValueSource::Flag(flag));
        }
    }
    // A file that cannot be opened fails the start later, with a code that lets systemd try again.
    files::check(&mut layers);
    let is_json = layers.text("log.format") == "json";
    let config = Config::from_layers(&mut layers).map_err(anyhow::Error::from);
    match config.and_then(|config| start(config, args, hangups, change)) {
        Err(error) if is_json => {
            journal::print_error(&json_line("ERROR", &format!("{error:#}")));
            Ok(Failure::of(&error).into())
        }
        ended => ended,
    }
}

fn start(
    config: Config,
    args: &ServeArgs,
    hangups: Hangups,
    change: impl FnOnce(ProcessHooks) -> ProcessHooks,
) -> Result<ExitCode> {
    if args.is_default {
        announce(config.log.format, &description(&config.data_dir));
    }
    let log_filter = telemetry::start_log(&config.log);
    let metrics = telemetry::start_metrics(SystemClock::new().now())?;
    let is_in_cluster = config.shared.is_some();
    let runtime = build_node_runtime(is_in_cluster)?;
    let sending = build_sending_runtime(is_in_cluster)?;
    let polling = build_polling_runtimes(is_in_cluster)?;
    let process = change(ProcessHooks::of_this_program(
        metrics,
        sending.handle().clone(),
        PollingThreads::start(polling.iter().map(|one| one.handle().clone())),
        log_filter,
    ));
    runtime.block_on(hangups.log_during(Box::pin(serve(config, process))))
}

/// Prints a line whatever the log level is, because scripts wait for it.
fn announce(format: LogFormat, text: &str) {
    match format {
        LogFormat::Json => output::print_line(&json_line("INFO", text)),
        LogFormat::Auto | LogFormat::Text => output::print_line(text),
    }
}

fn json_line(level: &str, message: &str) -> String {
    let now = SystemClock::new().now().to_string();
    json!({ "timestamp": now, "level": level, "message": message, "target": module_path!() })
        .to_string()
}

fn description(data_dir: &Path) -> String {
    let folder = std::path::absolute(data_dir).unwrap_or_else(|_| data_dir.to_owned());
    let state = if folder.exists() { "" } else { "new " };
    format!(
        "No command given: starting a node (`zajil serve`) with its data in the {state}folder {}. \
         Ctrl-C stops it, `zajil --help` lists the commands.",
        folder.display()
    )
}

async fn serve(config: Config, process: ProcessHooks) -> Result<ExitCode> {
    let mut signals = Signals::take()?;
    let (data_dir, format) = (config.data_dir.clone(), config.log.format);
    let Some(mut node) = start_node(config, process, &mut signals).await? else {
        tracing::info!("stopped before the node has served; the next start continues from here");
        return Ok(ExitCode::SUCCESS);
    };
    if let Some(report) = node.take_first_run_report() {
        announce(
            format,
            &report.announcement(&data_dir, format != LogFormat::Json),
        );
    }
    let (api, operations) = (node.api(), node.operations());
    announce(
        format,
        &format!("Zajil listens: API http://{api}, operations http://{operations}"),
    );
    systemd::notify_ready();
    tokio::select! {
        () = signals.next() => {}
        () = node.drain_requested() => {}
    }
    tracing::info!("stopping; a second signal ends the process immediately");
    signals.or_second_signal(node.stop()).await?;
    Ok(ExitCode::SUCCESS)
}

/// Returns `None` if a signal has ended the wait for other nodes or the conversion of data. At any
/// other point of the start, a signal ends the process immediately.
///
/// A single node may take as long as the recovery of its store needs. A node of a cluster could wait
/// for its database for ever, so systemd's start timeout applies to it, except during an upgrade.
async fn start_node(
    config: Config,
    process: ProcessHooks,
    signals: &mut Signals,
) -> Result<Option<Node>> {
    let (is_single, status) = (config.shared.is_none(), process.start_status.clone());
    let mut starting = Box::pin(Node::start_in(config, process));
    tokio::select! {
        biased;
        never = systemd::follow_start(&status, is_single) => match never {},
        node = &mut starting => return node.map(Some),
        () = signals.next() => {}
    }
    if status.borrow().is_none() {
        tracing::warn!("signal during the start: exiting immediately");
        std::process::exit(EXIT_AT_ONCE)
    }
    Ok(None)
}
