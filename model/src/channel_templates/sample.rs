//! The picture or video that was uploaded with a translation for Meta's review. It is usually the
//! one that the messages should have. A document is never remembered: it may be a made-up invoice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{ChannelTemplate, ComponentKind, TemplateCommand, TemplateSlots};
use crate::id::MediaId;
use crate::message::MediaKind;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeaderSample {
    /// See [`ChannelTemplate::sample_key`].
    pub template: String,
    pub kind: MediaKind,
    pub file: MediaId,
}

/// The samples of an account.
#[derive(Debug)]
pub struct HeaderSamples(BTreeMap<String, HeaderSample>);

impl HeaderSamples {
    pub fn new(all: Vec<HeaderSample>) -> Self {
        let with_key = |sample: HeaderSample| (sample.template.clone(), sample);
        Self(all.into_iter().map(with_key).collect())
    }

    /// Returns `None` if an edit has given the template another kind of header.
    pub fn of(&self, template: &ChannelTemplate) -> Option<MediaId> {
        let sample = self.0.get(&template.sample_key())?;
        (TemplateSlots::of(template).header_file() == Some(sample.kind)).then_some(sample.file)
    }
}

impl ChannelTemplate {
    /// The numbers of a business account share a sample. The channel's id tells apart the templates
    /// of two business accounts that have the same name.
    pub fn sample_key(&self) -> String {
        let id = self.details.id.as_deref().unwrap_or_default();
        format!("{} {} {id}", self.name, self.language)
    }
}

impl TemplateCommand {
    /// Returns the stored picture or video that the change gives to the header.
    pub fn sample(&self) -> Option<(MediaKind, MediaId)> {
        let (Self::Create(draft) | Self::Edit(_, draft)) = self else {
            return None;
        };
        let header = draft.components.find(ComponentKind::Header)?;
        let kind = header.file_kind()?;
        (kind != MediaKind::Document).then_some((kind, header.media_id()?))
    }
}
