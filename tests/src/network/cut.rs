//! Connection failures in a simulated network, and the `nft` rules that cause them.

use std::fmt::Write as _;
use std::net::{Ipv4Addr, SocketAddr};

use super::HOSTS;
use crate::cluster::{GOSSIP, LINK};

/// Connection failure. Fields without a name are numbers of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// All packets between a node and the database.
    Database(u8),
    /// All gossip between a node and the others.
    Gossip(u8),
    /// All packets between a node and the others.
    Peers(u8),
    /// All packets from the first node to the second one.
    OneWay(u8, u8),
    /// A percentage of the packets that a node receives from others.
    Loss {
        node: u8,
        /// Percentage of the gossip datagrams.
        gossip: u8,
        /// Percentage of the TCP packets on the link.
        link: u8,
    },
}

/// Addresses for the rules.
pub(super) struct Addresses<'p> {
    /// Returns the address of a node.
    pub(super) node: &'p dyn Fn(u8) -> Ipv4Addr,
    pub(super) route: DatabaseRoute,
}

/// Addresses of the proxy and of the database. Nodes connect to the address of the database, and
/// rules on their host redirect these connections to the proxy.
#[derive(Clone, Copy, Debug)]
pub(super) struct DatabaseRoute {
    /// Address of the proxy.
    pub(super) proxy: SocketAddr,
    pub(super) database: SocketAddr,
}

impl DatabaseRoute {
    /// Returns the rules that redirect connections to the proxy. The address of the proxy cannot be
    /// configured instead, because drivers always use the address that a server reports.
    pub(super) fn rules(self) -> String {
        let Self { proxy, database } = self;
        let (host, port) = (database.ip(), database.port());
        format!(
            "table ip database {{
            chain output {{
            type nat hook output priority -100;
            ip daddr {host} tcp dport {port} dnat to {proxy};
            }}
            chain postrouting {{
            type nat hook postrouting priority 100;
            oifname \"eth0\" ip saddr 127.0.0.0/8 masquerade;
            }}
            }}"
        )
    }
}

/// Returns a further rule for [`DatabaseRoute::rules`], which redirects another server to its proxy.
pub(super) fn redirection(server: SocketAddr, proxy: SocketAddr) -> String {
    let (host, port) = (server.ip(), server.port());
    format!("add rule ip database output ip daddr {host} tcp dport {port} dnat to {proxy}\n")
}

impl Cut {
    /// One cut of each kind.
    pub(super) const EACH: [Self; 5] = [
        Self::Database(1),
        Self::Gossip(1),
        Self::Peers(1),
        Self::OneWay(2, 1),
        Self::Loss {
            node: 1,
            gossip: 30,
            link: 3,
        },
    ];

    /// Returns the rules for incoming packets. Packets between nodes are dropped by the receiver,
    /// so that the sender does not notice.
    fn input_rules(self, node: u8, addresses: &Addresses<'_>) -> Vec<String> {
        let (host, port) = (
            addresses.route.database.ip(),
            addresses.route.database.port(),
        );
        match self {
            Self::Database(of) if of == node => {
                vec![format!("ip saddr {host} tcp sport {port} counter drop")]
            }
            Self::Gossip(of) if of == node => vec![format!("udp dport {GOSSIP} counter drop")],
            Self::Gossip(of) => {
                let from = (addresses.node)(of);
                vec![format!("ip saddr {from} udp dport {GOSSIP} counter drop")]
            }
            Self::Peers(of) => (1..=HOSTS)
                .filter(|from| *from != node && [*from, node].contains(&of))
                .flat_map(|from| Self::OneWay(from, node).input_rules(node, addresses))
                .collect(),
            Self::OneWay(from, to) if to == node => {
                vec![format!("ip saddr {} counter drop", (addresses.node)(from))]
            }
            Self::Loss {
                node: at,
                gossip,
                link,
            } if at == node => vec![
                format!("udp dport {GOSSIP} {} counter drop", chance(gossip)),
                format!("tcp dport {LINK} {} counter drop", chance(link)),
                format!("tcp sport {LINK} {} counter drop", chance(link)),
            ],
            Self::Database(_) | Self::OneWay(..) | Self::Loss { .. } => Vec::new(),
        }
    }

    /// Returns the rules for outgoing packets. Packets to the database are dropped by the sender,
    /// because the database runs outside the network.
    fn output_rules(self, node: u8, addresses: &Addresses<'_>) -> Vec<String> {
        let (host, port) = (addresses.route.proxy.ip(), addresses.route.proxy.port());
        match self {
            Self::Database(of) if of == node => {
                vec![format!("ip daddr {host} tcp dport {port} counter drop")]
            }
            Self::Database(_)
            | Self::Gossip(_)
            | Self::Peers(_)
            | Self::OneWay(..)
            | Self::Loss { .. } => Vec::new(),
        }
    }
}

fn chance(percent: u8) -> String {
    format!("numgen random mod 100 < {percent}")
}

/// Returns all rules of a node. `nft` replaces the previous rules with them.
pub(super) fn rules(node: u8, cuts: &[Cut], addresses: &Addresses<'_>) -> String {
    let input_rules = cuts.iter().flat_map(|cut| cut.input_rules(node, addresses));
    let output_rules = cuts
        .iter()
        .flat_map(|cut| cut.output_rules(node, addresses));
    let hooks: [(_, Vec<_>); 2] = [
        ("input", input_rules.collect()),
        ("output", output_rules.collect()),
    ];
    let mut text = "table inet cuts\ndelete table inet cuts\ntable inet cuts {\n".to_owned();
    for (hook, rules) in hooks {
        let lines = rules.join("\n");
        write!(
            text,
            "chain {hook} {{\ntype filter hook {hook} priority 0; policy accept;\n{lines}\n}}\n"
        )
        .expect("writing to a string cannot fail");
    }
    text.push_str("}\n");
    text
}

/// Adds up the dropped packets in the output of `nft list`.
pub(super) fn dropped(listed: &str) -> u64 {
    let counts = listed.split("counter packets ").skip(1);
    let count = |rest: &str| rest.split(' ').next()?.parse::<u64>().ok();
    counts.filter_map(count).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses() -> Addresses<'static> {
        Addresses {
            node: &|number| Ipv4Addr::new(198, 18, 0, number),
            route: DatabaseRoute {
                proxy: SocketAddr::from(([198, 18, 0, 254], 4_000)),
                database: SocketAddr::from(([127, 0, 0, 1], 9_042)),
            },
        }
    }

    #[test]
    fn dropped_packets_are_added_up() {
        let addresses = addresses();

        let listed = rules(1, &Cut::EACH, &addresses);
        let counted = listed.replace("counter drop", "counter packets 2 bytes 180 drop");

        assert_eq!(listed.matches("counter drop").count(), 9);
        assert_eq!(dropped(&counted), 18);
        assert_eq!(dropped(&rules(1, &[], &addresses)), 0);
    }

    #[test]
    fn gossip_is_cut_in_both_directions() {
        let addresses = addresses();

        let [own, of_another] = [1, 2].map(|node| rules(node, &[Cut::Gossip(1)], &addresses));
        let [from, to] = [1, 2].map(|node| rules(node, &[Cut::OneWay(1, 2)], &addresses));

        assert!(own.contains("\nudp dport 7946 counter drop"), "{own}");
        assert!(of_another.contains("\nip saddr 198.18.0.1 udp dport 7946 counter drop"));
        assert!(!from.contains("drop"), "{from}");
        assert!(to.contains("\nip saddr 198.18.0.1 counter drop"), "{to}");
    }
}
