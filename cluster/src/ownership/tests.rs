//! Tests of shard ownership and of the permission to send.

use super::*;

const ME: NodeId = NodeId(1);
const OTHER: NodeId = NodeId(2);

fn shard() -> Shard {
    Shard::of(1)
}

fn group() -> ShardGroup {
    ShardGroup::of(shard())
}

#[test]
fn single_node_may_always_send() {
    let ownership = Ownership::alone();

    assert!(ownership.may_send(Mono::from_nanos(0)));
    assert!(ownership.may_send(Mono::from_nanos(u64::MAX - 1)));
    assert!(Shard::all().all(|shard| ownership.owns(shard)));
    assert!(ownership.may_send_for(shard(), Epoch(3), Mono::from_nanos(7)));
}

#[test]
fn node_owns_and_sends_nothing_before_it_joins() {
    let ownership = Ownership::shared(ME);

    assert!(!ownership.may_send(Mono::from_nanos(0)));
    assert_eq!(ownership.locate(shard()), ShardLocation::Unowned);
    assert_eq!(ownership.owned(), 0);
}

#[test]
fn shard_is_served_between_opening_and_closing() {
    let ownership = Ownership::shared(ME);

    ownership.opening(group(), Epoch(4));
    assert_eq!(ownership.locate(shard()), ShardLocation::Moving);
    assert!(ownership.opened(group(), Epoch(4)));
    assert_eq!(ownership.locate(shard()), ShardLocation::Local(Epoch(4)));
    assert!(ownership.closing(group(), Epoch(4)));
    assert_eq!(ownership.locate(shard()), ShardLocation::Moving);
    assert_eq!(ownership.epoch(shard()), Some(Epoch(4)));
    assert!(ownership.dropped(group(), Epoch(4)));
    assert_eq!(ownership.epoch(shard()), None);
}

#[test]
fn leaving_shard_is_served_but_submits_no_messages() {
    let ownership = Ownership::shared(ME);
    let now = Mono::from_nanos(1);
    ownership.lease(&Lease::granted(Mono::from_nanos(0)));
    ownership.opening(group(), Epoch(4));
    ownership.opened(group(), Epoch(4));

    assert!(ownership.leaving(group(), Epoch(4)) && ownership.is_leaving(shard()));

    assert!(ownership.owns(shard()) && ownership.owned() == 16);
    assert!(ownership.may_answer_for(shard(), Epoch(4), now));
    assert!(!ownership.may_send_for(shard(), Epoch(4), now));
    assert!(ownership.closing(group(), Epoch(4)) && !ownership.owns(shard()));
}

#[test]
fn closing_shard_is_not_served_again_when_its_handover_begins() {
    let ownership = Ownership::shared(ME);
    ownership.opening(group(), Epoch(4));
    ownership.opened(group(), Epoch(4));
    ownership.closing(group(), Epoch(4));

    assert!(ownership.leaving(group(), Epoch(4)));

    assert!(!ownership.owns(shard()));
}

#[test]
fn shard_lost_while_opening_is_not_served() {
    let ownership = Ownership::shared(ME);
    ownership.opening(group(), Epoch(4));

    ownership.dropped(group(), Epoch(4));

    assert!(!ownership.opened(group(), Epoch(4)));
    assert!(!ownership.owns(shard()));
}

#[test]
fn lease_of_a_later_incarnation_does_not_cover_old_epochs() {
    let ownership = Ownership::shared(ME);
    ownership.lease(&Lease::granted(Mono::from_nanos(0)));
    ownership.opening(group(), Epoch(6));

    assert!(ownership.may_send_for(shard(), Epoch(6), Mono::from_nanos(1)));
    assert!(!ownership.may_send_for(shard(), Epoch(4), Mono::from_nanos(1)));
}

#[test]
fn outdated_hint_changes_nothing() {
    let ownership = Ownership::shared(ME);
    ownership.on_redirect(shard(), Some(OTHER), Epoch(5));

    ownership.on_redirect(shard(), Some(NodeId(3)), Epoch(4));
    ownership.on_redirect(shard(), None, Epoch(5));
    assert_eq!(
        ownership.locate(shard()),
        ShardLocation::Remote(OTHER, Epoch(5))
    );

    ownership.on_redirect(shard(), None, Epoch(6));
    assert_eq!(ownership.locate(shard()), ShardLocation::Moving);
}

#[test]
fn hint_covers_all_shards_of_its_group() {
    let ownership = Ownership::shared(ME);

    ownership.on_redirect(shard(), Some(OTHER), Epoch(5));

    let is_known = |shard: &Shard| ownership.locate(*shard) != ShardLocation::Unowned;
    assert!(Shard::all().filter(is_known).eq(group().shards()));
}

#[test]
fn hint_does_not_release_a_held_shard() {
    let ownership = Ownership::shared(ME);
    ownership.opening(group(), Epoch(4));

    ownership.on_redirect(shard(), Some(OTHER), Epoch(9));

    assert!(ownership.opened(group(), Epoch(4)));
}

#[test]
fn listener_is_notified_of_a_new_owner() {
    let ownership = Ownership::shared(ME);
    let mut changed = ownership.changed();
    changed.mark_unchanged();

    ownership.on_owner_read(group(), Some(OTHER), Epoch(2));
    assert!(changed.has_changed());
    changed.mark_unchanged();
    ownership.on_owner_read(group(), Some(OTHER), Epoch(2));

    assert!(
        !changed.has_changed(),
        "repeated information counted as a change"
    );
}
