//! Creates the features of an engine, each after those that it uses.

use std::sync::Arc;

use rand::TryRng;
use rand::rngs::SysRng;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use zajil_actors_records::changed_texts::WithChangedTexts;
use zajil_actors_records::latest_templates::LatestTemplates;
use zajil_model::id::Shard;
use zajil_model::message::wa_id::WaIdKey;
use zajil_storage::transfer::wa_key_row_key;
use zajil_storage::{Condition, RowStore, RowWrite, StoreError, WriteResult};

use super::features::Features;
use super::{EnginePorts, StartError, tables};
use crate::accept::Acceptor;
use crate::account_deletion::AccountDeletion;
use crate::audit::AuditLog;
use crate::batch::{BatchPorts, BatchReader, BatchReporter, Batches, NodeOrderPorts};
use crate::callbacks::{Callbacks, MAX_REPORTS};
use crate::channel::Channels;
use crate::channel_management::ChannelManagement;
use crate::channel_templates::ChannelTemplates;
use crate::contacts::Contacts;
use crate::conversions::Conversions;
use crate::devices::Devices;
use crate::directory::{Directory, InstanceFeeds};
use crate::drafts::Drafts;
use crate::feed::Feed;
use crate::idempotency::Idempotency;
use crate::identity::Identity;
use crate::instance::context::{InstanceContext, InstancePorts};
use crate::instance::{Instances, restore_hold};
use crate::key_quota::KeyQuotas;
use crate::marketing_cap::MarketingCaps;
use crate::media::{MediaLibrary, MediaPorts};
use crate::opt_outs::{OptOutList, OptOuts, WithoutErased};
use crate::people::People;
use crate::replies::Replies;
use crate::reports::Reports;
use crate::restore::Restore;
use crate::restore::rows::begin_hold;
use crate::runtime::context::{NodeContext, NodePorts};
use crate::runtime::duties::{self, Driver};
use crate::setup::Setups;
use crate::webhooks::Webhooks;

impl Features {
    /// Creates the features, and starts their work in the background.
    pub(super) async fn start(ports: EnginePorts, sending: Handle) -> Result<Self, StartError> {
        let node = Arc::new(create_context(&ports, sending).await?);
        let marketing_caps = MarketingCaps::new(node.clone());
        marketing_caps.read_settings().await?;
        let (feed, is_alone) = (Feed::new(node.clone()), node.ownership.is_alone());
        feed.read_forks().await?;
        let feeds: Arc<dyn InstanceFeeds> = Arc::new(feed.clone());
        let directory = Directory::new(
            node.store.clone(),
            node.clock.clone(),
            node.ids(),
            node.tasks.clone(),
            Channels::new(ports.transports, ports.secrets),
            (!is_alone).then_some(feeds),
        );
        let media = MediaLibrary::new(MediaPorts::of(&node, directory.clone()));
        let channel_management = ChannelManagement::new(node.clone(), directory.clone());
        let list = OptOutList::new(node.store.clone());
        let (reports, reported) = mpsc::channel(MAX_REPORTS);
        let (receiving, received) = mpsc::channel(MAX_REPORTS);
        let devices = Devices::new(
            node.clone(),
            directory.clone(),
            media.clone(),
            list.clone(),
            receiving,
        );
        let (templates, template_reads) =
            LatestTemplates::new(directory.clone(), &node.clock, &node.tasks);
        let batch_reader = Arc::new(BatchReader::new(node.clone()));
        let used_by_instances = InstancePorts {
            templates: templates.clone(),
            directory: directory.clone(),
            media: media.clone(),
            opt_outs: list.clone(),
            reports,
            devices,
            marketing_caps: marketing_caps.clone(),
            batches: batch_reader.clone(),
        };
        let context = InstanceContext::new(node.clone(), used_by_instances);
        let daily_limits = context.daily_limits.clone();
        let holders = context.holders.clone();
        let instances = Instances::new(context, channel_management.clone());
        instances.read_uptime().await?;
        let audit_log = AuditLog::new(node.clone());
        let senders = Arc::new(instances.clone());
        let opt_outs = OptOuts::new(node.clone(), list.clone(), senders, feed.clone());
        let contacts = Contacts::new(node.clone(), opt_outs.clone());
        let records = (&directory, &contacts, templates);
        let batches = start_batches(
            &node,
            records,
            (&feed, &audit_log),
            &list,
            (&instances, &media),
        )
        .await;
        batch_reader.connect(&batches);
        let queries = WithoutErased::new(&node.queries, &list);
        let channel_templates = ChannelTemplates::new(
            node.clone(),
            directory.clone(),
            channel_management.clone(),
            instances.clone(),
            batches.clone(),
            media.clone(),
        );
        channel_templates.serve_reads(template_reads);
        let webhooks = Webhooks::new(
            node.clone(),
            directory.clone(),
            media.clone(),
            feed.clone(),
            audit_log.clone(),
            queries.clone(),
        );
        let key_quotas = KeyQuotas::start(
            node.store.clone(),
            node.clock.clone(),
            node.tasks.clone(),
            node.shard_router.clone(),
        );
        let idempotency = Idempotency::new(
            node.store.clone(),
            node.clock.clone(),
            node.clocks.clone(),
            node.shard_router.clone(),
        );
        let acceptor = Acceptor::new(node.clone(), instances.clone(), idempotency.clone());
        let callbacks = Callbacks::new(
            node.clone(),
            directory.clone(),
            instances.clone(),
            opt_outs.clone(),
            media.clone(),
            channel_templates.clone(),
            acceptor.clone(),
            webhooks.clone(),
        );
        let drafts = Drafts {
            node: node.clone(),
            media: media.clone(),
        };
        let setups = Setups {
            node: node.clone(),
            directory: directory.clone(),
            instances: instances.clone(),
            management: channel_management.clone(),
            templates: channel_templates.clone(),
            callbacks: callbacks.clone(),
            daily_limits: daily_limits.clone(),
            turns: Arc::default(),
        };
        setups.check_doubted_secrets();
        callbacks.store_reports(reported);
        callbacks.store_received(received);
        instances.start();
        if is_alone {
            // A single node opens no shards, which is when a node of a cluster resumes their rows.
            let shards = || Shard::all().collect();
            node.duties
                .spawn(duties::resume_all(media.clone(), shards()));
            node.duties
                .spawn(duties::resume_all(feed.clone(), shards()));
        }
        let reports = Reports {
            node: node.clone(),
            batches: batches.clone(),
            directory: directory.clone(),
        };
        Ok(Self {
            reports: reports.clone(),
            account_deletion: AccountDeletion {
                node: node.clone(),
                batches: batches.clone(),
                contacts: contacts.clone(),
                directory: directory.clone(),
                instances: instances.clone(),
                opt_outs: opt_outs.list().clone(),
                webhooks: webhooks.clone(),
                reports,
                tables: tables::with_owner().into(),
            },
            identity: Identity::new(node.store.clone(), node.clock.clone()),
            conversions: Conversions {
                node: node.clone(),
                queries: queries.clone(),
                identity: Identity::new(node.store.clone(), node.clock.clone()),
                periods: Arc::default(),
            },
            restore: Restore {
                node: node.clone(),
                batches: batches.clone(),
                contacts: contacts.clone(),
                instances: instances.clone(),
                opt_outs: opt_outs.clone(),
            },
            setups,
            replies: Replies::new(node.clone(), directory.clone(), opt_outs.clone()),
            people: People {
                erasures: Arc::new(Driver::new::<People>(&node.duties)),
                batches: batches.clone(),
                contacts: contacts.clone(),
                node: node.clone(),
                directory: directory.clone(),
                instances: instances.clone(),
                media: media.clone(),
                opt_outs: opt_outs.clone(),
            },
            node,
            queries,
            acceptor,
            audit_log,
            batches,
            callbacks,
            channel_management,
            channel_templates,
            contacts,
            directory,
            feed,
            holders,
            idempotency,
            instances,
            key_quotas,
            marketing_caps,
            daily_limits,
            drafts,
            media,
            opt_outs,
            webhooks,
        })
    }
}

