//! Requests over the live session.

use zajil_transport::device::{CallError, DeviceCall, Typing};
use zajil_web_server::Person;

use crate::support::{ALI, GROUP, OWN, Rig, address, stranger};

fn check(people: std::ops::Range<u32>) -> DeviceCall {
    DeviceCall::CheckNumbers(
        people
            .filter_map(|number| address(&stranger(number)).phone())
            .collect(),
    )
}

#[tokio::test]
async fn number_checks_are_cached_and_counted_across_moves() {
    let mut rig = Rig::without_phones().await;
    rig.server.set_person(
        &stranger(1),
        Person {
            not_on_whatsapp: true,
            ..Person::default()
        },
    );
    for _ in 0..2 {
        let found = rig.transport().call(check(0..2)).await.unwrap().numbers;
        assert!(found[0].exists && found[0].user.is_some() && !found[1].exists);
        rig.reopen().await;
    }
    let refused = rig.transport().call(check(2..501)).await;
    assert!(matches!(refused, Err(CallError::TooManyLookups(_))));
    assert_eq!(rig.server.report(OWN).number_checks, 2);
}

#[tokio::test]
async fn groups_are_listed_with_their_members() {
    let rig = Rig::without_phones().await;
    let groups = async |call| rig.transport().call(call).await.unwrap().groups;
    let one = DeviceCall::Group(GROUP.parse().unwrap());
    assert_eq!(groups(one.clone()).await, []);
    rig.set_group(true);
    let listed = &groups(DeviceCall::Groups).await[0];
    assert_eq!(
        (&*listed.name, listed.size, listed.can_send),
        ("Team", 2, true)
    );
    assert_eq!(
        groups(one).await[0].participants[1].person.phone,
        address(ALI).phone()
    );
}

#[tokio::test]
async fn typing_and_unlinking_reach_the_server() {
    let rig = Rig::without_phones().await;
    for call in [
        DeviceCall::Typing(address(ALI), Typing::Recording),
        DeviceCall::Unlink,
    ] {
        rig.transport().call(call).await.unwrap();
    }
    let report = rig.server.report(OWN);
    assert_eq!(
        (&*report.chat_states[0].state, report.devices),
        ("recording", 0)
    );
}
