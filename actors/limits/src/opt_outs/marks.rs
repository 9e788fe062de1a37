//! The entries for statuses and tags such as `Blocked`. Only the writer of contacts changes them.

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable, read_all};
use zajil_model::cluster::barrier::log::CAUGHT_UP_FOR;
use zajil_model::contacts::column::consent::Answers;
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutState, Wish};
use zajil_model::people::address::Address;
use zajil_storage::{Row, StoreError, Table};
use zajil_tasks::boxed;

use super::announcer::Announcement;
use super::requests::REQUESTS;
use super::{OptOutList, OptOuts};

/// The accounts whose marketing waits for the migration. The value is the id of the last contact
/// whose marks are entered, or 0.
pub const AWAITED_MARKS: TypedTable<AccountId, (), u64> = TypedTable::plain(
    Table::Meta,
    "progress of entering marks",
    Kept::Forever("the migration deletes the row"),
    Personal::No,
)
.prefixed("awaited_marks");

pub fn is_row_of_mark(row: &Row) -> bool {
    let request = REQUESTS
        .declaration
        .has_key(&row.key)
        .then(|| REQUESTS.decode(&row.value));
    matches!(request, Some(Ok(request)) if request.wish == Wish::Mark)
}

impl OptOutList {
    /// Returns the marks that are in force for an address.
    #[boxed]
    pub async fn marks(&self, account: AccountId, person: &Address) -> Result<Answers, StoreError> {
        let ((consent, requests), mut marks) =
            (self.read(account, person).await?, Answers::default());
        for request in requests {
            if request.wish == Wish::Mark && OptOutState::of(&request).mark == consent.mark {
                marks.include(&request.reason.unwrap_or_default().into());
            }
        }
        Ok(marks)
    }

    pub(super) async fn awaits_marks(&self, account: AccountId) -> Result<bool, StoreError> {
        let row = AWAITED_MARKS.row(account, ());
        Ok(row.get_bytes(self.store()).await?.is_some())
    }
}

impl OptOuts {
    /// Reads the marks of those people who have any.
    #[boxed]
    pub async fn marks_among(
        &self,
        account: AccountId,
        mut people: Vec<Address>,
    ) -> Result<Vec<(Address, Answers)>, StoreError> {
        let set = self.list.suppressions(account).await?;
        people.retain(|person| set.is_marked(person));
        let marks = read_all(people.iter().map(|person| self.list.marks(account, person))).await?;
        for person in people.iter().filter(|person| !set.is_marked(person)) {
            // The node that has ended the mark stopped before it told the others.
            let (_, stored) = self.list.read(account, person).await?;
            self.announce(Announcement::new(account, stored));
        }
        Ok(people.into_iter().zip(marks).collect())
    }

    /// Lets the marketing of the accounts go on whose marks the migration has entered.
    #[boxed]
    pub async fn follow_migration(&self) -> Result<(), StoreError> {
        for (account, set) in self.list.all_in_memory() {
            if !set.awaits_marks() || self.list.awaits_marks(account).await? {
                continue;
            }
            if self.node.ownership.is_alone() {
                set.change_wait(|_| false);
            } else {
                // A node that the writer could not reach has read the barrier log by then.
                self.node.duties.spawn(async move {
                    tokio::time::sleep(CAUGHT_UP_FOR).await;
                    set.change_wait(|_| false);
                });
            }
        }
        Ok(())
    }
}
