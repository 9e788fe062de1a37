//! Short forms to build and read stanzas.

use std::borrow::Cow;

pub(crate) use wacore::time::now_secs_u64 as now;
use wacore_binary::{Jid, Node, NodeContent, NodeValue, builder::NodeBuilder};

pub(crate) trait NodeExt {
    fn text(&self, attribute: &str) -> Option<Cow<'_, str>>;
    fn jid(&self, attribute: &str) -> Option<Jid>;
    fn data(&self) -> &[u8];
    fn nodes(&self) -> &[Node];
    /// The children of the child `tag`.
    fn nodes_in(&self, tag: &str) -> &[Node];
    /// An attribute for a copy in another stanza.
    fn copied(&self, attribute: &'static str) -> Option<(&'static str, NodeValue)>;
}

impl NodeExt for Node {
    fn text(&self, attribute: &str) -> Option<Cow<'_, str>> {
        self.attrs.get(attribute).map(NodeValue::as_str)
    }

    fn jid(&self, attribute: &str) -> Option<Jid> {
        self.attrs.get(attribute)?.to_jid()
    }

    fn data(&self) -> &[u8] {
        match &self.content {
            Some(NodeContent::Bytes(bytes)) => bytes,
            Some(NodeContent::String(text)) => text.as_bytes(),
            _ => &[],
        }
    }

    fn nodes(&self) -> &[Node] {
        self.children().unwrap_or_default()
    }

    fn nodes_in(&self, tag: &str) -> &[Node] {
        self.get_optional_child(tag).map_or_default(Self::nodes)
    }

    fn copied(&self, attribute: &'static str) -> Option<(&'static str, NodeValue)> {
        Some((attribute, self.attrs.get(attribute)?.clone()))
    }
}

pub(crate) fn node(tag: &'static str) -> NodeBuilder {
    NodeBuilder::new(tag)
}

pub(crate) fn leaf(tag: &'static str, data: impl Into<Vec<u8>>) -> Node {
    node(tag).bytes(data).build()
}

pub(crate) fn parent(tag: &'static str, children: impl IntoIterator<Item = Node>) -> Node {
    node(tag).children(children).build()
}

pub(crate) fn from_server(tag: &'static str) -> NodeBuilder {
    node(tag).attr("from", wacore_binary::DEFAULT_USER_SERVER)
}

pub(crate) fn notification(kind: &str, content: Node) -> NodeBuilder {
    from_server("notification")
        .attr("type", kind)
        .attr("id", random_id())
        .attr("t", now())
        .children([content])
}

/// A notice about the connection, which the client does not acknowledge.
pub(crate) fn bulletin(content: NodeBuilder) -> Node {
    from_server("ib").children([content.build()]).build()
}

pub(crate) fn ack(stanza: &Node) -> NodeBuilder {
    node("ack")
        .attr("class", &*stanza.tag)
        .attrs(stanza.copied("id"))
        .attrs(stanza.jid("to").map(|to| ("from", to)))
        .attr("t", now())
}

pub(crate) fn error(code: u16) -> Node {
    node("error")
        .attr("code", code)
        .attr("text", "refused")
        .build()
}

pub(crate) fn stream_error(code: Option<u16>) -> Node {
    node("stream:error")
        .attrs(code.map(|code| ("code", code)))
        .build()
}

pub(crate) fn conflict(kind: &str) -> Node {
    parent(
        "stream:error",
        [node("conflict").attr("type", kind).build()],
    )
}

pub(crate) fn random_id() -> String {
    format!("{:032X}", rand::random::<u128>())
}
