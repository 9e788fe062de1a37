//! Tests of dashboard users: logins, sessions, and delays after wrong passwords.

use std::net::{IpAddr, Ipv6Addr};

use zajil_actors::directory::{DirectoryError, LoginError, Role, User, UserChange};

use crate::records::support::{ELSEWHERE, HOME, Node, seconds};

const PASSWORD: &str = "purple ladder";

async fn new_user(node: &Node, email: &str) -> User {
    let (account, directory) = (node.account(email).await.id, &node.directory);
    let user = directory
        .create_user(account, email, "Ann", PASSWORD, Role::Admin)
        .await;
    user.unwrap()
}

async fn refusal(node: &Node, email: &str, password: &str, from: IpAddr) -> Option<LoginError> {
    node.directory.login(email, password, from).await.err()
}

async fn reset(node: &Node, user: &User) {
    let change = UserChange {
        password: Some(PASSWORD),
        ..UserChange::default()
    };
    let changed = node
        .directory
        .change_user(user.account, user.id, change)
        .await;
    changed.unwrap();
}

#[tokio::test]
async fn user_signs_in_and_out() {
    let node = Node::new();
    let account = node.account("acme").await;
    let directory = &node.directory;
    directory
        .create_user(
            account.id,
            "Ann@Example.com",
            "Ann",
            "purple ladder",
            Role::Admin,
        )
        .await
        .unwrap();

    let login = directory
        .login(" ann@example.com", "purple ladder", HOME)
        .await
        .unwrap();
    let signed_in = directory.session(&login.token).await.unwrap().unwrap();
    assert_eq!(
        (signed_in.user.name.as_str(), signed_in.user.account),
        ("Ann", account.id)
    );

    directory.logout(&login.token).await.unwrap();
    assert!(directory.session(&login.token).await.unwrap().is_none());
}

#[tokio::test]
async fn login_session_survives_a_restart_until_it_expires() {
    let node = Node::new();
    let account = node.account("acme").await;
    node.directory
        .create_user(account.id, "a@b.c", "Ann", "purple ladder", Role::Admin)
        .await
        .unwrap();
    let login = node
        .directory
        .login("a@b.c", "purple ladder", HOME)
        .await
        .unwrap();

    let node = node.restarted();
    node.clock.pass(seconds(11 * 3_600));
    assert!(
        node.directory
            .session(&login.token)
            .await
            .unwrap()
            .is_some()
    );

    node.clock.pass(seconds(3_601));
    assert!(
        node.directory
            .session(&login.token)
            .await
            .unwrap()
            .is_none()
    );
}

#[tokio::test]
async fn failed_logins_delay_further_ones_from_the_same_address() {
    let node = Node::new();
    let account = node.account("acme").await;
    let directory = &node.directory;
    directory
        .create_user(account.id, "a@b.c", "Ann", "purple ladder", Role::Admin)
        .await
        .unwrap();

    for _ in 0..3 {
        let refused = directory.login("a@b.c", "wrong", HOME).await.unwrap_err();
        assert_eq!(refused, LoginError::Wrong);
    }
    let waits = directory
        .login("a@b.c", "purple ladder", HOME)
        .await
        .unwrap_err();
    assert!(matches!(waits, LoginError::Wait(1..=2)), "{waits:?}");
    assert!(
        directory
            .login("a@b.c", "purple ladder", ELSEWHERE)
            .await
            .is_ok()
    );

    node.clock.pass(seconds(2));
    assert_eq!(
        directory.login("a@b.c", "wrong", HOME).await.unwrap_err(),
        LoginError::Wrong
    );
    node.clock.pass(seconds(1));
    let waits = directory
        .login("a@b.c", "purple ladder", HOME)
        .await
        .unwrap_err();
    assert!(
        matches!(waits, LoginError::Wait(_)),
        "twice as long: {waits:?}"
    );
    node.clock.pass(seconds(2));
    assert!(
        directory
            .login("a@b.c", "purple ladder", HOME)
            .await
            .is_ok()
    );
}

#[tokio::test]
async fn unknown_user_gets_the_error_of_a_wrong_password() {
    let node = Node::new();

    let refused = node
        .directory
        .login("nobody@b.c", "purple ladder", HOME)
        .await
        .unwrap_err();

    assert_eq!(refused, LoginError::Wrong);
}

#[tokio::test]
async fn email_address_belongs_to_one_user() {
    let node = Node::new();
    let (one, other) = (node.account("one").await, node.account("other").await);
    let directory = &node.directory;
    directory
        .create_user(one.id, "a@b.c", "Ann", "purple ladder", Role::Admin)
        .await
        .unwrap();

    let taken = directory
        .create_user(other.id, "A@B.C", "Bob", "purple ladder", Role::Admin)
        .await;
    let short = directory
        .create_user(other.id, "b@b.c", "Bob", "short", Role::Admin)
        .await;

    assert!(
        matches!(taken, Err(DirectoryError::Field(ref problem)) if problem.field() == Some("email")),
        "{taken:?}"
    );
    assert!(
        matches!(
            short,
            Err(DirectoryError::Field(ref problem)) if problem.field() == Some("password")
        ),
        "{short:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn limited_client_still_admits_its_own_users() {
    let office = |host| IpAddr::from(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, host, 0, 0, 1));
    let node = Node::new();
    new_user(&node, "own@x").await;
    let far = new_user(&node, "far@x").await;
    assert_eq!(refusal(&node, "own@x", PASSWORD, office(0)).await, None);
    assert_eq!(refusal(&node, "far@x", PASSWORD, HOME).await, None);
    let node = node.restarted();
    // A right password does not count.
    assert_eq!(refusal(&node, "own@x", PASSWORD, office(0)).await, None);

    for host in 0..20 {
        let refused = refusal(&node, &format!("{host}@x"), "wrong", office(host)).await;
        assert_eq!(refused, Some(LoginError::Wrong));
    }

    for (email, password, expected) in [
        ("own@x", "wrong", Some(LoginError::WrongWhileLimited(31))),
        ("own@x", PASSWORD, None),
        ("nobody@x", "wrong", Some(LoginError::Wait(31))),
        ("far@x", PASSWORD, Some(LoginError::Wait(31))),
    ] {
        assert_eq!(refusal(&node, email, password, office(99)).await, expected);
    }
    assert_eq!(refusal(&node, "far@x", PASSWORD, ELSEWHERE).await, None);
    reset(&node, &far).await;
    assert_eq!(refusal(&node, "far@x", PASSWORD, office(0)).await, None);
}

#[tokio::test]
async fn reset_of_the_password_ends_the_wait() {
    let node = Node::new();
    let user = new_user(&node, "a@x").await;
    for _ in 0..3 {
        refusal(&node, "a@x", "wrong", HOME).await;
    }
    let waits = refusal(&node, "a@x", PASSWORD, HOME).await;
    assert_eq!(waits, Some(LoginError::Wait(2)));

    reset(&node, &user).await;

    assert_eq!(refusal(&node, "a@x", PASSWORD, HOME).await, None);
}
