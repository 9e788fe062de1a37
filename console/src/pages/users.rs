//! The users of the account, and their roles.

use askama::Template;
use zajil_contract::users::{
    AccountUser, CreateUser, DeleteUser, ListUsers, NewUser, UpdateUser, UserChange,
};

use crate::failure::{Failure, Outcome};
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

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let page = visit.page_of(visit.api().get(ListUsers::call()).await?, ROWS);
    visit.render(&ListPage { visit, page })
}

pub(crate) async fn form(visit: &Visit) -> Outcome {
    let users = visit.api().get(ListUsers::call()).await?;
    let member = users
        .into_iter()
        .find(|user| user.id.to_string() == visit.id)
        .ok_or_else(Failure::not_found)?;
    visit.render(&UserPage { visit, member })
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let user = NewUser::fields()
        .name(visit.form.optional("name"))
        .email(visit.form.optional("email"))
        .role(visit.form.optional("role"))
        .password(visit.form.text("password"));
    visit.submit(CreateUser::call(user), "create", LIST).await
}

pub(crate) async fn change(visit: &Visit) -> Outcome {
    let form = &visit.form;
    // Unlike other fields, a password keeps the spaces at its ends.
    let change = UserChange::fields()
        .name(form.optional("name"))
        .role(form.optional("role"))
        .disabled(form.has("disabled"))
        .password(form.has("password").then(|| form.text("password")));
    let call = UpdateUser::call(&visit.id, change);
    visit.submit(call, "change", LIST).await
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteUser::call(&visit.id);
    visit.submit(call, "delete", LIST).await
}
