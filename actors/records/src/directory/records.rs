//! Stored records of the directory, one type for each table.
//!
//! Older rows lack the fields that were added later, so new fields need `#[serde(default)]`.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use zajil_model::access::address_range::AddressRange;
use zajil_model::access::sso::Subject;
pub use zajil_model::access::{DEFAULT_RATE_LIMIT, MAX_RATE_LIMIT, Permission, Role};
use zajil_model::id::{AccountId, InstanceId, KeyId, TemplateId, UserId};
use zajil_model::message::OnAmbiguous;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::phone::Country;
use zajil_model::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    pub id: AccountId,
    /// Unique.
    pub name: String,
    pub created_at: Timestamp,
    /// Default for messages with an unknown outcome.
    #[serde(default)]
    pub on_ambiguous: OnAmbiguous,
    /// Replies that opt a recipient out, in addition to those of [`opt_out`](zajil_model::opt_outs::stop_words).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stop_words: Vec<String>,
    /// What words such as "cancel" stop. Read it with [`Self::ambiguous_scope`].
    #[serde(default, skip_serializing_if = "OptOutScope::is_default")]
    pub(super) ambiguous_words_stop: OptOutScope,
    /// Whether somebody has chosen `ambiguous_words_stop`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_chosen_ambiguous_scope: bool,
    /// Whether people with a possible opt-out still get marketing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sends_while_undecided: bool,
    /// Text that a person gets once, after a reply that opts them out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub opt_out_confirmation: Option<String>,
    /// Default country of phone numbers without a country code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub country: Option<Country>,
    /// Its keys and users are refused, and its instances are held.
    #[serde(default)]
    pub suspended: bool,
    /// Highest quota of each of its keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_rate_limit: Option<u64>,
    /// Most instances that it may have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_instances: Option<u64>,
    /// Highest daily cap of each of its instances.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_daily_cap: Option<u64>,
    /// A deleted account stays suspended, and has only its totals and its audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted_at: Option<Timestamp>,
}

impl Account {
    /// Returns what words such as "cancel" stop.
    pub const fn ambiguous_scope(&self) -> OptOutScope {
        self.ambiguous_words_stop
    }

    pub const fn choose_ambiguous_scope(&mut self, scope: OptOutScope) {
        self.ambiguous_words_stop = scope;
        self.has_chosen_ambiguous_scope = true;
    }
}

/// Defaults for the requests of an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AccountDefaults {
    pub on_ambiguous: OnAmbiguous,
    pub country: Option<Country>,
}

impl From<&Account> for AccountDefaults {
    fn from(account: &Account) -> Self {
        Self {
            on_ambiguous: account.on_ambiguous,
            country: account.country,
        }
    }
}

/// A person who signs in to the dashboard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    pub id: UserId,
    pub account: AccountId,
    /// Unique in the whole store, in lower case.
    pub email: String,
    pub name: String,
    /// Argon2id hash.
    pub password_hash: String,
    pub created_at: Timestamp,
    #[serde(default)]
    pub role: Role,
    #[serde(default)]
    pub disabled: bool,
    /// Whether the user may see the cluster, which concerns all accounts.
    #[serde(default)]
    pub operator: bool,
    /// Only sessions that began with this number count. So raising it also ends a login under way.
    #[serde(default)]
    pub generation: u64,
    /// Clients from which the user has signed in with this password, the latest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<IpAddr>,
    /// The identity to which the first single sign-on has linked the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Subject>,
    /// Whether a claim of the identity provider has created the user, and so decides their role.
    #[serde(default)]
    pub has_claimed_role: bool,
    /// Whether the user has their role in all accounts.
    #[serde(default)]
    pub manages_accounts: bool,
    /// Whether the user has ever had that right, so that their programs may name other accounts.
    #[serde(default)]
    pub has_managed_accounts: bool,
}

/// An API key, without its secret text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKey {
    /// Stays the same after a rotation.
    pub id: KeyId,
    pub account: AccountId,
    /// `None` if no user created the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    pub name: String,
    pub permissions: BTreeSet<Permission>,
    /// Requests per hour.
    pub rate_limit: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// Empty allows all addresses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_ips: Vec<AddressRange>,
    /// Empty allows all instances of the account.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub allowed_instances: BTreeSet<InstanceId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoked_at: Option<Timestamp>,
    pub created_at: Timestamp,
    /// Precise to a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_used_at: Option<Timestamp>,
    /// First characters of the text, so that people can recognize the key.
    pub prefix: String,
    /// Last four characters of the text.
    pub last4: String,
    /// SHA-256 of the text.
    pub hash: [u8; 32],
    /// Hash of the secret text from before the last rotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<FormerHash>,
    /// Users of the last two rotations, the latest first. No secret of an earlier one works.
    #[serde(default)]
    pub rotated_by: [Option<UserId>; 2],
}

impl ApiKey {
    pub fn may(&self, permission: Permission) -> bool {
        self.permissions.contains(&permission)
    }

    pub fn may_use(&self, instance: InstanceId) -> bool {
        self.allowed_instances.is_empty() || self.allowed_instances.contains(&instance)
    }

    pub fn allows_address(&self, address: IpAddr) -> bool {
        self.allowed_ips.is_empty() || self.allowed_ips.iter().any(|range| range.contains(address))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerHash {
    /// SHA-256 of the former text.
    pub hash: [u8; 32],
    /// End of its validity.
    pub until: Timestamp,
}

/// A text with `{{variables}}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredTemplate {
    pub id: TemplateId,
    /// Unique in its account.
    pub name: String,
    pub content: String,
    pub created_at: Timestamp,
}

#[derive(Clone, Debug)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// Number of all matching entries.
    pub total: u64,
}

/// Part of a list, newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageRequest {
    pub skip: u64,
    pub limit: usize,
}
