//! Uploads a file once for all recipients of a day.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use whatsapp_rust::anyhow::{self, anyhow, ensure};
use whatsapp_rust::wacore::upload::{EncryptedMediaInfo, MediaEncryptor, encrypted_len};
use zajil_egress::Limits;
use zajil_model::message::MediaMessage;
use zajil_model::message::refusal::Reason;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_transport::{MediaBytes, MediaIdError};

use super::measures::{FileEnds, Measures};
use super::{TRANSFER_TIMEOUT, media_type};
use crate::connection::Connection;
use crate::outbound::Outcome;
use crate::store::Table;

/// WhatsApp does not say how long it keeps a file, and recipients may fetch it weeks later.
const REUSED_FOR: Duration = Duration::from_hours(24);

/// The answer has two URLs.
const LIMITS: Limits = Limits {
    timeout: TRANSFER_TIMEOUT,
    max_response_bytes: 16 << 10,
};

/// The server names a near host and fallbacks. If two fail, the message is tried again later.
const MAX_HOSTS: usize = 2;

#[derive(Serialize, Deserialize)]
pub(crate) struct Upload {
    pub(crate) url: String,
    pub(crate) path: String,
    pub(crate) key: [u8; 32],
    pub(crate) encrypted_sha256: [u8; 32],
    pub(crate) at: Timestamp,
    #[serde(default)]
    pub(crate) measures: Measures,
}

#[derive(Deserialize)]
struct Answer {
    url: String,
    direct_path: String,
}

/// If the caller stops waiting, the upload continues for the next attempt.
pub(crate) async fn upload(
    connection: &Arc<Connection>,
    media: &MediaMessage,
) -> Result<Upload, Outcome> {
    let job = Job {
        connection: connection.clone(),
        media: media.clone(),
    };
    if let Some(upload) = job.stored().await? {
        return Ok(upload);
    }
    let turn = connection.session.uploading.clone().lock_owned().await;
    let (done, result) = oneshot::channel();
    connection.scope.start(async move {
        done.send(job.run().await).ok();
        drop(turn);
    });
    result.await.unwrap_or(Err(Outcome::NotSent))
}

struct Job {
    connection: Arc<Connection>,
    media: MediaMessage,
}

impl Job {
    async fn run(&self) -> Result<Upload, Outcome> {
        if let Some(upload) = self.stored().await? {
            return Ok(upload);
        }
        let (hashed, measures) = self.hash().await.map_err(|error| failure(&error))?;
        let hosts = Box::pin(self.connection.client.refresh_media_conn(true)).await;
        let hosts = hosts.map_err(|error| Outcome::of_error(&error))?;
        let mut posted = Err(anyhow!("WhatsApp names no host"));
        for host in hosts.hosts.iter().take(MAX_HOSTS) {
            posted = Box::pin(self.post(&host.hostname, &hosts.auth, &hashed)).await;
            if posted.is_ok() {
                break;
            }
        }
        let mut upload = posted.map_err(|error| failure(&error))?;
        upload.measures = measures;
        self.connection
            .store
            .put(Table::Uploads, self.key(), &upload)?;
        Ok(upload)
    }

    /// The kind is part of it, because each kind is encrypted differently.
    fn key(&self) -> Vec<u8> {
        [&self.media.file.sha256, self.media.kind.label().as_bytes()].concat()
    }

    async fn stored(&self) -> Result<Option<Upload>, Outcome> {
        let stored = self
            .connection
            .store
            .read(Table::Uploads, self.key())
            .await?;
        Ok(stored.filter(|upload: &Upload| self.connection.session.now() < upload.at + REUSED_FOR))
    }

    /// The URL has the hash of the encrypted file, so the file is read twice.
    async fn hash(&self) -> anyhow::Result<(EncryptedMediaInfo, Measures)> {
        let mut encryptor = MediaEncryptor::new(media_type(self.media.kind))?;
        let (mut parts, mut ends) = (self.read().await?, FileEnds::default());
        while let Some(part) = parts.try_next().await? {
            encryptor.update(&part, &mut Vec::new());
            ends.add(&part);
            tokio::task::yield_now().await;
        }
        let measures = ends.measures(&self.media.file.mime_type);
        Ok((encryptor.finalize(&mut Vec::new())?, measures))
    }

    async fn post(
        &self,
        host: &str,
        auth: &str,
        hashed: &EncryptedMediaInfo,
    ) -> anyhow::Result<Upload> {
        let (session, kind) = (&self.connection.session, media_type(self.media.kind));
        let (path, token) = (
            kind.upload_path(),
            BASE64_URL_SAFE_NO_PAD.encode(hashed.file_enc_sha256),
        );
        let url = format!("https://{host}{path}/{token}?auth={auth}&token={token}");
        let length = encrypted_len(hashed.file_length.try_into()?) as u64;
        let parts = encrypted(
            self.read().await?,
            MediaEncryptor::with_key(hashed.media_key, kind)?,
        );
        let network = &session.shared.network;
        let response = network.post_file(&url, length, parts, LIMITS).await?;
        ensure!(response.status.is_success(), "status {}", response.status);
        let answer: Answer = serde_json::from_slice(&response.body)?;
        Ok(Upload {
            url: answer.url,
            path: answer.direct_path,
            key: hashed.media_key,
            encrypted_sha256: hashed.file_enc_sha256,
            at: session.now(),
            measures: Measures::default(),
        })
    }

    async fn read(&self) -> Result<MediaBytes, MediaIdError> {
        let device = &self.connection.store.device;
        device.read_file(&self.media.file).await
    }
}

fn encrypted(file: MediaBytes, encryptor: MediaEncryptor) -> BoxStream<'static, io::Result<Bytes>> {
    let parts = stream::try_unfold(Some((file, Box::new(encryptor))), |state| async {
        let Some((mut file, mut encryptor)) = state else {
            return Ok(None);
        };
        let mut out = Vec::new();
        let Some(part) = file.try_next().await? else {
            encryptor.finalize(&mut out).map_err(io::Error::other)?;
            return Ok(Some((out.into(), None)));
        };
        encryptor.update(&part, &mut out);
        Ok(Some((out.into(), Some((file, encryptor)))))
    });
    parts.boxed()
}

fn failure(error: &anyhow::Error) -> Outcome {
    if error.downcast_ref() == Some(&MediaIdError::Missing) {
        return Outcome::permanent(
            Reason::InvalidContent,
            0,
            problem::file_deleted_before_upload(),
        );
    }
    Outcome::temporary(problem::file_upload_failed(error))
}
