//! The rows in which versions up to 0.8 keep their members and leases, and what replaces them.
//!
//! The current rows have other keys. So whatever an earlier node writes here after the fence, no
//! running node takes it for a member.

use std::collections::BTreeMap;

use zajil_cluster::Member;
use zajil_model::cluster::fence::{EarlierLease, Stage};
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState};
use zajil_storage::{Condition, RowStore, RowWrite, StoreError, Table};
use zajil_tasks::{boxed, try_join_all};

use crate::rows::{Kept, Personal, TypedTable, Version, encode};
use crate::runtime::shard_router::ownership_store as current;

const KEPT: Kept = Kept::Forever("these few rows keep nodes of earlier versions from sending");

pub const MEMBERS: TypedTable<(), NodeId, Member> =
    TypedTable::new(Table::Members, "earlier member", KEPT, Personal::No);

pub const LEASES: TypedTable<NodeId, (), LeaseRow> =
    TypedTable::new(Table::Leases, "earlier lease", KEPT, Personal::No);

/// The first row in the partition of [`MEMBERS`]. Earlier versions take it for a member that they
/// cannot decode, and their read of the whole list fails.
pub const STAGE: TypedTable<(), (), Stage> =
    TypedTable::new(Table::Members, "stage of the fence", KEPT, Personal::No);

/// Replaces a lease. An earlier node can neither renew it nor join again, because it changes only a
/// row that it has decoded.
const FENCED: &str = "the cluster has format 9: upgrade this node";

const _: () = assert!(
    zajil_model::format::FORMAT == 9,
    "a new format must also fence the members and leases of format 9, and give its own new keys"
);

/// The nodes that have joined a cluster with an earlier format, as one read has found them.
#[derive(Debug, PartialEq, Eq)]
pub struct EarlierNodes {
    pub(super) stage: Option<Stage>,
    nodes: Vec<EarlierNode>,
}

#[derive(Debug, PartialEq, Eq)]
struct EarlierNode {
    member: Member,
    lease: EarlierLease,
    /// Bytes of its row in [`LEASES`].
    version: Version,
}

impl EarlierNodes {
    /// Returns `None` if the fence is finished.
    ///
    /// # Errors
    /// The store did not respond, or a row is damaged.
    #[boxed]
    pub async fn read(rows: &dyn RowStore) -> Result<Option<Self>, StoreError> {
        let stage_row = STAGE.row((), ());
        let stage = stage_row.get(rows).await?;
        if stage == Some(Stage::Finished) {
            return Ok(None);
        }
        let listed = MEMBERS.scan(()).next(rows, current::MAX_MEMBERS).await?;
        let mut reads = Vec::new();
        for row in listed.iter().flatten() {
            if row.raw.key != stage_row.key {
                reads.push(read_node(rows, row.value()?));
            }
        }
        let nodes = try_join_all(reads).await?;
        Ok(Some(Self { stage, nodes }))
    }

    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.nodes.iter().map(|node| &node.member)
    }

    /// Returns the nodes that have not released their leases: they run, or have crashed.
    pub fn holders(&self) -> impl Iterator<Item = &Member> {
        let is_held = |row: LeaseRow| row.state != NodeState::Dead;
        let nodes = self.nodes.iter();
        let holders = nodes.filter(move |node| node.lease.lease.is_some_and(is_held));
        holders.map(|node| &node.member)
    }

    pub(super) fn leases(&self) -> Vec<EarlierLease> {
        self.nodes.iter().map(|node| node.lease).collect()
    }

    /// Returns one write, which applies only if the stage and these leases are still as they were
    /// read. The nodes get current rows, because shards still name them as their owners.
    pub(super) fn fence(&self, leases: &BTreeMap<NodeId, Option<LeaseRow>>) -> Vec<RowWrite> {
        let stage = self.stage.as_ref().map(encode);
        let mut writes = vec![STAGE.row((), ()).replace(stage, &Stage::Begun)];
        for node in &self.nodes {
            let id = node.member.node;
            let Some(lease) = leases.get(&id) else {
                continue;
            };
            let unchanged = node
                .version
                .clone()
                .map_or(Condition::Absent, Condition::Is);
            writes.push(
                LEASES
                    .row(id, ())
                    .put_bytes(encode(&FENCED))
                    .when(unchanged),
            );
            writes.push(current::MEMBERS.row((), id).put(&node.member));
            writes.extend(lease.map(|lease| current::LEASES.row(id, ()).put(&lease)));
        }
        writes
    }
}

pub(super) fn finished() -> RowWrite {
    let begun = Some(encode(&Stage::Begun));
    STAGE.row((), ()).replace(begun, &Stage::Finished)
}

async fn read_node(rows: &dyn RowStore, member: Member) -> Result<EarlierNode, StoreError> {
    let (node, row) = (member.node, LEASES.row(member.node, ()));
    let version = row.get_bytes(rows).await?;
    let is_fenced = version == Some(encode(&FENCED));
    let lease = if is_fenced {
        current::LEASES.row(node, ()).get(rows).await?
    } else {
        row.decode(&version)?
    };
    Ok(EarlierNode {
        member,
        lease: EarlierLease {
            node,
            lease,
            is_fenced,
        },
        version,
    })
}
