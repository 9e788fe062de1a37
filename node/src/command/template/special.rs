//! Options of a new channel template that Meta gets as they are.

use clap::Args;
use serde_json::Value;
use zajil_contract::channel_templates::NewChannelTemplate;
use zajil_contract::route::Fields;

#[derive(Args, Debug)]
pub(super) struct SpecialArgs {
    /// Take the content from this template of Meta's library, such as delivery_update_1.
    #[arg(long, value_name = "NAME")]
    library: Option<String>,
    /// Links and numbers for its buttons: Meta's library_template_button_inputs.
    #[arg(long, value_name = "JSON", value_parser = json, requires = "library")]
    library_buttons: Option<Value>,
    /// Its optional sentences: Meta's library_template_body_inputs.
    #[arg(long, value_name = "JSON", value_parser = json, requires = "library")]
    library_body: Option<Value>,
    /// Meta's word for a special kind, such as ORDER_STATUS.
    #[arg(long, value_name = "WORD")]
    sub_category: Option<String>,
    /// Meta's word for a special layout, such as ORDER_DETAILS.
    #[arg(long, value_name = "WORD")]
    display_format: Option<String>,
    /// What Meta may alter in pictures and texts: its degrees_of_freedom_spec.
    #[arg(long, value_name = "JSON", value_parser = json)]
    degrees_of_freedom: Option<Value>,
}

impl SpecialArgs {
    pub(super) fn add_to(self, body: Fields<NewChannelTemplate>) -> Fields<NewChannelTemplate> {
        body.given(self.library, |body, name| body.library_template_name(name))
            .given(self.library_buttons, |body, all| {
                body.library_template_button_inputs(all)
            })
            .given(self.library_body, |body, all| {
                body.library_template_body_inputs(all)
            })
            .given(self.sub_category, |body, word| body.sub_category(word))
            .given(self.display_format, |body, word| body.display_format(word))
            .given(self.degrees_of_freedom, |body, spec| {
                body.degrees_of_freedom_spec(spec)
            })
    }
}

fn json(text: &str) -> serde_json::Result<Value> {
    serde_json::from_str(text)
}
