//! Chooses the changes of a story at random, and turns them into requests.

use rand::RngExt as _;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use serde_json::{Value, json};

use super::people::{Cell, Change, Column, Number, People};
use super::{GROUP, Nodes, Request, Story};

/// Few, so that many changes meet in each of them.
const CUSTOMERS: u8 = 5;

/// Contacts that never change, so that each campaign has somebody to send to. Two are blocked.
const BYSTANDERS: [(Number, Cell); 4] = [
    (Number(91), Cell::No),
    (Number(92), Cell::No),
    (Number(93), Cell::Yes),
    (Number(94), Cell::Yes),
];

/// Number of imports whose requests take turns.
const OPEN_IMPORTS: usize = 6;

const COLUMNS: [Column; 4] = [Column::Status, Column::Tags, Column::Marketing, Column::Sms];

#[derive(Debug)]
pub(super) struct Customers {
    all: Vec<Customer>,
    /// The steps at which the imports with an id began.
    imports: Vec<u32>,
    /// The highest phone number in use.
    last: Number,
}

#[derive(Clone, Copy, Debug)]
struct Customer {
    number: Number,
    /// The step at which the shop has learnt this number. Earlier imports do not have it.
    since: u32,
    /// The number that the customer has left, as long as their contact still has it.
    left: Option<Number>,
}

pub(super) fn has_marking_word(columns: &Value) -> bool {
    let mut marks = COLUMNS.iter().filter(|column| column.is_mark());
    marks.any(|column| columns[column.name()] == column.text(Cell::No))
}

impl Customers {
    pub(super) fn new() -> Self {
        let customer = |number| Customer {
            number: Number(number),
            since: 0,
            left: None,
        };
        Self {
            all: (1..=CUSTOMERS).map(customer).collect(),
            imports: Vec::new(),
            last: Number(CUSTOMERS),
        }
    }

    /// Creates the contacts, with one request of each import that then stays open.
    pub(super) fn first_imports(&mut self) -> Vec<Change> {
        let customers = self.all.iter().map(|own| vec![(own.number, Cell::Yes)]);
        let lists = std::iter::once(BYSTANDERS.to_vec()).chain(customers);
        let import = |(step, list): (u32, Vec<(Number, Cell)>)| Change::Import {
            began: Some(step),
            columns: vec![Column::Status],
            rows: Vec::from_iter(list.into_iter().map(|(number, cell)| (number, vec![cell]))),
        };
        let imports = Vec::from_iter((0..).zip(lists).map(import));
        self.imports = (0..).take(imports.len()).collect();
        imports
    }

    pub(super) fn choose_change(&mut self, people: &People, dice: &mut SmallRng) -> Change {
        loop {
            let change = if dice.random_bool(0.55) {
                self.choose_import(people.step, dice)
            } else {
                self.choose_single(people, dice)
            };
            if let Some(change) = change {
                return change;
            }
        }
    }

    fn choose_import(&mut self, step: u32, dice: &mut SmallRng) -> Option<Change> {
        let began = match dice.random_range(0..10) {
            0 => None,
            1..5 => Some(step),
            _ => self
                .imports
                .iter()
                .rev()
                .take(OPEN_IMPORTS)
                .choose(dice)
                .copied(),
        };
        let count = *[0, 1, 1, 1, 2, 2, 2, 4].choose(dice)?;
        let columns = Vec::from_iter(COLUMNS.sample(dice, count).copied());
        let mut rows = Vec::new();
        for customer in &self.all {
            // The manual does not say whose answer a row with a number that was left would be.
            let is_listed = customer.since <= began.unwrap_or(step)
                && (customer.left.is_none() || columns.is_empty());
            if is_listed && dice.random_bool(0.6) {
                let cells = columns.iter().map(|column| column.choose_cell(dice));
                rows.push((customer.left.unwrap_or(customer.number), cells.collect()));
            }
        }
        if rows.is_empty() {
            return None;
        }
        self.imports.extend(began.filter(|began| *began == step));
        Some(Change::Import {
            began,
            columns,
            rows,
        })
    }

