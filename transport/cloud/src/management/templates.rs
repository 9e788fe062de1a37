//! Reads the message templates of a business account from Meta, page by page.

use serde_json::Value;
use serde_json::value::RawValue;
use zajil_model::channel_templates::{
    ChannelTemplate, TemplateCategory, TemplateDetails, TemplateStatus,
};
use zajil_transport::ManagementError;

use super::get;
use crate::fields::Access;
use crate::graph::{Graph, encoded};
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::profile::rating;

const FIELDS: &str = "id,name,language,category,status,components,rejected_reason,quality_score,\
                      correct_category,message_send_ttl_seconds";

/// The field with the maximum price. Meta does not know it in every account.
const PRICE_FIELD: &str = ",optimization_spec";

/// Page size.
const PAGE: usize = 200;

/// Maximum number of pages. Meta allows 6,000 templates per account, which are 30 pages.
const MAX_PAGES: usize = 32;

/// Maximum size of a page in bytes. A template has less than 16 KiB, and most have 1.
const MAX_PAGE_BYTES: usize = 4 << 20;

meta_objects! {
    struct Page<'a> {
        data: Items<Item<'a>>,
        paging: Lenient<Paging<'a>>,
    }

    struct Item<'a> {
        name: Scalar<'a>,
        language: Scalar<'a>,
        category: Scalar<'a>,
        correct_category: Scalar<'a>,
        status: Scalar<'a>,
        components: Option<&'a RawValue>,
        id: Scalar<'a>,
        rejected_reason: Scalar<'a>,
        message_send_ttl_seconds: Scalar<'a>,
        quality_score: Lenient<Quality<'a>>,
        optimization_spec: Value,
    }

    struct Quality<'a> {
        score: Scalar<'a>,
    }

    struct Paging<'a> {
        cursors: Lenient<Cursors<'a>>,
        next: Scalar<'a>,
    }

    struct Cursors<'a> {
        after: Scalar<'a>,
    }
}

/// Reads all templates, or those with this name.
pub(super) async fn read(
    graph: &Graph,
    access: &Access,
    name: Option<&str>,
) -> Result<Vec<ChannelTemplate>, ManagementError> {
    match read_pages(graph, access, name, PRICE_FIELD).await {
        Err(ManagementError::Refused { code: 100, .. }) => {
            read_pages(graph, access, name, "").await
        }
        read => read,
    }
}

async fn read_pages(
    graph: &Graph,
    access: &Access,
    name: Option<&str>,
    more_fields: &str,
) -> Result<Vec<ChannelTemplate>, ManagementError> {
    let filter = name.map(|name| format!("&name={}", encoded(name)));
    let first = format!(
        "{}/message_templates?fields={FIELDS}{more_fields}&limit={PAGE}{}",
        access.account,
        filter.unwrap_or_default()
    );
    let mut templates = Vec::new();
    let mut path = first.clone();
    for _ in 0..MAX_PAGES {
        let body = get(graph, access, &path, MAX_PAGE_BYTES).await?;
        let page: Page<'_> = serde_json::from_slice(&body).map_err(|error| {
            ManagementError::Unreachable(format!("unexpected response: {error}"))
        })?;
        templates.extend(page.data.items().filter_map(Item::read));
        match page.after() {
            Some(after) => path = format!("{first}&after={}", encoded(after)),
            None => break,
        }
    }
    // Meta also returns the templates whose names contain the given one.
    templates.retain(|template| name.is_none_or(|name| *template.name == *name));
    Ok(templates)
}

impl Page<'_> {
    /// Returns the cursor of the next page. The URL in the response is ignored, so that a response
    /// cannot redirect the client.
    fn after(&self) -> Option<&str> {
        let paging = self
            .paging
            .0
            .as_ref()
            .filter(|paging| paging.next.get().is_some());
        paging?.cursors.0.as_ref()?.after.get()
    }
}

impl Item<'_> {
    fn read(&self) -> Option<ChannelTemplate> {
        let parse = |word: &str| {
            let mut all = TemplateCategory::ALL.into_iter();
            all.find(|category| word.eq_ignore_ascii_case(category.label()))
        };
        // Treat unknown categories as the one with the strictest rules.
        let category = parse(self.category.text()).unwrap_or(TemplateCategory::Marketing);
        let status = match self.status.text() {
            // A locked template cannot be edited, and a flagged one may be disabled later.
            "APPROVED" | "REINSTATED" | "LOCKED" | "FLAGGED" => TemplateStatus::Approved,
            "PENDING" | "IN_APPEAL" => TemplateStatus::Pending,
            "REJECTED" => TemplateStatus::Rejected,
            "PAUSED" => TemplateStatus::Paused,
            "ARCHIVED" => TemplateStatus::Archived,
            _ => TemplateStatus::Disabled,
        };
        let reason = self
            .rejected_reason
            .get()
            .filter(|reason| *reason != "NONE");
        let quality = self
            .quality_score
            .and_then(|quality| rating(quality.score.text()));
        Some(ChannelTemplate {
            name: self.name.boxed()?,
            language: self.language.boxed()?,
            category,
            status,
            components: self.components.map_or("[]", RawValue::get).into(),
            details: TemplateDetails {
                id: self.id.boxed(),
                quality: quality.map(Into::into),
                rejection_reason: reason.map(|reason| reason.to_ascii_lowercase().into()),
                ttl_seconds: self.message_send_ttl_seconds.number(),
                next_category: parse(self.correct_category.text()).filter(|next| *next != category),
                ..TemplateDetails::with_prices(&self.optimization_spec)
            },
        })
    }
}
