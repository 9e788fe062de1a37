//! The users of the account, and their roles.

use askama::Template;
use serde::Deserialize;

use crate::failure::{Failure, Outcome};
use crate::view::paging::Page;
use crate::view::paging::ROWS;
use crate::visit::Visit;

const LIST: &str = "/console/settings/users";

#[derive(Deserialize)]
struct User {
    id: u64,
    name: String,
    email: String,
    role: String,
    disabled: bool,
}

#[derive(Template)]
#[template(path = "settings/users.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<User>,
}

#[derive(Template)]
#[template(path = "settings/user.html")]
struct UserPage<'a> {
    v: &'a Visit,
    member: User,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = v.page_of(v.get("/users").await?, ROWS);
    v.render(&ListPage { v, page })
}

pub(crate) async fn form(v: &Visit) -> Outcome {
    let users: Vec<User> = v.get("/users").await?;
    let member = users
        .into_iter()
        .find(|it| it.id.to_string() == v.id)
        .ok_or_else(Failure::not_found)?;
    v.render(&UserPage { v, member })
}

pub(crate) async fn create(v: &Visit) -> Outcome {
    let mut body = v.form.object(&["name", "email", "role"]);
    body["password"] = v.form.text("password").into();
    v.done(&v.post("/users", body).await?, "create", LIST)
}

pub(crate) async fn change(v: &Visit) -> Outcome {
    let mut body = v.form.object(&["name", "role"]);
    body["disabled"] = v.form.has("disabled").into();
    body["password"] = v
        .form
        .has("password")
        .then(|| v.form.text("password"))
        .into();
    v.done(
        &v.patch(&format!("/users/{}", v.id), body).await?,
        "change",
        LIST,
    )
}

pub(crate) async fn delete(v: &Visit) -> Outcome {
    v.done(
        &v.delete(&format!("/users/{}", v.id)).await?,
        "delete",
        LIST,
    )
}
