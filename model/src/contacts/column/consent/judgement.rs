//! The one rule that decides whether a row is taken. Uploads, previews, imports and audience checks
//! all use it, and a stored contact is judged as a row that has all its answers.

use super::statement::{Statement, of_answers, statements};
use super::{
    Answer, Answers, Cell, Consent, ImportNumber, Medium, Reply, Row, Wanted, names_offers,
    says_no, says_stop,
};
use crate::contacts::column::is_question;
use crate::opt_outs::suppression::OptOutScope;
use crate::problem::{self, Problem};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowDecision<'r> {
    /// The row becomes a message, a contact or an opt-out, as the list is meant to.
    Send,
    Skip(Reason<'r>),
    /// The sender must correct the row.
    Reject(Reason<'r>),
}

/// Each text is the name of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason<'r> {
    /// Another row of the same person may still meet the filter.
    NotInFilter,
    Refused(&'r str),
    NeverAsked(&'r str),
    StoredAnswer,
    Unclear(&'r str),
    Contradiction(&'r str, &'r str),
    OnlyDateOfConsent(&'r str),
}

#[derive(Clone, Debug)]
pub struct Judgement<'r> {
    pub verdict: RowDecision<'r>,
    /// The messages to which the row says no, whether or not the list is for those. In a list of
    /// opt-outs, every row says no.
    pub no: Option<OptOutScope>,
    /// Whether only the filter could keep the row from a message.
    pub has_consent: bool,
    wanted: Wanted,
    statements: Vec<Statement<'r>>,
}

/// Decides whether to send, skip or reject a row.
pub fn judge<'r>(row: &Row<'_, 'r>, wanted: Wanted) -> Judgement<'r> {
    let statements = statements(row, wanted);
    let strongest = strongest(&statements, wanted);
    let by_consent = match strongest {
        Some(strongest) if wanted.is_opted_out() => for_opt_out(strongest, row, &statements),
        Some(strongest) if wanted.is_for_batch() => for_message(strongest),
        _ => RowDecision::Send,
    };
    let mut no = counted(&statements).filter_map(Statement::refusal).max();
    let declines = |cell: &Cell<'_>| row.only.is_declined(cell.column, cell.text);
    if wanted.is_for_batch() && !row.is_in_filter && row.cells.iter().any(declines) {
        no = no.or(Some(OptOutScope::Marketing));
    }
    if wanted.is_opted_out() {
        no = Some(scope_of_opt_out(row, &statements));
    }
    let takes_no = |cell: &Cell<'_>| row.only.decides(cell.column, "no");
    let earlier_no = row.earlier_no.filter(|_| !row.cells.iter().any(takes_no));
    Judgement {
        verdict: if row.is_in_filter {
            by_consent
        } else {
            RowDecision::Skip(Reason::NotInFilter)
        },
        no: no.max(earlier_no),
        has_consent: by_consent == RowDecision::Send
            && (no.is_none() || wanted == Wanted::ForService),
        wanted,
        statements,
    }
}

/// Judges a row whose cells cannot be told apart, given a judgement for each way to read it.
/// Returns the one whose no is obeyed.
///
/// A batch obeys a no in any reading. An import stores the no, so no other reading may allow messages.
pub fn obeyed_reading<'a, 'r>(readings: &'a [Judgement<'r>]) -> Option<&'a Judgement<'r>> {
    let may_allow = |reading: &Judgement<'_>| {
        let mut said = reading.statements.iter();
        reading.no.is_none() && said.any(|statement| statement.consent <= Consent::Given)
    };
    let widest = readings.iter().max_by_key(|reading| reading.no)?;
    let is_obeyed = widest.wanted.is_for_batch()
        || (widest.wanted == Wanted::Contacts && !readings.iter().any(may_allow));
    (is_obeyed && widest.no.is_some()).then_some(widest)
}

impl<'r> Judgement<'r> {
    /// Returns the columns that were read as consent.
    pub fn obeyed_columns(&self) -> impl Iterator<Item = &'r str> {
        // A contact also stores an answer about SMS that does not count for now.
        let skips_sms = self.wanted != Wanted::Contacts && overrides_sms(&self.statements);
        let obeyed = self.statements.iter().filter(move |statement| {
            let is_passed_over = statement.is_decided
                || (statement.is_stored && self.wanted != Wanted::Contacts)
                || (skips_sms && statement.yields_to_whatsapp());
            // In a list of opt-outs, a mark such as `STOP` changes nothing.
            let counts = |effect| effect > Consent::Stopped || statement.is_assumed;
            !is_passed_over && effect(statement, self.wanted).is_some_and(counts)
        });
        obeyed.map(|statement| statement.column)
    }

    /// Returns the columns such as `Want offers?` whose no keeps the person from marketing.
    pub fn assumed_columns(&self) -> impl Iterator<Item = &'r str> {
        let is_obeyed = |said: &&Statement<'_>| {
            said.is_assumed && said.consent == Consent::Stopped && self.wanted.obeys_guesses()
        };
        let obeyed = counted(&self.statements).filter(is_obeyed);
        obeyed.map(|said| said.column)
    }

    /// Returns what a contact stores of the row.
    pub fn answers(&self, import: ImportNumber) -> Answers {
        let mut answers = Answers::default();
        for answer in self.statements.iter().flat_map(|said| &said.answer) {
            let mut answer = answer.clone();
            // A contact notes the imports of its marks apart.
            answer.import = if answer.question.is_mark() {
                ImportNumber::NONE
            } else {
                import
            };
            answers.add(answer);
        }
        answers
    }

    /// Returns the column and the text of a cell that is guessed to mean stop.
    pub fn stop_mark(&self) -> Option<(&'r str, &'r str)> {
        let mut marks = self.statements.iter().filter(|said| !said.is_stored);
        let mark = marks.find(|said| said.consent == Consent::Stopped && !said.is_assumed)?;
        Some((mark.column, mark.text))
    }
}

