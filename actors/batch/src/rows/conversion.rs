//! Converts uploaded rows of a batch to messages, or to errors if they must be refused.

use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_actors_reading::wording::{self, Filler, LANGUAGE_FIELD};
use zajil_actors_reading::{NewRow, RowErrors, RowSource, UploadRow, Wording, fault};
use zajil_actors_records::directory::Directory;
use zajil_model::batch::cohort::Cohort;
use zajil_model::batch::{BatchRecord, Duplicates, LeftOut, Progress, Sender, pick_instance};
use zajil_model::channel_templates::TemplateSlots;
use zajil_model::contacts::column::is_among;
use zajil_model::id::InstanceId;
use zajil_model::instance::TransportKind;
use zajil_model::message::limits::{check_client_ref, check_media, check_text};
use zajil_model::message::template::BindError;
use zajil_model::message::{ListPosition, Message, Payload, Purpose};
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};
use zajil_storage::RowWrite;
use zajil_transport::{TransportFactory, Unfit};

use super::cells::CellWriter;
use super::left_out::LeftOutRow;
use super::people::{Person, PersonSet, TakenRows};
use super::refused::{RefusedRow, names};
use super::zone::zone_of;
use crate::types::BatchError;

/// Maximum number of columns that an error names.
const SHOWN_COLUMNS: usize = 30;

/// Cohorts by the numbers of their rows. Rows without a cohort are missing.
pub(crate) type RowCohorts = FxHashMap<u64, Cohort>;

#[derive(Debug)]
pub(crate) struct RowConverter<'a> {
    pub(crate) record: &'a BatchRecord,
    pub(crate) wording: &'a Wording,
    pub(crate) senders: &'a [(InstanceId, f64)],
    pub(crate) channels: &'a FxHashMap<InstanceId, Arc<dyn TransportFactory>>,
    pub(crate) suppressed: &'a SuppressionSet,
    pub(crate) excluded: &'a PersonSet,
}

/// Result of a block of rows.
#[derive(Debug, Default)]
pub(crate) struct ConvertedRows {
    /// Progress of the upload after this block.
    pub(crate) progress: Progress,
    /// Messages with their row numbers, by instance and in the order of the rows.
    pub(crate) messages: FxHashMap<InstanceId, Vec<(u64, Message)>>,
    pub(crate) refused: Vec<RefusedRow>,
    pub(crate) left_out: Vec<LeftOutRow>,
    /// The messages that skipped duplicates would have been.
    pub(crate) duplicates: Vec<Message>,
    pub(crate) cohorts: RowCohorts,
    /// The language cells of the messages that get the fallback.
    pub(crate) unmatched_languages: Vec<String>,
    pub(crate) cells: CellWriter,
    pub(crate) receipt: Option<RowWrite>,
}

