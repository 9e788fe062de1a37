//! Rules out WhatsApp accounts. Meta refuses a new template for them with a subcode of its own, so
//! an account in doubt is sent a template without a name, which no account can accept.

use std::collections::BTreeSet;

use http::Method;
use serde_json::Value;

use super::{ACCOUNTS_AT_ONCE, FailedRead, call, id_of, items};
use crate::fields::Access;
use crate::graph::Graph;
use crate::management::number::accounts_in_health;

const NAMELESS_TEMPLATE: &[u8] = br#"{"name":"","components":[]}"#;

type List = Result<Value, FailedRead>;

/// Replaces the list of each WhatsApp account with Meta's refusal.
///
/// The health of a number probably names its Messaging account. So the other accounts are asked
/// first, and the named one only if that leaves it a rival.
pub(super) async fn rule_out(
    graph: &Graph,
    access: &Access,
    accounts: &BTreeSet<String>,
    lists: &mut [List],
) {
    let accounts = Vec::from_iter(accounts.iter().map(String::as_str));
    let (mut named, others): (Vec<usize>, Vec<usize>) =
        (0..lists.len()).partition(|&place| is_named(accounts[place], &lists[place]));
    ask(graph, access, &accounts, &others, lists).await;
    named.retain(|&place| has_rival(place, lists));
    ask(graph, access, &accounts, &named, lists).await;
}

async fn ask(
    graph: &Graph,
    access: &Access,
    accounts: &[&str],
    places: &[usize],
    lists: &mut [List],
) {
    let mut requests = Vec::new();
    for &place in places {
        requests.push(refusal(graph, access, accounts[place]));
    }
    let refusals = zajil_tasks::join_some_at_a_time(requests, ACCOUNTS_AT_ONCE).await;
    for (&place, refusal) in places.iter().zip(refusals) {
        if let Some(refusal) = refusal {
            lists[place] = Err(refusal);
        }
    }
}

/// Returns `None` unless Meta says that this is a WhatsApp account.
async fn refusal(graph: &Graph, access: &Access, account: &str) -> Option<FailedRead> {
    let path = format!("{account}/message_templates");
    let response = call(
        graph,
        access,
        Method::POST,
        &path,
        NAMELESS_TEMPLATE.to_vec(),
    )
    .await;
    response.err().filter(|failed| failed.is_whatsapp_account)
}

/// Also true for an account without numbers, about which nothing needs to be known.
fn is_named(account: &str, list: &List) -> bool {
    numbers(list).all(|number| accounts_in_health(number).contains(&account))
}

/// Whether another account lists one of the same numbers.
fn has_rival(place: usize, lists: &[List]) -> bool {
    let own = BTreeSet::from_iter(numbers(&lists[place]).filter_map(id_of));
    let others = lists
        .iter()
        .enumerate()
        .filter(|(other, _)| *other != place);
    let mut ids = others.flat_map(|(_, list)| numbers(list)).filter_map(id_of);
    ids.any(|id| own.contains(id))
}

fn numbers(list: &List) -> impl Iterator<Item = &Value> {
    list.iter().flat_map(items)
}
