//! HTTP requests that the load generator creates in advance, and a minimal HTTP/1.1 parser.

use crate::driver::LoadPlan;
use crate::workload::{MessageGenerator, path};

/// Requests that are sent one after the other: at least one for each instance (WhatsApp number).
#[derive(Clone, Debug)]
pub(crate) struct Requests {
    bytes: Vec<Vec<u8>>,
}

/// Minimum number of different requests, so that texts vary.
const MIN_REQUESTS: usize = 1_000;

impl Requests {
    pub(crate) fn prepare(plan: &LoadPlan) -> Self {
        let request = |n: usize| {
            let name = &plan.instances[n % plan.instances.len()];
            let body = MessageGenerator::new(n as u64).body(name, plan.messages);
            let head = format!(
                "POST {} HTTP/1.1\r\nhost: {}\r\nx-api-key: {}\r\ncontent-type: \
                 application/json\r\ncontent-length: {}\r\n\r\n",
                path(plan.messages),
                plan.address,
                plan.key,
                body.len()
            );
            (head + &body).into_bytes()
        };
        let bytes = (0..plan.instances.len().max(MIN_REQUESTS))
            .map(request)
            .collect();
        Self { bytes }
    }

    /// Returns request `n`. Starts over after the last one.
    pub(crate) fn get(&self, n: u64) -> &[u8] {
        &self.bytes[(n % self.bytes.len() as u64) as usize]
    }
}

/// Parses a response at the start of a buffer. Returns its status and length, or `None` if it is
/// incomplete.
pub(super) fn answer(bytes: &[u8]) -> Option<(u16, usize)> {
    let (head, length) = http_message(bytes)?;
    Some((head.get(9..12)?.parse().ok()?, length))
}

/// Finds the request or response at the start of a buffer. Returns its head, and the length of the
/// whole message, or `None` if it is incomplete.
pub(crate) fn http_message(bytes: &[u8]) -> Option<(&str, usize)> {
    let end = bytes.windows(4).position(|end| end == b"\r\n\r\n")? + 4;
    let head = std::str::from_utf8(&bytes[..end]).ok()?;
    let length = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length")
            .then(|| value.trim().parse::<usize>().ok())?
    });
    let total = end + length.unwrap_or(0);
    (bytes.len() >= total).then_some((head, total))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_is_parsed_once_complete() {
        let text = b"HTTP/1.1 201 Created\r\nContent-Length: 4\r\nx: y\r\n\r\nbodyHTTP";

        assert_eq!(answer(text), Some((201, text.len() - 4)));
        assert_eq!(answer(&text[..text.len() - 5]), None);
        assert_eq!(answer(&text[..30]), None);
    }
}
