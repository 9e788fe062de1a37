//! Links in format 2: one row for each address, which also has its opt-ins. And the list of moves up
//! to format 8.

use serde::Deserialize;
use zajil_actors_runtime::rows::{self, Kept, Personal, TypedTable};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope, REPLY, Wish};
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{StoreError, Table};

/// The last six digits of the phone numbers that people have left, by the day of the move. Only the
/// deletion of an account still needs to know these rows.
pub const ENDINGS: TypedTable<AccountId, (Day, u64), u64> = TypedTable::new(
    Table::People,
    "ending of a number that was left",
    Kept::Forever("few people move"),
    Personal::No,
)
.prefixed("moved");

/// What format 2 stores about an address besides its opt-out.
#[derive(Debug, Deserialize)]
pub(super) struct Person {
    /// The user id in the row of the phone number, and the reverse.
    #[serde(default)]
    other: Option<Address>,
    /// When the person last opted in to all messages, by the channel's clock.
    #[serde(default)]
    all_since: Option<Timestamp>,
    #[serde(default)]
    marketing_since: Option<Timestamp>,
}

impl Person {
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        rows::decode("person", bytes)
    }

    pub(super) fn link(&self, from: &Address) -> Option<AddressLink> {
        Some(AddressLink {
            from: from.clone(),
            to: self.other.clone()?,
            moved_at: None,
        })
    }

    pub(super) fn opt_ins(&self, recipient: &Address) -> Vec<OptOutRequest> {
        let times = [
            (OptOutScope::All, self.all_since),
            (OptOutScope::Marketing, self.marketing_since),
        ];
        let opt_in = |(scope, at): (_, Option<_>)| {
            Some(OptOutRequest {
                recipient: recipient.clone(),
                wish: Wish::Start(scope),
                at: at?,
                source: REPLY.to_owned(),
                reason: None,
                is_copy: false,
            })
        };
        times.into_iter().filter_map(opt_in).collect()
    }
}