impl RowConverter<'_> {
    /// Converts rows. `from` is the number of the first one. Skips rows with numbers below
    /// `progress.rows_received`, because they were processed before. `people` has one for each
    /// parsed row.
    pub(crate) fn convert(
        &self,
        progress: Progress,
        from: u64,
        rows: Vec<UploadRow>,
        people: Vec<Person>,
        taken: &mut TakenRows,
    ) -> ConvertedRows {
        let mut converted = ConvertedRows {
            progress,
            ..ConvertedRows::default()
        };
        let mut filler = Filler::new(self.wording, &self.record.text.variables);
        let mut people = people.into_iter();
        for (number, row) in (from..).zip(rows) {
            let person = row.row.as_ref().ok().and_then(|_| people.next());
            if number >= progress.rows_received {
                converted.progress.rows_received = number + 1;
                self.convert_row(number, row, &mut filler, person, taken, &mut converted);
            }
        }
        converted
    }

    fn convert_row(
        &self,
        number: u64,
        UploadRow { row, mut source }: UploadRow,
        filler: &mut Filler<'_>,
        person: Option<Person>,
        taken: &mut TakenRows,
        converted: &mut ConvertedRows,
    ) {
        let is_in = |set: &PersonSet| person.as_ref().is_some_and(|person| set.contains(person));
        let first_no = person
            .as_ref()
            .and_then(|person| taken.declined.first_row(person));
        let to = row.as_ref().ok().map(|row| &row.recipient);
        let store = |converted: &mut ConvertedRows, why, to: Option<&Address>| {
            let stored_at = source.origin_at.unwrap_or(self.record.life().created_at);
            if !source.is_blank() && to.is_none_or(|to| !self.suppressed.is_erased(to, stored_at)) {
                let row = LeftOutRow::new(to.cloned(), why, number, &source);
                converted.left_out.push(row);
            }
        };
        let leave_out = |converted: &mut ConvertedRows, why, to: Option<&Address>| {
            let is_from_list = !source.is_from_audience();
            converted.progress.leave_out(why, is_from_list);
            store(converted, why, to);
        };
        let overrule = |converted: &mut ConvertedRows| {
            converted.progress.overrule();
            store(converted, LeftOut::NoConsent, to);
        };
        if let Some((why, to)) = &source.left_out {
            return leave_out(converted, *why, to.as_ref());
        }
        let message = match &row {
            Ok(_) if is_in(self.excluded) => return leave_out(converted, LeftOut::Excluded, to),
            Ok(_) if first_no.is_some_and(|no| no <= number) => return overrule(converted),
            Ok(row) if is_in(&taken.people) => {
                let message = self.message(row, number, &source, filler);
                converted.duplicates.extend(message);
                return leave_out(converted, LeftOut::Duplicate, to);
            }
            Ok(row) if let Some(why) = self.why_suppressed(&row.recipient, &source) => {
                return leave_out(converted, why, to);
            }
            Ok(row) => self.message(row, number, &source, filler),
            Err(errors) => Err(errors.clone()),
        };
        let assigned = message.and_then(|message| {
            let instance = pick_instance(&message.recipient, self.senders)
                .ok_or_else(|| fault("recipient", problem::no_sender()))?;
            let channel = self.channels.get(&instance);
            let cohort = match &row {
                Ok(row) => cohort_of(self.record, channel, &message, row, &source)?,
                Err(_) => None,
            };
            converted
                .cohorts
                .extend(cohort.map(|cohort| (number, cohort)));
            Ok((instance, message))
        });
        match assigned {
            Ok((_, message))
                if self.record.text.skips_identical && !taken.add_message(&message) =>
            {
                leave_out(converted, LeftOut::Duplicate, to);
            }
            Ok((instance, message)) => {
                if self.record.duplicates == Duplicates::Skip {
                    taken.people.add(person);
                }
                // A later no is applied last, so that the rows count as if it came in a later block.
                if first_no.is_some() {
                    return overrule(converted);
                }
                converted.progress.accepted += 1;
                if let Some(language) = self.record.text.language_of(&message.payload) {
                    converted.progress.languages.add(language);
                    converted
                        .unmatched_languages
                        .extend(filler.unmatched_language.take());
                }
                if let Ok(row) = row {
                    converted.cells.add(number, &row.recipient, row.variables);
                }
                let of_instance = converted.messages.entry(instance).or_default();
                of_instance.push((number, message));
            }
            Err(errors) => {
                if let Ok(row) = &row {
                    source = source.with_cells_of(row);
                }
                let row = RefusedRow {
                    row: number,
                    errors,
                    source: source.bounded(),
                };
                if self.names_erased(&row) {
                    converted.progress.suppressed += 1;
                } else {
                    converted.progress.refused += 1;
                    converted.refused.push(row);
                }
            }
        }
    }

    fn names_erased(&self, row: &RefusedRow) -> bool {
        row.source.origin_at.is_some_and(|at| {
            self.suppressed.has_erasure_since(at)
                && names(self.record, row, |person| {
                    self.suppressed.is_erased(person, at)
                })
        })
    }

    /// Includes a person who was erased after the original of their row was stored.
    fn why_suppressed(&self, recipient: &Address, source: &RowSource) -> Option<LeftOut> {
        let (text, is_erased) = (&self.record.text, |at| {
            self.suppressed.is_erased(recipient, at)
        });
        if source.origin_at.is_some_and(is_erased) {
            return Some(LeftOut::OptedOut);
        }
        let obstacle = self.suppressed.obstacle(recipient, text.purpose())?;
        text.obeys(obstacle, source.copied_from)
            .then(|| obstacle.left_out())
    }

    fn message(
        &self,
        row: &NewRow,
        number: u64,
        source: &RowSource,
        filler: &mut Filler<'_>,
    ) -> Result<Message, RowErrors> {
        let filled = fill(self.record, row, filler);
        let has_left = |at| self.suppressed.has_left(&row.recipient, at);
        if source.origin_at.is_some_and(has_left) {
            let moved = fault("recipient", problem::recipient_moved());
            return Err([moved, filled.err().unwrap_or_default()].concat());
        }
        let new_since = || self.suppressed.new_since(&row.recipient);
        Ok(Message {
            copied_from: source.copied_from,
            list_position: ListPosition::new(number, source.line),
            origin_at: source.origin_at.or_else(new_since),
            copy_of: source.copy_of,
            ..filled?
        })
    }
}

/// Returns the message of a row, without the fields that tell where the row comes from.
pub(crate) fn fill(
    record: &BatchRecord,
    row: &NewRow,
    filler: &mut Filler<'_>,
) -> Result<Message, RowErrors> {
    let (text, mut errors) = (&record.text, RowErrors::new());
    errors.extend(
        row.client_ref
            .as_deref()
            .and_then(|text| check_client_ref(text).err()),
    );
    let payload = match &row.content {
        Some(content) => match check_text(content) {
            Ok(()) => Some(Payload::Text(content.as_str().into())),
            Err(problem) => {
                errors.push(problem);
                None
            }
        },
        None if text.is_file_alone() => Some(Payload::Text("".into())),
        None => match filler.payload(&row.variables) {
            Ok(payload) => Some(payload),
            Err(faults) => {
                errors.extend(faults);
                None
            }
        },
    };
    let payload = payload.map(|payload| text.with_file(payload));
    if let Some(Payload::Media(message)) = &payload {
        errors.extend(check_media(message));
    }
    match payload {
        Some(payload) if errors.is_empty() => Ok(Message {
            recipient: row.recipient.clone(),
            payload,
            send_at: None,
            ttl_seconds: record.ttl_seconds,
            client_ref: row.client_ref.as_deref().map(Box::from),
            copied_from: None,
            on_ambiguous: record.on_ambiguous,
            purpose: Some(text.purpose()).filter(|purpose| *purpose != Purpose::Marketing),
            reply_to: None,
            list_position: None,
            origin_at: None,
            copy_of: None,
            extra_fields: None,
            is_login_code: false,
            last_seen: None,
            has_token: row.content.is_none() && filler.has_token,
        }),
        _ => Err(errors),
    }
}

