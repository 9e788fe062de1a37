//! The changes of contacts that scenarios make, and their requests. Each of them can be repeated.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zajil_tests::Customer;
use zajil_tests::clock::Stopwatch;
use zajil_tests::http::{RequestError, RequestOptions};
use zajil_tests::load::phone_number;
use zajil_tests::wait::{millis, seconds};

/// Longer than any change takes, also with a slow database.
const RESPONSE_TIMEOUT: Duration = seconds(120);

const RETRY_DELAY: Duration = millis(250);

/// People are named by their index for [`phone_number`].
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// Imports a list with the columns `Status` and `Balance` into a group.
    Import {
        people: Vec<u32>,
        /// Those whose status is `Blocked`. The others are `Active`.
        blocked: Range<u32>,
        group: i64,
        balance: u32,
    },
    Join(Range<u32>, i64),
    Leave(Range<u32>, i64),
    Clear(i64),
    /// Deletes the contacts of a group, which has this many members.
    DeleteMembers(i64, u64),
}

pub(crate) struct Attempt(JoinSet<Result<u16, RequestError>>);

impl Change {
    /// Returns an import that blocks nobody.
    pub(crate) fn import(people: Range<u32>, group: i64, balance: u32) -> Self {
        Self::Import {
            people: people.collect(),
            blocked: 0..0,
            group,
            balance,
        }
    }

    pub(crate) const fn group(&self) -> i64 {
        match *self {
            Self::Import { group, .. }
            | Self::Join(_, group)
            | Self::Leave(_, group)
            | Self::Clear(group)
            | Self::DeleteMembers(group, _) => group,
        }
    }

    /// Sends the request once, in the background.
    pub(crate) fn start(&self, customer: Customer) -> Attempt {
        let ((path, options), mut task) = (self.request(), JoinSet::new());
        task.spawn(async move { Ok(customer.call(Method::POST, &path, options).await?.status) });
        Attempt(task)
    }

    /// Repeats the request until it succeeds, as long as it gets 503 or no response.
    pub(crate) async fn repeat(&self, customer: &Customer, limit: Duration) -> Result<()> {
        let ((path, options), took) = (self.request(), Stopwatch::start());
        loop {
            let failure = match customer.call(Method::POST, &path, options.clone()).await {
                Ok(response) if response.is_success() => {
                    let rest = response.data()["next_cursor"].take();
                    ensure!(rest.is_null(), "{self} needs more than one step");
                    return Ok(());
                }
                Ok(response) => {
                    ensure!(response.status == 503, "{self} got {}", response.text());
                    response.text()
                }
                Err(error) => error.to_string(),
            };
            ensure!(took.elapsed() < limit, "{self} still fails: {failure}");
            println!("{self} is repeated after {failure}");
            sleep(RETRY_DELAY).await;
        }
    }

    fn request(&self) -> (String, RequestOptions) {
        let of_group = |verb: &str| format!("/contact-groups/{}/{verb}", self.group());
        let selection = |people: &Range<u32>| {
            let phones = Vec::from_iter(people.clone().map(phone_number));
            RequestOptions::json(&json!({ "phone_numbers": phones }))
        };
        let (path, options) = match self {
            Self::Import {
                people,
                blocked,
                group,
                balance,
            } => {
                let row = |person: &u32| {
                    let status = status(blocked.contains(person));
                    format!("{},{status},{balance}", phone_number(*person))
                };
                let rows = Vec::from_iter(people.iter().map(row)).join("\n");
                let list = format!("phone,Status,Balance\n{rows}\n");
                let path = format!("/contacts/import?group_id={group}");
                (path, RequestOptions::bytes("text/csv", list))
            }
            Self::Join(people, _) => (of_group("add"), selection(people)),
            Self::Leave(people, _) => (of_group("remove"), selection(people)),
            Self::Clear(_) => (of_group("clear"), RequestOptions::json(&json!({}))),
            Self::DeleteMembers(group, count) => {
                let filter = json!({ "group_id": group, "expected": count });
                let path = "/contacts/delete-matching".to_owned();
                (path, RequestOptions::json(&filter))
            }
        };
        (path, options.timeout(RESPONSE_TIMEOUT))
    }
}

impl Attempt {
    /// Waits for the status of the response.
    pub(crate) async fn outcome(self) -> Result<u16, RequestError> {
        self.0.join_all().await.remove(0)
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self {
            Self::Import { .. } => "the import into",
            Self::Join(..) => "the addition to",
            Self::Leave(..) => "the removal from",
            Self::Clear(_) => "the clearing of",
            Self::DeleteMembers(..) => "the deletion of the members of",
        };
        write!(f, "{what} group {}", self.group())
    }
}

pub(super) const fn status(is_blocked: bool) -> &'static str {
    if is_blocked { "Blocked" } else { "Active" }
}
