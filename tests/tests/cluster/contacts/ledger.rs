//! What an account's contacts must be after the confirmed changes, and the comparison with the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{await_with_progress, seconds, until};
use zajil_tests::{Cluster, Customer};

use super::PATIENCE;
use super::change::{Change, status};

/// Changes wait for a handover, and for the migration of the contacts after an upgrade.
const CHANGE_TIME: Duration = seconds(120);

/// How many differences a failure shows.
const SHOWN: usize = 5;

#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// By phone number.
    contacts: BTreeMap<String, Contact>,
    groups: BTreeSet<i64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Contact {
    status: String,
    balance: String,
    groups: BTreeSet<i64>,
}

impl Ledger {
    /// Makes a change and records it.
    pub(crate) async fn change(&mut self, customer: &Customer, change: &Change) -> Result<()> {
        self.name_group(customer, change.group()).await?;
        change.repeat(customer, CHANGE_TIME).await?;
        self.record(change);
        Ok(())
    }

    /// Gives a new group a name, without which the list of groups does not show its size.
    pub(crate) async fn name_group(&mut self, customer: &Customer, group: i64) -> Result<()> {
        if self.groups.insert(group) {
            let name = RequestOptions::json(&json!({ "name": format!("group {group}") }));
            let path = format!("/contact-groups/{group}");
            let named = customer.call(Method::PUT, &path, name).await?;
            named.expect_status(200);
        }
        Ok(())
    }

    pub(crate) fn record(&mut self, change: &Change) {
        match change {
            Change::Import {
                people,
                blocked,
                group,
                balance,
            } => {
                for person in people {
                    let contact = self.contacts.entry(phone_number(*person)).or_default();
                    status(blocked.contains(person)).clone_into(&mut contact.status);
                    contact.balance = balance.to_string();
                    contact.groups.insert(*group);
                }
            }
            Change::Join(people, group) => {
                for person in people.clone() {
                    self.groups_of(person).insert(*group);
                }
            }
            Change::Leave(people, group) => {
                for person in people.clone() {
                    self.groups_of(person).remove(group);
                }
            }
            Change::Clear(group) => {
                for contact in self.contacts.values_mut() {
                    contact.groups.remove(group);
                }
            }
            Change::DeleteMembers(group, _) => {
                let contacts = &mut self.contacts;
                contacts.retain(|_, contact| !contact.groups.contains(group));
            }
        }
    }

    pub(crate) fn size(&self, group: i64) -> u64 {
        self.members(group).len() as u64
    }

    /// Compares the contacts through one node, and the counts through all of them.
    pub(crate) async fn check(&self, cluster: &Cluster) -> Result<()> {
        self.check_contacts(&cluster.customer).await?;
        for node in cluster.running() {
            let checked = self.check_counts(&cluster.customer_at(node)).await;
            checked.with_context(|| format!("on node {node}"))?;
        }
        Ok(())
    }

    /// Compares all contacts, the members of each group, and the rows that find a phone number.
    pub(crate) async fn check_contacts(&self, customer: &Customer) -> Result<()> {
        let all = Vec::from_iter(self.contacts.clone());
        ensure_same("contacts", &list(customer, "").await?, &all)?;
        for group in &self.groups {
            let listed = list(customer, &format!("&group_id={group}")).await?;
            let members = self.members(*group);
            ensure_same(&format!("members of group {group}"), &listed, &members)?;
        }
        let phones = Vec::from_iter(self.contacts.keys().map(String::as_str)).join("\n");
        let file = RequestOptions::bytes("text/csv", format!("phone\n{phones}\n"));
        let preview = customer.call(Method::POST, "/contacts/import/preview", file);
        let new = preview.await?.expect_status(200).data()["added"].take();
        ensure!(new == 0, "an import would create {new} contacts again");
        Ok(())
    }

    /// Compares the number of contacts and the sizes of the groups.
    pub(crate) async fn check_counts(&self, customer: &Customer) -> Result<()> {
        let (total, expected) = (total(customer).await?, self.contacts.len());
        ensure!(total == expected, "{expected} contacts count as {total}");
        let sizes = sizes(customer).await?;
        let size = |group: &i64| (*group, self.size(*group));
        let expected = BTreeMap::from_iter(self.groups.iter().map(size));
        ensure!(sizes == expected, "sizes are {sizes:?}, not {expected:?}");
        Ok(())
    }

