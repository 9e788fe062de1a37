//! Metrics of media files: stored files, uploads to channels, and failed downloads.

use metrics::{Counter, Unit, counter, describe_counter};

use crate::media::MediaSource;

const FILES: &str = "zajil_media_files_total";
const BYTES: &str = "zajil_media_bytes_total";
const UPLOADS: &str = "zajil_media_channel_uploads_total";
const DOWNLOADS_FAILED: &str = "zajil_media_downloads_failed_total";

/// Labels in the order of [`MediaSource`].
const SOURCES: [&str; 3] = ["upload", "link", "inbound"];

pub(crate) struct MediaMetrics {
    files: [Counter; SOURCES.len()],
    bytes: [Counter; SOURCES.len()],
    uploads: Counter,
    downloads_failed: Counter,
}

impl MediaMetrics {
    pub(crate) fn new() -> Self {
        describe_counter!(FILES, Unit::Count, "stored files, by their source");
        describe_counter!(BYTES, Unit::Bytes, "size of stored files, by their source");
        describe_counter!(UPLOADS, Unit::Count, "files uploaded to channels");
        describe_counter!(
            DOWNLOADS_FAILED,
            Unit::Count,
            "failed attempts to download the file of an inbound message"
        );
        Self {
            files: SOURCES.map(|source| counter!(FILES, "source" => source)),
            bytes: SOURCES.map(|source| counter!(BYTES, "source" => source)),
            uploads: counter!(UPLOADS),
            downloads_failed: counter!(DOWNLOADS_FAILED),
        }
    }

    pub(crate) fn stored(&self, source: MediaSource, bytes: u64) {
        self.files[source as usize].increment(1);
        self.bytes[source as usize].increment(bytes);
    }

    pub(crate) fn uploaded_to_channel(&self) {
        self.uploads.increment(1);
    }

    pub(crate) fn download_failed(&self) {
        self.downloads_failed.increment(1);
    }
}
