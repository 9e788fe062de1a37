//! The bytes that the keys of a table can have.
//!
//! Many typed tables share one table of the store. Their keys differ in a prefix or in length, or
//! because an id begins with a zero byte and a prefix never does. Tests use these patterns to show
//! that no two tables can have the same key.

/// What the type of a key tells about its bytes.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub min_len: usize,
    pub max_len: usize,
    /// Ids are below 2^53, so their first byte is zero.
    pub begins_with_id: bool,
}

/// A fixed text, and then the bytes of a key.
#[derive(Clone, Copy, Debug)]
pub struct KeyPattern {
    pub prefix: &'static str,
    pub shape: Shape,
}

impl KeyPattern {
    pub(super) fn fits(self, key: &[u8]) -> bool {
        let shape = self.shape;
        key.strip_prefix(self.prefix.as_bytes())
            .is_some_and(|rest| {
                (shape.min_len..=shape.max_len).contains(&rest.len())
                    && (!shape.begins_with_id || rest[0] == 0)
            })
    }
}

impl Shape {
    pub(super) const ANY: Self = Self::between(0, usize::MAX);
    pub(super) const ID: Self = Self {
        begins_with_id: true,
        ..Self::of_len(8)
    };

    pub(super) const fn of_len(len: usize) -> Self {
        Self::between(len, len)
    }

    pub(super) const fn between(min_len: usize, max_len: usize) -> Self {
        Self {
            min_len,
            max_len,
            begins_with_id: false,
        }
    }

    /// Returns the shape of this part of a key together with the next one.
    pub(super) const fn then(mut self, next: Self) -> Self {
        self.min_len += next.min_len;
        self.max_len = self.max_len.saturating_add(next.max_len);
        self
    }

    pub(super) const fn without_prefix(self) -> KeyPattern {
        KeyPattern {
            prefix: "",
            shape: self,
        }
    }
}