impl Answers {
    /// Returns the answer because of which a person with these answers gets no marketing.
    pub fn obstacle(&self) -> Option<Answer> {
        let statements = of_answers(self);
        let refusals = counted(&statements).filter(|statement| statement.refusal().is_some());
        // An opt-out comes before a no to SMS, and a clear no before an unclear answer.
        let answers = refusals.filter_map(|statement| statement.answer.as_ref());
        let first = answers.min_by_key(|answer| (answer.reply != Reply::No, answer.question));
        first.cloned()
    }
}

impl RowDecision<'_> {
    /// Returns why the row is not taken, as the error of its column.
    pub fn problem(self) -> Option<Problem> {
        let (Self::Skip(reason) | Self::Reject(reason)) = self else {
            return None;
        };
        let (problem, column) = match reason {
            Reason::NotInFilter => return Some(problem::row_not_in_filter()),
            Reason::StoredAnswer => return Some(problem::stored_answer_refuses()),
            Reason::Refused(column) => (problem::consent_refused(column), column),
            Reason::NeverAsked(column) => (problem::consent_missing(column), column),
            Reason::Unclear(column) => (problem::consent_unclear(column), column),
            Reason::Contradiction(column, other) => {
                (problem::consent_contradicts(column, other), column)
            }
            Reason::OnlyDateOfConsent(column) => (problem::only_date_of_consent(column), column),
        };
        Some(problem.at(format_args!("variables.{column}")))
    }
}

/// A statement, with what it means for the people who are wanted.
#[derive(Clone, Copy)]
struct Strongest<'a, 'r> {
    effect: Consent,
    statement: &'a Statement<'r>,
}

fn overrides_sms(statements: &[Statement<'_>]) -> bool {
    statements.iter().any(|statement| statement.overrides_sms)
}

/// Leaves out the cells that the sender has decided, and those that an answer about WhatsApp overrides.
fn counted<'a, 'r>(statements: &'a [Statement<'r>]) -> impl Iterator<Item = &'a Statement<'r>> {
    let skips_sms = overrides_sms(statements);
    statements.iter().filter(move |statement| {
        !(statement.is_decided || (skips_sms && statement.yields_to_whatsapp()))
    })
}

fn effect(statement: &Statement<'_>, wanted: Wanted) -> Option<Consent> {
    let is_beside_the_point = statement.is_for_marketing && wanted == Wanted::ForService;
    wanted
        .effect(statement.consent)
        .filter(|_| !is_beside_the_point)
}

