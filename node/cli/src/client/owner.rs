//! Finds the account of the instance, batch, message or webhook that a command names.
//!
//! Alerts and logs name these things without their account, which the node needs from an operator.

use axum::body::Body;
use http::{Response, StatusCode};
use zajil_client::{Outgoing, Reply};
use zajil_contract::instances::GetInstance;
use zajil_contract::operations::{AccountDetail, ListAccounts};
use zajil_contract::route::Route;

use super::{ClientAuth, NodeClient};

/// Beginnings of the routes that name one thing of an account. A GET of each shows that thing.
const THINGS: [&str; 4] = [
    "/instances/{instance}",
    "/batches/{id}",
    "/messages/{id}",
    "/webhooks/{id}",
];

/// Maximum number of accounts to search. Each needs a request.
const MAX_ACCOUNTS: usize = 100;

pub(super) enum Owner {
    Account(u64),
    /// No account has the thing, as this response says.
    Nobody(Box<Response<Body>>),
}

/// Returns `None` if no search is needed, or if it has no certain result. The node then uses its
/// only account, or asks for one.
pub(super) async fn find(client: &NodeClient, path: &str, target: &str) -> Option<Owner> {
    let is_open = client.account.get().is_none() && matches!(client.auth, ClientAuth::Operator(_));
    if !is_open || !THINGS.iter().any(|thing| path.starts_with(thing)) {
        return None;
    }
    let listed = client.send(ListAccounts::call().into()).await.ok()?;
    let accounts: Vec<AccountDetail> = Reply::read(listed).await.ok()?.data;
    if !(2..=MAX_ACCOUNTS).contains(&accounts.len()) {
        return None;
    }
    let thing = Vec::from_iter(target.split(['/', '?']).take(3)).join("/");
    let (mut owner, mut nobody) = (None, None);
    for account in accounts {
        let request = Outgoing {
            // It gives the method and the API, which are the same for all things.
            route: GetInstance::INFO,
            target: thing.clone(),
            content_type: None,
            body: Body::empty(),
        };
        let response = client.for_account(account.id).send(request).await.ok()?;
        match response.status() {
            StatusCode::OK if owner.is_none() => owner = Some(Owner::Account(account.id)),
            StatusCode::NOT_FOUND => nobody = Some(Owner::Nobody(Box::new(response))),
            _ => return None,
        }
    }
    owner.or(nobody)
}
