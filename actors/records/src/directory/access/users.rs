//! Users of an account: creation, changes and removal.

use zajil_actors_runtime::rows::{Change, Kept, Personal, TypedTable};
use zajil_model::access::password::{MAX_PASSWORD, MIN_PASSWORD, is_easy_to_guess};
use zajil_model::id::{AccountId, UserId};
use zajil_model::problem;
use zajil_storage::{RowWrite, Table, WriteResult};
use zajil_tasks::boxed;

use super::sso::link_deletion;
use crate::directory::Directory;
use crate::directory::accounts::MAX_NAME;
use crate::directory::already_taken;
use crate::directory::records::User;
use crate::directory::{DirectoryError, Role, check_length};

pub const USERS: TypedTable<AccountId, UserId, User> = TypedTable::new(
    Table::Users,
    "user",
    Kept::Until("the user is removed"),
    Personal::OnlyOfUsers,
);
pub const EMAILS: TypedTable<String, (), (AccountId, UserId)> = TypedTable::plain(
    Table::UniqueNames,
    "email",
    Kept::With(&USERS.declaration),
    Personal::OnlyOfUsers,
)
.prefixed("email\0");

/// Maximum length of an email address, in characters (RFC 5321).
pub(in crate::directory) const MAX_EMAIL: usize = 254;

/// Maximum number of users of an account, because one page lists all of them.
const MAX_USERS: usize = 1_000;

/// `None` keeps a value.
#[derive(Clone, Copy, derive_more::Debug, Default)]
#[debug("UserChange(…)")]
pub struct UserChange<'a> {
    pub name: Option<&'a str>,
    pub role: Option<Role>,
    pub disabled: Option<bool>,
    pub operator: Option<bool>,
    pub manages_accounts: Option<bool>,
    /// Whether an admin makes the change, and not the operator's token.
    pub is_by_admin: bool,
    pub password: Option<&'a str>,
    /// Removes the user's subject, so that their address links them again.
    pub unlinks: bool,
}

impl UserChange<'_> {
    /// Whether an admin would gain the user's access, or give the user more of it. Only the operator
    /// may decide that for a user who manages all accounts.
    fn ends_management_by(&self, user: &User) -> bool {
        let enables = user.disabled && self.disabled == Some(false);
        let promotes = self.role.is_some_and(|role| role > user.role);
        self.is_by_admin && (self.password.is_some() || enables || promotes)
    }
}

pub(in crate::directory) fn user_rows(user: &User) -> [RowWrite; 2] {
    let email = EMAILS.row(user.email.clone(), ());
    [
        email.insert(&(user.account, user.id)),
        USERS.row(user.account, user.id).insert(user),
    ]
}

/// Normalizes an email address for comparisons: lower case, without surrounding spaces.
pub(in crate::directory) fn normal_email(email: &str) -> String {
    email.trim().to_lowercase()
}

/// Checks the fields of a new user, and returns an error for each invalid field. `name` is `None`
/// if the caller gave none. Does not check whether the email is already in use.
pub fn check_user(email: &str, name: Option<&str>, password: &str) -> Vec<DirectoryError> {
    let checks = [
        check_email(&normal_email(email)),
        name.map_or(Ok(()), |name| check_length("name", name, 1, MAX_NAME)),
        check_new_password(password, email),
    ];
    checks.into_iter().filter_map(Result::err).collect()
}

/// Only a new password is judged. A stored one signs in, however weak it is.
fn check_new_password(password: &str, email: &str) -> Result<(), DirectoryError> {
    check_length("password", password, MIN_PASSWORD, MAX_PASSWORD)?;
    if is_easy_to_guess(password, email) {
        return Err(problem::password_weak().at("password").into());
    }
    Ok(())
}

fn check_email(email: &str) -> Result<(), DirectoryError> {
    check_length("email", email, 3, MAX_EMAIL)?;
    if email.contains('@') && !email.contains(char::is_whitespace) {
        return Ok(());
    }
    Err(problem::not_an_email().in_field("email").into())
}

impl Directory {
    /// Creates a user. The email is unique in the whole store.
    ///
    /// # Errors
    /// `Field` if a value is invalid or the email is taken, `NotFound` if the account does not
    /// exist.
    #[boxed]
    pub async fn create_user(
        &self,
        account: AccountId,
        email: &str,
        name: &str,
        password: &str,
        role: Role,
    ) -> Result<User, DirectoryError> {
        let user = self.new_user(account, email, name, password, role).await?;
        self.add_user(user, None).await
    }

