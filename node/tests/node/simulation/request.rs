//! Makes one request, often with a fault, and compares its response and the audit log with what has
//! changed.

use std::time::Duration;

use http::{Method, StatusCode};
use rand::RngExt as _;
use serde_json::Value;
use tokio::time::timeout;
use zajil_contract::route::DASHBOARD;
use zajil_model::time::Timestamp;

use super::campaigns::FOLLOW_UP;
use super::choices::{Choices, text};
use super::clock::{HOUR, SECOND};
use super::disk::WriteFault;
use super::ledger::{Barrier, Row};
use super::process::{Answer, root_of};
use super::routes::{OPERATIONS, Operation};
use super::world::World;

/// A fault meets one of this many writes. Few requests make more.
const WRITES: u32 = 6;

/// Routes after which a batch may do what its state in a backup does not tell.
const COMMANDS: [&str; 7] = [
    "replace_batch",
    "start_batch",
    "resume_batch",
    "update_batch",
    "cancel_batch",
    "retry_batch",
    "confirm_restored_batch",
];

impl World {
    /// Returns `None` if there was no request or no response.
    pub(super) fn call(&mut self, name: &str, choices: &mut Choices) -> Option<Answer> {
        let operation = OPERATIONS
            .iter()
            .find(|operation| operation.route == name)
            .unwrap();
        let mut routes = zajil_contract::ROUTES.iter().copied().flatten();
        let route = routes.find(|route| route.name == name).unwrap();
        let subject = self.fill(operation.subject, choices)?;
        let (body, view) = (
            self.fill(operation.body, choices)?,
            self.fill(operation.view, choices)?,
        );
        let query = self.fill(operation.query, choices)?;
        let parts: Vec<_> = route.path.split(['{', '}']).collect();
        let path = [parts[0], &subject, parts.get(2).unwrap_or(&""), &query].concat();

        let (before, began) = (self.look(&view), self.wall());
        let edited = (name == "replace_batch").then(|| self.waiting_rows(&subject));
        let barriers = self.announce(name, &subject, choices);
        let patience = self.choose_fault();
        self.note(&format!(
            "{} {path} {}",
            route.method,
            body.replace('\n', " ")
        ));
        let (node, path) = (self.node(), [root_of(route), &path].concat());
        let asked =
            node.run(async { timeout(patience, node.api.ask(&route.method, &path, &body)).await });
        let (has_crashed, answer) = (asked.is_none(), asked.and_then(Result::ok));
        match &answer {
            Some(answer) => self.on_answer(operation, answer, barriers),
            None if has_crashed => {}
            None if patience == HOUR => self.fail(format!("{name} never answers")),
            None => self.note(&format!("  the client hangs up after {patience:?}")),
        }
        let is_confirmed = answer.as_ref().is_some_and(Answer::is_confirmed);
        self.wait(if answer.is_some() {
            Duration::ZERO
        } else {
            SECOND / 10
        });

        let after = self.look(&view);
        let has_changed = before != after || (view.is_empty() && is_confirmed);
        if has_changed && !self.is_audited(operation.audit, began) {
            self.fail(format!("{name} has no audit entry: {before}, then {after}"));
        }
        match &answer {
            Some(answer) if has_changed && denies_change(answer) => {
                self.fail(format!(
                    "{name} says {:?}, but: {before}, then {after}",
                    answer.message()
                ));
            }
            Some(_) if has_changed && is_confirmed => self.reach(operation.route),
            None if has_changed && has_crashed => self.reach("a change just before a crash"),
            None if has_changed => self.reach("a change by a client that hung up"),
            _ => {}
        }
        if COMMANDS.contains(&name) && !answer.as_ref().is_some_and(denies_change) {
            self.commanded.insert(choices["batch"].clone());
        }
        if name == "retry_batch" && !answer.as_ref().is_some_and(denies_change) {
            self.note_attempt(&subject);
        }
        if name.contains("contact") || name == "erase_person" {
            self.ledger.lock().members_to_carry = None;
            self.read_groups();
        }
        if let Some(rows) = edited.filter(|rows| is_confirmed && !rows.is_empty()) {
            self.check_edit(&subject, &rows);
        }
        if is_confirmed && name == "create_batch" && choices["name"].starts_with(FOLLOW_UP) {
            let id = self.created[name].clone();
            self.ledger.lock().follow_ups.insert(id);
        }
        if is_confirmed
            && name == "upload_recipients"
            && !self.ledger.lock().follow_ups.contains(&subject)
        {
            self.check_upload(&subject, &body);
        }
        answer
    }

    pub(super) fn succeeds(&mut self, route: &str, choices: &mut Choices) -> bool {
        self.call(route, choices)
            .is_some_and(|answer| answer.is_confirmed())
    }

    /// Returns the `data` of a path of the Dashboard API, or the whole body of one that begins with
    /// `operations:`. Null if it is not found.
    pub(super) fn get(&self, path: &str) -> Value {
        let (node, whole) = (self.node(), path.strip_prefix("operations:"));
        let path = whole.map_or_else(|| [DASHBOARD, path].concat(), str::to_owned);
        let mut answer = node.run(node.api.ask(&Method::GET, &path, "")).unwrap();
        if whole.is_some() {
            return answer.body;
        }
        assert!(
            answer.is_confirmed() || answer.status == StatusCode::NOT_FOUND,
            "{path}: {answer:?}"
        );
        answer.body["data"].take()
    }