    /// Sends a campaign to some groups. It must reach exactly their members who are not blocked.
    pub(crate) async fn check_campaign(&self, cluster: &Cluster, groups: &[i64]) -> Result<()> {
        let (customer, before) = (&cluster.customer, cluster.whatsapp.frames().len());
        let campaign = json!({
            "name": format!("offer after {before} messages"), "instance": cluster.instances[0],
            "content": "You owe {{Balance}}", "audience": { "group_ids": groups },
            "start_now": true,
        });
        let path = customer.create_batch(&campaign).await;
        await_with_progress("the campaign has finished", PATIENCE, async || {
            let mut shown = customer.get(&path).await.data();
            let progress = ["state", "taken", "by_status", "copy"].map(|field| shown[field].take());
            (progress[0] == "finished").then_some(()).ok_or(progress)
        })
        .await;

        let frames = cluster.whatsapp.frames().split_off(before).into_iter();
        let mut reached = Vec::from_iter(frames.filter(|f| f.shown).map(|f| f.recipient));
        reached.sort_unstable();
        let wanted = self.contacts.iter().filter(|(_, contact)| {
            let is_member = groups.iter().any(|group| contact.groups.contains(group));
            is_member && contact.status == status(false)
        });
        let wanted = Vec::from_iter(wanted.map(|(phone, _)| phone.clone()));
        ensure_same("recipients of the campaign", &reached, &wanted)
    }

    fn members(&self, group: i64) -> Vec<(String, Contact)> {
        let all = self.contacts.iter();
        let members = all.filter(|(_, contact)| contact.groups.contains(&group));
        Vec::from_iter(members.map(|(phone, contact)| (phone.clone(), contact.clone())))
    }

    fn groups_of(&mut self, person: u32) -> &mut BTreeSet<i64> {
        let contact = self.contacts.get_mut(&phone_number(person));
        &mut contact.expect("the person was imported").groups
    }
}

pub(crate) async fn size_of(customer: &Customer, group: i64) -> Result<u64> {
    let size = sizes(customer).await?.remove(&group);
    size.with_context(|| format!("group {group} is not listed"))
}

/// Waits until a change has stored its first members of a group.
pub(crate) async fn await_other_size(customer: &Customer, group: i64, size: u64) {
    let has_changed = async || {
        size_of(customer, group)
            .await
            .ok()
            .filter(|now| *now != size)
    };
    until("the change has begun", PATIENCE, has_changed).await;
}

async fn sizes(customer: &Customer) -> Result<BTreeMap<i64, u64>> {
    let groups = read(customer, "/contact-groups").await?;
    let size = |group: &Value| group["id"].as_i64().zip(group["size"].as_u64());
    let sizes: Option<_> = groups.as_array().into_iter().flatten().map(size).collect();
    sizes.with_context(|| format!("a group has no size: {groups}"))
}

async fn total(customer: &Customer) -> Result<Value> {
    Ok(read(customer, "/contacts?per_page=1").await?["total"].take())
}

/// Returns the contacts that match a query, ordered by their phone numbers.
async fn list(customer: &Customer, query: &str) -> Result<Vec<(String, Contact)>> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let (mut contacts, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = read(customer, &format!("/contacts?per_page=200{query}{cursor}")).await?;
        for shown in page["data"].as_array().into_iter().flatten() {
            let groups = shown["group_ids"].as_array().into_iter().flatten();
            let contact = Contact {
                status: text(&shown["columns"]["Status"]),
                balance: text(&shown["columns"]["Balance"]),
                groups: groups.filter_map(Value::as_i64).collect(),
            };
            contacts.push((text(&shown["phone_number"]), contact));
        }
        let Some(next) = page["next_cursor"].as_str() else {
            contacts.sort_unstable();
            return Ok(contacts);
        };
        cursor = format!("&cursor={next}");
    }
}

async fn read(customer: &Customer, path: &str) -> Result<Value> {
    let response = customer.call(Method::GET, path, RequestOptions::empty());
    let response = response.await?;
    ensure!(response.status == 200, "{path}: {}", response.text());
    Ok(response.data())
}

fn ensure_same<T: Ord + Debug>(what: &str, found: &[T], expected: &[T]) -> Result<()> {
    let [found_set, expected_set] = [found, expected].map(BTreeSet::from_iter);
    ensure!(
        found == expected,
        "there are {} {what}, and the ledger has {}. Unexpected: {:?}. Missing: {:?}",
        found.len(),
        expected.len(),
        Vec::from_iter(found_set.difference(&expected_set).take(SHOWN)),
        Vec::from_iter(expected_set.difference(&found_set).take(SHOWN)),
    );
    Ok(())
}
