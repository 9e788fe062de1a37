//! Creates the account of the business with its numbers, contacts, drafts and webhook, before the
//! first fault.

use std::sync::Arc;

use zajil_actors::batch::{BatchError, ChosenTemplate, NewBatch, NewRow};
use zajil_actors::engine::Engine;
use zajil_actors::webhooks::NewEndpoint;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::channel_templates::{ChannelTemplate, TemplateCategory, TemplateStatus};
use zajil_model::cluster::lease::NodeId;
use zajil_model::contacts::NewContact;
use zajil_model::contacts::column::Columns;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::Instance;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::webhooks::{Selection, WebhookFormat};
use zajil_tasks::try_join_all;
use zajil_transport::{Quality, Secrets, TransportEvent};

use super::requests::copy_audience;
use super::stops::Stops;
use super::{Business, CAP, CONTACTS, DAILY_LIMIT, NUMBERS, RATE, STRANGERS, phone};
use crate::campaign::{Campaign, SET_UP_TIMEOUT, world_with_meta};
use crate::customers::batch::{Plan, SimulatedBatch};
use crate::posts::post;
use crate::receiver::Receiver;
use crate::world::setup::{aim_next_id, create_draft, create_instances};

/// The group of all contacts.
const GROUP: i64 = 1;

/// The batches of a run, except the retry.
#[derive(Clone, Copy, Debug)]
pub(super) struct Drafts {
    pub(super) first: BatchId,
    pub(super) to_all: BatchId,
    pub(super) to_delivered: BatchId,
    pub(super) to_strangers: BatchId,
}

impl Drafts {
    pub(super) fn rows_of_first(&self, outcome: RowOutcome) -> Audience {
        Audience {
            batches: vec![EarlierRows::of(self.first, outcome)],
            ..Audience::default()
        }
    }
}

impl Business {
    pub(super) fn set_up(seed: u64) -> Self {
        let (mut world, meta) = world_with_meta(seed);
        let receiver = Receiver::new(world.wire.clone());
        world.receiver = Some(Arc::clone(&receiver));
        (1..=3).for_each(|node| world.start(NodeId(node)));
        world.settle_in();
        let plan = Plan {
            keeps_duplicates: false,
            ..SimulatedBatch::plan(&mut world.random)
        };
        let made = world.ask(NodeId(1), SET_UP_TIMEOUT, move |engine| async move {
            let paces = vec![PaceSpec::per_second(RATE); NUMBERS];
            let (account, instances) = create_instances(&engine, paces).await;
            set_limits(&engine, &instances).await;
            add_webhook(&engine, account).await;
            let drafts = create_drafts(&engine, account, &offer(&plan, &instances)).await;
            (instances, drafts.expect("drafts get their rows"))
        });
        let (instances, drafts) = made.expect("an account is set up without faults");
        Self {
            account: instances[0].account,
            stops: Stops::new(&mut world.random),
            campaign: Campaign::new(world, meta, instances, drafts.first),
            receiver,
            drafts,
            erased: Default::default(),
        }
    }
}

async fn set_limits(engine: &Engine, instances: &[Arc<Instance>]) {
    let cap = engine.marketing_caps().set(instances[0].account, Some(CAP));
    cap.await.expect("a cap is set");
    for instance in instances {
        let limit = TransportEvent::Quality(Quality {
            people_a_day: Some(DAILY_LIMIT),
            ..Quality::default()
        });
        let stated = post(engine.clone(), Arc::clone(instance), vec![limit]);
        stated.await.expect("the daily limit is stored");
    }
}

pub(in crate::campaign) async fn add_webhook(engine: &Engine, account: AccountId) {
    let new = NewEndpoint {
        url: "http://receiver.test/".parse().expect("a URL"),
        format: WebhookFormat::Zajil,
        verify_token: None,
        selection: Selection::default(),
        events_per_post: 1,
        accept_redirects: false,
        headers: Secrets::default(),
        enabled: true,
    };
    aim_next_id(engine, &[]).await.expect("ids are issued");
    let created = engine.webhooks().create(account, new).await;
    created.expect("a webhook is created");
}

/// Returns a batch that sends a template, because only templates count toward the daily limit.
fn offer(plan: &Plan, instances: &[Arc<Instance>]) -> NewBatch {
    let mut new = SimulatedBatch::new_batch(plan, instances);
    new.text.content.clear();
    new.text.channel_template = Some(Box::new(ChosenTemplate {
        template: ChannelTemplate {
            name: "offer".into(),
            language: "ar".into(),
            category: TemplateCategory::Marketing,
            status: TemplateStatus::Approved,
            details: Default::default(),
            components: r#"[{"type": "BODY", "text": "Hello"}]"#.into(),
        },
        parameters: Vec::new(),
        components: None,
        replaces_line_breaks: false,
        languages: None,
        review: Default::default(),
    }));
    new
}

async fn create_drafts(
    engine: &Engine,
    account: AccountId,
    new: &NewBatch,
) -> Result<Drafts, BatchError> {
    let drafts = Drafts {
        first: create_draft(engine, account, new).await,
        to_all: create_draft(engine, account, new).await,
        to_delivered: create_draft(engine, account, new).await,
        to_strangers: create_draft(engine, account, new).await,
    };
    let create_contact = |person| {
        let new = NewContact {
            phone: phone(person),
            name: None,
            label: None,
            columns: Columns::default(),
            group_id: Some(GROUP),
        };
        engine.contacts().create(account, new)
    };
    let created = try_join_all((0..CONTACTS).map(create_contact)).await;
    created.map_err(zajil_model::problem::Problem::from)?;
    let group = Audience {
        groups: vec![GROUP],
        ..Audience::default()
    };
    copy_audience(engine.clone(), account, drafts.first, group).await?;
    let row = |person| {
        Ok(NewRow {
            recipient: phone(person).into(),
            variables: Vec::new(),
            content: None,
            client_ref: None,
        })
    };
    let strangers = (CONTACTS..CONTACTS + STRANGERS).map(row).collect();
    let upload = engine.batches().upload(account, drafts.to_strangers, 0);
    upload.await?.append_rows(strangers).await?;
    Ok(drafts)
}
