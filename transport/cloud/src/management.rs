//! Management functions of Meta's Cloud API: diagnosis, callback subscription, read marks,
//! templates and files.

use async_trait::async_trait;
use bytes::Bytes;
use http::Method;
use serde::Serialize;
use zajil_model::channel_template::ChannelTemplate;
use zajil_model::instance::TransportSettings;
use zajil_model::message::MediaFile;
use zajil_transport::{Check, Management, ManagementError, MediaBytes, Secrets, UploadedMedia};

use crate::factory::CloudFactory;
use crate::fields::{Access, BUSINESS_ACCOUNT_ID};
use crate::graph::{Graph, MAX_ANSWER, encoded, request};

mod diagnosis;
mod download;
mod number;
mod templates;
mod upload;

#[derive(Serialize)]
struct ReadMark<'a> {
    messaging_product: &'static str,
    status: &'static str,
    message_id: &'a str,
}

#[async_trait]
impl Management for CloudFactory {
    async fn diagnose(&self, settings: &TransportSettings, secrets: &Secrets) -> Vec<Check> {
        diagnosis::run(&self.shared, settings, secrets).await
    }

    async fn subscribe(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<(), ManagementError> {
        let access = access(settings, secrets)?;
        let account = settings.get(BUSINESS_ACCOUNT_ID).unwrap_or_default();
        let uri = self
            .shared
            .graph
            .uri(&format!("{}/subscribed_apps", encoded(account)));
        let uri = uri.ok_or_else(|| refused("invalid waba_id".to_owned()))?;
        let request = request(Method::POST, uri, access.authorization, Vec::new());
        self.shared.graph.fetch(request, MAX_ANSWER).await.map(drop)
    }

    async fn mark_read(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        channel_id: &str,
    ) -> Result<(), ManagementError> {
        let access = access(settings, secrets)?;
        let mark = ReadMark {
            messaging_product: "whatsapp",
            status: "read",
            message_id: channel_id,
        };
        let body = serde_json::to_vec(&mark).map_err(|error| refused(error.to_string()))?;
        let uri = access.messages(&self.shared.graph);
        let uri = uri.ok_or_else(|| refused("invalid phone_number_id".to_owned()))?;
        let request = request(Method::POST, uri, access.authorization, body);
        self.shared.graph.fetch(request, MAX_ANSWER).await.map(drop)
    }

    async fn templates(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<Vec<ChannelTemplate>, ManagementError> {
        templates::read_all(&self.shared.graph, &access(settings, secrets)?).await
    }

    async fn upload_media(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        file: &MediaFile,
        bytes: MediaBytes,
    ) -> Result<UploadedMedia, ManagementError> {
        upload::upload(&self.shared, access(settings, secrets)?, file, bytes).await
    }

    async fn download_media(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        id: &str,
    ) -> Result<MediaBytes, ManagementError> {
        download::download(&self.shared, &access(settings, secrets)?, id).await
    }
}

fn access(settings: &TransportSettings, secrets: &Secrets) -> Result<Access, ManagementError> {
    Access::of(settings, secrets)
        .map_err(|fault| refused(format!("{} {}", fault.field, fault.message)))
}

fn refused(message: String) -> ManagementError {
    ManagementError::Refused { code: 0, message }
}

/// Reads an object from the Graph API.
async fn get(
    graph: &Graph,
    access: &Access,
    path: &str,
    max_body: usize,
) -> Result<Bytes, ManagementError> {
    let uri = graph.uri(path);
    let uri = uri.ok_or_else(|| refused("invalid settings".to_owned()))?;
    let request = request(Method::GET, uri, access.authorization.clone(), Vec::new());
    graph.fetch(request, max_body).await
}
