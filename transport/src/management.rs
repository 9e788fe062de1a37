//! Trait for management functions of a messaging service (channel): connection checks, callback
//! subscription, read marks, templates and files. Any node can call them, not only the owner of the
//! instance.

use std::fmt;

use serde::{Deserialize, Serialize};
use zajil_model::channel_templates::{ChannelTemplate, TemplateCommand};
use zajil_model::instance::TransportSettings;
use zajil_model::instance::hold::review::Health;
use zajil_model::message::MediaFile;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use crate::{ChangeSubject, MediaBytes, Secrets, UploadedMedia};

/// Result of one check of an instance's connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// Name of the checked property, such as `access_token`.
    pub name: Box<str>,
    pub ok: bool,
    /// What the check has found, whether good or bad.
    pub finding: Problem,
    /// How to fix the problem; `None` if nothing has to be done.
    pub remedy: Option<Problem>,
}

/// The numbers that a user's credentials reach.
#[derive(Debug, Default)]
pub struct Discovery {
    pub numbers: Vec<FoundNumber>,
    /// Why a number may be missing, or may have the wrong settings.
    pub warnings: Vec<Problem>,
}

#[derive(Debug)]
pub struct FoundNumber {
    /// With a plus and the country code.
    pub phone: String,
    /// The name that recipients see.
    pub name: String,
    /// Set if several accounts list the number.
    pub account_name: Option<String>,
    /// The settings of an instance for this number.
    pub settings: TransportSettings,
}

/// Error of a request to the channel.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ManagementError {
    #[error("{message}")]
    Refused {
        /// The channel's error code; 0 if it gave none.
        code: u32,
        /// The channel's own error text.
        message: String,
    },
    /// The channel did not answer in time.
    #[error("the channel cannot be reached: {0}")]
    Unreachable(String),
}

impl From<ManagementError> for Problem {
    fn from(error: ManagementError) -> Self {
        match error {
            ManagementError::Unreachable(reason) => problem::channel_unreachable(reason),
            ManagementError::Refused { message, .. } => {
                problem::channel_refuses(message.trim_end_matches('.'))
            }
        }
    }
}

/// Functions of a channel other than sending.
#[warn(missing_docs)]
#[boxed]
pub trait Management: Send + Sync + fmt::Debug {
    /// Checks everything that an instance needs to send and to receive. `last_callback` is when one
    /// last arrived for it, to within a few minutes.
    async fn diagnose(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        last_callback: Option<Timestamp>,
    ) -> Vec<Check>;

    /// Lists the numbers that the secrets reach, and changes nothing at the channel. Ids in
    /// `settings` narrow the search.
    async fn discover(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
    ) -> Result<Discovery, Problem> {
        Err(problem::channel_refuses("it cannot list its numbers"))
    }

    /// Whether the number may send now. `None` if the channel does not tell.
    async fn health(&self, _settings: &TransportSettings, _secrets: &Secrets) -> Option<Health> {
        None
    }

    /// Succeeds if the token may read the number, or the business account, that changes with this
    /// subject are about.
    async fn confirm_access(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
        _subject: ChangeSubject,
    ) -> Result<(), ManagementError> {
        let message = "the channel relays no changes".to_owned();
        Err(ManagementError::Refused { code: 0, message })
    }

    /// Succeeds if `secrets` has the secret with which the channel now signs the callbacks of an app.
    async fn confirm_secret(&self, _app: &str, _secrets: &Secrets) -> Result<(), ManagementError> {
        let message = "the channel cannot check a secret".to_owned();
        Err(ManagementError::Refused { code: 0, message })
    }

    /// Registers the number for the channel, with the PIN of its two-step verification. Channels
    /// limit the attempts, so this makes only one.
    async fn register(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        pin: &str,
    ) -> Result<(), Problem>;

    /// Subscribes the app to the callbacks of the business account, unless it is subscribed.
    async fn subscribe(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
    ) -> Result<(), ManagementError>;

    /// Marks an inbound message as read. `channel_id` is the channel's id of the message.
    async fn mark_read(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        channel_id: &str,
        shows_typing: bool,
    ) -> Result<(), ManagementError>;

    /// Returns the templates of the business account: all, or those with exactly this name.
    async fn templates(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        name: Option<&str>,
    ) -> Result<Vec<ChannelTemplate>, ManagementError>;

    /// Creates, edits, unpauses or deletes a template of the business account.
    async fn change_template(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
        _command: &TemplateCommand,
    ) -> Result<(), ManagementError> {
        let message = "the channel cannot change templates".to_owned();
        Err(ManagementError::Refused { code: 0, message })
    }

    /// Uploads the example of a template's header, and returns its handle.
    async fn upload_example(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
        _file: &MediaFile,
        _bytes: MediaBytes,
    ) -> Result<Box<str>, ManagementError> {
        Err(no_media())
    }

    /// Uploads a file, so that messages of the instance can refer to it.
    async fn upload_media(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
        _file: &MediaFile,
        _bytes: MediaBytes,
    ) -> Result<UploadedMedia, ManagementError> {
        Err(no_media())
    }

    /// Downloads a file that a person sent. `id` is the channel's id of the file.
    async fn download_media(
        &self,
        _settings: &TransportSettings,
        _secrets: &Secrets,
        _id: &str,
    ) -> Result<MediaBytes, ManagementError> {
        Err(no_media())
    }
}

pub(crate) fn no_media() -> ManagementError {
    ManagementError::Refused {
        code: 0,
        message: "the channel has no media".to_owned(),
    }
}
