//! Changes the contacts of the week, and notes each change in the ledger.

use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use zajil_actors::contacts::Mode;
use zajil_model::contacts::import::ImportOptions;
use zajil_model::contacts::{ContactChange, NewContact};
use zajil_model::time::Timestamp;

use super::Week;
use super::ledger::{Customer, Standing, phone_of};
use crate::support::people::{person, report, written};

const GROUP: i64 = 5;

/// The customers who write STOP in the second night, and are erased in the third.
const STOPS: usize = 2;
const ERASED: usize = 3;

impl Week {
    pub(super) async fn pass_night(&mut self, day: u32) {
        let (engine, began) = (self.shop.nodes.engine(), self.now());
        if day == 2 {
            let sender = person(Some(&phone_of(STOPS).to_string()), None);
            let stop = written(&sender, "STOP", began);
            report(engine, &self.shop.instance, [stop]).await.unwrap();
            self.note_standing(STOPS, Standing::Gone, began);
        } else if day == 3 {
            let erased = phone_of(ERASED).into();
            let people = engine.people();
            let erasure = people.erase(self.shop.account, &erased, "test", None);
            erasure.await.unwrap();
            self.note_standing(ERASED, Standing::Gone, began);
        }
        self.import().await;
    }

    /// Brings everybody back into the group, and gives three in four a new amount.
    pub(super) async fn import(&mut self) {
        let mut rows = Vec::new();
        for at in self.ledger.all_but(Standing::Gone) {
            let mut customer = self.ledger.current(at);
            if self.random.random_bool(0.75) {
                customer.due = self.random.random_range(0..12) * 50;
            }
            rows.push((at, customer));
        }
        self.import_members(rows).await;
    }

    /// Somebody pays a part or everything, changes their language, leaves the group or is deleted.
    pub(super) async fn change_one(&mut self) {
        let (at, began) = (self.random.random_range(0..self.customers), self.now());
        let (mut customer, kind) = (self.ledger.current(at), self.random.random_range(0..10));
        if customer.standing != Standing::Member {
            return;
        }
        let (contacts, account) = (self.shop.nodes.engine().contacts(), self.shop.account);
        let found = contacts.by_phone(account, vec![phone_of(at)]).await;
        let id = found.unwrap().remove(0).unwrap().id;
        let mut change = ContactChange::default();
        match kind {
            0 => customer.standing = Standing::Deleted,
            1 => (customer.standing, change.group_id) = (Standing::Left, Some(None)),
            2 => customer.due = 0,
            3 | 4 => {
                customer.language = if customer.language == "ar" {
                    "en"
                } else {
                    "ar"
                }
            }
            _ => customer.due = self.random.random_range(1..1_000),
        }
        if customer.standing == Standing::Deleted {
            contacts.delete(account, id).await.unwrap();
        } else {
            change.columns = customer.columns();
            contacts.update(account, id, change).await.unwrap();
        }
        self.ledger.note_change(at, customer, began..self.now());
    }

    pub(super) async fn clear_group(&mut self) {
        let (contacts, began) = (self.shop.nodes.engine().contacts(), self.now());
        let cleared = contacts.clear_group(self.shop.account, GROUP);
        cleared.await.unwrap();
        for at in 0..self.customers {
            if self.ledger.current(at).standing == Standing::Member {
                self.note_standing(at, Standing::AwaitsRefill, began);
            }
        }
    }

    /// The members come back with new amounts, in a random order and in three steps.
    pub(super) async fn refill_group(&mut self) {
        let all = (0..self.customers).map(|at| (at, self.ledger.current(at)));
        let mut rows = Vec::from_iter(all.filter(|row| row.1.standing == Standing::AwaitsRefill));
        rows.shuffle(&mut self.random);
        rows.iter_mut().for_each(|(_, customer)| customer.due *= 2);
        for step in rows.chunks(rows.len().div_ceil(3)) {
            self.import_members(step.to_vec()).await;
            self.work_for(8).await;
        }
    }

    async fn import_members(&mut self, rows: Vec<(usize, Customer)>) {
        let (contacts, began) = (self.shop.nodes.engine().contacts(), self.now());
        let new = rows.iter().map(|(at, customer)| NewContact {
            phone: phone_of(*at),
            name: None,
            label: None,
            columns: customer.columns(),
            group_id: Some(GROUP),
        });
        let mut import =
            contacts.import_rows(self.shop.account, ImportOptions::default(), Mode::Store);
        import.import(new.map(Into::into).collect()).await.unwrap();
        for (at, mut customer) in rows {
            customer.standing = Standing::Member;
            self.ledger.note_change(at, customer, began..self.now());
        }
    }

    fn note_standing(&mut self, at: usize, standing: Standing, began: Timestamp) {
        let customer = Customer {
            standing,
            ..self.ledger.current(at)
        };
        self.ledger.note_change(at, customer, began..self.now());
    }
}
