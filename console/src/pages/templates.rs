//! The templates of a number at Meta.

pub(crate) mod editor;
mod parts;

use askama::Template;
use serde::Deserialize;
use serde_json::Value;

use super::numbers::NumberChoice;
use crate::failure::{Failure, Outcome};
use crate::form::encoded;
use crate::view::paging::Page;
use crate::view::preview::Preview;
use crate::visit::Visit;

/// Three rows of cards, each with a text of up to 1,024 characters.
const CARDS: usize = 9;

#[derive(Deserialize)]
pub(crate) struct ChannelTemplate {
    pub(crate) name: String,
    pub(crate) language: String,
    pub(crate) category: String,
    pub(crate) status: String,
    pub(crate) components: Value,
    pub(crate) parameters: Vec<String>,
    pub(crate) quality: Option<String>,
    #[serde(default)]
    pub(crate) rejection_reason: String,
    #[serde(default)]
    pub(crate) remedy: String,
}

#[derive(Template)]
#[template(path = "templates/list.html")]
struct ListPage<'a> {
    v: &'a Visit,
    page: Page<ChannelTemplate>,
    numbers: NumberChoice,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let numbers = NumberChoice::read(v).await?;
    let mut all = of(v, &numbers.chosen).await?;
    let search = v.form.text("search").trim().to_lowercase();
    all.retain(|it| it.name.contains(&search));
    v.render(&ListPage {
        v,
        page: v.page_of(all, CARDS),
        numbers,
    })
}

pub(crate) async fn command(v: &Visit) -> Outcome {
    let reply = v
        .post(
            &format!("/channel-templates/{}", v.action()),
            v.form.object(&["instance", "name", "language"]),
        )
        .await?;
    v.done(
        &reply,
        v.action(),
        &format!("/console/templates?{}", v.form.query(&["instance"])),
    )
}

/// A number that is gone, or whose channel has no templates, has none.
pub(crate) async fn of(v: &Visit, number: &str) -> Result<Vec<ChannelTemplate>, Failure> {
    if number.is_empty() {
        return Ok(Vec::new());
    }
    Ok(
        v.find(&format!("/channel-templates?instance={}", encoded(number)))
            .await?
            .unwrap_or_default(),
    )
}

impl ChannelTemplate {
    pub(crate) fn label(&self) -> String {
        format!("{} ({})", self.name, self.language)
    }

    pub(crate) fn preview(&self) -> Preview {
        Preview::of_template(&self.components)
    }

    /// The cards of a carousel need parameters in Meta's format, which no form here has.
    pub(crate) fn can_be_sent(&self) -> bool {
        self.status == "approved" && self.preview().media != "carousel"
    }

    fn can_be_edited(&self) -> bool {
        self.category != "authentication"
            && !matches!(&*self.status, "pending" | "disabled")
            && parts::Parts::of(&self.components).is_some()
    }

    fn query(&self, number: &str) -> String {
        format!(
            "instance={}&template={}",
            encoded(number),
            encoded(&self.label())
        )
    }
}
