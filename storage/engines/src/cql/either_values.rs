//! Values for a batch that mixes two statements.

use scylla::errors::SerializationError;
use scylla::serialize::row::{RowSerializationContext, SerializeRow};
use scylla::serialize::writers::RowWriter;

/// The values of one of two statements. All values of a batch must have the same type, although
/// its statements may take different tuples.
pub(super) enum EitherValues<L, R> {
    Left(L),
    Right(R),
}

impl<L: SerializeRow, R: SerializeRow> SerializeRow for EitherValues<L, R> {
    fn serialize(
        &self,
        ctx: &RowSerializationContext<'_>,
        writer: &mut RowWriter<'_>,
    ) -> Result<(), SerializationError> {
        match self {
            Self::Left(values) => values.serialize(ctx, writer),
            Self::Right(values) => values.serialize(ctx, writer),
        }
    }

    /// Every statement of a batch takes values.
    fn is_empty(&self) -> bool {
        false
    }
}
