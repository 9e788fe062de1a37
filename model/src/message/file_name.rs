//! What the name of a file says about its content.

use super::limits::MAX_FILE_NAME;
use crate::problem::{self, Problem};

/// Media types that WhatsApp accepts, with their file extensions.
const EXTENSIONS: [(&str, &str); 18] = [
    ("image/jpeg", "jpg"),
    ("image/png", "png"),
    ("image/webp", "webp"),
    ("video/mp4", "mp4"),
    ("video/3gpp", "3gp"),
    ("audio/aac", "aac"),
    ("audio/amr", "amr"),
    ("audio/mpeg", "mp3"),
    ("audio/mp4", "m4a"),
    ("audio/ogg", "ogg"),
    ("application/pdf", "pdf"),
    ("text/plain", "txt"),
    ("application/msword", "doc"),
    (
        "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
        "docx",
    ),
    ("application/vnd.ms-excel", "xls"),
    (
        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
        "xlsx",
    ),
    ("application/vnd.ms-powerpoint", "ppt"),
    (
        "application/vnd.openxmlformats-officedocument.presentationml.presentation",
        "pptx",
    ),
];

/// Further extensions of files that are never text.
const OTHER_BINARY: [&str; 14] = [
    "jpeg", "gif", "heic", "avif", "mov", "m4v", "opus", "oga", "wav", "zip", "odt", "ods", "odp",
    "xlsm",
];

/// Extensions of programs on web servers, which say nothing about the file that they return.
const SCRIPTS: [&str; 8] = ["php", "asp", "aspx", "ashx", "jsp", "cgi", "cfm", "do"];

/// Maximum length of an extension, such as `ndjson`.
const MAX_EXTENSION: usize = 6;

pub fn extension_of(mime_type: &str) -> Option<&'static str> {
    let known = EXTENSIONS.iter().find(|(known, _)| *known == mime_type);
    known.map(|(_, extension)| *extension)
}

pub fn type_of(extension: &str) -> Option<&'static str> {
    let known = EXTENSIONS.iter().find(|(_, known)| *known == extension);
    known.map(|(mime_type, _)| *mime_type)
}

/// Returns the extension of a name in lower case. `invoice.2027` and `download.php` have none.
pub fn extension(name: &str) -> Option<String> {
    let last = name.trim_end().rsplit_once('.')?.1.to_ascii_lowercase();
    let is_extension = last.len() <= MAX_EXTENSION
        && last.bytes().all(|byte| byte.is_ascii_alphanumeric())
        && last.bytes().any(|byte| byte.is_ascii_alphabetic())
        && !SCRIPTS.contains(&last.as_str());
    is_extension.then_some(last)
}

/// Adds the extension of a type to a name without one. Phones choose by it how to open a document.
pub fn completed(name: &str, mime_type: &str) -> String {
    let Some(missing) = extension_of(mime_type).filter(|_| extension(name).is_none()) else {
        return name.to_owned();
    };
    let stem: String = name
        .chars()
        .take(MAX_FILE_NAME - missing.len() - 1)
        .collect();
    format!("{stem}.{missing}")
}

/// Checks that a file can be what its name says. A PNG that is called `.jpg` opens all the same, but
/// a text does not: it is usually a server's error.
///
/// # Errors
/// A clause that names both types.
pub fn check(name: &str, mime_type: &str) -> Result<(), Problem> {
    let Some(extension) = extension(name) else {
        return Ok(());
    };
    let is_known = type_of(&extension).is_some();
    let is_wrong = match extension.as_str() {
        "txt" => false,
        "pdf" => mime_type != "application/pdf",
        "doc" | "docx" | "xls" | "xlsx" | "ppt" | "pptx" if mime_type == "application/pdf" => true,
        other => mime_type.starts_with("text/") && (is_known || OTHER_BINARY.contains(&other)),
    };
    if is_wrong {
        let said = extension.to_ascii_uppercase();
        return Err(problem::content_differs_from_name(said, mime_type));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_extension_is_added() {
        let names = ["download", "get.php", "no.17", "a.PDF"];

        let names = names.map(|name| completed(name, "application/pdf"));

        assert_eq!(names, ["download.pdf", "get.php.pdf", "no.17.pdf", "a.PDF"]);
    }

    #[test]
    fn text_is_no_picture_or_document() {
        for name in ["menu.PDF", "a.jpeg", "a.docx"] {
            assert!(check(name, "text/plain").is_err(), "{name}");
        }
        assert_eq!(check("a.csv", "text/plain"), Ok(()));
        assert_eq!(check("a.jpg", "image/png"), Ok(()));
    }
}
