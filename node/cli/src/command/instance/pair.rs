//! `zajil number pair`: draws the QR codes of a pairing until a phone is linked.

use std::io;
use std::time::Duration;

use anyhow::{Result, bail};
use console::{Style, Term};
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use zajil_client::Reply;
use zajil_contract::instances::GetInstance;
use zajil_contract::linked_phones::{
    CancelPairing, GetPairing, NewPairing, PairingShown, StartPairing,
};
use zajil_contract::words::{ErrorCode, PairingStatus};
use zajil_node_host::signals::Signals;

use crate::client::{Client, NodeClient};
use crate::output::{self, shown};

/// A code lasts at least 20 seconds, and the result of a scan should appear at once.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// WhatsApp answers the first scan of some accounts with an error and a new code.
const STEPS: &str = "On the phone, open WhatsApp > Linked devices > Link a device, and scan this \
                     code.\nIf the phone reports an error, scan the new code.";

/// Black on white in every theme, because cameras need that contrast.
const PAPER: Style = Style::new().color256(16).on_color256(231);

/// Succeeds only if a phone is linked. A signal cancels the pairing.
pub(super) async fn run(
    client: &NodeClient,
    instance: &str,
    number: Option<String>,
    json: bool,
) -> Result<()> {
    let mut signals = Signals::take()?;
    let body = NewPairing::fields().phone_number(number);
    let mut reply = client.call(StartPairing::call(instance, body)).await?;
    output::warnings(&reply);
    let mut screen = Screen::default();
    while let PairingStatus::Starting | PairingStatus::Waiting = reply.data.status {
        screen.show(&reply, json)?;
        let next = tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => client.call(GetPairing::call(instance)).await,
            () = signals.next() => client.call(CancelPairing::call(instance)).await,
        };
        reply = match next {
            Err(error) if error.code() == ErrorCode::NotFound => {
                bail!(
                    "the pairing was interrupted by a restart or a move of the number: pair again"
                )
            }
            next => next?,
        };
    }
    screen.clear()?;
    let pairing = &reply.data;
    if pairing.status != PairingStatus::Paired {
        let reason = pairing
            .reason
            .as_ref()
            .map_or(shown(&pairing.status), shown);
        bail!("no phone is linked ({reason}). {}", shown(&pairing.remedy));
    }
    if let Ok(linked) = client.call(GetInstance::call(instance)).await
        && let (Some(_), Some(wait)) = (&linked.data.pause_cause, &linked.data.waiting)
    {
        output::warning(&format!("{} {}", wait.message, shown(&wait.remedy)));
    }
    if json {
        return print_json_line(&reply);
    }
    let number = shown(&pairing.phone_number);
    output::print(&format!("{instance} is linked to {number}\n"))
}

#[derive(Default)]
struct Screen {
    shown: String,
    lines: usize,
}

impl Screen {
    fn show(&mut self, pairing: &Reply<PairingShown>, json: bool) -> Result<()> {
        let Some(code) = pairing.data.qr.as_deref() else {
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
            return print_json_line(pairing);
        }
        if self.lines == 0 {
            output::print(&format!("{STEPS}\n"))?;
        }
        self.clear()?;
        self.lines = drawn.lines().count();
        output::print(&drawn)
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

fn print_json_line(pairing: &Reply<PairingShown>) -> Result<()> {
    output::print(&output::safe_json(&format!("{}\n", pairing.json())))
}

/// `window` has the rows and columns of the terminal. No phone reads a code that is cut or wrapped.
fn draw(code: &str, window: Option<(u16, u16)>) -> Result<String> {
    let drawn = QrCode::with_error_correction_level(code, EcLevel::L)?
        .render::<Dense1x2>()
        .build();
    let (rows, columns) = (
        drawn.lines().count() + 1,
        drawn.chars().take_while(|cell| *cell != '\n').count(),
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
