//! Tests that the deletion of an account removes its rows from every table, and no other rows.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::Duration;

use serde_json::json;
use zajil_actors::account_deletion::Owner;
use zajil_actors::directory::Role;
use zajil_actors::engine::tables;
use zajil_actors::reports::PeriodQuery;
use zajil_actors::reports::PeriodScope;
use zajil_storage::{Row, RowStore as _, RowWrite};

use super::activities::{Activity, OMAR, SARA};
use super::test_node::TestNode;
use super::{name, names_sara, table_of};

/// Time in which all actors become idle and stop, which is their last occasion to write.
const IDLE: Duration = Duration::from_secs(1_200);

/// Returns an account that stays, its rows, and an account that leaves. Both know Omar and have his
/// file, but only the second one knows Sara.
async fn two_accounts(activity: Activity) -> (TestNode, Vec<Row>, TestNode) {
    let staying = Box::pin(TestNode::start(activity == Activity::IsRefused)).await;
    Box::pin(activity.run(&staying, OMAR)).await;
    tokio::time::sleep(IDLE).await;
    staying.sweep_after(0).await;
    let (rows, leaving) = (owned_rows(&staying), staying.add_account().await);
    Box::pin(activity.run(&leaving, OMAR)).await;
    Box::pin(activity.run(&leaving, SARA)).await;
    (staying, rows, leaving)
}

/// Returns the rows of all tables that a deletion covers.
fn owned_rows(node: &TestNode) -> Vec<Row> {
    let mut covered = tables::with_owner();
    covered.retain(|(_, owner)| !matches!(owner, Owner::Nobody | Owner::Exempt(_)));
    let covered = BTreeSet::from_iter(covered.iter().map(|(table, _)| name(table)));
    let mut rows = node.rows();
    rows.retain(|row| covered.contains(&name(&table_of(&row.key))));
    rows
}

/// Names the tables of those rows that are not among the others.
fn tables_beyond(rows: &[Row], others: &[Row]) -> BTreeSet<String> {
    let beyond = rows.iter().filter(|row| !others.contains(row));
    beyond.map(|row| name(&table_of(&row.key))).collect()
}

async fn delete(node: &TestNode) {
    let (engine, id) = (&node.engine, node.instance.account);
    let (directory, deletion) = (engine.directory(), engine.account_deletion());
    let suspend = directory.change_account(id, |account| account.suspended = true);
    suspend.await.unwrap();
    engine.instances().hold_account(id, true).await.unwrap();
    deletion.delete(id).await.unwrap();
    for _ in 0..3 {
        deletion.advance(Duration::from_secs(20)).await.unwrap();
        tokio::time::sleep(Duration::from_secs(30)).await;
    }
    assert_eq!(deletion.unfinished().await.unwrap(), BTreeSet::new());
}

#[tokio::test(start_paused = true)]
async fn deletion_leaves_exactly_the_rows_of_other_accounts() {
    for activity in Activity::ALL {
        let (staying, before, leaving) = Box::pin(two_accounts(activity)).await;

        delete(&leaving).await;
        tokio::time::sleep(IDLE).await;
        staying.sweep_after(0).await;

        let after = owned_rows(&staying);
        let (left, lost) = (
            tables_beyond(&after, &before),
            tables_beyond(&before, &after),
        );
        assert!(left.is_empty(), "{activity:?} leaves {left:#?}");
        assert!(lost.is_empty(), "{activity:?} loses {lost:#?}");
        let mut naming = staying.rows();
        naming.retain(names_sara);
        let naming = tables_beyond(&naming, &before);
        assert!(naming.is_empty(), "{activity:?} leaves Sara in {naming:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn deletion_removes_users_sessions_and_templates() {
    const PASSWORD: &str = "a long password";
    let (staying, before, leaving) = Box::pin(two_accounts(Activity::IsContact)).await;
    let (directory, email) = (leaving.engine.directory(), "lina@shop.example");
    let add_user = |account| directory.create_user(account, email, "Lina", PASSWORD, Role::Admin);
    add_user(leaving.instance.account).await.unwrap();
    let login = directory
        .login(email, PASSWORD, Ipv4Addr::LOCALHOST.into())
        .await;
    login.unwrap();
    let template = json!({"name": "welcome", "content": "Hello"});
    leaving.post("/templates", &template).await;

    delete(&leaving).await;

    assert_eq!(tables_beyond(&owned_rows(&staying), &before), [].into());
    add_user(staying.instance.account).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn deletion_finds_relayed_changes_of_version_0_6() {
    let (staying, before, leaving) = Box::pin(two_accounts(Activity::IsRelayed)).await;
    let mut changes = leaving.rows();
    changes.retain(|row| table_of(&row.key).what == "changes" && !before.contains(row));
    assert_eq!(changes.len(), 2);
    let without_account = |row: Row| RowWrite::put(row.key, SARA.words.into());
    let writes = changes.into_iter().map(without_account).collect();
    leaving.store.write(writes).await.unwrap();

    delete(&leaving).await;

    assert_eq!(tables_beyond(&owned_rows(&staying), &before), [].into());
}

#[tokio::test(start_paused = true)]
async fn usage_outlives_the_account_and_its_messages() {
    let (_, _, leaving) = Box::pin(two_accounts(Activity::IsInList)).await;
    let query = PeriodQuery {
        account: leaving.instance.account,
        instances: vec![leaving.instance.id],
        scope: PeriodScope::All,
        from: None,
        to: None,
        price_changes: Vec::new(),
    };
    let usage = async || leaving.engine.reports().accepted(&query).await.unwrap();
    let before = usage().await;
    assert_eq!(before.total(), 2);

    delete(&leaving).await;
    assert_eq!(usage().await, before);

    assert_eq!(leaving.delete_messages_after(100).await, 1);
    assert_eq!(usage().await, before);
}
