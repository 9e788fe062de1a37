//! Metrics of media files: stored files, uploads to channels, and failed downloads.

use metrics::{Counter, counter};

use crate::media::MediaSource;

zajil_model::metric_names! {
    counter FILES = "zajil_media_files_total",
        "Media files that Zajil has stored, by `source`.";
    counter BYTES = "zajil_media_bytes_total",
        "Total size of the media files that Zajil has stored, by `source`. Deleting a file does \
         not lower this counter.";
    counter UPLOADS = "zajil_media_channel_uploads_total",
        "Media files that Zajil has uploaded to WhatsApp.";
    counter DOWNLOADS_FAILED = "zajil_media_downloads_failed_total",
        "Failed attempts to download the media file of an inbound message.";
}

/// Labels in the order of [`MediaSource`].
const SOURCES: [&str; 4] = ["upload", "link", "inbound", "list"];

pub(crate) struct MediaMetrics {
    files: [Counter; SOURCES.len()],
    bytes: [Counter; SOURCES.len()],
    pub uploads: Counter,
    pub(crate) downloads_failed: Counter,
}

impl MediaMetrics {
    pub(crate) fn new() -> Self {
        describe_metrics();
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
}
