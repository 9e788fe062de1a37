//! A week of daily reminders, while contacts change all day and an import runs every night.
//!
//! Each day has one [`Incident`] in the middle of its campaign. The [`Ledger`] then compares every
//! message with its contact. The wall clock jumps over the hours in which nothing is sent.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;
use tokio::time::sleep;
use zajil_actors::engine::dispatch::ReportEvents;
use zajil_model::batch::BatchState;
use zajil_model::id::BatchId;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::time::{Clock as _, Timestamp};
use zajil_transport::{SessionEvent, TransportEvent};

use super::shop::Shop;
use crate::campaigns::rules::per_minute;
use crate::support::run_case;
use crate::support::whatsapp::DECLINED;
use ledger::{Campaign, Ledger};

mod changes;
mod ledger;

/// A campaign lasts longer than the minute for which a verdict may be used.
const CAMPAIGN_SECONDS: u32 = 100;

const HOUR: Duration = Duration::from_hours(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Incident {
    /// The channel declines a third of the messages, and the next day retries them.
    Declines,
    /// The channel holds the number for three hours, and an import runs meanwhile.
    Hold,
    /// The group is cleared, and filled again in three steps after more than a minute.
    Refill,
    OwnerOfNumberDies,
    OwnerOfCampaignDies,
    /// Both happen: the node dies while the group is empty.
    DeathDuringRefill,
}

const DAYS: [Incident; 7] = [
    Incident::Declines,
    Incident::OwnerOfNumberDies,
    Incident::Hold,
    Incident::Refill,
    Incident::OwnerOfCampaignDies,
    Incident::DeathDuringRefill,
    Incident::OwnerOfNumberDies,
];

struct Week {
    shop: Shop,
    ledger: Ledger,
    random: SmallRng,
    customers: usize,
    /// Seconds that the wall clock has jumped.
    ahead: i64,
}

#[test]
fn one_node_obeys_its_contacts_for_a_week() {
    run_case(Week::pass(false, 40, 1));
}

#[test]
fn three_nodes_obey_their_contacts_for_a_week() {
    run_case(Week::pass(true, 40, 2));
}

#[test]
#[ignore = "long form: twenty random weeks, with more rows than the brake samples"]
#[expect(clippy::disallowed_methods, reason = "it configures a test run")]
fn random_weeks_obey_their_contacts() {
    let given = std::env::var("ZAJIL_TEST_SEED").map(|seed| seed.parse().unwrap());
    let first: u64 = given.unwrap_or_else(|_| rand::make_rng::<SmallRng>().random::<u32>().into());
    for seed in first..first + 20 {
        println!("ZAJIL_TEST_SEED={seed}");
        run_case(Week::pass(seed % 2 == 0, 300, seed));
    }
}

impl Week {
    async fn pass(is_cluster: bool, customers: usize, seed: u64) {
        let shop = Shop::open(is_cluster, customers as u64).await;
        let script = json!({ "idempotent": false });
        shop.nodes.whatsapp().set_script(script);
        let mut week = Self {
            ledger: Ledger::new(customers, shop.clock.now()),
            random: SmallRng::seed_from_u64(seed),
            shop,
            customers,
            ahead: 0,
        };
        let (first_morning, mut campaigns) = (week.now(), Vec::new());
        for (day, incident) in (1..).zip(DAYS) {
            let morning = first_morning + 24 * day * HOUR;
            campaigns.push(week.pass_day(day, morning, incident).await);
            if day == 2 {
                campaigns.push(week.pass_retry(&campaigns[0]).await);
            }
        }
        for campaign in &campaigns {
            week.ledger.check_shown(&week.shop, campaign.id).await;
        }
        week.ledger.check_totals();
    }

    /// The campaign is made in the evening, before the import, and starts in the morning.
    async fn pass_day(&mut self, day: u32, morning: Timestamp, incident: Incident) -> Campaign {
        println!("day {day}: {incident:?}");
        let rate = 60.0 * self.customers as f64 / f64::from(CAMPAIGN_SECONDS);
        let scheduled = self.shop.reminder(|new| {
            (new.start_at, new.rules) = (Some(morning), per_minute(rate));
            new.rules.retry_declined = incident == Incident::Declines;
        });
        let (id, people) = (scheduled.await, self.ledger.debtors());
        self.jump(morning.since(self.now()) - 6 * HOUR);
        self.pass_night(day).await;
        self.jump(morning.since(self.now()));

        let sent = self.ledger.messages();
        while self.ledger.messages() < sent + self.customers / 10 {
            assert!(self.now() < morning + HOUR / 10, "it does not start");
            self.work_for(1).await;
        }
        let deaths = self.go_through(incident, id).await;
        let campaign = self.finish(Campaign { id, people, deaths }).await;
        if incident == Incident::Declines {
            self.decline().await;
        }
        campaign
    }

    /// Returns the number of nodes that have died.
    async fn go_through(&mut self, incident: Incident, id: BatchId) -> usize {
        match incident {
            Incident::Declines => return 0,
            Incident::Hold => {
                self.hold_for(3 * HOUR).await;
                self.jump(HOUR);
                self.import().await;
                self.jump(2 * HOUR);
                return 0;
            }
            Incident::Refill => {
                self.clear_group().await;
                self.work_for(70).await;
                self.refill_group().await;
                return 0;
            }
            Incident::OwnerOfNumberDies => self.kill_during_attempt(id, true).await,
            Incident::OwnerOfCampaignDies => self.kill_during_attempt(id, false).await,
            Incident::DeathDuringRefill => {
                self.clear_group().await;
                self.work_for(5).await;
                self.shop.crash(id, true).await;
                self.work_for(20).await;
                self.refill_group().await;
            }
        }
        1
    }

    /// The retry of the first day's campaign begins a day after the declines.
    async fn pass_retry(&mut self, first: &Campaign) -> Campaign {
        self.jump(HOUR);
        let (account, mut retries) = (self.shop.account, Vec::new());
        for _ in 0..120 {
            let view = self.shop.nodes.engine().batches().get(account, first.id);
            retries = view.await.unwrap().retries;
            if !retries.is_empty() {
                break;
            }
            self.work_for(1).await;
        }
        assert_eq!(retries.len(), 1);
        let retry = Campaign {
            id: retries[0],
            people: self.ledger.declined.clone(),
            deaths: 1,
        };
        let retry = self.finish(retry).await;
        let rows = self.ledger.check_shown(&self.shop, retry.id).await;
        assert!(rows > 0, "the retry has sent nothing");
        retry
    }

    /// Waits for the end of a campaign, and checks it.
    async fn finish(&mut self, campaign: Campaign) -> Campaign {
        let patience = self.now() + HOUR;
        while self.shop.record(campaign.id).await.life().state != BatchState::Finished {
            assert!(
                self.now() < patience,
                "{:?}",
                self.shop.record(campaign.id).await
            );
            let sent = self.ledger.messages();
            self.work_for(10).await;
            // The last rows wait a quarter of an hour if most of them have left the group.
            if self.ledger.messages() == sent {
                self.jump(HOUR / 12);
            }
        }
        self.ledger.note_messages(&self.shop);
        self.ledger.check(&self.shop, &campaign).await;
        campaign
    }

    /// Lets time pass, in which contacts change one by one.
    async fn work_for(&mut self, seconds: u32) {
        for _ in 0..seconds {
            sleep(Duration::from_secs(1)).await;
            for _ in 0..self.customers.div_ceil(100) {
                if self.random.random_bool(0.3) {
                    self.change_one().await;
                }
            }
        }
        self.ledger.note_messages(&self.shop);
    }

    /// The node dies just before or after an attempt is stored, or its message has left.
    async fn kill_during_attempt(&mut self, id: BatchId, owner_of_number: bool) {
        self.shop.slow_down(Duration::from_millis(100));
        let attempts = self.shop.faults.attempts().len();
        for _ in 0..500 {
            if self.shop.faults.attempts().len() == attempts {
                sleep(Duration::from_millis(20)).await;
            }
        }
        sleep(Duration::from_millis(self.random.random_range(0..200))).await;
        self.shop.crash(id, owner_of_number).await;
        self.shop.slow_down(Duration::ZERO);
    }

    async fn hold_for(&mut self, time: Duration) {
        let hold = SessionEvent::Restricted(Hold {
            scope: HoldScope::Instance,
            template: None,
            failure: Failure::of(Reason::Restricted),
            until: self.now() + time,
        });
        self.report(vec![TransportEvent::Session(hold)]).await;
        self.work_for(1).await;
        let sent = self.ledger.messages();
        self.work_for(5).await;
        assert_eq!(self.ledger.messages(), sent);
    }

    async fn decline(&mut self) {
        let (frames, mut people) = (self.shop.nodes.whatsapp().frames(), BTreeSet::new());
        let events = frames.iter().step_by(3).map(|frame| {
            people.insert(ledger::customer_of(frame.recipient));
            TransportEvent::Refused {
                wa_id: frame.wa_id,
                refusal: Refusal::Permanent(Reason::NotAllowed),
                code: DECLINED[0],
                at: self.now(),
            }
        });
        self.report(events.collect()).await;
        self.ledger.declined = people;
        self.work_for(15).await;
    }

    async fn report(&self, events: Vec<TransportEvent>) {
        let instance = Arc::clone(&self.shop.instance);
        let callbacks = self.shop.nodes.engine().callbacks();
        let stored = callbacks.send_to_owner(ReportEvents { instance, events });
        stored.await.unwrap();
    }

    fn jump(&mut self, time: Duration) {
        self.ledger.note_messages(&self.shop);
        self.ahead += time.as_secs().cast_signed();
        self.shop.clock.set_ahead_by(self.ahead);
    }

    fn now(&self) -> Timestamp {
        self.shop.clock.now()
    }
}
