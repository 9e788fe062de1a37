//! The users of the account, and their roles.

use askama::Template;
use zajil_client::Client as _;
use zajil_contract::causes::Cause;
use zajil_contract::users::creations::{Creation, ListAllCreations, ListCreations};
use zajil_contract::users::{
    AccountUser, CreateUser, DeleteUser, ListUsers, NewUser, UpdateUser, UserChange,
};
use zajil_contract::words::CreationKind;

use crate::failure::{Failure, Outcome};
use crate::scope;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/settings/users";

#[derive(Template)]
#[template(path = "settings/users.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<AccountUser>,
}

#[derive(Template)]
#[template(path = "settings/user.html")]
struct UserPage<'a> {
    visit: &'a Visit,
    member: AccountUser,
}

#[derive(Template)]
#[template(path = "settings/creations.html")]
struct CreationsPage<'a> {
    visit: &'a Visit,
    /// `None` until a user is named.
    page: Option<Page<Creation>>,
    warnings: Vec<Cause>,
}

impl CreationsPage<'_> {
    /// The page on which it can be revoked, in its own account.
    fn link(creation: &Creation) -> String {
        let path = match creation.kind {
            CreationKind::User => format!("{LIST}/{}", creation.id),
            CreationKind::Webhook => format!("/console/webhooks/{}", creation.id),
            _ => "/console/settings/keys".to_owned(),
        };
        scope::address(Some(creation.account_id), &path)
    }
}

pub(crate) async fn creations(visit: &Visit) -> Outcome {
    let (api, mut warnings) = (visit.api(), Vec::new());
    let found = match visit.form.optional("user") {
        None => None,
        Some(user) if visit.manages_accounts() => {
            Some(api.call(ListAllCreations::call().user(user)).await?)
        }
        Some(user) => Some(api.call(ListCreations::call().user(user)).await?),
    };
    let page = found.map(|found| {
        warnings = found.causes;
        visit.page_of(found.data, ROWS)
    });
    visit.render(&CreationsPage {
        visit,
        page,
        warnings,
    })
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let page = visit.page_of(visit.get(ListUsers::call()).await?, ROWS);
    visit.render(&ListPage { visit, page })
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let member = member(visit).await?;
    visit.render(&UserPage { visit, member })
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let user = NewUser::fields()
        .name(visit.form.optional("name"))
        .email(visit.form.optional("email"))
        .role(visit.form.optional("role"))
        .password(new_password(visit));
    visit.submit(CreateUser::call(user), "create", LIST).await
}

/// Sends only what differs, because the audit log records every field of the request.
pub(crate) async fn change(visit: &Visit) -> Outcome {
    let (form, before) = (&visit.form, member(visit).await?);
    let change = UserChange::fields()
        .name(form.optional("name").filter(|name| *name != before.name))
        .role(
            form.optional("role")
                .filter(|role| *role != before.role.as_str()),
        )
        .disabled(Some(form.has("disabled")).filter(|is| *is != before.disabled))
        .password(new_password(visit));
    let call = UpdateUser::call(&visit.id, change);
    visit.submit(call, "change", LIST).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteUser::call(&visit.id);
    visit.submit(call, "delete", LIST).await
}

/// The password of a form, if it has one. Unlike other fields, it keeps the spaces at its ends.
pub(super) fn new_password(visit: &Visit) -> Option<&str> {
    Some(visit.form.text("password")).filter(|password| !password.is_empty())
}

async fn member(visit: &Visit) -> Result<AccountUser, Failure> {
    let mut users = visit.get(ListUsers::call()).await?.into_iter();
    let member = users.find(|user| user.id.to_string() == visit.id);
    member.ok_or_else(Failure::not_found)
}