    /// Returns the time after which the client hangs up.
    fn choose_fault(&mut self) -> Duration {
        let has_faults = self.outside.lock().has_faults;
        match self.dice.random_range(0..14) {
            _ if !has_faults => {}
            0 => self.arm(WriteFault::Crash, WRITES),
            1 => self.arm(WriteFault::Overload, WRITES),
            2 => return Duration::from_millis(self.dice.random_range(0..WRITES).into()),
            _ => {}
        }
        HOUR
    }

    fn look(&self, view: &str) -> Value {
        let mut values = Vec::new();
        if let Some((path, fields)) = view.split_once(' ') {
            collect(
                &self.get(path),
                &Vec::from_iter(fields.split(' ')),
                &mut values,
            );
        }
        values.into()
    }

    fn is_audited(&self, action: &str, from: Timestamp) -> bool {
        let to = self.wall() + SECOND;
        let path = format!("/audit?per_page=1&action={action}&from={from}&to={to}");
        action.is_empty() || self.get(&path)["lines"].get(0).is_some()
    }

    /// Tells the ledger what a request may do from now on. Returns what holds once it is confirmed.
    fn announce(&self, route: &str, subject: &str, choices: &Choices) -> Vec<Barrier> {
        if route == "start_batch" {
            return self.unwanted_rows(subject, "draft");
        }
        let (mut ledger, subject) = (self.ledger.lock(), subject.to_owned());
        if route.contains("contact") {
            // A check that a fault has delayed may see this change.
            let barriers = &mut ledger.barriers;
            barriers.retain(|barrier| !matches!(barrier, Barrier::Unwanted(_)));
        }
        let lifted = match route {
            "pause_batch" | "pause_instance" => return vec![Barrier::Pause(subject)],
            "cancel_batch" | "cancel_message" => return vec![Barrier::Cancel(subject)],
            "delete_instance" => return vec![Barrier::Deletion(subject)],
            "erase_person" => return ledger.on_erasing(&subject, &self.disk.messages()),
            "suspend_account" if choices["suspended"] == "true" => {
                return vec![Barrier::Suspension];
            }
            "confirm_possible_opt_out" => return vec![Barrier::Stop(choices["undecided"].clone())],
            "create_suppression" | "import_suppressions" => {
                ledger.unwilling.insert(choices["person"].clone());
                return vec![Barrier::Block(choices["person"].clone())];
            }
            "create_batch" if choices["rules"].contains("resend") => {
                ledger.resending.insert(choices["campaign"].clone());
                return Vec::new();
            }
            "resume_batch" | "resume_instance" => Barrier::Pause(subject),
            "delete_suppression" => Barrier::Block(subject),
            "suspend_account" => Barrier::Suspension,
            "release_restore" => Barrier::Hold,
            _ => return Vec::new(),
        };
        ledger.barriers.remove(&lifted);
        Vec::new()
    }

    fn on_answer(&mut self, operation: &Operation, answer: &Answer, barriers: Vec<Barrier>) {
        let id = answer.body["data"].get("id").map(text).unwrap_or_default();
        self.note(&format!(
            "  {} {} {id}",
            answer.status.as_u16(),
            answer.message()
        ));
        if answer.is_confirmed() {
            self.created.insert(operation.route, id);
            self.ledger.lock().barriers.extend(barriers);
        } else if answer.status == StatusCode::INTERNAL_SERVER_ERROR {
            self.fail(format!("{} answers 500", operation.route));
        } else if answer.message().contains("the disk is full") {
            self.reach("a refusal by a full disk");
            if !barriers.is_empty()
                && !["import_suppressions", "start_batch"].contains(&operation.route)
            {
                self.fail(format!("a full disk refuses {}", operation.route));
            }
        }
    }

    fn check_upload(&self, batch: &str, list: &str) {
        let excludes = !self.get(&format!("/batches/{batch}"))["exclude"].is_null();
        let mut stored = self.disk.messages();
        stored.retain(|record| {
            record
                .chunk
                .queue
                .batch()
                .is_some_and(|id| id.to_string() == batch)
        });
        for person in list.split(['\n', ',']).filter(|cell| cell.starts_with('+')) {
            let is_stored = stored
                .iter()
                .any(|record| Row::of(record.message()).person == person);
            let ledger = self.ledger.lock();
            let is_wanted = !(ledger.unwilling.contains(person)
                || (excludes && ledger.joiners.contains(person)));
            drop(ledger);
            if !is_stored && is_wanted {
                self.fail(format!("the upload to {batch} has left out {person}"));
            }
        }
    }
}

fn denies_change(answer: &Answer) -> bool {
    let is_refusal =
        answer.status.is_client_error() && !answer.message().contains("Stored before that");
    is_refusal || answer.body["error_code"] == "unavailable"
}

/// Finds the values of fields at any depth.
fn collect(json: &Value, fields: &[&str], values: &mut Vec<Value>) {
    for entry in json.as_array().into_iter().flatten() {
        collect(entry, fields, values);
    }
    for (name, value) in json.as_object().into_iter().flatten() {
        let is_meant = |field: &&str| match field.strip_prefix(name.as_str()) {
            Some(rest) => {
                rest.is_empty() || rest.strip_prefix('=').is_some_and(|only| value == only)
            }
            None => false,
        };
        if fields.iter().any(is_meant) {
            values.push(value.clone());
        } else {
            collect(value, fields, values);
        }
    }
}
