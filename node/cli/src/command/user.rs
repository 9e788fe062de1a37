//! `zajil user`: manages the users of the Dashboard API.

use std::io::{self, IsTerminal, Read};

use anyhow::{Result, ensure};
use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;
use console::Term;
use serde_json::json;
use zajil_contract::operations::{CreateAccountUser, ListAllUsers, NewAccountUser};
use zajil_contract::route::Fields;
use zajil_contract::users::{AccountUser, DeleteUser, ListUsers, UpdateUser, UserChange};
use zajil_contract::words::Role;
use zajil_node_host::secret;
use zajil_tasks::boxed;

use super::{OperatorArgs, connect, examples};
use crate::client::{Client, NodeClient, entries};
use crate::exit::NotFound;
use crate::output::{self, Column, columns, shown, shown_time};
use crate::settings::Settings;

mod creations;

const LIST_COLUMNS: &[Column<AccountUser>] = columns! { |user|
    "id" => user.id,
    "email" => user.email,
    "name" => user.name,
    "account" => user.account_id,
    "role" => user.role,
    "operator" => user.operator,
    "disabled" => user.disabled,
    "created" => shown_time(user.created_at),
    "manages accounts" => user.manages_accounts,
};

const COLUMNS: &[Column<AccountUser>] = columns! { |user|
    "user" => user.id,
    "email" => user.email,
    "role" => user.role,
    "operator" => user.operator,
    "disabled" => user.disabled,
    "manages accounts" => user.manages_accounts,
    "subject" => user.sso_subject,
};

/// Subcommands of `zajil user`.
#[derive(Debug, Subcommand)]
pub enum UserAction {
    /// Create a user. The command asks for a password. If you enter none, it generates one.
    #[command(after_help = examples(&["zajil user create sara@example.com --role sender"]))]
    Create {
        /// Email address to sign in with.
        email: String,
        /// Display name [default: the part of the email address before the at sign].
        #[arg(long)]
        name: Option<String>,
        /// What the user may do. A viewer can only read, a sender can also send, and an admin can
        /// also manage the account [default: the role `admin`].
        #[arg(long, value_parser = Role::WORDS.to_vec())]
        role: Option<String>,
        /// Read the password from standard input.
        #[arg(long)]
        password_stdin: bool,
    },
    /// List the users of all accounts, or of the account that you choose with --account.
    #[command(after_help = examples(&["zajil user list"]))]
    List,
    /// Show a user.
    Show {
        /// Email address or id of the user.
        user: String,
    },
    /// Change the role, the name or the rights of a user.
    #[command(after_help = examples(&["zajil user update sara@example.com --role admin"]))]
    #[command(name = "update")]
    Set {
        /// Email address or id of the user.
        user: String,
        /// New role.
        #[arg(long, value_parser = Role::WORDS.to_vec(), required_unless_present_any = ["name", "operator", "manages_accounts"])]
        role: Option<String>,
        /// Whether the user may see the cluster in the console.
        #[arg(long, value_name = "true|false")]
        operator: Option<bool>,
        /// Whether the user has their role in all accounts. An admin with this right can also
        /// create, limit, suspend and delete accounts.
        #[arg(long, value_name = "true|false")]
        manages_accounts: Option<bool>,
        /// New display name.
        #[arg(long)]
        name: Option<String>,
    },
    /// Set a new password for a user, and sign the user out everywhere. If you enter no password,
    /// the command generates one.
    #[command(after_help = examples(&["zajil user password sara@example.com"]))]
    Password {
        /// Email address or id of the user.
        user: String,
        /// Read the password from standard input.
        #[arg(long)]
        password_stdin: bool,
    },
    /// Sign a user out everywhere, and block them from signing in.
    Disable {
        /// Email address or id of the user.
        user: String,
    },
    /// Let a disabled user sign in again.
    Enable {
        /// Email address or id of the user.
        user: String,
    },
    /// Link a user to a person at the sign-in provider, whatever address the provider has for them.
    ///
    /// You need this for an operator or a user who manages all accounts, if the provider does not
    /// mark their address as verified.
    #[command(after_help = examples(&["zajil user link sara@example.com --subject 00u1a2b3c4"]))]
    Link {
        /// Email address or id of the user.
        user: String,
        /// The person's id at the provider, which is the claim `sub`. The node logs it when it
        /// refuses a sign-in.
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        subject: String,
    },
    /// Unlink a user from the sign-in provider, so that their verified email address links them
    /// again. This signs the user out everywhere.
    Unlink {
        /// Email address or id of the user.
        user: String,
    },
    /// List the API keys, users and webhooks that a user has created. They keep working after the
    /// user has left.
    ///
    /// The list covers all accounts, unless you choose one with --account. Nothing is revoked.
    #[command(alias = "created")]
    #[command(after_help = examples(&["zajil user creations sara@example.com"]))]
    Creations {
        /// Email address or id of the user, who may be deleted.
        user: String,
    },
    /// Delete a user, and sign them out everywhere. What they have created stays: see `zajil user
    /// creations`.
    #[command(after_help = examples(&["zajil user delete sara@example.com"]))]
    #[command(name = "delete")]
    Remove {
        /// Email address or id of the user.
        user: String,
    },
}

