//! `zajil simulator --graph`: runs a simulated Graph API of Meta.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result};
use zajil_graph_simulator::credentials::SecretFiles;
use zajil_graph_simulator::{GraphConfig, GraphScript, GraphServer};
use zajil_node_cli::output;
use zajil_node_host::clock::SystemClock;

use super::{SimulatorArgs, read_script, until_signal};
use crate::runtime::build_runtime;

pub(super) fn run(listen: SocketAddr, args: SimulatorArgs) -> Result<ExitCode> {
    let config = GraphConfig {
        listen,
        script: read_script(args.script.as_deref(), GraphScript::parse)?,
        ledger: args.ledger,
        webhook: Some(args.webhook),
        numbers: args.numbers,
        separate_posts: args.separate_posts,
        seed: args.seed,
        ..GraphConfig::default()
    };
    build_runtime()?.block_on(serve(config))?;
    Ok(ExitCode::SUCCESS)
}

async fn serve(config: GraphConfig) -> Result<()> {
    let folder = match config.ledger.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder.to_owned(),
        _ => std::env::current_dir().context("cannot find the working directory")?,
    };
    let server = GraphServer::bind(config, Arc::new(SystemClock::new())).await?;
    let secrets = SecretFiles::write(&folder)
        .with_context(|| format!("cannot write the secrets to {}", folder.display()))?;
    let address = server.address();
    output::print_line(&format!(
        "the Graph API simulator listens at http://{address}"
    ));
    output::print_line(&format!(
        "start a node: zajil serve --set cloud.base_url=http://{address}"
    ));
    output::print_line(&format!("connect a number: {}", secrets.connect_command()));
    until_signal(|shutdown| server.serve(shutdown)).await
}
