//! `zajil user`: manages the users of the Dashboard API.

use std::io::{self, IsTerminal, Read};

use anyhow::{Result, ensure};
use clap::Subcommand;
use console::Term;
use http::Method;
use serde_json::{Value, json};

use super::{OperatorArgs, connect};
use crate::cli::Settings;
use crate::client::{Client, NodeOptions, encoded};
use crate::output::{self, Column};
use crate::secret;

const LIST_COLUMNS: [Column; 8] = [
    ("id", "/id"),
    ("email", "/email"),
    ("name", "/name"),
    ("account", "/account_id"),
    ("role", "/role"),
    ("operator", "/operator"),
    ("disabled", "/disabled"),
    ("created", "/created_at"),
];

const COLUMNS: [Column; 6] = [
    ("user", "/id"),
    ("email", "/email"),
    ("role", "/role"),
    ("operator", "/operator"),
    ("disabled", "/disabled"),
    ("password", "/password"),
];

const ROLES: [&str; 3] = ["admin", "sender", "viewer"];

/// Subcommands of `zajil user`.
#[derive(Debug, Subcommand)]
pub enum UserAction {
    /// Create a user of the account. Prompts for a password; an empty one is replaced by a random
    /// one.
    Create {
        /// Email address to sign in with.
        #[arg(long)]
        email: String,
        /// Display name [default: the name part of the email].
        #[arg(long)]
        name: Option<String>,
        /// A viewer reads, a sender also sends, an admin manages the account [default: admin].
        #[arg(long, value_parser = ROLES)]
        role: Option<String>,
        /// Read the password from standard input.
        #[arg(long)]
        password_stdin: bool,
    },
    /// List the users of all accounts, or of the one that --account names.
    List,
    /// Change the role or the name of a user, or mark them as an operator.
    Set {
        /// Email address or id of the user.
        user: String,
        /// New role.
        #[arg(long, value_parser = ROLES, required_unless_present_any = ["name", "operator"])]
        role: Option<String>,
        /// Whether the user may see the cluster in the console.
        #[arg(long, value_name = "true|false")]
        operator: Option<bool>,
        /// New display name.
        #[arg(long)]
        name: Option<String>,
    },
    /// Reset the password of a user, and end their sessions. Prompts like `create`.
    Password {
        /// Email address or id of the user.
        user: String,
        /// Read the password from standard input.
        #[arg(long)]
        password_stdin: bool,
    },
    /// End the sessions of a user, and refuse their logins.
    Disable {
        /// Email address or id of the user.
        user: String,
    },
    /// Let a disabled user sign in again.
    Enable {
        /// Email address or id of the user.
        user: String,
    },
    /// Remove a user, and end their sessions.
    #[command(visible_alias = "delete")]
    Remove {
        /// Email address or id of the user.
        user: String,
    },
}

pub async fn run(settings: &Settings, args: OperatorArgs<UserAction>) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let (target, mut made_up) = (&args.target, None);
    let mut password = |from_stdin| -> Result<String> {
        let typed = if from_stdin {
            read_password()?
        } else {
            ask_password()?
        };
        made_up = typed.is_empty().then(secret::password);
        Ok(made_up.clone().unwrap_or(typed))
    };
    let change = async |user: &str, body| call(&client, Method::PATCH, user, Some(body)).await;
    let mut answer = match args.action {
        UserAction::Create {
            email,
            name,
            role,
            password_stdin,
        } => {
            let body = json!({
                "name": name.as_deref().or_else(|| email.split('@').next()),
                "email": email,
                "password": password(password_stdin)?,
                "role": role,
                "account_id": target.account,
            });
            client.operations("/users", body).await?
        }
        UserAction::List => return list(&client, target).await,
        UserAction::Set {
            user,
            role,
            operator,
            name,
        } => {
            change(
                &user,
                json!({ "role": role, "name": name, "operator": operator }),
            )
            .await?
        }
        UserAction::Password {
            user,
            password_stdin,
        } => change(&user, json!({ "password": password(password_stdin)? })).await?,
        UserAction::Disable { user } => change(&user, json!({ "disabled": true })).await?,
        UserAction::Enable { user } => change(&user, json!({ "disabled": false })).await?,
        UserAction::Remove { user } => {
            output::warnings(&call(&client, Method::DELETE, &user, None).await?);
            return Ok(output::print_done(
                &format!("user {user} is removed"),
                target.json,
            )?);
        }
    };
    output::warnings(&answer);
    if let Some(password) = made_up {
        answer["data"]["password"] = password.into();
    }
    Ok(output::print_record(
        &answer["data"],
        &COLUMNS,
        target.json,
    )?)
}

async fn call(client: &Client, method: Method, user: &str, body: Option<Value>) -> Result<Value> {
    let all = client.call_dashboard(Method::GET, "/users", None).await?;
    let found = all["data"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|it| it["email"] == user.trim().to_lowercase());
    let id = found.map_or_else(|| encoded(user), |it| it["id"].to_string());
    Ok(client
        .call_dashboard(method, &format!("/users/{id}"), body)
        .await?)
}

async fn list(client: &Client, target: &NodeOptions) -> Result<()> {
    let path = match &target.account {
        Some(account) => format!("/users?account_id={}", encoded(account)),
        None => "/users".to_owned(),
    };
    let answer = client.get_operations(&path).await?;
    output::print_table(&answer["data"], &LIST_COLUMNS, target.json)?;
    Ok(())
}

fn read_password() -> Result<String> {
    let mut text = String::new();
    io::stdin().read_to_string(&mut text)?;
    let password = text.trim_end_matches(['\r', '\n']).to_owned();
    ensure!(!password.is_empty(), "no password on standard input");
    Ok(password)
}

/// Prompts twice on a terminal. Elsewhere returns an empty text, so that a password is generated.
fn ask_password() -> Result<String> {
    if !io::stdin().is_terminal() {
        return Ok(String::new());
    }
    let terminal = Term::stderr();
    let ask = |question: &str| {
        terminal.write_str(question)?;
        terminal.read_secure_line()
    };
    let password = ask("Password (empty: generate one): ")?;
    let again = if password.is_empty() {
        String::new()
    } else {
        ask("Repeat the password: ")?
    };
    ensure!(password == again, "the two passwords differ");
    Ok(password)
}
