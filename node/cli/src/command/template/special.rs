//! Options of a new channel template that Meta gets as they are.

use clap::Args;
use serde_json::Value;
use zajil_contract::channel_templates::NewChannelTemplate;
use zajil_contract::route::Fields;

#[derive(Args, Debug)]
pub struct SpecialArgs {
    /// Copy the content from this template in Meta's template library, such as delivery_update_1.
    #[arg(long, value_name = "NAME")]
    library: Option<String>,
    /// Links and phone numbers for the buttons of the library template (Meta's field
    /// library_template_button_inputs).
    #[arg(long, value_name = "JSON", value_parser = json, requires = "library")]
    library_buttons: Option<Value>,
    /// JSON that selects the optional sentences to include from the library template (Meta's field
    /// `library_template_body_inputs`).
    #[arg(long, value_name = "JSON", value_parser = json, requires = "library")]
    library_body: Option<Value>,
    /// Meta's subcategory for the template, such as ORDER_STATUS.
    #[arg(long, value_name = "WORD")]
    sub_category: Option<String>,
    /// Meta's display format for the template, such as ORDER_DETAILS.
    #[arg(long, value_name = "WORD")]
    display_format: Option<String>,
    /// JSON that allows or forbids automatic changes by Meta to the template's pictures and texts
    /// (Meta's field `degrees_of_freedom_spec`).
    #[arg(long, value_name = "JSON", value_parser = json)]
    degrees_of_freedom: Option<Value>,
}

impl SpecialArgs {
    pub(super) fn add_to(self, body: Fields<NewChannelTemplate>) -> Fields<NewChannelTemplate> {
        body.library_template_name(self.library)
            .library_template_button_inputs(self.library_buttons)
            .library_template_body_inputs(self.library_body)
            .sub_category(self.sub_category)
            .display_format(self.display_format)
            .degrees_of_freedom_spec(self.degrees_of_freedom)
            .without_nulls()
    }
}

fn json(text: &str) -> serde_json::Result<Value> {
    serde_json::from_str(text)
}
