//! Responses about users and sessions.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::sso::SignInMethods;
use crate::time::ApiTime;
use crate::words::Role;

/// A new session.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Session {
    /// Send this with further requests, as `Authorization: Bearer TOKEN`.
    pub token: String,
    /// Time at which the session ends.
    pub expires_at: ApiTime,
    /// The user who signed in.
    pub user: UserSummary,
}

/// The signed-in user.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SignedIn {
    /// `null` for an operator.
    pub user: Option<UserSummary>,
    /// Id of the account in which the request acts.
    pub account_id: u64,
    /// Name of that account.
    #[serde(default)]
    pub account_name: String,
    /// Whether that account is suspended.
    #[serde(default)]
    pub account_suspended: bool,
    /// Id of the account to which the user belongs. `null` for an operator.
    pub own_account_id: Option<u64>,
    /// Whether the caller may act in every account, by naming it in the header `X-Account`.
    #[serde(default)]
    pub manages_accounts: bool,
    /// What the caller may do. An operator counts as `admin`.
    pub role: Role,
    /// Whether the caller may see the cluster.
    pub operator: bool,
    /// Time of the node.
    pub now: ApiTime,
    /// Time at which the session ends. `null` for an operator.
    pub expires_at: Option<ApiTime>,
    /// The ways to sign in again.
    #[serde(default)]
    pub sign_in_methods: SignInMethods,
}

/// A person who signs in.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AccountUser {
    /// Id of the user.
    pub id: u64,
    /// Id of the account.
    pub account_id: u64,
    /// Email address with which the user signs in.
    pub email: String,
    /// Name of the user.
    pub name: String,
    /// What the user may do.
    pub role: Role,
    /// Whether the user cannot sign in.
    pub disabled: bool,
    /// Whether the user may see the cluster.
    pub operator: bool,
    /// Whether the user has their role in all accounts.
    #[serde(default)]
    pub manages_accounts: bool,
    /// The sign-in provider to which the user is linked, or `null`.
    pub sso_issuer: Option<String>,
    /// The id of the user at that provider, or `null`.
    pub sso_subject: Option<String>,
    /// Time at which the user was created.
    pub created_at: ApiTime,
}

/// A user.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = User)]
pub struct UserSummary {
    /// Id of the user.
    pub id: u64,
    /// Name of the user.
    pub name: String,
    /// Email address of the user.
    pub email: String,
}