async fn create_context(ports: &EnginePorts, sending: Handle) -> Result<NodeContext, StartError> {
    let store = ports.store.as_ref();
    let hold = restore_hold::read(store).await?;
    if let Some(hold) = hold {
        Box::pin(begin_hold(store, hold, &tables::with_carry())).await?;
    }
    let mut node = NodeContext::new(NodePorts {
        store: ports.store.clone(),
        clock: ports.clock.clone(),
        cluster_access: ports.cluster_access.clone(),
        sending,
        wa_key: wa_key(store).await?,
        is_sending_held: hold.is_some(),
        seed: ports.seed,
    });
    node.queries = Arc::new(WithChangedTexts {
        accepted: node.queries,
        store: ports.store.clone(),
    });
    Ok(node)
}

/// Also opens the batches that are running or have a start time.
async fn start_batches(
    node: &Arc<NodeContext>,
    (directory, contacts, templates): (&Directory, &Contacts, LatestTemplates),
    (feed, audit_log): (&Feed, &AuditLog),
    opt_outs: &OptOutList,
    (instances, media): (&Instances, &MediaLibrary),
) -> Batches {
    let ports = BatchPorts {
        rows: node.store.clone(),
        log: node.store.clone(),
        queries: node.queries.clone(),
        as_accepted: node.store.clone(),
        clock: node.clock.clone(),
        clocks: node.clocks.clone(),
        ids: node.ids(),
        directory: directory.clone(),
        contacts: contacts.clone(),
        templates,
        events: Arc::new(BatchReporter {
            feed: feed.clone(),
            audit_log: audit_log.clone(),
            metrics: node.metrics.clone(),
        }),
        opt_outs: opt_outs.clone(),
        instances: Arc::new(instances.clone()),
        orders: Arc::new(NodeOrderPorts {
            media: media.clone(),
        }),
        shard_router: node.shard_router.clone(),
        barriers: node.barriers.clone(),
        tracker: node.tasks.clone(),
        identity: Identity::new(node.store.clone(), node.clock.clone()),
        accepted: node.metrics.accepted.clone(),
    };
    Batches::start(ports).await
}

/// Returns the secret key from which the WhatsApp ids of messages are computed. The first start
/// creates the key, and it never changes.
async fn wa_key(store: &dyn RowStore) -> Result<WaIdKey, StartError> {
    let key = wa_key_row_key();
    let parse = |bytes: &[u8]| {
        let detail = format!("{} bytes instead of 32", bytes.len());
        let corrupt = StoreError::corrupt("key of WhatsApp ids", detail);
        bytes.try_into().map(WaIdKey::new).map_err(|_| corrupt)
    };
    if let Some(row) = store.row(&key).await? {
        return Ok(parse(&row.value)?);
    }
    let mut fresh = [0; 32];
    SysRng
        .try_fill_bytes(&mut fresh)
        .map_err(|_| StartError::Random)?;
    let write = RowWrite::put(key, fresh.to_vec()).when(Condition::Absent);
    match store.write(vec![write]).await? {
        WriteResult::Applied => Ok(WaIdKey::new(fresh)),
        WriteResult::Conflict { current, .. } => Ok(parse(&current.unwrap_or_default())?),
    }
}