    /// Returns a valid user who has an id, and is not stored yet.
    pub(in crate::directory) async fn new_user(
        &self,
        account: AccountId,
        email: &str,
        name: &str,
        password: &str,
        role: Role,
    ) -> Result<User, DirectoryError> {
        if let Some(error) = check_user(email, Some(name), password).into_iter().next() {
            return Err(error);
        }
        if self.undeleted_account(account).await?.is_none() {
            return Err(DirectoryError::NotFound("account"));
        }
        if self.users(account).await?.len() >= MAX_USERS {
            return Err(problem::too_many_users(MAX_USERS).at("email").into());
        }
        Ok(User {
            id: self.inner.ids.allocate().await?,
            account,
            email: normal_email(email),
            name: name.to_owned(),
            password_hash: self.hash_password(password).await?,
            created_at: self.now(),
            role,
            disabled: false,
            operator: false,
            generation: 0,
            clients: Vec::new(),
            subject: None,
            has_claimed_role: false,
            manages_accounts: false,
            has_managed_accounts: false,
        })
    }

    /// Stores a new user, and the row that finds them by their subject, unless the email is taken.
    pub(in crate::directory) async fn add_user(
        &self,
        user: User,
        link: Option<RowWrite>,
    ) -> Result<User, DirectoryError> {
        let writes = user_rows(&user).into_iter().chain(link).collect();
        match self.store().write(writes).await? {
            WriteResult::Applied => Ok(user),
            WriteResult::Conflict { .. } => Err(already_taken("email")),
        }
    }

    #[boxed]
    pub async fn user(
        &self,
        account: AccountId,
        id: UserId,
    ) -> Result<Option<User>, DirectoryError> {
        Ok(USERS.row(account, id).get(self.store()).await?)
    }

    /// Returns the users of an account, oldest first.
    #[boxed]
    pub async fn users(&self, account: AccountId) -> Result<Vec<User>, DirectoryError> {
        Ok(USERS.scan(account).all(self.store()).await?)
    }

    /// Changes a user. Their sessions end if they are disabled or unlinked, or get a new password.
    pub async fn change_user(
        &self,
        account: AccountId,
        id: UserId,
        change: UserChange<'_>,
    ) -> Result<User, DirectoryError> {
        if let Some(name) = change.name {
            check_length("name", name, 1, MAX_NAME)?;
        }
        let mut hash = None;
        if let Some(password) = change.password {
            // The update below reports a user who does not exist.
            let email = self.user(account, id).await?.map(|user| user.email);
            check_new_password(password, &email.unwrap_or_default())?;
            hash = Some(self.hash_password(password).await?);
        }
        let put = |user: &mut User| {
            if let Some(name) = change.name {
                name.clone_into(&mut user.name);
            }
            if let Some(hash) = &hash {
                user.password_hash.clone_from(hash);
                user.clients.clear();
            }
            user.manages_accounts = change.manages_accounts.unwrap_or(user.manages_accounts)
                && !change.ends_management_by(user);
            user.has_managed_accounts |= user.manages_accounts;
            user.role = change.role.unwrap_or(user.role);
            user.disabled = change.disabled.unwrap_or(user.disabled);
            user.operator = change.operator.unwrap_or(user.operator);
            let unlink = link_deletion(user).filter(|_| change.unlinks);
            user.subject.take_if(|_| change.unlinks);
            user.generation += u64::from(hash.is_some() || user.disabled || unlink.is_some());
            Ok::<_, DirectoryError>(Change::Put(Vec::from_iter(unlink)))
        };
        Ok(USERS.row(account, id).update(self.store(), put).await?.1)
    }

    /// Removes a user with their sessions, and frees their email address.
    #[boxed]
    pub async fn remove_user(
        &self,
        account: AccountId,
        id: UserId,
    ) -> Result<User, DirectoryError> {
        if let Some(user) = self.user(account, id).await? {
            self.mark_removed(&user).await?;
        }
        let delete = |user: &mut User| {
            let mut writes = vec![EMAILS.row(user.email.clone(), ()).delete()];
            writes.extend(link_deletion(user));
            Ok::<_, DirectoryError>(Change::Delete(writes))
        };
        let (user, _) = USERS.row(account, id).update(self.store(), delete).await?;
        let sessions = self.ended_sessions(id, 0).await?;
        if !sessions.is_empty() {
            self.store().write(sessions).await?;
        }
        Ok(user)
    }

    #[boxed]
    pub async fn user_of_email(&self, email: &str) -> Result<Option<User>, DirectoryError> {
        let row = EMAILS.row(normal_email(email), ());
        match row.get(self.store()).await? {
            Some((account, user)) => self.user(account, user).await,
            None => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_hides_a_new_password() {
        let change = UserChange {
            password: Some("hush"),
            ..UserChange::default()
        };

        assert_eq!(format!("{change:?}"), "UserChange(…)");
    }
}
