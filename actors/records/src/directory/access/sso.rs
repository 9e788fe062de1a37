//! Users of single sign-on: finds, links and creates them, and remembers who was removed.

use zajil_actors_runtime::rows::{Change, Kept, Personal, TypedTable};
use zajil_model::access::sso::{Claimant, KnownUser, Subject};
use zajil_model::id::{AccountId, UserId};
use zajil_model::problem;
use zajil_storage::{RowWrite, Table};
use zajil_tasks::boxed;

use super::users::{USERS, normal_email};
use crate::directory::Directory;
use crate::directory::accounts::MAX_NAME;
use crate::directory::{DirectoryError, Role, User, secret};

/// Users by the hash of their subject. A row counts only while its user has that subject.
pub const SUBJECTS: TypedTable<[u8; 32], (), (AccountId, UserId)> = TypedTable::plain(
    Table::UniqueNames,
    "subject of a user",
    Kept::With(&USERS.declaration),
    Personal::OnlyOfUsers,
)
.prefixed("subject\0");

/// Hashes of the addresses and subjects of removed users.
pub const REMOVED: TypedTable<AccountId, [u8; 32], ()> = TypedTable::plain(
    Table::UniqueNames,
    "mark of a removed user",
    Kept::Until("the account is deleted"),
    Personal::OnlyOfUsers,
)
.prefixed("removed user\0");

impl Directory {
    /// Returns the user who has the claimant's subject, or else their address.
    #[boxed]
    pub async fn user_of_claimant(
        &self,
        claimant: &Claimant,
    ) -> Result<Option<User>, DirectoryError> {
        if let Some(user) = self.user_of_subject(&claimant.subject).await? {
            return Ok(Some(user));
        }
        match &claimant.email {
            Some(email) => self.user_of_email(email).await,
            None => Ok(None),
        }
    }

    /// Checks that the claimant may sign in as [their user](Self::user_of_claimant), and stores
    /// their subject and role.
    #[boxed]
    pub async fn admit_claimant(
        &self,
        claimant: &Claimant,
        user: &User,
        reads_roles: bool,
    ) -> Result<User, DirectoryError> {
        self.refuse_suspended(user.account).await?;
        let link = SUBJECTS.row(subject_hash(&claimant.subject), ());
        let ids = (user.account, user.id);
        let is_listed = link.get(self.store()).await? == Some(ids);
        let generation = user.generation;
        let admit = |user: &mut User| {
            let known = KnownUser {
                subject: user.subject.as_ref(),
                is_disabled: user.disabled,
                role: user.role,
                has_claimed_role: user.has_claimed_role,
                reaches_all_accounts: user.operator || user.manages_accounts,
            };
            let role = claimant.admit_as(known, reads_roles)?;
            // A sign-in that is under way must not restore a link that has just been removed.
            if user.generation != generation {
                return Err(problem::sso_attempt_unknown().into());
            }
            if is_listed && user.subject.is_some() && user.role == role {
                return Ok(Change::Keep);
            }
            user.subject = Some(claimant.subject.clone());
            // Only the operator token widens what somebody may do in all accounts.
            user.manages_accounts &= role <= user.role;
            user.role = role;
            Ok::<_, DirectoryError>(Change::Put(vec![link.put(&ids)]))
        };
        let row = USERS.row(user.account, user.id);
        Ok(row.update(self.store(), admit).await?.1)
    }

    /// Creates a user with the role that the provider claims, unless the account has removed them.
    #[boxed]
    pub async fn create_claimant(
        &self,
        claimant: &Claimant,
        account: AccountId,
        email: &str,
        role: Role,
    ) -> Result<User, DirectoryError> {
        self.refuse_suspended(account).await?;
        let subject = subject_hash(&claimant.subject);
        for hash in [email_hash(email), subject] {
            if REMOVED
                .row(account, hash)
                .get(self.store())
                .await?
                .is_some()
            {
                return Err(problem::sso_access_ended().into());
            }
        }
        let name = claimant.name.as_deref().unwrap_or(email);
        let name: String = name.chars().take(MAX_NAME).collect();
        let password = unknown_password()?;
        let user = User {
            subject: Some(claimant.subject.clone()),
            has_claimed_role: true,
            ..self
                .new_user(account, email, &name, &password, role)
                .await?
        };
        let link = SUBJECTS.row(subject, ()).put(&(account, user.id));
        self.add_user(user, Some(link)).await
    }

    /// Links a user to a subject that the operator names. It replaces no link.
    #[boxed]
    pub async fn link_user(
        &self,
        account: AccountId,
        id: UserId,
        subject: &Subject,
    ) -> Result<User, DirectoryError> {
        let holder = self.user_of_subject(subject).await?;
        if let Some(holder) = holder.filter(|holder| holder.id != id) {
            return Err(problem::subject_taken(holder.email).into());
        }
        let link = SUBJECTS.row(subject_hash(subject), ());
        let put = |user: &mut User| {
            if user.subject.get_or_insert_with(|| subject.clone()) != subject {
                return Err(problem::already_linked().into());
            }
            Ok::<_, DirectoryError>(Change::Put(vec![link.put(&(account, id))]))
        };
        Ok(USERS.row(account, id).update(self.store(), put).await?.1)
    }

    async fn user_of_subject(&self, subject: &Subject) -> Result<Option<User>, DirectoryError> {
        let link = SUBJECTS.row(subject_hash(subject), ());
        let Some((account, id)) = link.get(self.store()).await? else {
            return Ok(None);
        };
        let user = self.user(account, id).await?;
        Ok(user.filter(|user| user.subject.as_ref() == Some(subject)))
    }

    /// Stores the marks that keep a claim from creating this user again. They have no effect while
    /// the user exists, so they are written before the removal.
    pub(in crate::directory) async fn mark_removed(
        &self,
        user: &User,
    ) -> Result<(), DirectoryError> {
        let subject = user.subject.as_ref().map(subject_hash);
        let hashes = subject.into_iter().chain([email_hash(&user.email)]);
        let marks = hashes.map(|hash| REMOVED.row(user.account, hash).put(&()));
        self.store().write(marks.collect()).await?;
        Ok(())
    }

    async fn refuse_suspended(&self, account: AccountId) -> Result<(), DirectoryError> {
        if self.is_suspended(account).await? {
            return Err(problem::account_suspended().into());
        }
        Ok(())
    }
}

/// Returns a password that nobody is told, for a user who signs in only through the provider.
pub fn unknown_password() -> Result<String, DirectoryError> {
    Ok(secret::new_token()?)
}

/// Returns the write that frees the subject of a user who is being removed or unlinked.
pub(in crate::directory) fn link_deletion(user: &User) -> Option<RowWrite> {
    let subject = user.subject.as_ref()?;
    Some(SUBJECTS.row(subject_hash(subject), ()).delete())
}

fn subject_hash(Subject { issuer, id }: &Subject) -> [u8; 32] {
    secret::hash(&format!("{issuer}\0{id}"))
}

fn email_hash(email: &str) -> [u8; 32] {
    secret::hash(&normal_email(email))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let link = SUBJECTS.row([7; 32], ()).key;
        assert_key(&link, Table::UniqueNames, &[b"subject\0", &[7; 32]], &[]);
        let mark = REMOVED.row(id(1), [7; 32]).key;
        assert_key(
            &mark,
            Table::UniqueNames,
            &[b"removed user\0", ONE],
            &[&[7; 32]],
        );
    }
}
