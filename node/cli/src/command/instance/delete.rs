//! `zajil number delete`: deletes a number, after telling a person what that cancels.

use anyhow::{Result, ensure};
use clap::Args;
use zajil_contract::instances::{DeleteInstance, GetInstance, QueueDepth};

use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, shown};

/// Options of `zajil number delete`.
#[derive(Args, Debug)]
pub struct DeleteArgs {
    /// Name or id of the number.
    #[arg(value_name = "NAME")]
    instance: String,
    /// Do not ask for confirmation. Scripts are never asked.
    #[arg(long, short)]
    yes: bool,
}

pub(super) async fn run(client: &NodeClient, args: &DeleteArgs, json: bool) -> Result<()> {
    let named = &args.instance;
    if !args.yes && !json && input::has_person() {
        let number = client.call(GetInstance::call(named)).await?.data;
        let question = question(&shown(&number.instance_name), &number.depth);
        ensure!(input::confirm(&question)?, "nothing was deleted");
    }
    output::warnings(&client.call(DeleteInstance::call(named)).await?);
    output::print_done(&format!("number {named} is deleted"), json)
}

fn question(name: &str, waiting: &QueueDepth) -> String {
    format!(
        "Deleting {name} cancels all its messages that have not been sent yet. Waiting now:\n  \
         single messages    {}\n  \
         campaign messages  {}\n\
         Delete the number {name}? This cannot be undone.",
        waiting.high + waiting.normal,
        waiting.bulk
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn question_counts_what_will_be_cancelled() {
        let waiting = QueueDepth {
            high: 1,
            normal: 2,
            bulk: 40,
        };

        let question = question("shop", &waiting);

        let counts = "single messages    3\n  campaign messages  40\n";
        assert!(question.contains(counts), "{question}");
    }
}
