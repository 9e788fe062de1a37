//! Groups and their metadata.

use serde::Deserialize;
use wacore_binary::{Jid, Node};

use crate::{
    address::hidden_jid,
    query::Answer,
    stanza::{NodeExt, node, parent},
    state::State,
};

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Group {
    /// Such as `120363000000000001@g.us`.
    pub id: String,
    pub name: String,
    /// Numbers, including the linked one. The first is the admin.
    pub members: Vec<String>,
    /// Only the admin may send.
    pub announce: bool,
    /// Members are addressed by hidden id. A message with the other addressing gets 421.
    pub hidden: bool,
}

impl Group {
    pub(crate) fn mode(&self) -> &'static str {
        if self.hidden { "lid" } else { "pn" }
    }

    pub(crate) fn address(&self, member: &str) -> Jid {
        if self.hidden {
            hidden_jid(member)
        } else {
            Jid::pn(member)
        }
    }

    /// The error code for a message that the group does not take.
    pub(crate) fn refusal(&self, sender: &str, message: &Node) -> Option<u16> {
        let allowed = self
            .position(sender)
            .is_some_and(|at| at == 0 || !self.announce);
        let stale = message
            .text("addressing_mode")
            .is_some_and(|mode| mode != self.mode());
        if allowed {
            stale.then_some(421)
        } else {
            Some(403)
        }
    }

    fn position(&self, number: &str) -> Option<usize> {
        self.members.iter().position(|member| member == number)
    }

    fn metadata(&self) -> Node {
        let participants = self.members.iter().enumerate().map(|(at, member)| {
            node("participant")
                .attr("jid", self.address(member))
                .attrs(
                    self.hidden
                        .then(|| ("phone_number", Jid::pn(member.as_str()))),
                )
                .attrs((at == 0).then_some(("type", "superadmin")))
                .build()
        });
        node("group")
            .attr("id", self.id.trim_end_matches("@g.us"))
            .attr("subject", &self.name)
            .attr("size", self.members.len())
            .attr("addressing_mode", self.mode())
            .children(participants.chain(self.announce.then(|| node("announcement").build())))
            .build()
    }
}

impl State {
    pub(crate) fn groups_of(&self, number: &str) -> Node {
        let joined = self
            .groups
            .values()
            .filter(|group| group.position(number).is_some());
        parent("groups", joined.map(Group::metadata))
    }

    pub(crate) fn group_metadata(&self, number: &str, id: &str) -> Answer {
        let group = self.groups.get(id).ok_or(404_u16)?;
        group.position(number).ok_or(403_u16)?;
        Ok(Some(group.metadata()))
    }
}
