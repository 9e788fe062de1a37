//! `zajil instance pair`: draws the QR codes of a pairing until a phone is linked.

use std::io;
use std::time::Duration;

use anyhow::{Result, bail};
use console::{Style, Term};
use http::Method;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use serde_json::{Value, json};

use crate::client::Client;
use crate::output;
use crate::signals::Signals;

/// A code lasts at least 20 seconds, and the result of a scan should appear at once.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

const STEPS: &str =
    "On the phone, open WhatsApp > Linked devices > Link a device, and scan this code.";

/// Black on white in every theme, because cameras need that contrast.
const PAPER: Style = Style::new().color256(16).on_color256(231);

/// Succeeds only if a phone is linked. A signal cancels the pairing.
pub(super) async fn run(
    client: &Client,
    instance: &str,
    number: Option<String>,
    json: bool,
) -> Result<()> {
    let (path, mut signals) = (
        format!("{}/pairing", super::path_of(instance)),
        Signals::take()?,
    );
    let body = Some(json!({ "phone_number": number }));
    let mut answer = client.call_dashboard(Method::POST, &path, body).await?;
    output::warnings(&answer);
    let mut screen = Screen::default();
    while matches!(
        answer["data"]["status"].as_str(),
        Some("starting" | "waiting")
    ) {
        screen.show(&answer["data"], json)?;
        let method = tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => Method::GET,
            () = signals.next() => Method::DELETE,
        };
        answer = match client.call_dashboard(method, &path, None).await {
            Err(error) if error.code() == "not_found" => {
                bail!(
                    "the pairing was interrupted by a restart or a move of the instance: pair again"
                )
            }
            answer => answer?,
        };
    }
    screen.clear()?;
    let field = |at| output::format_value(&answer["data"], at);
    if field("/status") != "paired" {
        let reason = Some(field("/reason")).filter(|reason| !reason.is_empty());
        bail!(
            "no phone is linked ({}). {}",
            reason.unwrap_or(field("/status")),
            field("/remedy")
        );
    }
    if json {
        return Ok(print_json_line(&answer["data"])?);
    }
    Ok(output::print(&format!(
        "{instance} is linked to {}\n",
        field("/phone_number")
    ))?)
}

#[derive(Default)]
struct Screen {
    shown: String,
    lines: usize,
}

impl Screen {
    fn show(&mut self, pairing: &Value, json: bool) -> Result<()> {
        let Some(code) = pairing["qr"].as_str() else {
            return Ok(());
        };
        let drawn = if json {
            code.to_owned()
        } else {
            draw(code, Term::stdout().size_checked())?
        };
        if drawn == self.shown {
            return Ok(());
        }
        self.shown.clone_from(&drawn);
        if json {
            return Ok(print_json_line(pairing)?);
        }
        if self.lines == 0 {
            output::print(&format!("{STEPS}\n"))?;
        }
        self.clear()?;
        self.lines = drawn.lines().count();
        Ok(output::print(&drawn)?)
    }

    fn clear(&self) -> io::Result<()> {
        let terminal = Term::stdout();
        if terminal.is_term() {
            terminal.clear_last_lines(self.lines)
        } else {
            Ok(())
        }
    }
}

fn print_json_line(pairing: &Value) -> io::Result<()> {
    output::print(&output::safe_json(&format!("{pairing}\n")))
}

/// `window` has the rows and columns of the terminal. No phone reads a code that is cut or wrapped.
fn draw(code: &str, window: Option<(u16, u16)>) -> Result<String> {
    let drawn = QrCode::with_error_correction_level(code, EcLevel::L)?
        .render::<Dense1x2>()
        .build();
    let (rows, columns) = (
        drawn.lines().count() + 1,
        drawn.chars().take_while(|it| *it != '\n').count(),
    );
    if window.is_some_and(|(high, wide)| usize::from(high) < rows || usize::from(wide) < columns) {
        return Ok(format!(
            "The code needs {columns} columns and {rows} rows.\nEnlarge the window, or zoom out.\n"
        ));
    }
    Ok(drawn
        .lines()
        .map(|row| format!("{}\n", PAPER.apply_to(row)))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::draw;

    #[test]
    fn small_window_gets_a_hint_instead_of_a_cut_code() {
        let code = "a".repeat(240);

        assert!(
            draw(&code, Some((24, 80)))
                .unwrap()
                .contains("65 columns and 34 rows")
        );
        assert!(draw(&code, Some((34, 65))).unwrap().contains('█'));
    }
}
