//! Saved texts: message texts with variables, which the API calls templates.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::{Sender, Viewer};
use zajil_model::id::TemplateId;
use zajil_model::problem;

use crate::page::{Paged, Position};
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};
use crate::time::ApiTime;
use crate::validate::values::Text;
use crate::validate::{ObjectReader, request_body};

routes! {
    /// Creates a saved text.
    ///
    /// Only Zajil stores it, and Meta does not review it. To submit a template to Meta, use
    /// `POST /channel-templates`.
    CreateTemplate {
        create_template: POST "/templates",
        access: KeyOrUser(Grant::TEMPLATES, Sender),
        adds_data: true,
        audit: TemplateCreated,
        body: NewTemplate,
        read_with: read_saved_text,
        returns: Template,
        message: "Template created successfully",
        reference: "Templates" [201 = "The new saved text."],
    }

    /// Lists saved texts, newest first.
    ///
    /// For Meta's templates, use `GET /channel-templates`.
    ListTemplates {
        list_templates: GET "/templates",
        access: KeyOrUser(Grant::TEMPLATES, Viewer),
        paged_by: Position,
        returns: Paged<Template>,
        reference: "Templates" [200 = "A page of saved texts."],
    }

    /// Shows a saved text.
    GetTemplate {
        get_template: GET "/templates/{id}",
        access: KeyOrUser(Grant::TEMPLATES, Viewer),
        path: [id: TemplateId],
        returns: Template,
        reference: "Templates" [200 = "The saved text."],
    }
}

const MAX_NAME: usize = 255;

/// Fields that only a template for Meta has.
const FIELDS_FOR_META: [&str; 3] = ["components", "category", "language"];

/// A saved text: a message text with variables.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Template {
    /// Id of the saved text.
    pub id: u64,
    /// Name of the saved text.
    pub name: String,
    /// `text`.
    pub message_type: String,
    /// Text of the message, with variables such as `{{name}}`.
    pub content: String,
    /// Names of the variables.
    pub variables: Vec<String>,
    /// Time at which the saved text was created.
    pub created_at: ApiTime,
}

request_body! {
    /// A saved text: a message text with variables.
    #[schema(example = json!({ "name": "greeting", "content": "Hello {{name}}" }))]
    pub struct NewTemplate {
        /// `text`.
        message_type: Option<String>,
        /// Name of the saved text. Unique in the account.
        name: Text<1, MAX_NAME>,
        /// Text of the message. `{{name}}` inserts the value of the variable `name`.
        #[schema(example = "Hello {{name}}")]
        content: String,
    }
}

/// Refuses a request that means a template for Meta, and tells it where to go.
fn read_saved_text(form: &mut ObjectReader<'_, '_>) -> NewTemplate {
    for name in FIELDS_FOR_META {
        if form.take(name).is_some() {
            form.error(name, problem::field_of_channel_template());
        }
    }
    NewTemplate::read(form)
}
