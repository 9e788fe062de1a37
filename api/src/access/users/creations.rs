//! Routes that list the keys, users and webhooks that a user has created.

use std::time::Duration;

use zajil_actors::audit::{AuditFilter, AuditLine};
use zajil_actors::directory::{Account, ApiKey, User};
use zajil_contract::time::ApiTime;
use zajil_contract::users::creations::{Creation, ListAllCreations, ListCreations};
use zajil_contract::words::{AuditAction, CreationKind, Involvement};
use zajil_model::id::UserId;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_tasks::{boxed, try_join_some_at_a_time};

use crate::auth::Visitor;
use crate::call::Call;
use crate::edge::error::{Answer, ApiError};
use crate::managed_accounts::ACCOUNTS_AT_ONCE;
use crate::state::ApiState;

/// A node's first start creates an account and its admin within this time, without an audit line.
const FIRST_START: Duration = Duration::from_secs(30);

/// The user who is asked about. Of a deleted user, only what the request names is known.
struct Author {
    id: Option<UserId>,
    email: Option<String>,
    /// When the user with that address was created. A deleted user may have had it before.
    since: Option<Timestamp>,
}

/// The search for what an author has created in one account.
struct Search<'a> {
    api: &'a ApiState,
    author: &'a Author,
    account: &'a Account,
    users: Vec<User>,
    found: Vec<Creation>,
    /// The keys whose secret the author has seen, as the audit log names them.
    own_keys: Vec<String>,
}

pub(super) async fn list_in_account(call: &Call<ListCreations>) -> Answer<Vec<Creation>> {
    let author = Author::named(call, call.query.user.as_deref()).await?;
    let account = call.directory().account(call.account).await?;
    let found = search(call, &author, &account.ok_or(ApiError::NOT_FOUND)?).await?;
    call.warn(author.typing_warning(&found));
    Ok(found)
}

pub(super) async fn list_in_all(call: &Call<ListAllCreations, Visitor>) -> Answer<Vec<Creation>> {
    let author = Author::named(call, call.query.user.as_deref()).await?;
    let accounts = call.directory().present_accounts().await?;
    let searches = Vec::from_iter(accounts.iter().map(|one| search(call, &author, one)));
    let found = try_join_some_at_a_time(searches, ACCOUNTS_AT_ONCE).await?;
    let found = found.concat();
    call.warn(author.typing_warning(&found));
    Ok(found)
}

#[boxed]
async fn search(api: &ApiState, author: &Author, account: &Account) -> Answer<Vec<Creation>> {
    let mut search = Search {
        api,
        author,
        account,
        users: api.directory().users(account.id).await?,
        found: Vec::new(),
        own_keys: Vec::new(),
    };
    search.keys().await?;
    search.users().await?;
    search.webhooks().await?;
    Ok(search.found)
}

impl Author {
    async fn named(api: &ApiState, named: Option<&str>) -> Answer<Self> {
        let named = named.ok_or_else(|| problem::required().in_field("user"))?;
        let named = named.trim().to_lowercase();
        if let Ok(id) = named.parse() {
            return Ok(Self {
                id: Some(id),
                email: None,
                since: None,
            });
        }
        if !named.contains('@') {
            return Err(problem::not_an_email().in_field("user").into());
        }
        let user = api.directory().user_of_email(&named).await?;
        Ok(Self {
            id: user.as_ref().map(|user| user.id),
            since: user.map(|user| user.created_at),
            email: Some(named),
        })
    }

    fn wrote(&self, line: &AuditLine) -> bool {
        line.actor.strip_prefix("user:").is_some_and(|id| {
            self.is(id.parse().ok()) || (self.email.is_some() && self.email == line.actor_name)
        })
    }

    fn is(&self, user: Option<UserId>) -> bool {
        self.id.is_some() && self.id == user
    }

    /// A wrong address must not look like a user who has created nothing.
    fn typing_warning(&self, found: &[Creation]) -> Option<Problem> {
        let is_unseen = found
            .iter()
            .all(|one| one.involvement == Involvement::Unknown);
        let email = self
            .email
            .as_ref()
            .filter(|_| self.id.is_none() && is_unseen);
        email.map(problem::author_unknown)
    }
}

