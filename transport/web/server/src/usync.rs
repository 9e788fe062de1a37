//! Look-ups of people: whether they exist, their hidden ids and their devices.

use wacore_binary::{Jid, Node};
use waproto::{
    buffa::Message,
    whatsapp::{ADVKeyIndexList, ADVSignedKeyIndexList},
};

use crate::{
    account::Account,
    address::{hidden_jid, name_of},
    pairing::DEVICE_LIST_ID,
    query::error_of,
    stanza::{NodeExt, node, now, parent},
    state::State,
};

impl State {
    pub(crate) fn look_up(&mut self, asker: &str, request: &Node) -> Node {
        let (topics, users) = (request.nodes_in("query"), request.nodes_in("list"));
        if topics.iter().any(|topic| topic.tag == "contact") {
            self.account(asker).seen.number_checks += users.len() as u64;
        }
        if let Some(refusal) = self.refused_topic(asker, "result", topics) {
            return parent("usync", [parent("result", [refusal]), node("list").build()]);
        }
        let users = users.iter().filter_map(address).map(|jid| {
            let number = name_of(&jid);
            if topics.iter().any(|topic| topic.tag == "devices") {
                let lookups = &mut self.account(asker).seen.device_lookups;
                *lookups.entry(number.clone()).or_default() += 1;
            }
            if let Some(refusal) = self.refused_topic(asker, "user", topics) {
                return node("user").attr("jid", &jid).children([refusal]).build();
            }
            let account = self.account(&number);
            if account.behaviour.invalid_number {
                return parent("user", [node("contact").attr("type", "invalid").build()]);
            }
            let facts = topics
                .iter()
                .filter_map(|topic| fact(&topic.tag, &jid, account));
            node("user").attr("jid", &jid).children(facts).build()
        });
        node("usync")
            .attrs(request.copied("sid"))
            .children([parent("list", users)])
            .build()
    }

    fn refused_topic(&mut self, asker: &str, place: &str, topics: &[Node]) -> Option<Node> {
        let name = ["contact", "devices"]
            .into_iter()
            .find(|name| topics.iter().any(|topic| topic.tag == *name))?;
        let fault = self
            .account(asker)
            .next_query_fault(&format!("usync/{place}/{name}"))?;
        Some(parent(name, [error_of(&fault)]))
    }
}

fn address(user: &Node) -> Option<Jid> {
    user.jid("jid").or_else(|| {
        let number = str::from_utf8(user.get_optional_child("contact")?.data()).ok()?;
        Some(Jid::pn(number.trim_start_matches('+')))
    })
}

/// Never gives the number behind a hidden id.
fn fact(topic: &str, jid: &Jid, account: &Account) -> Option<Node> {
    let exists = !account.behaviour.not_on_whatsapp;
    match topic {
        "contact" => Some(
            node("contact")
                .attr("type", if exists { "in" } else { "out" })
                .build(),
        ),
        "lid" if exists && jid.is_pn() => {
            Some(node("lid").attr("val", hidden_jid(&jid.user)).build())
        }
        "devices" if exists => Some(devices(account)),
        _ => None,
    }
}

fn devices(account: &Account) -> Node {
    let details = ADVKeyIndexList {
        raw_id: Some(DEVICE_LIST_ID),
        timestamp: Some(now()),
        current_index: Some(account.last_index.into()),
        valid_indexes: account.indexes().map(u32::from).collect(),
        ..ADVKeyIndexList::default()
    };
    let signed = ADVSignedKeyIndexList {
        details: Some(details.encode_to_vec()),
        ..ADVSignedKeyIndexList::default()
    };
    let list = account.indexes().map(|index| {
        node("device")
            .attr("id", index)
            .attrs((index > 0).then_some(("key-index", index)))
            .build()
    });
    let key_indexes = node("key-index-list")
        .attr("ts", now())
        .bytes(signed.encode_to_vec());
    parent(
        "devices",
        [parent("device-list", list), key_indexes.build()],
    )
}
