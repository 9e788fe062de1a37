//! The result of a form: the next page, or first a notice that the user has to read.

use askama::Template;

use crate::api::Reply;
use crate::failure::Outcome;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "notice.html")]
pub(crate) struct Notice<'a> {
    v: &'a Visit,
    /// A code of the list `done`.
    done: &'a str,
    next: &'a str,
    lines: Vec<String>,
    /// Labels and texts to copy.
    secrets: Vec<(&'a str, String)>,
}

impl<'a> Notice<'a> {
    pub(crate) fn new(v: &'a Visit, reply: &Reply, done: &'a str, next: &'a str) -> Self {
        let mut lines = reply.warnings.clone();
        if reply.data["missing"].get(0).is_some() {
            let text = v.t(
                "Stored, but not every number has confirmed it. A few messages may still leave.",
            );
            lines.push(text.to_owned());
        }
        Self {
            v,
            done,
            next,
            lines,
            secrets: Vec::new(),
        }
    }

    pub(crate) fn lines(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.lines.extend(lines);
        self
    }

    pub(crate) fn secret(mut self, label: &'a str, text: &str) -> Self {
        self.secrets.push((label, text.to_owned()));
        self
    }

    pub(crate) fn answer(&self) -> Outcome {
        if !self.lines.is_empty() || !self.secrets.is_empty() {
            return self.v.render(self);
        }
        let separator = if self.next.contains('?') { '&' } else { '?' };
        self.v
            .redirect(&format!("{}{separator}done={}", self.next, self.done))
    }
}

impl Visit {
    pub(crate) fn done(&self, reply: &Reply, done: &str, next: &str) -> Outcome {
        Notice::new(self, reply, done, next).answer()
    }

    /// The words for what the last form has done. A link cannot put its own text there.
    pub(crate) fn confirmation(&self) -> Option<&str> {
        let done = self.form.text("done");
        crate::texts::word("done", done).map(|_| self.word("done", done))
    }
}
