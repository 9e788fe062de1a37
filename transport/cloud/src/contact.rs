//! A person as Meta names them in responses and callbacks.

use std::cell::OnceCell;

use rustc_hash::FxHashMap;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;

use crate::json::{Items, Lenient, Scalar, meta_objects};

meta_objects! {
    pub(crate) struct Contact<'a> {
        /// The number under which WhatsApp knows the person. It may differ from their phone number.
        pub(crate) wa_id: Scalar<'a>,
        pub(crate) user_id: Scalar<'a>,
        /// The id that linked business portfolios share.
        pub(crate) parent_user_id: Scalar<'a>,
        pub(crate) profile: Lenient<Profile<'a>>,
    }

    pub(crate) struct Profile<'a> {
        pub(crate) name: Scalar<'a>,
    }
}

impl Contact<'_> {
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Address> {
        addresses(&self.wa_id, [&self.user_id, &self.parent_user_id])
    }
}

/// Finds a person among the contacts of a change, which may be a thousand.
pub(crate) struct Contacts<'c> {
    all: &'c Items<Contact<'c>>,
    /// By each of their addresses, as Meta wrote it. A change with only statuses never needs this.
    index: OnceCell<FxHashMap<&'c str, &'c Contact<'c>>>,
}

impl<'c> Contacts<'c> {
    pub(crate) const fn new(all: &'c Items<Contact<'c>>) -> Self {
        let index = OnceCell::new();
        Self { all, index }
    }

    pub(crate) fn first(&self) -> Option<&'c Contact<'c>> {
        self.all.items().next()
    }

    pub(crate) fn with(&self, address: &str) -> Option<&'c Contact<'c>> {
        let index = self.index.get_or_init(|| {
            let mut index = FxHashMap::default();
            for contact in self.all.items() {
                let fields = [&contact.wa_id, &contact.user_id, &contact.parent_user_id];
                for written in fields.into_iter().filter_map(Scalar::get) {
                    index.entry(written).or_insert(contact);
                }
            }
            index
        });
        index.get(address).copied()
    }
}

/// Returns the valid addresses in the fields of a person.
pub(crate) fn addresses(
    number: &Scalar<'_>,
    users: [&Scalar<'_>; 2],
) -> impl Iterator<Item = Address> + use<> {
    let [user, parent] = users.map(|id| id.get()?.parse().ok().map(Address::User));
    let number = Phone::from_digits(number.text()).ok().map(Address::Phone);
    [number, user, parent].into_iter().flatten()
}
