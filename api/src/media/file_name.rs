//! File names: chosen for files without one, and written into the header `Content-Disposition`.

use http::HeaderValue;
use zajil_contract::route::encoded;
use zajil_model::id::MediaId;
use zajil_model::message::file_name;

/// Returns a name for a file that has none, such as a picture that a person sent. `None` if
/// WhatsApp does not accept its type.
pub(super) fn default_name(id: MediaId, mime_type: &str) -> Option<String> {
    file_name::extension_of(mime_type).map(|extension| format!("{id}.{extension}"))
}

/// Returns the value of `Content-Disposition` with which browsers save a file, and never show it.
pub(super) fn attachment(name: Option<&str>) -> HeaderValue {
    let unnamed = HeaderValue::from_static("attachment");
    let Some(name) = name else {
        return unnamed;
    };
    // Old clients read only `filename`, which must be ASCII. The exact name is in `filename*`.
    let is_plain = |letter: &char| letter.is_ascii_alphanumeric() || " -_.()".contains(*letter);
    let plain: String = name
        .chars()
        .map(|letter| if is_plain(&letter) { letter } else { '_' })
        .collect();
    let value = format!(
        "attachment; filename=\"{plain}\"; filename*=UTF-8''{}",
        encoded(name)
    );
    HeaderValue::try_from(value).unwrap_or(unnamed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_cannot_add_headers_or_parameters() {
        let header = attachment(Some("a\";b\r\n٧.pdf"));

        let expected = "attachment; filename=\"a__b___.pdf\"; \
                        filename*=UTF-8''a%22%3Bb%0D%0A%D9%A7.pdf";
        assert_eq!(header, expected);
        assert_eq!(attachment(None), "attachment");
    }
}
