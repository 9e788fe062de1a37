//! Writer for the text format of Prometheus, for metrics of single instances, batches and API keys.
//!
//! These metrics are not in the metrics recorder of the process, because the recorder never removes
//! a time series, but instances and batches come and go.

use std::fmt::Write as _;

use zajil_model::id::AccountId;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Counter,
    Gauge,
}

/// A page of metrics.
#[derive(Debug, Default)]
pub(crate) struct Exposition(String);

impl Exposition {
    /// Begins a metric. Its samples follow.
    pub(super) fn begin(&mut self, name: &str, kind: Kind, help: &str) {
        let kind = match kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
        };
        self.line(&format!("# HELP {name} {help}"));
        self.line(&format!("# TYPE {name} {kind}"));
    }

    pub(super) fn sample(
        &mut self,
        name: &str,
        account: AccountId,
        labels: &[(&str, &str)],
        value: f64,
    ) {
        let account = account.to_string();
        let mut text = String::new();
        for (label, value) in labels.iter().chain(&[("account", account.as_str())]) {
            let comma = if text.is_empty() { "" } else { "," };
            write!(text, "{comma}{label}=\"{}\"", escaped(value))
                .expect("writing to a string cannot fail");
        }
        self.line(&format!("{name}{{{text}}} {value}"));
    }

    pub(super) fn into_text(self) -> String {
        self.0
    }

    fn line(&mut self, line: &str) {
        self.0.push_str(line);
        self.0.push('\n');
    }
}

/// Escapes the value of a label.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}
