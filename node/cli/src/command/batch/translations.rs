//! The options that give each language of a campaign its own values and file.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;
use zajil_contract::channel_templates::{BatchTemplate, TranslationValues};
use zajil_contract::route::Fields;

use crate::client::NodeClient;
use crate::command::given;
use crate::command::instance::pair;
use crate::command::media::choice::Choice;

/// Options for the languages of a campaign.
#[derive(Args, Debug)]
pub struct TranslationOptions {
    /// Value that replaces a --parameter in one translation, such as 'ar:1={{name|عميلنا}}'. Can be
    /// repeated.
    #[arg(long, value_name = "LANGUAGE:KEY=VALUE", requires = "language_column",
          value_parser = parameter)]
    translation_parameter: Vec<(String, (String, String))>,
    /// File that replaces --media in one translation, such as ar:banner-ar.png. The file is a path,
    /// the id of an uploaded file, or a URL. Can be repeated.
    #[arg(long, value_name = "LANGUAGE:FILE", requires = "language_column",
          value_parser = with_language)]
    translation_media: Vec<(String, String)>,
    /// In each language for which you give no file, send the picture or video that was uploaded with
    /// its translation.
    #[arg(long, requires = "template")]
    pub use_samples: bool,
}

/// The files of a campaign, as the node knows them.
#[derive(Debug)]
pub(super) struct Files {
    pub(super) main: Option<Choice>,
    by_language: BTreeMap<String, Choice>,
}

impl TranslationOptions {
    /// Uploads the files that are paths. `main` and `kind` are the values of `--media` and
    /// `--media-type`.
    pub(super) async fn files(
        &self,
        client: &NodeClient,
        main: Option<&str>,
        kind: Option<&str>,
    ) -> Result<Files> {
        let main = match main {
            Some(media) => Some(Choice::new(client, media, kind).await?),
            None => None,
        };
        let mut by_language = BTreeMap::new();
        for (language, media) in &self.translation_media {
            by_language.insert(language.clone(), Choice::new(client, media, None).await?);
        }
        Ok(Files { main, by_language })
    }

    pub(super) fn apply(
        &self,
        template: Fields<BatchTemplate>,
        files: &Files,
    ) -> Fields<BatchTemplate> {
        let parameters = self.translation_parameter.iter();
        let languages = parameters.clone().map(|(language, _)| language);
        let languages = BTreeSet::from_iter(languages.chain(files.by_language.keys()));
        let translations = Vec::from_iter(languages.into_iter().map(|language| {
            let own = parameters.clone().filter(|(other, _)| other == language);
            TranslationValues::fields()
                .language(language)
                .parameters(BTreeMap::from_iter(own.map(|(_, value)| value.clone())))
                .media(files.by_language.get(language).map(Choice::fields))
        }));
        let translations = Some(translations).filter(|all| !all.is_empty());
        given!(
            template,
            translations = translations,
            use_samples = self.use_samples.then_some(true)
        )
    }
}

impl Files {
    /// Deletes the files from the node that this command has uploaded.
    pub(super) async fn discard(self, client: &NodeClient) -> Result<()> {
        for file in self.main.into_iter().chain(self.by_language.into_values()) {
            file.discard(client).await?;
        }
        Ok(())
    }
}

fn with_language(text: &str) -> Result<(String, String), String> {
    let is_code = |code: &str| code.chars().all(|it| it.is_ascii_alphabetic() || it == '_');
    match text.split_once(':') {
        Some((code, rest)) if is_code(code) && !rest.starts_with("//") => {
            Ok((code.to_owned(), rest.to_owned()))
        }
        _ => Err("must begin with the code of a language and a colon, such as ar:".to_owned()),
    }
}

fn parameter(text: &str) -> Result<(String, (String, String)), String> {
    let (language, rest) = with_language(text)?;
    Ok((language, pair(&rest)?))
}
