//! Reads what each cell of a row says about consent.

use super::declared::{declared_answer, of_stored_cell, read_declared};
use super::origins::{Given, Origins};
use super::{
    Answer, Answers, Cell, Consent, ConsentColumn, Kind, Medium, Question, Reply, Row, Wanted,
    is_date_of_consent, is_recorded_name, says_yes, yes_or_no,
};
use crate::contacts::column::{is_question, key};
use crate::opt_outs::suppression::OptOutScope;

/// What one cell says, or one of the answers that a contact has stored.
#[derive(Clone, Debug)]
pub(super) struct Statement<'r> {
    pub(super) column: &'r str,
    pub(super) text: &'r str,
    pub(super) consent: Consent,
    pub(super) medium: Option<Medium>,
    pub(super) is_for_marketing: bool,
    /// Whether the sender has said what the cell means, so that it objects to nothing.
    pub(super) is_decided: bool,
    pub(super) is_stored: bool,
    /// Whether it is the answer in a column such as `Want offers?`.
    pub(super) is_assumed: bool,
    pub(super) overrides_sms: bool,
    /// What an import of contacts stores of it.
    pub(super) answer: Option<Answer>,
}

impl Statement<'_> {
    /// Returns the messages to which it says no.
    pub(super) const fn refusal(&self) -> Option<OptOutScope> {
        self.consent.refusal(self.is_for_marketing)
    }

    pub(super) fn yields_to_whatsapp(&self) -> bool {
        self.is_assumed || self.medium == Some(Medium::Sms)
    }
}

pub(super) fn statements<'r>(row: &Row<'_, 'r>, wanted: Wanted) -> Vec<Statement<'r>> {
    let mut all = Vec::new();
    for cell in row.cells {
        match cell.kind {
            // A list of people to opt out is not limited by what they have once answered.
            Some(column) if column.has_answers() && wanted.is_opted_out() => {}
            Some(column) if column.has_answers() => add_stored(&mut all, cell, row),
            Some(column) => all.extend(of_cell(column, cell, row, wanted)),
            None => {}
        }
    }
    if !wanted.is_opted_out() {
        settle_open(&mut all);
    }
    all
}

/// A yes to WhatsApp or to the same question stands in for a missing answer.
fn settle_open(all: &mut [Statement<'_>]) {
    for place in 0..all.len() {
        let open = all[place].answer.as_ref();
        let mut answers = all.iter().flat_map(|other| &other.answer);
        if all[place].consent.is_open()
            && open.is_some_and(|open| answers.any(|answer| answer.settles(open)))
        {
            (all[place].consent, all[place].answer) = (Consent::Probable, None);
        }
    }
}

fn of_cell<'r>(
    column: ConsentColumn,
    cell: &Cell<'r>,
    row: &Row<'_, 'r>,
    wanted: Wanted,
) -> Option<Statement<'r>> {
    if cell.declared_yes.is_empty()
        && let Some(is_yes) = column.assumed_answer(cell.column, cell.text)
        && let said @ Some(_) = Statement::assumed(is_yes, cell, row, wanted)
    {
        return said;
    }
    let (consent, is_declared) = read(column, cell, row, wanted)?;
    // The link in a column `Unsubscribe` is meant for the message.
    let is_link = || cell.text.contains("://") || cell.text.starts_with("www.");
    if matches!(consent, Consent::Unclear | Consent::Unanswered) && (cell.is_shown || is_link()) {
        return None;
    }
    let is_decided = row.only.decides(cell.column, cell.text);
    let is_yes = matches!(consent, Consent::Dated | Consent::Given) && !cell.text.is_empty();
    // Selecting a yes does not make it any less a yes, but `COLUMN=*` does.
    let counts = !is_decided || (is_yes && !wanted.is_opted_out() && !row.is_ignored(cell.column));
    let answers_clearly = is_declared || matches!(column.kind, Kind::OptIn | Kind::Status);
    let reply = match consent {
        Consent::Denied | Consent::Stopped => Some(Reply::No),
        Consent::Unclear if is_declared => Some(Reply::Other),
        Consent::Unclear => Some(Reply::Unclear),
        Consent::Unanswered => Some(Reply::Unanswered),
        Consent::NeverAsked => Some(Reply::NeverAsked),
        Consent::Dated => Some(Reply::EarlierYes),
        Consent::Given if answers_clearly => Some(Reply::Yes),
        _ => (is_yes && column.medium == Some(Medium::WhatsApp)).then_some(Reply::NoObjection),
    };
    let answer = |reply| {
        let mut answer = match consent {
            Consent::Stopped => Answer::mark(cell.column, cell.text),
            _ if is_declared => declared_answer(column, cell.column, reply),
            _ => Answer::new(Question::of(column), reply),
        };
        if wanted == Wanted::Contacts && !answer.question.names_column() {
            answer.origins = origin(column, cell, reply);
        }
        answer
    };
    Some(Statement {
        column: cell.column,
        text: cell.text,
        consent,
        medium: column.medium,
        is_for_marketing: column.is_for_marketing || consent.is_open(),
        is_decided,
        is_stored: false,
        is_assumed: false,
        overrides_sms: counts
            && column.medium == Some(Medium::WhatsApp)
            && (is_yes || consent == Consent::Denied),
        answer: reply.filter(|_| counts).map(answer),
    })
}