    /// Returns `None` if the chosen change does not fit the chosen customer.
    fn choose_single(&mut self, people: &People, dice: &mut SmallRng) -> Option<Change> {
        let customer = self.all.iter_mut().choose(dice)?;
        let (number, unused) = (customer.number, Number(self.last.0 + 1));
        if let Some(from) = customer.left.take() {
            customer.since = people.step;
            let renumber = Change::Renumber { from, to: number };
            return [renumber, Change::Delete(from)].into_iter().choose(dice);
        }
        let (known, from, to) = (&people.numbers[&number], number, unused);
        let change = match dice.random_range(0..14) {
            0..4 => {
                let column = *[Column::Status, Column::Tags].choose(dice)?;
                // A form also saves the cells that nobody has touched, so such a change says nothing.
                let cell =
                    Some(column.choose_cell(dice)).filter(|new| !known.shows(column, *new))?;
                Change::Set(number, column, cell)
            }
            4..6 if known.has_contact => Change::Delete(number),
            6..8 => Change::Erase(number),
            8..10 if known.is_marked() => Change::EndMarks(number),
            10 if known.has_opted_out() => Change::RemoveOptOut(number),
            11..13 => {
                customer.left = known.has_contact.then_some(number);
                Change::Move { from, to }
            }
            // An opt-out stays with its phone number, unless Meta reports a move.
            13 if known.has_contact && !known.has_opted_out() => Change::Renumber { from, to },
            _ => return None,
        };
        if matches!(change, Change::Move { .. } | Change::Renumber { .. }) {
            (customer.number, customer.since, self.last) = (unused, people.step, unused);
        }
        Some(change)
    }
}

impl Column {
    const fn name(self) -> &'static str {
        match self {
            Self::Status => "Status",
            Self::Tags => "Tags",
            Self::Marketing => "Accepts Marketing",
            Self::Sms => "Accepts SMS Marketing",
        }
    }

    const fn text(self, cell: Cell) -> &'static str {
        match (self, cell) {
            (_, Cell::Empty) => "",
            (Self::Status, Cell::No) => "Blocked",
            (Self::Status, Cell::Yes) => "Active",
            (Self::Tags, Cell::No) => "VIP; STOP",
            (Self::Tags, Cell::Yes) => "VIP",
            (_, Cell::No) => "no",
            (_, Cell::Yes) => "yes",
        }
    }

    /// Most cells say yes, because a person gets marketing only if all columns allow it.
    fn choose_cell(self, dice: &mut SmallRng) -> Cell {
        match dice.random_range(0..10) {
            0..2 => Cell::No,
            2 if self.is_mark() => Cell::No,
            3 if self.is_mark() => Cell::Empty,
            _ => Cell::Yes,
        }
    }
}

impl<N: Nodes> Story<N> {
    /// Returns `None` if an earlier attempt has left nothing to do.
    pub(super) fn request_for(&self, change: &Change) -> Option<Request> {
        let contact = |number| Some(format!("/contacts/{}", self.contacts.get(number)?["id"]));
        let delete = |path: String| Request::api("DELETE", &path, &Value::Null);
        Some(match change {
            Change::Import {
                began,
                columns,
                rows,
            } => import(*began, columns, rows),
            Change::Set(number, column, cell) => {
                let mut body = json!({ "columns": { column.name(): column.text(*cell) } });
                if let Some(path) = contact(number) {
                    return Some(Request::api("PATCH", &path, &body));
                }
                (body["phone_number"], body["group_id"]) =
                    (json!(number.to_string()), json!(GROUP));
                Request::api("POST", "/contacts", &body)
            }
            Change::Delete(number) => delete(contact(number)?),
            Change::Erase(number) => delete(format!("/people/{number}")),
            Change::EndMarks(number) => delete(format!("/people/{number}/marks")),
            Change::RemoveOptOut(number) => delete(format!("/suppressions/{number}")),
            &Change::Move { from, to } => Request::Move { from, to },
            Change::Renumber { from, to } => {
                let path = contact(from).or_else(|| contact(to))?;
                Request::api("PATCH", &path, &json!({ "phone_number": to.to_string() }))
            }
        })
    }
}

fn import(began: Option<u32>, columns: &[Column], rows: &[(Number, Vec<Cell>)]) -> Request {
    let names = columns.iter().map(|column| format!(",{}", column.name()));
    let mut list = format!("phone,name{}\n", String::from_iter(names));
    for (number, cells) in rows {
        let cells = columns.iter().zip(cells);
        let texts = cells.map(|(column, cell)| format!(",{}", column.text(*cell)));
        list += &format!("{number},Sara{}\n", String::from_iter(texts));
    }
    // The ids do not reveal the order of the imports.
    let id = began.map(|step| format!("&import_id=list-{}", step * 7_919 % 1_009));
    let id = id.unwrap_or_default();
    Request::csv(&format!("/contacts/import?group_id={GROUP}{id}"), list)
}
