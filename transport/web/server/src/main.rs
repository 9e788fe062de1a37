//! The test server as a program.

use clap::Parser;
use zajil_web_server::{Options, TestServer};

/// Stands in for WhatsApp's servers on loopback, to try the channel `web` without a phone.
#[derive(Parser)]
struct Arguments {
    /// The port for the WebSocket, files and commands; 0 takes a free one.
    #[arg(long, default_value_t = 8790)]
    port: u16,
    /// Run without Node: messages get acks and receipts, but nobody decrypts or answers them.
    #[arg(long)]
    without_phones: bool,
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let Arguments {
        port,
        without_phones,
    } = Arguments::parse();
    let server = TestServer::start_with(Options {
        port,
        without_phones,
        ..Options::default()
    })
    .await?;
    println!("clients:  {}", server.url());
    println!("commands: {}/command", server.http_url());
    Ok(tokio::signal::ctrl_c().await?)
}
