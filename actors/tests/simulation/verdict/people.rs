//! Checks that every reply is stored once, and that each node follows the last word of each person.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_actors::engine::Engine;
use zajil_actors::inbound::{self, InboundQuery};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::message::Purpose;
use zajil_model::people::address::Address;
use zajil_model::time::Day;

use super::ALL;
use crate::customers::Customers;
use crate::customers::people::{UNDECIDED, Written, undecided};
use crate::world::World;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Channel ids of the stored messages, their count, and the addresses that are opted out.
type Found = (Vec<Box<str>>, usize, Vec<Address>);

pub(super) fn compare(world: &mut World, customers: &Customers) -> Result<(), String> {
    let replies = customers.replies.lock().clone();
    let mut ids: Vec<_> = replies
        .iter()
        .map(|reply| reply.message.channel_id.clone())
        .collect();
    ids.sort_unstable();
    let stopped = (0..UNDECIDED).flat_map(|person| opted_out(&replies, person));
    let expected: Found = (ids, replies.len(), stopped.collect());
    let account = customers.account;
    for node in world.ready() {
        let instances = customers
            .instances()
            .iter()
            .map(|instance| instance.id)
            .collect();
        let found = world.ask(node, TIMEOUT, |engine| read(engine, account, instances));
        if found.as_ref().and_then(Option::as_ref) != Some(&expected) {
            return Err(format!(
                "node {} has {found:?} instead of {expected:?}",
                node.0
            ));
        }
    }
    Ok(())
}

/// Returns the addresses under which a person must be opted out.
fn opted_out(replies: &[Written], person: u64) -> Vec<Address> {
    let own = replies.iter().filter(|reply| reply.person == Some(person));
    let messages: Vec<_> = own.map(|reply| &reply.message).collect();
    let last = |word: &str| {
        let with_word = messages
            .iter()
            .filter(|message| message.text.as_deref() == Some(word));
        with_word.map(|message| message.at).max()
    };
    let is_stopped = last("STOP").is_some() && last("STOP") >= last("START");
    let mut known = undecided(person);
    known.phone = messages.iter().find_map(|message| message.sender.phone);
    known.addresses().filter(|_| is_stopped).collect()
}

async fn read(engine: Engine, account: AccountId, ids: BTreeSet<InstanceId>) -> Option<Found> {
    let today = engine.clock().now().day();
    let query = InboundQuery {
        account,
        instances: &ids,
        first: Day(today.0 - 1),
        last: None,
    };
    let records = inbound::list(engine.rows(), query, None, ALL).await.ok()?;
    let mut stored: Vec<_> = records
        .into_iter()
        .map(|one| one.message.channel_id)
        .collect();
    stored.sort_unstable();
    let count = inbound::count(engine.rows(), query, ALL).await.ok()?;
    let set = engine.opt_outs().list().suppressions(account).await.ok()?;
    let people: Vec<_> = (0..UNDECIDED).map(undecided).collect();
    let addresses = people.iter().flat_map(|person| person.addresses());
    let stopped = addresses.filter(|address| set.suppresses(address, Purpose::Service));
    Some((stored, count, stopped.collect()))
}
