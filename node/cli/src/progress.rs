//! Progress of a long command on standard error: a bar on a terminal, plain lines elsewhere.

use std::io::{self, IsTerminal};

use indicatif::{ProgressBar, ProgressStyle};

#[derive(Debug)]
pub struct Progress {
    bar: Option<ProgressBar>,
    what: &'static str,
    printed: u64,
}

impl Progress {
    /// Starts to show progress. `total` is `None` if the total is never known, and zero if
    /// [`Self::set_total`] sets it later.
    pub fn new(total: Option<u64>, what: &'static str) -> Self {
        let bar = io::stderr().is_terminal().then(|| bar(total, what));
        Self {
            bar,
            what,
            printed: 0,
        }
    }

    /// Sets the count, and a note beside it.
    pub fn set(&mut self, count: u64, note: &str) {
        match &self.bar {
            Some(bar) => {
                bar.set_position(count);
                bar.set_message(note.to_owned());
            }
            None if count != self.printed => {
                eprintln!("{}", format!("{count} {}  {note}", self.what).trim_end());
            }
            None => {}
        }
        self.printed = count;
    }

    pub(crate) fn set_total(&self, total: u64) {
        if let Some(bar) = &self.bar {
            bar.set_length(total);
        }
    }

    pub fn finish(self) {
        if let Some(bar) = self.bar {
            bar.finish();
        }
    }
}

fn bar(total: Option<u64>, what: &str) -> ProgressBar {
    let template = match total {
        Some(_) => format!("{{bar:30}} {{pos}}/{{len}} {what}  {{msg}}"),
        None => format!("{{pos}} {what}  {{elapsed}}"),
    };
    let style = ProgressStyle::with_template(&template).expect("the template is right");
    let bar = total.map_or_else(ProgressBar::no_length, ProgressBar::new);
    bar.with_style(style)
}

#[cfg(test)]
mod tests {
    #[test]
    fn count_without_a_total_stays_at_the_end() {
        let bar = super::bar(None, "rows read");

        bar.set_position(9);
        bar.finish();

        assert_eq!(bar.position(), 9);
    }
}
