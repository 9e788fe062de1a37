//! Downloads a file that a person has sent. Its id has all that is needed, so any node can do it.

use std::io;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::Bytes;
use futures_util::stream;
use serde::{Deserialize, Serialize};
use whatsapp_rust::wacore::download::{DEFAULT_MEDIA_HOSTS, Downloadable};
use whatsapp_rust::wacore::upload::encrypted_len;
use zajil_egress::{Download, Limits};
use zajil_model::message::MediaKind;
use zajil_model::problem::{self, Problem};
use zajil_transport::{ManagementError, MediaBytes};

use super::decrypt::Decryptor;
use super::{MAX_FILE_BYTES, TRANSFER_TIMEOUT, media_type};
use crate::network::Network;
use crate::store::Blob;

/// Real paths have about 200 bytes.
const MAX_PATH: usize = 1_024;

/// The sender has chosen every field. A URL of theirs is never used.
#[derive(Serialize, Deserialize)]
struct RemoteFile {
    kind: MediaKind,
    path: String,
    key: Blob,
    size: u64,
}

/// `None` if the message does not say enough for a download.
pub(crate) fn file_id(kind: MediaKind, file: &dyn Downloadable) -> Option<Box<str>> {
    let is_path = |path: &&str| path.starts_with('/') && path.len() <= MAX_PATH;
    let file = RemoteFile {
        kind,
        path: file.direct_path().filter(is_path)?.to_owned(),
        key: Blob(<[u8; 32]>::try_from(file.media_key()?).ok()?.into()),
        size: file.file_length()?,
    };
    let record = rmp_serde::to_vec_named(&file).ok()?;
    Some(BASE64_URL_SAFE_NO_PAD.encode(record).into())
}

pub(crate) async fn download(network: &Network, id: &str) -> Result<MediaBytes, ManagementError> {
    let invalid = || refused(0, &problem::not_a_linked_file_id());
    let record = BASE64_URL_SAFE_NO_PAD.decode(id).map_err(|_| invalid())?;
    let file: RemoteFile = zajil_msgpack::from_slice(&record).map_err(|_| invalid())?;
    if file.size > MAX_FILE_BYTES {
        return Err(refused(0, &problem::inbound_file_too_large()));
    }
    let decryptor = Decryptor::new(&file.key.0, media_type(file.kind)).ok_or_else(invalid)?;
    let limits = Limits {
        timeout: TRANSFER_TIMEOUT,
        max_response_bytes: encrypted_len(file.size as usize),
    };
    let url = format!("https://{}{}", DEFAULT_MEDIA_HOSTS[0], file.path);
    let download = network.get_file(&url, limits).await;
    let download = download.map_err(|error| ManagementError::Unreachable(error.to_string()))?;
    match download.status.as_u16() {
        200 => {
            let parts = stream::try_unfold(Some(Box::new((download, decryptor))), next_part);
            Ok(MediaBytes::new(file.size, parts))
        }
        status @ (408 | 429 | 500..) => {
            Err(ManagementError::Unreachable(format!("status {status}")))
        }
        status => Err(refused(status.into(), &problem::inbound_file_gone())),
    }
}

/// `None` after the last part.
type Transfer = Option<Box<(Download, Decryptor)>>;

async fn next_part(transfer: Transfer) -> io::Result<Option<(Bytes, Transfer)>> {
    let Some(mut transfer) = transfer else {
        return Ok(None);
    };
    let (download, decryptor) = &mut *transfer;
    Ok(Some(match download.next().await {
        Some(part) => (
            decryptor.update(&part.map_err(io::Error::other)?).into(),
            Some(transfer),
        ),
        None => (decryptor.finish()?.into(), None),
    }))
}

fn refused(code: u32, reason: &Problem) -> ManagementError {
    ManagementError::Refused {
        code,
        message: reason.to_string(),
    }
}