fn origin(column: ConsentColumn, cell: &Cell<'_>, reply: Reply) -> Origins {
    let is_plain = || {
        let is_undeclared = cell.declared_yes.is_empty();
        let word = key(cell.text);
        // Shopify's word for a customer who has not signed up, but other tools may mean more by it.
        let is_bare_no = yes_or_no(cell.text, &word).is_some() || word == "notsubscribed";
        column.is_opt_in() && is_undeclared && is_bare_no
    };
    match reply {
        Reply::Yes | Reply::EarlierYes => Origins::of(cell.column, Given::Yes),
        Reply::No if is_plain() => Origins::of(cell.column, Given::No),
        Reply::No => Origins::of(cell.column, Given::FirmNo),
        _ => Origins::default(),
    }
}

/// Also returns whether the sender has declared the column to be one of consent.
fn read(
    column: ConsentColumn,
    cell: &Cell<'_>,
    row: &Row<'_, '_>,
    wanted: Wanted,
) -> Option<(Consent, bool)> {
    let (name, text) = (cell.column, cell.text);
    // A cell of an export is what a contact had stored, and no new answer.
    let is_stored = row.is_export && wanted == Wanted::Contacts && !column.is_certain();
    if let Some(consent) = read_declared(column, cell) {
        let is_stored = is_stored || wanted.is_for_batch();
        let consent = if is_stored {
            of_stored_cell(consent, column, cell, row, wanted)?
        } else {
            consent
        };
        return Some((consent, true));
    }
    let consent = match column.read(text) {
        Some(Consent::Unanswered) if !cell.declared_yes.is_empty() => Consent::Unclear,
        Some(consent) if is_stored => consent.refusal(true).map(|_| Consent::Stopped)?,
        // The question of a form may ask for consent, and opt-outs are removed only one by one.
        None if wanted.is_opted_out() && is_question(name) && says_yes(text) => Consent::Unclear,
        None if wanted.is_opted_out() && is_date_of_consent(name, text) => Consent::Dated,
        consent => consent?,
    };
    Some((consent, false))
}

fn add_stored<'r>(all: &mut Vec<Statement<'r>>, cell: &Cell<'r>, row: &Row<'_, 'r>) {
    for part in cell.text.split(';').filter(|part| !part.trim().is_empty()) {
        // Somebody has edited the cell, and may have meant a no.
        let unreadable = || Answer::new(Question::Marketing, Reply::Unclear);
        let answer = Answer::parse(part).unwrap_or_else(unreadable);
        let is_decided = match answer.question {
            Question::Assumed => takes_assumed_no(row, &answer.column),
            question => question.is_mark() && selects_marks(row, &answer.column),
        };
        let statement = of_stored(answer, cell.column);
        all.push(Statement {
            is_decided,
            answer: statement.answer.filter(|_| !is_decided),
            ..statement
        });
    }
}

fn takes_assumed_no(row: &Row<'_, '_>, column: &str) -> bool {
    let takes_no = |name| is_recorded_name(column, name) && row.only.decides(name, "no");
    row.asked.ignores(column) || row.only.columns().any(takes_no)
}

/// Whether the filter takes the marks of a column, as `Status=*` and `Status=Blocked` do.
fn selects_marks(row: &Row<'_, '_>, column: &str) -> bool {
    let mut choices = row.only.columns().flat_map(|name| row.only.choices(name));
    choices.any(|choice| choice.overridden_column().is_some_and(|own| own == column))
}

pub(super) fn of_answers(answers: &Answers) -> Vec<Statement<'static>> {
    let statement = |answer: &Answer| of_stored(answer.clone(), "");
    answers.iter().map(statement).collect()
}

fn of_stored(mut answer: Answer, column: &str) -> Statement<'_> {
    let question = answer.question;
    let consent = match answer.reply {
        Reply::No if !question.is_mark() => Consent::Denied,
        // Like a mark, an unclear answer is a guess, which stops marketing at most.
        _ if answer.is_obstacle() => Consent::Stopped,
        _ => Consent::Dated,
    };
    if answer.reply == Reply::Yes {
        answer.reply = Reply::EarlierYes;
    }
    Statement {
        column,
        text: "",
        consent,
        medium: question
            .medium()
            .or_else(|| Medium::of(&answer.column, false)),
        is_for_marketing: question.is_for_marketing(),
        is_decided: false,
        is_stored: true,
        is_assumed: question == Question::Assumed,
        overrides_sms: question.medium() == Some(Medium::WhatsApp) && consent != Consent::Stopped,
        answer: Some(answer),
    }
}
