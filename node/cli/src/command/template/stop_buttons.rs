//! `zajil template stop-button`: declares which quick replies opt a person out.

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::channel_templates::{
    DeclareStopButton, DeclaredStopButton, ListStopButtons, NamedStopButton, NewStopButton,
    RemoveStopButton, StopButton,
};
use zajil_contract::words::OptOutScope;

use crate::client::{Client, NodeClient};
use crate::output::{self, Column, columns, shown};

const COLUMNS: &[Column<DeclaredStopButton>] = columns! { |button|
    "template" => button.name,
    "label" => button.label,
    "stops" => button.scope,
};

#[derive(Debug, Subcommand)]
pub enum StopButtonAction {
    /// List all opt-out buttons, even if their template has since been edited or deleted.
    List,
    /// Turn a quick reply button into an opt-out button, so that tapping it opts the person out.
    ///
    /// This applies to all numbers, and also to people who tapped the button earlier. Meta does not
    /// need to review the change.
    #[command(name = "create")]
    Add {
        /// Name of the template.
        name: String,
        /// Label of the quick reply.
        label: String,
        /// Name or id of a number that has the template.
        #[arg(long = "number", alias = "instance", value_name = "NAME")]
        instance: String,
        /// Whether a tap on the button opts the person out of all messages or only of marketing
        /// [default: the button's current scope, or marketing for a new opt-out button].
        #[arg(long, value_parser = OptOutScope::WORDS.to_vec())]
        scope: Option<String>,
    },
    /// Turn an opt-out button back into an ordinary button. If its label is a stop phrase such as
    /// STOP, a tap still opts the person out.
    #[command(name = "delete")]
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
            output::print_table(&client.call(ListStopButtons::call()).await?, COLUMNS, json)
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
            output::print_record(&button, COLUMNS, json)
        }
        StopButtonAction::Remove { name, label } => {
            let body = NamedStopButton::fields().name(name).label(label);
            client.call(RemoveStopButton::call(body)).await?;
            output::print_done("the declaration is removed", json)
        }
    }
}
