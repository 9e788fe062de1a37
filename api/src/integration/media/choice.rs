//! Request fields that select the file of a message: the id of a stored file, or a link.

use zajil_actors::media::Target;
use zajil_model::id::MediaId;
use zajil_model::message::MediaKind;
use zajil_model::message::limits::{self, MAX_FILE_NAME};

use super::chosen_file::{ChosenFile, FileSource, UNKNOWN};
use crate::auth::Caller;
use crate::error::ApiError;
use crate::json::JsonValue;
use crate::state::ApiState;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::{FieldError, ValidationReport, field};

const KINDS: &[(&str, MediaKind)] = &[
    ("image", MediaKind::Image),
    ("video", MediaKind::Video),
    ("audio", MediaKind::Audio),
    ("document", MediaKind::Document),
    ("sticker", MediaKind::Sticker),
];

request_body! {
    /// A file for all messages of the request. Their text becomes its caption, or the file fills
    /// the header of their template.
    #[derive(utoipa::ToSchema)]
    pub(crate) struct MediaChoice {
        /// How WhatsApp shows the file: `image`, `video`, `audio`, `document` or `sticker`.
        /// Default: by the type of the file.
        #[schema(value_type = Option<String>, format = "MediaKind", example = "image")]
        r#type: Option<MediaKind>,
        /// Id of a stored file. Set either `media_id` or `link`.
        #[schema(value_type = Option<u64>)]
        media_id: Option<MediaId>,
        /// URL of a file. Zajil downloads it before it responds.
        #[schema(value_type = Option<String>, example = "https://shop.example/menu.pdf")]
        link: Option<Target>,
        /// Name that recipients of a document see. Default: the name of the file.
        #[schema(max_length = 255)]
        filename: Option<String>,
    }
}

impl FromValue for MediaKind {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::choice(KINDS)(value)
    }
}

impl FromValue for MediaId {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::id(value)
    }
}

impl FromValue for Target {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::url("https://shop.example/menu.pdf")(value)
    }
}

/// A choice with the paths that its errors name: those of the id, the link and the file name.
#[derive(Debug)]
pub(crate) struct FileChoice {
    pub(super) choice: MediaChoice,
    pub(super) paths: [String; 3],
}

impl MediaChoice {
    /// In errors, the names of the fields begin with `path_prefix`, such as `media.`.
    pub(crate) fn at(self, path_prefix: &str) -> FileChoice {
        FileChoice {
            choice: self,
            paths: ["media_id", "link", "filename"].map(|name| format!("{path_prefix}{name}")),
        }
    }
}

impl FileChoice {
    /// Looks up the file of `media_id`, and reports invalid fields. The file of `link` is downloaded
    /// later.
    pub(crate) async fn find(
        self,
        api: &ApiState,
        caller: &Caller,
        report: &mut ValidationReport,
    ) -> Result<Option<ChosenFile>, ApiError> {
        let (choice, [by_id, by_link, filename]) = (self.choice, self.paths);
        let name = choice.filename.unwrap_or_default();
        if let Err(sentence) = limits::check_at_most(&filename, &name, MAX_FILE_NAME) {
            report.add_sentence(filename, sentence);
        }
        let (source, field) = match (choice.media_id, choice.link) {
            (Some(id), None) => match super::find_by_id(api, caller, id).await {
                Ok(stored) => (FileSource::Stored(stored), by_id),
                Err(ApiError::NotFound) => {
                    report.add_error(by_id, UNKNOWN);
                    return Ok(None);
                }
                Err(error) => return Err(error),
            },
            (None, Some(link)) => (FileSource::Link(link), by_link),
            (Some(_), Some(_)) => {
                report.add_error(by_link, "must not be present beside media id.");
                return Ok(None);
            }
            (None, None) => {
                if !report.has(&by_id) && !report.has(&by_link) {
                    report.add_error(by_id, "is required when link is not present.");
                }
                return Ok(None);
            }
        };
        Ok(Some(ChosenFile {
            kind: choice.r#type,
            name: Some(name.into_boxed_str()).filter(|name| !name.is_empty()),
            source,
            field,
        }))
    }
}
