//! Sends the messages of a year through a node whose clock skips from day to day.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use serde::Serialize;
use tokio::time::sleep;
use zajil_actors::directory::CampaignSettings;
use zajil_model::batch::{BatchCommand, MAX_INSTANCES};
use zajil_model::instance::Instance;
use zajil_model::people::phone::Phone;
use zajil_model::reports::results::{Amount, Charge, PriceCategory, PriceList};
use zajil_model::time::{Clock, Day, Mono, Timestamp};
use zajil_node_host::clock::SystemClock;
use zajil_storage::{MessageLog as _, Store as _};

use crate::counting_store::CountingStore;
use crate::measure::{self, Measurement, each};
use crate::test_node::{Speed, TestNode, TestTransport, open_embedded_store};

pub(super) const DAYS: i32 = 365;

/// The default of `storage.retention`.
const RETENTION: Duration = Duration::from_secs(90 * 86_400);

/// The price changes on this day of the year, so the report has to read the days around it singly.
const DAY_OF_NEW_PRICE: i32 = 180;

/// Short, because each day ends with a wait.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

#[derive(Debug)]
pub(super) struct Year {
    pub(super) node: TestNode,
    pub(super) store: Arc<CountingStore>,
    pub(super) first: Day,
    clock: Arc<SkippingClock>,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct YearCost {
    pub(super) messages: u64,
    /// To accept, send and delete a message.
    pub(super) message_cpu_us: f64,
    /// For each message whose totals were copied.
    pub(super) keeping_cpu_us: f64,
    /// The same for the whole year.
    pub(super) keeping_cpu_s: f64,
    pub(super) calls_to_keep: u32,
    deleted_weeks: u32,
}

#[derive(Debug, Default)]
struct SkippingClock {
    machine: SystemClock,
    seconds_ahead: AtomicU64,
}

impl Year {
    /// The year begins tomorrow, because ids cannot be older than the program.
    pub(super) async fn open(dir: &Path, numbers: u32) -> Result<Self> {
        let clock = Arc::new(SkippingClock::default());
        let shared: Arc<dyn Clock> = clock.clone();
        let store = Arc::new(CountingStore::new(open_embedded_store(dir, &shared)?));
        let charge = Charge::new(PriceCategory::Marketing, "BR".parse().ok());
        let transport = TestTransport::Billing(charge);
        let mut node = TestNode::open_on(store.clone(), shared, transport).await?;
        node.populate(numbers as usize, Speed::Unlimited).await?;
        Ok(Self {
            node,
            store,
            first: Day(clock.now().day().0 + 1),
            clock,
        })
    }

    /// Spreads about so many messages evenly over the days and numbers. Runs retention each day.
    pub(super) async fn send(&self, messages: u32) -> Result<YearCost> {
        let shares = u64::from(DAYS.unsigned_abs()) * self.node.instances.len() as u64;
        let due_before = |day: i32| u64::from(messages) * day as u64 / shares;
        let (measurement, reports) = (Measurement::begin()?, self.node.engine.reports());
        let (mut keeping, mut calls_to_keep, mut deleted_weeks) = (Duration::ZERO, 0, 0);
        self.set_price("0.05").await?;
        for day in 0..DAYS {
            self.clock.skip_to(Day(self.first.0 + day));
            if day == DAY_OF_NEW_PRICE {
                self.set_price("0.06").await?;
            }
            let count = due_before(day + 1) - due_before(day);
            Box::pin(self.send_today(count as usize, day % 7 == 0)).await?;

            // As the duty `message_retention` of a node does.
            let (now, cpu) = (self.clock.now(), measure::cpu()?);
            self.store.take_calls();
            let oldest_kept = reports.keep_totals(now - RETENTION).await?;
            calls_to_keep += self.store.take_calls().sum();
            keeping += measure::cpu()? - cpu;
            let retention = now.since(oldest_kept);
            deleted_weeks += self.store.apply_retention(now, retention).await?;
        }
        let sent = self.node.submit_log.count();
        let stored = self.node.totals().await?.sum();
        Ok(YearCost {
            messages: sent,
            message_cpu_us: each(measurement.cpu()?.saturating_sub(keeping), sent),
            keeping_cpu_us: each(keeping, sent.saturating_sub(stored)),
            keeping_cpu_s: keeping.as_secs_f64(),
            calls_to_keep,
            deleted_weeks,
        })
    }

    /// Sends `count` messages for each number, and waits until they are settled.
    async fn send_today(&self, count: usize, has_campaign: bool) -> Result<()> {
        let (node, all) = (&self.node, &self.node.instances[..]);
        let end = node.submit_log.count() + (count * all.len()) as u64;
        let mut singles = all;
        if has_campaign && count > 0 {
            let (first, rest) = all.split_at(all.len().min(MAX_INSTANCES));
            Box::pin(self.start_campaign(first, (count * first.len()) as u64)).await?;
            singles = rest;
        }
        node.fill(singles, count).await?;
        while node.submit_log.count() < end || !self.store.backlogs().await?.is_empty() {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn start_campaign(&self, instances: &[Arc<Instance>], rows: u64) -> Result<()> {
        let (node, batches) = (&self.node, self.node.engine.batches());
        let people = (0..rows).filter_map(|row| Phone::from_number(5_511_900_000_000 + row));
        let id = node.upload(instances, people).await?;
        batches
            .command(node.account, id, BatchCommand::Start)
            .await?;
        Ok(())
    }

    async fn set_price(&self, price: &str) -> Result<()> {
        let price = Amount::parse(price).context("the price is no amount")?;
        let list = PriceList {
            currency: "USD".to_owned(),
            rates: BTreeMap::from([(Charge::new(PriceCategory::Marketing, None), price)]),
        };
        let today = self.clock.now().day();
        let change = move |settings: &mut CampaignSettings| {
            let prices = settings
                .all_prices()
                .changed_today(Some(list.clone()), today);
            (settings.prices, settings.earlier_prices) = (prices.latest, prices.earlier);
        };
        let directory = self.node.engine.directory();
        directory
            .change_campaign_settings(self.node.account, change)
            .await?;
        Ok(())
    }
}

impl SkippingClock {
    /// Skips to the first seconds of a later day.
    fn skip_to(&self, day: Day) {
        let ahead = day.start().since(self.machine.now()).as_secs() + 1;
        self.seconds_ahead.store(ahead, Ordering::Relaxed);
    }
}

impl Clock for SkippingClock {
    fn now(&self) -> Timestamp {
        self.machine.now() + Duration::from_secs(self.seconds_ahead.load(Ordering::Relaxed))
    }

    fn mono(&self) -> Mono {
        self.machine.mono()
    }
}
