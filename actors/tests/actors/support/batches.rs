//! Helpers for tests of batches: settings, rows, and requests as another node would send them.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::batch::{
    BatchRecord, BatchText, BatchView, Batches, Duplicates, NewBatch, NewRow, RowErrors,
};
use zajil_actors::contacts::{Contacts, Mode};
use zajil_actors::engine::dispatch::PlaceOrder;
use zajil_actors::engine::{Engine, OwnerRequestServer};
use zajil_actors::runtime::shard_router::OwnerRequest;
use zajil_cluster::link::{CallHandler as _, IncomingCall, Reply};
use zajil_model::batch::BatchRules;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::order::Order;
use zajil_model::cluster::lease::NodeId;
use zajil_model::contacts::NewContact;
use zajil_model::contacts::column::Columns;
use zajil_model::contacts::import::ImportOptions;
use zajil_model::id::{AccountId, BatchId, ContactId, Shard};
use zajil_model::instance::Instance;
use zajil_model::message::OnAmbiguous;

use super::test_cluster::TestCluster;

pub(crate) fn new_batch(instances: &[Arc<Instance>]) -> NewBatch {
    NewBatch {
        name: "autumn".to_owned(),
        instances: instances.to_vec(),
        text: BatchText {
            content: "Hello".to_owned(),
            ..BatchText::default()
        },
        ttl_seconds: None,
        start_at: None,
        deadline: None,
        duplicates: Duplicates::Skip,
        on_ambiguous: OnAmbiguous::default(),
        country: None,
        recipient_column: None,
        exclude: Audience::default(),
        rules: BatchRules::default(),
    }
}

/// Returns rows with a different recipient each.
pub(crate) fn rows(from: u64, to: u64) -> Vec<Result<NewRow, RowErrors>> {
    let row = |n| NewRow {
        recipient: super::phone(&format!("+96650{n:07}")).into(),
        variables: Vec::new(),
        content: None,
        client_ref: None,
    };
    (from..to).map(|n| Ok(row(n))).collect()
}

pub(crate) async fn copy_audience(
    batches: &Batches,
    account: AccountId,
    id: BatchId,
    audience: &Audience,
) {
    let record = batches.record(account, id).await.unwrap();
    batches
        .add_audience(&record, audience.clone())
        .await
        .unwrap();
}

/// Has the owner of a retry copy the rows that it lacks, and seal it.
pub(crate) async fn finish_retry(owner: &Batches, retry: &BatchRecord) -> BatchView {
    let fields = serde_json::json!({
        "account": retry.account, "id": retry.id, "order": Order::retry(),
        "after": retry.life().commands,
    });
    let request: PlaceOrder = serde_json::from_value(fields).unwrap();
    request.execute(owner).await.unwrap();
    owner.await_order(retry.account, retry.id).await.unwrap();
    owner.get(retry.account, retry.id).await.unwrap()
}

/// Creates contacts in group 5, and returns their ids with the audience of that group.
pub(crate) async fn club(
    contacts: &Contacts,
    account: AccountId,
    members: u64,
) -> (Vec<ContactId>, Audience) {
    let mut ids = Vec::new();
    for n in 0..members {
        let new = NewContact {
            phone: super::phone(&format!("+96650{n:07}")),
            name: Some(format!("Member {n}")),
            label: None,
            columns: Columns::default(),
            group_id: Some(5),
        };
        ids.push(contacts.create(account, new).await.unwrap().id);
    }
    let audience = Audience {
        groups: vec![5],
        ..Audience::default()
    };
    (ids, audience)
}

/// Imports many contacts with two columns into group 5, and returns the audience of that group.
pub(crate) async fn import_club(contacts: &Contacts, account: AccountId, members: u64) -> Audience {
    let member = |n| NewContact {
        phone: super::phone(&format!("+96650{n:07}")),
        name: Some(format!("Member {n}")),
        label: None,
        columns: Columns::from_iter([("City", "Abha"), ("Due", "100")]),
        group_id: Some(5),
    };
    let mut import = contacts.import_rows(account, ImportOptions::default(), Mode::Store);
    for from in (0..members).step_by(1_000) {
        let rows = (from..members.min(from + 1_000)).map(|n| member(n).into());
        import.import(rows.collect()).await.unwrap();
    }
    Audience {
        groups: vec![5],
        ..Audience::default()
    }
}

/// Creates a batch that this node owns.
pub(crate) async fn create_batch_on(
    cluster: &TestCluster,
    account: AccountId,
    instance: &Arc<Instance>,
    node: u64,
) -> BatchId {
    loop {
        let new = new_batch(std::slice::from_ref(instance));
        let made = cluster.engine(node).batches().create(account, new).await;
        let id = made.unwrap().record.id;
        if cluster.engine(node).ownership().owns(id.shard()) {
            return id;
        }
    }
}

/// Sends a request to a node as another node would.
pub(crate) async fn send_request<Q: OwnerRequest>(
    engine: &Engine,
    shard: Shard,
    request: Q,
) -> Q::Response {
    let answers = OwnerRequestServer::default();
    answers.attach_engine(engine.clone());
    let call = IncomingCall {
        shard: Some(shard),
        epoch: engine.ownership().epoch(shard).unwrap_or_default(),
        method: Q::METHOD,
        body: rmp_serde::to_vec_named(&request).unwrap().into(),
        time_left: Duration::from_secs(10),
    };
    match answers.serve(NodeId(9), call).await {
        Reply::Ok(answer) => zajil_msgpack::from_slice(&answer).unwrap(),
        other => panic!("{other:?}"),
    }
}
