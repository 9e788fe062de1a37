//! Management functions of Meta's Cloud API: diagnosis, registration, callback subscription, read
//! marks, templates and files.

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use zajil_model::channel_templates::{ChannelTemplate, TemplateCommand};
use zajil_model::instance::TransportSettings;
use zajil_model::instance::hold::review::Health;
use zajil_model::message::MediaFile;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;
use zajil_transport::{
    ChangeSubject, Check, Discovery, Management, ManagementError, MediaBytes, Secrets,
    UploadedMedia,
};

use crate::factory::CloudFactory;
use crate::fields::{APP_ID, APP_SECRET, Access};
use crate::graph::{Graph, MAX_ANSWER, request};

mod diagnosis;
mod discovery;
mod download;
mod health;
mod number;
mod registration;
pub(crate) mod subscription;
mod template_changes;
mod templates;
mod upload;

#[boxed]
impl Management for CloudFactory {
    async fn diagnose(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        last_callback: Option<Timestamp>,
    ) -> Vec<Check> {
        Box::pin(diagnosis::run(
            &self.shared,
            settings,
            secrets,
            last_callback,
        ))
        .await
    }

    async fn health(&self, settings: &TransportSettings, secrets: &Secrets) -> Option<Health> {
        health::read(&self.shared.graph, &access(settings, secrets).ok()?).await
    }

    async fn discover(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<Discovery, Problem> {
        discovery::run(&self.shared.graph, settings.clone(), secrets).await
    }

    async fn confirm_access(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        subject: ChangeSubject,
    ) -> Result<(), ManagementError> {
        let access = access(settings, secrets)?;
        let path = match subject {
            ChangeSubject::Business => {
                format!("{}/message_templates?fields=id&limit=1", access.account)
            }
            _ => format!("{}?fields=display_phone_number", access.number),
        };
        let read = get(&self.shared.graph, &access, &path, MAX_ANSWER);
        read.await.map(drop)
    }

    async fn confirm_secret(&self, app: &str, secrets: &Secrets) -> Result<(), ManagementError> {
        let secret = secrets.get(APP_SECRET).unwrap_or_default();
        let read = subscription::of_app(&self.shared.graph, app, secret);
        read.await.map(drop)
    }

    async fn register(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        pin: &str,
    ) -> Result<(), Problem> {
        registration::register(&self.shared.graph, &access(settings, secrets)?, pin).await
    }

    async fn subscribe(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<(), ManagementError> {
        let access = access(settings, secrets)?;
        subscription::subscribe(&self.shared.graph, &access, settings.get(APP_ID)).await
    }

    async fn mark_read(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        channel_id: &str,
        shows_typing: bool,
    ) -> Result<(), ManagementError> {
        let access = access(settings, secrets)?;
        let mut mark =
            json!({ "messaging_product": "whatsapp", "status": "read", "message_id": channel_id });
        if shows_typing {
            mark["typing_indicator"] = json!({ "type": "text" });
        }
        let path = format!("{}/messages", access.number);
        post(&self.shared.graph, &access, &path, Some(mark)).await
    }

    async fn templates(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        name: Option<&str>,
    ) -> Result<Vec<ChannelTemplate>, ManagementError> {
        templates::read(&self.shared.graph, &access(settings, secrets)?, name).await
    }

    async fn change_template(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        command: &TemplateCommand,
    ) -> Result<(), ManagementError> {
        template_changes::apply(&self.shared.graph, &access(settings, secrets)?, command).await
    }

    async fn upload_example(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        file: &MediaFile,
        bytes: MediaBytes,
    ) -> Result<Box<str>, ManagementError> {
        let (access, app) = (access(settings, secrets)?, settings.get(APP_ID));
        upload::upload_example(&self.shared.graph, access, app, file, bytes).await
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

pub(crate) fn access(
    settings: &TransportSettings,
    secrets: &Secrets,
) -> Result<Access, ManagementError> {
    Access::of(settings, secrets)
        .map_err(|fault| refused(format!("{} {}", fault.field, fault.rule)))
}

pub(crate) fn refused(message: String) -> ManagementError {
    ManagementError::Refused { code: 0, message }
}

/// Reads an object from the Graph API.
pub(crate) async fn get(
    graph: &Graph,
    access: &Access,
    path: &str,
    max_body: usize,
) -> Result<Bytes, ManagementError> {
    let uri = access.uri(graph, path);
    let uri = uri.ok_or_else(|| refused("invalid settings".to_owned()))?;
    let request = request(Method::GET, uri, access.authorization.clone(), Vec::new());
    graph.fetch(request, max_body).await
}

async fn post(
    graph: &Graph,
    access: &Access,
    path: &str,
    body: Option<Value>,
) -> Result<(), ManagementError> {
    change(graph, access, Method::POST, path, body)
        .await
        .map(drop)
}

async fn change(
    graph: &Graph,
    access: &Access,
    method: Method,
    path: &str,
    body: Option<Value>,
) -> Result<Bytes, ManagementError> {
    let uri = access.uri(graph, path);
    let uri = uri.ok_or_else(|| refused("invalid settings".to_owned()))?;
    let body = body.map(|body| body.to_string().into_bytes());
    let authorization = access.authorization.clone();
    let request = request(method, uri, authorization, body.unwrap_or_default());
    graph.fetch(request, MAX_ANSWER).await
}
