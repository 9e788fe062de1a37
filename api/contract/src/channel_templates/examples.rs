//! Reads the examples of a template from Meta's format, for clients that edit it.

use serde_json::Value;

/// Returns the values in the `example` of a header or body, by their names in a request.
pub fn text_examples(example: &Value) -> impl Iterator<Item = (String, String)> {
    let numbered = example["body_text"][0].as_array().into_iter().flatten();
    let named = example["body_text_named_params"].as_array().into_iter();
    let name = |pair: &Value| pair["param_name"].as_str().unwrap_or_default().to_owned();
    let header = [
        &example["header_text"][0],
        &example["header_text_named_params"][0]["example"],
    ];
    (1_usize..)
        .map(|position| position.to_string())
        .zip(numbered)
        .chain(
            named
                .flatten()
                .map(move |pair| (name(pair), &pair["example"])),
        )
        .chain(header.map(|value| ("header".to_owned(), value)))
        .filter_map(|(name, value)| Some((name, value.as_str()?.to_owned())))
}
