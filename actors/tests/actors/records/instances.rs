//! Tests of the instances, templates and opt-outs of an account.

use zajil_actors::directory::{DirectoryError, PageRequest};
use zajil_actors::opt_outs::Suppression;
use zajil_model::message::Purpose;
use zajil_model::opt_outs::suppression::{MarkOverride, OptOutScope};
use zajil_model::time::Clock;
use zajil_transport::Secrets;

use crate::records::support::{Node, channels, new_instance, phone};

#[tokio::test]
async fn instance_is_found_by_id_or_name_in_its_account() {
    let node = Node::new();
    let (one, other) = (node.account("one").await, node.account("other").await);
    let made = node.instance(&one, "sales").await;

    for node in [node.restarted(), node] {
        let directory = &node.directory;
        let by_id = directory
            .instance(one.id, &made.id.to_string())
            .await
            .unwrap()
            .unwrap();
        let by_name = directory.instance(one.id, "sales").await.unwrap().unwrap();
        let anyones = directory.instance_by_id(made.id).await.unwrap().unwrap();

        assert_eq!(
            (by_id.id, by_name.id, anyones.account),
            (made.id, made.id, one.id)
        );
        assert!(
            directory
                .instance(other.id, &made.id.to_string())
                .await
                .unwrap()
                .is_none()
        );
        assert!(
            directory
                .instance(other.id, "sales")
                .await
                .unwrap()
                .is_none()
        );
    }
}

#[tokio::test]
async fn reused_name_leads_to_the_new_instance() {
    let node = Node::new();
    let one = node.account("one").await;
    let first = node.instance(&one, "sales").await;
    let elsewhere = node.restarted();

    let renamed = elsewhere
        .directory
        .update_instance(one.id, first.id, |instance| instance.name = "former".into());
    renamed.await.unwrap();
    let second = elsewhere.instance(&one, "sales").await;
    node.directory.forget_all();

    let found = node.directory.instance(one.id, "sales").await.unwrap();
    assert_eq!(found.map(|instance| instance.id), Some(second.id));
    let former = node.directory.instance(one.id, "former").await.unwrap();
    assert_eq!(former.map(|instance| instance.id), Some(first.id));
}

#[tokio::test]
async fn instance_name_is_unique_and_free_after_a_change() {
    let node = Node::new();
    let (one, other) = (node.account("one").await, node.account("other").await);
    let directory = &node.directory;
    let sales = node.instance(&one, "sales").await;
    let support = node.instance(&one, "support").await;
    assert!(
        directory
            .create_instance(other.id, new_instance("sales"))
            .await
            .is_ok()
    );

    for name in ["sales", "12345", ""] {
        let refused = directory.create_instance(one.id, new_instance(name)).await;
        let field = matches!(
            refused,
            Err(DirectoryError::Field(ref problem)) if problem.field() == Some("instance_name")
        );
        assert!(field, "{name}: {refused:?}");
    }
    let rename = |name: &'static str| {
        directory.update_instance(one.id, support.id, move |instance| {
            instance.name = name.into()
        })
    };
    assert!(rename("sales").await.is_err());
    directory.delete_instance(one.id, sales.id).await.unwrap();
    assert!(directory.instance(one.id, "sales").await.unwrap().is_none());

    rename("sales").await.unwrap();

    assert_eq!(
        directory
            .instance(one.id, "sales")
            .await
            .unwrap()
            .unwrap()
            .id,
        support.id
    );
    assert!(
        directory
            .instance(one.id, "support")
            .await
            .unwrap()
            .is_none()
    );
    assert!(
        directory
            .create_instance(one.id, new_instance("support"))
            .await
            .is_ok()
    );
}

#[tokio::test]
async fn changed_instance_is_visible_at_once_and_after_a_restart() {
    let node = Node::new();
    let account = node.account("acme").await;
    let made = node.instance(&account, "sales").await;

    node.directory
        .update_instance(account.id, made.id, |instance| instance.paused = true)
        .await
        .unwrap();

    for node in [node.restarted(), node] {
        assert!(
            node.directory
                .instance(account.id, "sales")
                .await
                .unwrap()
                .unwrap()
                .paused
        );
        let listed = node
            .directory
            .instances(account.id, None, 10)
            .await
            .unwrap();
        assert!(listed[0].paused);
    }
}

