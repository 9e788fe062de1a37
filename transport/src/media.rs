//! Media files of messages: a trait that returns their ids at the messaging service (channel), and
//! a stream of their bytes for uploads and downloads.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::{fmt, io};

use bytes::Bytes;
use futures_util::stream::{self, Stream, StreamExt};
use zajil_model::id::InstanceId;
use zajil_model::message::MediaFile;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

/// Returns the channel's ids of files, and uploads files that the channel does not have.
#[warn(missing_docs)]
#[boxed]
pub trait MediaIds: Send + Sync + fmt::Debug {
    /// Returns the id under which the channel knows a file of an instance. Uploads the file first
    /// if necessary. If the caller stops waiting, the upload continues, and a later call gets its
    /// result.
    ///
    /// `rejected` is an id from an earlier call that the channel no longer knows.
    async fn id_of(
        &self,
        instance: InstanceId,
        file: &MediaFile,
        rejected: Option<&str>,
    ) -> Result<Box<str>, MediaIdError>;
}

/// Reason why a file has no id at the channel.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MediaIdError {
    /// The store no longer has the file.
    #[error("the file was deleted")]
    Missing,
    #[error("{message}")]
    Refused {
        /// The channel's error code; 0 if it gave none.
        code: u32,
        /// The channel's own error text.
        message: String,
    },
    /// The channel stored the file repeatedly, and rejected its id in messages each time.
    #[error("the channel stores the file, but rejects messages with it")]
    Unusable,
    /// Another attempt may succeed.
    #[error("cannot upload the file now: {0}")]
    Temporary(String),
}

/// [`MediaIds`] without any file, for channels and tests that send no files.
#[derive(Clone, Copy, Debug)]
pub struct NoMedia;

#[boxed]
impl MediaIds for NoMedia {
    async fn id_of(
        &self,
        _instance: InstanceId,
        _file: &MediaFile,
        _rejected: Option<&str>,
    ) -> Result<Box<str>, MediaIdError> {
        Err(MediaIdError::Missing)
    }
}

/// A file that the channel has stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UploadedMedia {
    /// Id of the file at the channel.
    pub id: Box<str>,
    /// End of the time in which messages can refer to the id.
    pub until: Timestamp,
}

/// Bytes of a file, read one part after the other. The stream ends after exactly the stated length,
/// or with an error.
#[derive(derive_more::Debug)]
#[debug("MediaBytes(rest: {rest})")]
pub struct MediaBytes {
    /// Number of bytes that are still to come.
    rest: u64,
    parts: Pin<Box<dyn Stream<Item = io::Result<Bytes>> + Send>>,
}

impl MediaBytes {
    /// `length` is the number of bytes in all parts together.
    pub fn new(length: u64, parts: impl Stream<Item = io::Result<Bytes>> + Send + 'static) -> Self {
        Self {
            rest: length,
            parts: Box::pin(parts.fuse()),
        }
    }

    /// Returns the number of bytes that are still to come: at first, the length of the file.
    pub const fn length(&self) -> u64 {
        self.rest
    }
}

impl From<Bytes> for MediaBytes {
    fn from(file: Bytes) -> Self {
        Self::new(file.len() as u64, stream::iter([Ok(file)]))
    }
}

impl Stream for MediaBytes {
    type Item = io::Result<Bytes>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let part = match ready!(self.parts.as_mut().poll_next(context)) {
            Some(Ok(part)) => part,
            None if self.rest > 0 => {
                self.rest = 0;
                let error = io::Error::new(io::ErrorKind::UnexpectedEof, "the file is incomplete");
                return Poll::Ready(Some(Err(error)));
            }
            end => return Poll::Ready(end),
        };
        let Some(rest) = self.rest.checked_sub(part.len() as u64) else {
            self.rest = 0;
            let error = io::Error::new(io::ErrorKind::InvalidData, "the file is too long");
            return Poll::Ready(Some(Err(error)));
        };
        self.rest = rest;
        Poll::Ready(Some(Ok(part)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a file of five bytes in two parts. `length` is the length that the caller states.
    async fn read(length: u64) -> Vec<Result<Bytes, io::ErrorKind>> {
        let parts = ["hel", "lo"].map(|part| Ok(Bytes::from_static(part.as_bytes())));
        let file = MediaBytes::new(length, stream::iter(parts));
        let parts = file.map(|part| part.map_err(|error| error.kind()));
        parts.collect().await
    }

    #[tokio::test]
    async fn file_with_wrong_stated_length_ends_with_an_error() {
        let last = async |length| read(length).await.pop().unwrap();

        assert_eq!(last(5).await, Ok(Bytes::from_static(b"lo")));
        assert_eq!(last(6).await, Err(io::ErrorKind::UnexpectedEof));
        assert_eq!(last(4).await, Err(io::ErrorKind::InvalidData));
    }
}
