//! Sessions of dashboard users.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::{AccountId, UserId};
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, Table};
use zajil_tasks::boxed;

use crate::directory::Directory;
use crate::directory::requests::{Login, SessionUser};
use crate::directory::{DirectoryError, secret};

/// Sessions by the hash of their token.
pub const SESSIONS: TypedTable<[u8; 32], (), SessionRow> = TypedTable::new(
    Table::Sessions,
    "session",
    Kept::Until("the user signs out, or a later sign-in finds the session ended"),
    Personal::OnlyOfUsers,
);

/// Hashes of the sessions of a user, sorted by the end of the session.
pub const LISTED: TypedTable<UserId, (Timestamp, [u8; 32]), [u8; 32]> = TypedTable::plain(
    Table::Sessions,
    "session of a user",
    Kept::With(&SESSIONS.declaration),
    Personal::OnlyOfUsers,
)
.prefixed("user");

/// Duration of a session: a working day.
const SESSION_LENGTH: Duration = Duration::from_hours(12);

/// Maximum number of sessions of a user. Another login ends the oldest one.
const SESSIONS_PER_USER: usize = 100;

#[derive(Debug, Serialize, Deserialize)]
pub struct SessionRow {
    account: AccountId,
    user: UserId,
    expires_at: Timestamp,
    #[serde(default)]
    generation: u64,
}

impl Directory {
    /// Ends a session, if it exists.
    #[boxed]
    pub async fn logout(&self, token: &str) -> Result<(), DirectoryError> {
        let hash = secret::hash(token);
        let row = SESSIONS.row(hash, ());
        if let Some(session) = row.get(self.store()).await? {
            let listed = LISTED.row(session.user, (session.expires_at, hash));
            let deletes = vec![row.delete(), listed.delete()];
            self.store().write(deletes).await?;
        }
        Ok(())
    }

    /// Returns the user of a session token, or `None` if the session is unknown or has ended.
    #[boxed]
    pub async fn session(&self, token: &str) -> Result<Option<SessionUser>, DirectoryError> {
        let row = SESSIONS.row(secret::hash(token), ());
        let session = row.get(self.store()).await?;
        let Some(session) = session.filter(|session| self.now() < session.expires_at) else {
            return Ok(None);
        };
        let user = self.user(session.account, session.user).await?;
        let user = user.filter(|user| user.generation == session.generation);
        Ok(user.map(|user| SessionUser {
            user: Arc::new(user),
            expires_at: session.expires_at,
        }))
    }

    #[boxed]
    pub async fn begin_session(
        &self,
        user: crate::directory::User,
    ) -> Result<Login, DirectoryError> {
        let token = secret::new_token()?;
        let expires_at = self.now() + SESSION_LENGTH;
        let session = SessionRow {
            account: user.account,
            user: user.id,
            expires_at,
            generation: user.generation,
        };
        let mut writes = self.ended_sessions(user.id, SESSIONS_PER_USER - 1).await?;
        let hash = secret::hash(&token);
        writes.push(SESSIONS.row(hash, ()).put(&session));
        writes.push(LISTED.row(user.id, (expires_at, hash)).put(&hash));
        self.store().write(writes).await?;
        Ok(Login {
            token,
            expires_at,
            user,
        })
    }

    /// Returns writes that delete the expired sessions of a user, and the oldest beyond `kept`.
    pub(in crate::directory) async fn ended_sessions(
        &self,
        user: UserId,
        kept: usize,
    ) -> Result<Vec<RowWrite>, DirectoryError> {
        let mut scan = LISTED.scan(user);
        let listed = scan.next(self.store(), SESSIONS_PER_USER).await?;
        let (listed, now) = (listed.unwrap_or_default(), self.now());
        let mut writes = Vec::new();
        let too_many = listed.len().saturating_sub(kept);
        for (index, row) in listed.into_iter().enumerate() {
            if let Some((end, hash)) = row.sort()
                && (index < too_many || end < now)
            {
                writes.extend([SESSIONS.row(hash, ()).delete(), row.delete()]);
            }
        }
        Ok(writes)
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let session = SESSIONS.row([7; 32], ()).key;
        assert_key(&session, Table::Sessions, &[&[7; 32]], &[]);
        let listed = LISTED.row(id(1), (Timestamp::from_micros(2), [7; 32])).key;
        assert_key(&listed, Table::Sessions, &[b"user", ONE], &[TWO, &[7; 32]]);
    }
}