impl Search<'_> {
    async fn keys(&mut self) -> Answer<()> {
        for key in self.api.directory().keys(self.account.id).await? {
            let Some(involvement) = self.involvement_in(&key).await? else {
                continue;
            };
            if involvement != Involvement::Unknown {
                self.own_keys.push(format!("key:{}", key.id));
            }
            if key.revoked_at.is_none() && key.expires_at.is_none_or(|at| at > self.api.now()) {
                let (kind, id) = (CreationKind::Key, key.id.get());
                self.add(kind, id, key.name, involvement, key.created_at);
            }
        }
        Ok(())
    }

    async fn users(&mut self) -> Answer<()> {
        for (index, user) in std::mem::take(&mut self.users).into_iter().enumerate() {
            // A user whom a claim has created counts as their own creator.
            if self.author.is(Some(user.id)) || user.has_claimed_role {
                continue;
            }
            let (action, at) = (AuditAction::UserCreated, user.created_at);
            let found = self.by_audit_log(action, &user.email, at).await?;
            let is_first_admin = index == 0 && at.since(self.account.created_at) < FIRST_START;
            let found = found.filter(|how| !is_first_admin || *how != Involvement::Unknown);
            if let Some(involvement) = found {
                let (kind, id) = (CreationKind::User, user.id.get());
                self.add(kind, id, user.email, involvement, at);
            }
        }
        Ok(())
    }

    async fn webhooks(&mut self) -> Answer<()> {
        for webhook in self.api.webhooks().records(self.account.id).await? {
            let (action, id) = (AuditAction::WebhookCreated, webhook.id.get());
            let at = webhook.created_at;
            if let Some(involvement) = self.by_audit_log(action, &id.to_string(), at).await? {
                let url = webhook.url.to_string();
                self.add(CreationKind::Webhook, id, url, involvement, at);
            }
        }
        Ok(())
    }

    /// A key has the ids of its users. Only the audit log still has the address of a deleted one.
    async fn involvement_in(&self, key: &ApiKey) -> Answer<Option<Involvement>> {
        if self.author.is(key.user) {
            return Ok(Some(Involvement::Created));
        }
        if key.rotated_by.iter().any(|user| self.author.is(*user)) {
            return Ok(Some(Involvement::Rotated));
        }
        let since = self.author.since;
        if self.author.email.is_none() || since.is_some_and(|since| since < key.created_at) {
            return Ok(None);
        }
        let (mut found, subject) = (None, key.id.to_string());
        let may_be_deleted = |id: &UserId| self.users.iter().all(|user| user.id != *id);
        if key.user.iter().any(may_be_deleted) {
            let action = AuditAction::KeyCreated;
            found = self.by_audit_log(action, &subject, key.created_at).await?;
        }
        if found.is_none() && key.rotated_by.iter().flatten().any(may_be_deleted) {
            let filter = AuditFilter {
                action: Some(AuditAction::KeyRotated.to_string()),
                actor: self.author.email.clone(),
                subject: Some(subject),
                from: Some(key.created_at),
                to: since,
            };
            let log = self.api.audit_log();
            let (lines, unread) = log.page(self.account.id, &filter, None, 1).await?;
            let rotated = lines.first().map(|_| Involvement::Rotated);
            found = rotated.or_else(|| unread.map(|_| Involvement::Unknown));
        }
        Ok(found)
    }

    async fn by_audit_log(
        &self,
        action: AuditAction,
        subject: &str,
        created_at: Timestamp,
    ) -> Answer<Option<Involvement>> {
        let log = self.api.audit_log();
        let line = log.line_of_creation(self.account.id, action.as_str(), subject, created_at);
        Ok(match line.await? {
            None => Some(Involvement::Unknown),
            Some(line) if self.author.wrote(&line) => Some(Involvement::Created),
            Some(line) if self.own_keys.contains(&line.actor) => Some(Involvement::CreatedWithKey),
            Some(_) => None,
        })
    }

    fn add(&mut self, kind: CreationKind, id: u64, name: String, how: Involvement, at: Timestamp) {
        self.found.push(Creation {
            account_id: self.account.id.get(),
            account_name: self.account.name.clone(),
            kind,
            id,
            name,
            involvement: how,
            created_at: ApiTime(at),
        });
    }
}