fn strongest<'a, 'r>(statements: &'a [Statement<'r>], wanted: Wanted) -> Option<Strongest<'a, 'r>> {
    let with_effect = counted(statements).filter_map(|statement| {
        let effect = effect(statement, wanted)?;
        Some(Strongest { effect, statement })
    });
    with_effect.max_by_key(|Strongest { effect, statement }| {
        (*effect, !statement.is_for_marketing, statement.column)
    })
}

const fn for_message<'r>(Strongest { effect, statement }: Strongest<'_, 'r>) -> RowDecision<'r> {
    match effect {
        Consent::Denied if statement.is_stored => RowDecision::Skip(Reason::StoredAnswer),
        Consent::Denied => RowDecision::Skip(Reason::Refused(statement.column)),
        Consent::Unclear => RowDecision::Reject(Reason::Unclear(statement.column)),
        _ if effect.is_open() => RowDecision::Skip(Reason::NeverAsked(statement.column)),
        _ => RowDecision::Send,
    }
}

fn for_opt_out<'r>(
    Strongest { effect, statement }: Strongest<'_, 'r>,
    row: &Row<'_, 'r>,
    statements: &[Statement<'r>],
) -> RowDecision<'r> {
    let (column, skips_sms) = (statement.column, overrides_sms(statements));
    let is_decided = |cell: &Cell<'_>| row.only.decides(cell.column, cell.text);
    let contradicts = |cell: &&Cell<'_>| {
        let is_about_sms = cell.kind.and_then(|kind| kind.medium) == Some(Medium::Sms);
        !(is_decided(cell) || (skips_sms && is_about_sms)) && suggests_opt_out(cell)
    };
    let is_other_answer = |cell: &Cell<'_>| {
        suggests_opt_out(cell)
            || (is_decided(cell) && (says_no(cell.text) || refusal(cell).is_some()))
    };
    match effect {
        Consent::Given => match row.cells.iter().find(contradicts) {
            Some(other) => RowDecision::Reject(Reason::Contradiction(column, other.column)),
            None => RowDecision::Skip(Reason::Refused(column)),
        },
        Consent::Unclear | Consent::Probable => RowDecision::Reject(Reason::Unclear(column)),
        Consent::Dated if !row.cells.iter().any(is_other_answer) => {
            RowDecision::Reject(Reason::OnlyDateOfConsent(column))
        }
        _ => RowDecision::Send,
    }
}

/// The columns that say no, and those whose value the sender has selected, decide the scope. A guess
/// such as `Blocked` does not widen a no to marketing.
fn scope_of_opt_out(row: &Row<'_, '_>, statements: &[Statement<'_>]) -> OptOutScope {
    let is_selected = |said: &&Statement<'_>| said.is_decided && !row.is_ignored(said.column);
    let noes = counted(statements).filter(|said| said.refusal().is_some());
    let scope = |said: &Statement<'_>| match said.refusal() {
        Some(OptOutScope::All) => said.refusal(),
        _ => (said.is_assumed || names_offers(said.column)).then_some(OptOutScope::Marketing),
    };
    let causes = Vec::from_iter(noes.chain(statements.iter().filter(is_selected)));
    // Zajil does not obey a column such as `Accepts Email Marketing`, but it still tells the scope.
    let declines = |cell: &Cell<'_>| {
        let is_no = match cell.kind {
            Some(kind) if kind.medium == Some(Medium::Email) => says_no(cell.text),
            Some(kind) => kind.is_assumed && cell.text.is_empty() && is_question(cell.column),
            None => false,
        };
        is_no && names_offers(cell.column) && !row.is_ignored(cell.column)
    };
    if causes.is_empty() && row.cells.iter().any(declines) {
        return OptOutScope::Marketing;
    }
    causes
        .into_iter()
        .filter_map(scope)
        .max()
        .unwrap_or(OptOutScope::All)
}

fn refusal(cell: &Cell<'_>) -> Option<OptOutScope> {
    cell.kind?.refusal(cell.text)
}

fn suggests_opt_out(cell: &Cell<'_>) -> bool {
    match cell.kind {
        Some(kind) if kind.is_certain() || kind.medium == Some(Medium::Email) => false,
        Some(kind) if kind.read(cell.text) == Some(Consent::Stopped) => true,
        _ => says_stop(cell.text),
    }
}
