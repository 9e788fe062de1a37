//! Queue of changes that every other node must get, with the position of each node in it.

use std::collections::{BTreeMap, VecDeque};

use zajil_model::lease::NodeId;

#[derive(Debug)]
pub(super) struct Unconfirmed<T> {
    /// Position of the first entry. Positions only rise.
    first: u64,
    /// Each with its size.
    entries: VecDeque<(T, usize)>,
    size: usize,
    /// Position up to which each node has confirmed the entries.
    told: BTreeMap<NodeId, u64>,
}

impl<T> Default for Unconfirmed<T> {
    fn default() -> Self {
        Self {
            first: 0,
            entries: VecDeque::new(),
            size: 0,
            told: BTreeMap::new(),
        }
    }
}

impl<T: Clone> Unconfirmed<T> {
    pub(super) fn push(&mut self, entry: T, size: usize) {
        self.entries.push_back((entry, size));
        self.size += size;
    }

    pub(super) const fn size(&self) -> usize {
        self.size
    }

    /// Position behind the last entry.
    pub(super) fn end(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    pub(super) fn is_behind(&self, node: NodeId) -> bool {
        self.position(node) < self.end()
    }

    /// Returns the next entries for a node, until they reach `size`, and the position behind them.
    pub(super) fn next_for(&self, node: NodeId, size: usize) -> (Vec<T>, u64) {
        let (from, mut next, mut taken) = (self.position(node), Vec::new(), 0);
        for (entry, own_size) in self.entries.range((from - self.first) as usize..) {
            if taken >= size {
                break;
            }
            next.push(entry.clone());
            taken += own_size;
        }
        let end = from + next.len() as u64;
        (next, end)
    }

    pub(super) fn on_told(&mut self, node: NodeId, position: u64) {
        self.told.insert(node, position.max(self.position(node)));
    }

    /// Removes the entries before `end` that all of `nodes` have confirmed. Read the nodes after
    /// `end`: one that joins later finds these entries in the store.
    pub(super) fn take_confirmed(&mut self, nodes: &[NodeId], end: u64) -> Vec<T> {
        let positions = nodes.iter().map(|node| self.position(*node));
        let count = positions.fold(end, u64::min).saturating_sub(self.first);
        let taken: Vec<_> = self.entries.drain(..count as usize).collect();
        self.first += count;
        self.size -= taken.iter().map(|(_, size)| size).sum::<usize>();
        self.told.retain(|_, position| *position > self.first);
        taken.into_iter().map(|(entry, _)| entry).collect()
    }

    fn position(&self, node: NodeId) -> u64 {
        self.first.max(self.told.get(&node).copied().unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: [NodeId; 2] = [NodeId(2), NodeId(3)];

    #[test]
    fn entry_stays_until_the_slowest_node_has_it() {
        let mut queue = Unconfirmed::default();
        "abc".chars().for_each(|entry| queue.push(entry, 10));
        queue.on_told(NODES[0], 3);

        let (next, position) = queue.next_for(NODES[1], 15);
        let before = queue.take_confirmed(&NODES, 3);
        queue.on_told(NODES[1], position);

        assert_eq!((next, before), (vec!['a', 'b'], vec![]));
        assert_eq!(queue.take_confirmed(&NODES, 3), ['a', 'b']);
        assert_eq!(NODES.map(|node| queue.is_behind(node)), [false, true]);
        assert_eq!(queue.size(), 10);
    }

    #[test]
    fn entry_that_is_newer_than_the_list_of_nodes_stays() {
        let mut queue = Unconfirmed::default();
        queue.push('a', 1);
        let end = queue.end();
        queue.push('b', 1);
        assert_eq!(queue.take_confirmed(&[], end), ['a']);
    }
}
