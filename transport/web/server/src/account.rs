//! One account: its phone's keys, its linked devices and its faults.

use std::{collections::BTreeMap, sync::Arc};

use wacore_binary::Node;

use crate::{
    AckFault, ConnectFailure, Fault, Limits, Person, Report,
    connection::Link,
    device::Device,
    fault::used_up,
    keys::PhoneKeys,
    stanza::{bulletin, conflict, node, parent, stream_error},
};

#[derive(Default)]
pub(crate) struct Account {
    pub(crate) behaviour: Person,
    pub(crate) limits: Limits,
    pub(crate) keys: PhoneKeys,
    pub(crate) devices: BTreeMap<u16, Device>,
    /// Indexes are not used again, so that an unlinked device stays unknown.
    pub(crate) last_index: u16,
    pub(crate) seen: Report,
    ack_faults: Vec<AckFault>,
    connect_failure: Option<ConnectFailure>,
}

impl Account {
    pub(crate) fn apply(&mut self, fault: Fault) {
        match fault {
            Fault::Ack(AckFault { times: Some(0), .. })
            | Fault::Connect(ConnectFailure { times: Some(0), .. }) => {}
            Fault::Ack(fault) => self.ack_faults.push(fault),
            Fault::Connect(failure) => self.connect_failure = Some(failure),
            Fault::StreamError {
                code: code @ Some(401 | 409 | 429 | 503 | 515 | 516),
            } => {
                self.end_streams(&stream_error(code));
            }
            Fault::StreamError { code } => self.announce(&stream_error(code)),
            Fault::Conflict { kind } => self.end_streams(&conflict(&kind)),
            Fault::BadXml => {
                self.end_streams(&parent(
                    "stream:error",
                    [node("xml-not-well-formed").build()],
                ));
            }
            Fault::CloseSocket => self.disconnect().for_each(|link| link.cut()),
            Fault::ClientExpiration { at } => {
                self.announce(&bulletin(node("client_expiration").attr("t", at)));
            }
            Fault::Clear => {
                self.ack_faults.clear();
                self.connect_failure = None;
            }
        }
    }

    pub(crate) fn next_ack_fault(&mut self, to: &str) -> Option<AckFault> {
        let applies = |fault: &AckFault| fault.to.as_ref().is_none_or(|only| only == to);
        let at = self.ack_faults.iter().position(applies)?;
        if used_up(&mut self.ack_faults[at].times) {
            return Some(self.ack_faults.remove(at));
        }
        Some(self.ack_faults[at].clone())
    }

    pub(crate) fn next_connect_failure(&mut self) -> Option<ConnectFailure> {
        let last = self
            .connect_failure
            .take_if(|failure| used_up(&mut failure.times));
        last.or_else(|| self.connect_failure.clone())
    }

    pub(crate) fn unlink(&mut self) {
        self.end_streams(&conflict("device_removed"));
        self.devices.clear();
    }

    pub(crate) fn notify(&mut self, stanza: Node) {
        let stanza = Arc::new(stanza);
        for device in self.devices.values_mut() {
            device.deliver(stanza.clone());
        }
    }

    pub(crate) fn links(&self) -> impl Iterator<Item = &Link> {
        self.devices.values().filter_map(Device::link)
    }

    pub(crate) fn report(&self) -> Report {
        Report {
            devices: self.devices.len(),
            connected: self.links().next().is_some(),
            has_keys: self.devices.values().any(|device| device.keys.is_some()),
            unacked: self.devices.values().map(Device::unacked).sum(),
            ..self.seen.clone()
        }
    }

    fn announce(&self, stanza: &Node) {
        self.links().for_each(|link| link.send(stanza.clone()));
    }

    fn end_streams(&mut self, error: &Node) {
        self.disconnect()
            .for_each(|link| link.end_with(error.clone()));
    }

    fn disconnect(&mut self) -> impl Iterator<Item = Link> {
        self.devices
            .values_mut()
            .filter_map(|device| device.set_link(None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ack_fault_counts_only_its_recipient() {
        let mut account = Account::default();
        account.apply(Fault::Ack(AckFault {
            code: Some(463),
            to: Some("1".into()),
            times: Some(2),
        }));
        let codes = ["1", "2", "1", "1"].map(|to| account.next_ack_fault(to)?.code);
        assert_eq!(codes, [Some(463), None, Some(463), None]);
    }

    #[test]
    fn connect_failure_lasts_until_cleared() {
        let mut account = Account::default();
        account.apply(Fault::Connect(ConnectFailure {
            reason: 402,
            ..ConnectFailure::default()
        }));
        account.next_connect_failure();
        assert_eq!(account.next_connect_failure().unwrap().reason, 402);
        account.apply(Fault::Clear);
        assert!(account.next_connect_failure().is_none());
    }
}