#[tokio::test]
async fn opt_out_applies_to_loaded_sets_and_after_a_restart() {
    let node = Node::new();
    let account = node.account("acme").await.id;
    let set = node.opt_outs.suppressions(account).await.unwrap();
    let entry = Suppression {
        recipient: phone(1).into(),
        scope: OptOutScope::All,
        reason: Some("asked".to_owned()),
        source: "api".to_owned(),
        created_at: node.clock.now(),
    };

    node.opt_outs
        .store_requests(account, &[entry.request()])
        .await
        .unwrap();

    let is_cleared = |n| {
        set.clear(
            &phone(n).into(),
            Purpose::Service,
            MarkOverride::NONE,
            "hello",
        )
        .is_ok()
    };
    assert_eq!([1, 2].map(is_cleared), [false, true]);
    let restarted = node.restarted().opt_outs;
    let stored = restarted.entries(account, &entry.recipient).await;
    assert_eq!(stored, Ok(vec![entry]));
}

#[tokio::test]
async fn templates_have_unique_names_and_are_listed_newest_first() {
    let node = Node::new();
    let account = node.account("acme").await;
    let directory = &node.directory;
    for name in ["one", "two", "three"] {
        directory
            .create_template(account.id, name, "Hello {{name}}")
            .await
            .unwrap();
    }

    let page = PageRequest { skip: 1, limit: 5 };
    let listed = directory.templates(account.id, page).await.unwrap();
    let names: Vec<_> = listed
        .items
        .iter()
        .map(|template| template.name.as_str())
        .collect();

    assert_eq!((names, listed.total), (vec!["two", "one"], 3));
    assert!(
        directory
            .create_template(account.id, "two", "again")
            .await
            .is_err()
    );
    let other = node.account("other").await;
    assert!(
        directory
            .template(other.id, listed.items[0].id)
            .await
            .unwrap()
            .is_none()
    );
    assert!(
        directory
            .template(account.id, listed.items[0].id)
            .await
            .unwrap()
            .is_some()
    );
}

#[tokio::test]
async fn secrets_that_two_nodes_replace_are_both_kept() {
    let node = Node::new();
    let account = node.account("one").await;
    let instance = node.instance(&account, "sales").await;
    let other = node.restarted();
    // Make the other node cache the instance. So its cache lacks the secret that the first node
    // stores later.
    other.directory.instance_by_id(instance.id).await.unwrap();

    for (node, name) in [(&node, "access_token"), (&other, "app_secret")] {
        let mut newer = Secrets::default();
        newer.set(name, "new");
        let replaced = node.directory.update_instance_and_secrets(
            account.id,
            instance.id,
            |_| {},
            Some(newer),
        );
        replaced.await.unwrap();
    }

    let stored = node.restarted().directory.instance_by_id(instance.id).await;
    let stored = stored.unwrap().unwrap();
    let secrets = channels().secrets_of(&stored).unwrap();
    assert_eq!(secrets.get("access_token"), Some("new"));
    assert_eq!(secrets.get("app_secret"), Some("new"));
}

#[tokio::test]
async fn invalid_change_keeps_the_old_secrets() {
    let node = Node::new();
    let account = node.account("one").await;
    let instance = node.instance(&account, "sales").await;
    node.instance(&account, "support").await;
    let mut newer = Secrets::default();
    newer.set("access_token", "new");

    let changed = node.directory.update_instance_and_secrets(
        account.id,
        instance.id,
        |instance| instance.name = "support".into(),
        Some(newer),
    );

    let refused = changed.await.unwrap_err();
    assert!(
        matches!(
            refused,
            DirectoryError::Field(ref problem) if problem.field() == Some("instance_name")
        ),
        "{refused}"
    );
    let stored = node.restarted().directory.instance_by_id(instance.id).await;
    let secrets = channels().secrets_of(&stored.unwrap().unwrap()).unwrap();
    assert_eq!(secrets.get("access_token"), None);
}