#[boxed(?Send)]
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
    let change = async |user: &str, body: Fields<UserChange>| {
        let call = UpdateUser::call(id_of(&client, user).await?, body);
        anyhow::Ok(client.call(call).await?)
    };
    let user = match args.action {
        UserAction::Create {
            email,
            name,
            role,
            password_stdin,
        } => {
            let body = NewAccountUser::fields()
                .name(name.as_deref().or_else(|| email.split('@').next()))
                .email(&email)
                .password(password(password_stdin)?)
                .role(role)
                .account_id(&target.account);
            client.call(CreateAccountUser::call(body)).await?
        }
        UserAction::List => {
            let call = ListAllUsers::call().account_id(&target.account);
            let users = client.call(call).await?;
            return output::print_table(&users, LIST_COLUMNS, target.json);
        }
        UserAction::Creations { user } => return creations::list(&client, &user, target).await,
        UserAction::Show { user } => {
            let id = id_of(&client, &user).await?;
            let mut users = entries(client.call(ListUsers::call()).await?);
            let found = users.find(|user| user.data.id.to_string() == id);
            let found = found.ok_or_else(|| NotFound(format!("found no user {user}")))?;
            let mut fields = output::fields(&found.data, LIST_COLUMNS);
            fields.extend(
                found
                    .data
                    .sso_subject
                    .iter()
                    .map(|id| ("subject", shown(id))),
            );
            let text = output::aligned(&fields);
            return output::print_either(&found.json, &text, target.json);
        }
        UserAction::Set {
            user,
            role,
            operator,
            manages_accounts,
            name,
        } => {
            let body = UserChange::fields()
                .role(role)
                .name(name)
                .operator(operator)
                .given(manages_accounts, |body, has| body.manages_accounts(has));
            change(&user, body).await?
        }
        UserAction::Password {
            user,
            password_stdin,
        } => {
            let body = UserChange::fields().password(password(password_stdin)?);
            change(&user, body).await?
        }
        UserAction::Disable { user } => change(&user, UserChange::fields().disabled(true)).await?,
        UserAction::Enable { user } => change(&user, UserChange::fields().disabled(false)).await?,
        UserAction::Link { user, subject } => {
            change(&user, UserChange::fields().sso_subject(subject)).await?
        }
        UserAction::Unlink { user } => change(&user, UserChange::fields().unlink(true)).await?,
        UserAction::Remove { user } => {
            let call = DeleteUser::call(id_of(&client, &user).await?);
            output::warnings(&client.call(call).await?);
            return output::print_done(&format!("user {user} is removed"), target.json);
        }
    };
    output::warnings(&user);
    let (mut value, mut fields) = (user.json(), output::fields(&user.data, COLUMNS));
    if let Some(password) = made_up {
        value = output::merged(value, json!({ "password": password }));
        fields.push(("password", password));
    }
    output::print_either(&value, &output::aligned(&fields), target.json)
}

/// Returns the id of the user with this email address. Any other text is taken as an id.
async fn id_of(client: &NodeClient, named: &str) -> Result<String> {
    let users = client.call(ListUsers::call()).await?.data;
    let email = named.trim().to_lowercase();
    let found = users.iter().find(|user| user.email == email);
    Ok(found.map_or_else(|| named.to_owned(), |user| user.id.to_string()))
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
