//! `zajil simulator`: runs a simulated WhatsApp as a separate process.

use std::error::Error;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result};
use clap::Args;
use tokio_util::sync::CancellationToken;
use zajil_node_cli::settings::Settings;
use zajil_node_cli::{input, output};
use zajil_node_host::clock::SystemClock;
use zajil_node_host::signals::Signals;
use zajil_simulator::Script;
use zajil_simulator::server::{Server, ServerConfig};

use crate::config::Config;
use crate::runtime::build_runtime;
use crate::telemetry;

mod graph;

/// Options of `zajil simulator`.
#[derive(Args, Debug)]
pub struct SimulatorArgs {
    /// Address to listen on. Port 0 selects a free port.
    #[arg(long, default_value = "127.0.0.1:9090", value_name = "HOST:PORT")]
    pub listen: SocketAddr,
    /// Simulate Meta's Cloud API (the Graph API) at this address, to test numbers that you create
    /// with `--transport cloud`. Use this option instead of --listen.
    #[arg(long, conflicts_with = "listen", value_name = "HOST:PORT")]
    pub graph: Option<SocketAddr>,
    /// Base URL of the node to which the simulated Graph API posts its callbacks.
    #[arg(
        long,
        requires = "graph",
        default_value = "http://127.0.0.1:8080",
        value_name = "URL"
    )]
    pub webhook: String,
    /// How many phone numbers the simulated business account has.
    #[arg(long, requires = "graph", default_value_t = 10)]
    pub numbers: u32,
    /// Post each status in a callback of its own, as Meta usually does. Without this option,
    /// statuses that change at the same time are posted in one callback.
    #[arg(long, requires = "graph")]
    pub separate_posts: bool,
    /// File in which the simulator records everything that it sends and receives. An existing file
    /// is continued.
    #[arg(long, default_value = "ledger.ndjson", value_name = "FILE")]
    pub ledger: PathBuf,
    /// File that defines how the simulator behaves, or `-` for standard input [default: no script,
    /// so all messages are delivered].
    #[arg(long, value_name = "FILE")]
    pub script: Option<PathBuf>,
    /// Random seed. The same seed gives the same outcome for each message.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

pub fn run(settings: &Settings, args: SimulatorArgs) -> Result<ExitCode> {
    telemetry::start_log(&Config::read(settings)?.log);
    if let Some(listen) = args.graph {
        return graph::run(listen, args);
    }
    let config = ServerConfig {
        listen: args.listen,
        script: read_script(args.script.as_deref(), Script::parse)?,
        ledger: args.ledger,
        seed: args.seed,
    };
    build_runtime()?.block_on(serve(config))?;
    Ok(ExitCode::SUCCESS)
}

async fn serve(config: ServerConfig) -> Result<()> {
    let server = Server::bind(config, Arc::new(SystemClock::new())).await?;
    output::print_line(&format!("the simulator listens at {}", server.address()));
    until_signal(|shutdown| server.serve(shutdown)).await
}

/// Reads the script of a simulator. Without a file, returns the default one.
fn read_script<S: Default, E: Error + Send + Sync + 'static>(
    file: Option<&Path>,
    parse: impl FnOnce(&str) -> Result<S, E>,
) -> Result<S> {
    let Some(file) = file else {
        return Ok(S::default());
    };
    let text = input::read_file(file)?;
    parse(&text).with_context(|| format!("invalid script {}", input::name(file)))
}

/// Runs a server until a signal. A second signal ends the process immediately.
async fn until_signal<F, E>(serve: impl FnOnce(CancellationToken) -> F) -> Result<()>
where
    F: Future<Output = Result<(), E>>,
    E: Error + Send + Sync + 'static,
{
    let mut signals = Signals::take()?;
    let shutdown = CancellationToken::new();
    let serving = serve(shutdown.clone());
    tokio::pin!(serving);
    tokio::select! {
        ended = &mut serving => return Ok(ended?),
        () = signals.next() => shutdown.cancel(),
    }
    Ok(signals.or_second_signal(serving).await?)
}
