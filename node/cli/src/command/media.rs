//! `zajil media`: uploads, shows, downloads and deletes files of messages.

use std::path::PathBuf;

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::media::{DeleteMedia, GetMedia, GetMediaContent, Media};
use zajil_tasks::boxed;

use super::download::{Readers, download};
use super::{SharedArgs, connect_with_key, examples, id};
use crate::client::Client;
use crate::output::{self, Column, columns, shown_time};
use crate::settings::Settings;

pub(super) mod choice;

const COLUMNS: &[Column<Media>] = columns! { |file|
    "id" => file.id,
    "type" => file.mime_type,
    "bytes" => file.size,
    "name" => file.filename,
    "SHA-256" => file.sha256,
    "expires" => shown_time(file.expires_at),
};

/// Subcommands of `zajil media`.
#[derive(Debug, Subcommand)]
pub enum MediaAction {
    /// Upload a file and print its id, so that you can send it in many messages.
    #[command(after_help = examples(&["zajil media upload catalogue.pdf"]))]
    Upload {
        /// File to upload, or `-` for standard input.
        file: PathBuf,
        /// Name that recipients of a document see [default: the name of the file].
        #[arg(long)]
        name: Option<String>,
    },
    /// Show the type, size and expiry of a file.
    Show {
        /// Id of the file.
        #[arg(value_parser = id)]
        id: u64,
    },
    /// Download a file, such as a picture that a person sent.
    #[command(after_help = examples(&["zajil media download 4711 photo.jpg"]))]
    Download {
        /// Id of the file.
        #[arg(value_parser = id)]
        id: u64,
        /// File to create, or `-` for standard output [default: -].
        file: Option<PathBuf>,
    },
    /// Delete a file. Messages that are already waiting to be sent still include it.
    Delete {
        /// Id of the file.
        #[arg(value_parser = id)]
        id: u64,
    },
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<MediaAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        MediaAction::Upload { file, name } => {
            let stored = choice::upload(&client, &file, name.as_deref()).await?;
            output::print_record(&stored, COLUMNS, json)
        }
        MediaAction::Show { id } => {
            let stored = client.call(GetMedia::call(id)).await?;
            output::print_record(&stored, COLUMNS, json)
        }
        MediaAction::Download { id, file } => {
            let call = GetMediaContent::call(id);
            download(&client, call, file.as_deref(), Readers::Anybody).await
        }
        MediaAction::Delete { id } => {
            client.call(DeleteMedia::call(id)).await?;
            output::print_done(&format!("file {id} is deleted"), json)
        }
    }
}