pub(crate) fn channels(
    directory: &Directory,
    record: &BatchRecord,
) -> FxHashMap<InstanceId, Arc<dyn TransportFactory>> {
    let channel = |sender: &Sender| {
        let channel = directory.channels().get(sender.transport)?;
        Some((sender.instance, Arc::clone(channel)))
    };
    record.senders.iter().filter_map(channel).collect()
}

/// Returns the cohort in which a message waits, unless its channel cannot send it.
pub(crate) fn cohort_of(
    record: &BatchRecord,
    channel: Option<&Arc<dyn TransportFactory>>,
    message: &Message,
    row: &NewRow,
    source: &RowSource,
) -> Result<Option<Cohort>, RowErrors> {
    if let Some(channel) = channel {
        let unfit = |unfit| unfit_row(channel.kind(), message, unfit);
        channel.accepts(message).map_err(unfit)?;
    }
    let zone = zone_of(record, row, source)?;
    Ok(Cohort::new(zone, record.text.language_of(&message.payload)))
}

/// Checks the first rows of a batch. Returns an error if a placeholder has no column: its name
/// is probably wrong, and every row would be refused.
pub(crate) fn check_columns(record: &BatchRecord, rows: &[UploadRow]) -> Result<(), BatchError> {
    let mut unique = FxHashSet::default();
    let rows = rows.iter().filter_map(|row| row.row.as_ref().ok());
    let mut rows = rows.filter(|row| row.content.is_none());
    let Some(first) = rows.next() else {
        return Ok(());
    };
    let cells = std::iter::once(first)
        .chain(rows)
        .flat_map(|row| &row.variables);
    let names = cells.map(|(name, _)| name.as_str());
    let mut columns: Vec<&str> = names.filter(|name| unique.insert(*name)).collect();
    if let Some(column) = record.text.language_column()
        && !is_among(column, &columns)
    {
        let error =
            problem::followed_by(problem::language_column_missing(column), listed(&columns));
        return Err(BatchError::Field(error.at(LANGUAGE_FIELD)));
    }
    let defaults = record.text.variables.iter();
    let defaults = defaults.map(|(name, _)| name.as_str());
    let defaults: Vec<&str> = defaults.filter(|name| unique.insert(*name)).collect();
    for wording in Wording::parse(&record.text).in_each_language() {
        if let Err(error) = wording::bind(wording, &columns, &defaults) {
            columns.extend(defaults);
            return Err(BatchError::Field(unfilled(wording, &error, &columns)));
        }
    }
    Ok(())
}

/// Returns the error for a text whose placeholders cannot be filled. The error names the columns.
fn unfilled(wording: &Wording, error: &BindError, columns: &[&str]) -> Problem {
    let error = match (wording, error) {
        (Wording::Channel { variables, .. }, BindError::Unfilled(names)) => {
            lacking(variables, names)
        }
        _ => error.problem(),
    };
    problem::cannot_be_filled(error, listed(columns)).in_field(wording.field())
}

fn listed(columns: &[&str]) -> Problem {
    let listed = columns[..columns.len().min(SHOWN_COLUMNS)].join(", ");
    match columns.len() {
        0 => problem::no_columns(),
        1..=SHOWN_COLUMNS => problem::listed_columns(listed),
        all => problem::first_columns(all, listed),
    }
}

/// Returns why placeholders of a channel template have no value. A placeholder that the client
/// wrote may have a wrong name. A variable of the template itself has the right name, but its value
/// is missing. For such a variable, the returned text asks for a parameter or a column.
fn lacking(slots: &TemplateSlots, names: &[String]) -> Problem {
    let is_variable = |name: &String| slots.names().any(|slot| slot == name);
    let (variables, others): (Vec<_>, Vec<_>) = names.iter().cloned().partition(is_variable);
    let has_others = !others.is_empty();
    let of_others = BindError::Unfilled(others).problem();
    let Some(first) = variables.first() else {
        return of_others;
    };
    let of_variables = problem::parameter_missing(variables.join(", "), first);
    if has_others {
        problem::and_also(of_variables, of_others)
    } else {
        of_variables
    }
}

/// Returns why the channel cannot send a row.
fn unfit_row(channel: TransportKind, message: &Message, unfit: Unfit) -> RowErrors {
    match unfit {
        Unfit::Kind(_) => {
            let kind = message.payload.kind();
            fault("content", problem::row_type_unsupported(channel, kind))
        }
        Unfit::Fields(problems) => problems,
    }
}
