//! The program and its commands over HTTP.

use std::process::Stdio;

use anyhow::{Context, Result};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::Command,
};

#[tokio::test]
async fn program_says_why_a_scan_fails() -> Result<()> {
    let mut program = Command::new(env!("CARGO_BIN_EXE_zajil-web-server"))
        .args(["--port", "0", "--without-phones"])
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let mut lines = BufReader::new(program.stdout.take().context("no output")?).lines();
    let url = lines.next_line().await?.context("no address")?;
    let mut stream = TcpStream::connect(url.split('/').nth(2).context("no host")?).await?;

    let body = r#"{"command": "scan", "qr": "2@a/b,AA==,AA==,AA==", "number": "15550100"}"#;
    let length = body.len();
    let request = format!("POST /command HTTP/1.0\r\nContent-Length: {length}\r\n\r\n{body}");
    stream.write_all(request.as_bytes()).await?;
    let mut response = String::new();
    stream.read_to_string(&mut response).await?;

    assert!(response.starts_with("HTTP/1.0 400"), "{response}");
    assert!(response.contains("the code has expired"), "{response}");
    Ok(())
}
