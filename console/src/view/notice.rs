//! The result of a form: the next page, or first a notice that the user has to read.

use askama::Template;
use zajil_client::{Client, Reply};
use zajil_contract::causes::Cause;
use zajil_contract::route::{Call, JsonRoute};

use crate::failure::Outcome;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "notice.html")]
pub(crate) struct Notice<'a> {
    visit: &'a Visit,
    /// A code of the list `done`.
    done: &'a str,
    next: &'a str,
    lines: Vec<String>,
    warnings: Vec<Cause>,
    /// Labels and texts to copy.
    secrets: Vec<(&'a str, String)>,
}

impl<'a> Notice<'a> {
    pub(crate) fn new<T>(visit: &'a Visit, reply: &Reply<T>, done: &'a str, next: &'a str) -> Self {
        Self::of_warnings(visit, reply.causes.clone(), done, next)
    }

    /// For a form that makes several calls.
    pub(crate) fn of_warnings(
        visit: &'a Visit,
        warnings: Vec<Cause>,
        done: &'a str,
        next: &'a str,
    ) -> Self {
        Self {
            visit,
            done,
            next,
            lines: Vec::new(),
            warnings,
            secrets: Vec::new(),
        }
    }

    /// Takes the `missing` of a response: the instances and nodes that have not confirmed it.
    pub(crate) fn unconfirmed(self, missing: &[String]) -> Self {
        let visit = self.visit;
        let text = visit.translate(
            "Saved, but not all numbers have confirmed the change. A few messages may still be sent.",
        );
        self.lines((!missing.is_empty()).then(|| text.to_owned()))
    }

    pub(crate) fn lines(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.lines.extend(lines);
        self
    }

    pub(crate) fn secret(mut self, label: &'a str, text: &str) -> Self {
        self.secrets.push((label, text.to_owned()));
        self
    }

    /// With nothing to read, leads straight to the next page, which confirms what was done.
    pub(crate) fn answer(&self) -> Outcome {
        if !self.lines.is_empty() || !self.warnings.is_empty() || !self.secrets.is_empty() {
            return self.visit.render(self);
        }
        let separator = if self.next.contains('?') { '&' } else { '?' };
        self.visit
            .redirect(&format!("{}{separator}done={}", self.next, self.done))
    }
}

impl Visit {
    /// Makes a call of whose response only the warnings matter, and leads to the page `next`.
    pub(crate) async fn submit(
        &self,
        call: Call<impl JsonRoute>,
        done: &str,
        next: &str,
    ) -> Outcome {
        let reply = self.api().call(call).await?;
        Notice::new(self, &reply, done, next).answer()
    }

    /// The words for what the last form has done. A link cannot put its own text there.
    pub(crate) fn confirmation(&self) -> Option<&str> {
        let done = self.form.text("done");
        crate::texts::word("done", done).map(|_| self.word("done", done))
    }
}
