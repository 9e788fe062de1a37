//! `zajil template channel stop-button`: declares which quick replies opt a person out.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::channel_templates::{
    DeclareStopButton, DeclaredStopButton, ListStopButtons, NamedStopButton, NewStopButton,
    RemoveStopButton, StopButton,
};
use zajil_contract::words::OptOutScope;

use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown};

const COLUMNS: &[Column<DeclaredStopButton>] = &[
    ("template", |button| shown(&button.name)),
    ("label", |button| shown(&button.label)),
    ("stops", |button| shown(&button.scope)),
];

#[derive(Debug, Subcommand)]
pub(super) enum StopButtonAction {
    /// List the declared stop buttons, also those of edited and deleted templates.
    List,
    /// Declare that a quick reply opts out, for all numbers and earlier taps. WhatsApp reviews nothing.
    Add {
        /// Name of the template.
        name: String,
        /// Label of the quick reply.
        label: String,
        /// Instance that has the template, by id or name.
        #[arg(long)]
        instance: String,
        /// Messages that a tap stops [default: as declared before, else marketing].
        #[arg(long, value_parser = OptOutScope::WORDS.to_vec())]
        scope: Option<String>,
    },
    /// Remove a declaration. A label that is a stop phrase still opts out.
    Remove {
        /// Name of the template.
        name: String,
        /// Label of the quick reply.
        label: String,
    },
}

/// Says which buttons opt out. Empty if the node has not said it.
pub(in crate::command) fn describe(buttons: Option<&[StopButton]>) -> String {
    let one = |button: &StopButton| {
        let why = if button.declared {
            "declared"
        } else {
            "by its label"
        };
        format!(
            "\"{}\" stops {} ({why})",
            shown(&button.label),
            shown(&button.scope)
        )
    };
    match buttons {
        Some([]) => "none".to_owned(),
        _ => Vec::from_iter(buttons.into_iter().flatten().map(one)).join(", "),
    }
}

pub(super) async fn run(client: &NodeClient, action: StopButtonAction, json: bool) -> Result<()> {
    match action {
        StopButtonAction::List => {
            output::print_table(&client.call(ListStopButtons::call()).await?, COLUMNS, json)?;
        }
        StopButtonAction::Add {
            name,
            label,
            instance,
            scope,
        } => {
            let body = NewStopButton::fields()
                .instance(instance)
                .name(name)
                .label(label)
                .given(scope, |body, scope| body.scope(scope));
            let button = client.call(DeclareStopButton::call(body)).await?;
            output::warnings(&button);
            output::print_record(&button, COLUMNS, json)?;
        }
        StopButtonAction::Remove { name, label } => {
            let body = NamedStopButton::fields().name(name).label(label);
            client.call(RemoveStopButton::call(body)).await?;
            output::print_done("the declaration is removed", json)?;
        }
    }
    Ok(())
}
