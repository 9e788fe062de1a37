//! Message texts with variables.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::TemplateId;

use crate::page::{Paged, Position};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};
use crate::time::ApiTime;
use crate::validate::request_body;
use crate::validate::values::Text;

routes! {
    /// Creates a template.
    CreateTemplate {
        create_template: POST "/templates",
        access: KeyOrUser(Grant::TEMPLATES, Sender),
        adds_data: true,
        audit: TemplateCreated,
        body: NewTemplate,
        returns: Template,
        message: "Template created successfully",
        reference: "Templates" [201 = "The new template."],
    }

    /// Lists templates, newest first.
    ListTemplates {
        list_templates: GET "/templates",
        access: KeyOrUser(Grant::TEMPLATES, Viewer),
        paged_by: Position,
        returns: Paged<Template>,
        reference: "Templates" [200 = "A page of templates."],
    }

    /// Shows a template.
    GetTemplate {
        get_template: GET "/templates/{id}",
        access: KeyOrUser(Grant::TEMPLATES, Viewer),
        path: [id: TemplateId],
        returns: Template,
        reference: "Templates" [200 = "The template."],
    }
}

const MAX_NAME: usize = 255;

/// A message text with variables.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Template {
    /// Id of the template.
    pub id: u64,
    /// Name of the template.
    pub name: String,
    /// `text`.
    pub message_type: String,
    /// Text of the message, with variables such as `{{name}}`.
    pub content: String,
    /// Names of the variables.
    pub variables: Vec<String>,
    /// Time at which the template was created.
    pub created_at: ApiTime,
}

request_body! {
    /// A message text with variables.
    #[schema(example = json!({ "name": "greeting", "content": "Hello {{name}}" }))]
    pub struct NewTemplate {
        /// `text`.
        message_type: Option<String>,
        /// Name of the template. Unique in the account.
        name: Text<1, MAX_NAME>,
        /// Text of the message. `{{name}}` inserts the value of the variable `name`.
        #[schema(example = "Hello {{name}}")]
        content: String,
    }
}
