//! Removes people and keys from the library's texts. After an update, read its warnings again:
//! so far, they have what a person wrote only in quotes or in a stanza.

use whatsapp_rust::wacore_binary::token::index_of_token;

/// Longer than the library's sentences. What follows them is a dump of its state.
const MAX_CHARS: usize = 400;

/// Elements that are read of a stanza. Longer ones are lists of keys, members or settings.
const MAX_ELEMENTS: usize = 64;

/// Longer words with a digit may be numbers, ids or keys.
const MAX_CODE_LENGTH: usize = 4;

/// Attributes whose value is shown, if it is a code or in the protocol's dictionary.
const SHOWN: [&str; 7] = [
    "xmlns", "class", "type", "code", "error", "reason", "backoff",
];

/// Of a stanza at the end of the text, only names and codes stay.
pub(crate) fn masked(text: &str) -> String {
    let has_stanza = text.contains("/>") || text.contains("</");
    let start = text.find('<').filter(|_| has_stanza);
    let (sentence, stanza) = text.split_at(start.unwrap_or(text.len()));
    let sentence = sentence.replace("\\\\", "").replace("\\\"", "");
    let unquoted = Vec::from_iter(sentence.split('"').step_by(2)).join("*");
    let mut parts = Vec::from_iter(unquoted.split_whitespace().map(word));
    let tags = stanza.split('<').take(MAX_ELEMENTS);
    for part in tags.filter_map(|tag| element(tag, stanza)) {
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    parts.join(" ").chars().take(MAX_CHARS).collect()
}

fn word(text: &str) -> String {
    if text.contains("://") {
        return "*".to_owned();
    }
    let is_mark = |c: char| "()[]{},;:='".contains(c);
    let pieces = text.split_inclusive(is_mark).flat_map(|piece| {
        let (value, mark) = piece.split_at(piece.trim_end_matches(is_mark).len());
        let is_data = value.contains(|c: char| c == '@' || (c.is_alphanumeric() && !c.is_ascii()))
            || (value.len() > MAX_CODE_LENGTH && value.contains(char::is_numeric));
        [if is_data { "*" } else { value }, mark]
    });
    pieces.collect()
}

/// The library does not escape what it prints, so a `<` may also be part of a person's name.
fn element(tag: &str, stanza: &str) -> Option<String> {
    let (tag, _) = tag.split_once('>')?;
    let name = tag.split([' ', '/']).next()?;
    let is_name = name
        .chars()
        .all(|c| c.is_ascii_lowercase() || "_-:".contains(c));
    if !is_name || !(tag.ends_with('/') || stanza.contains(&format!("</{name}>"))) {
        return None;
    }
    let attributes = SHOWN.iter().filter_map(|key| {
        let (value, _) = tag.split_once(&format!(" {key}=\""))?.1.split_once('"')?;
        let is_known = value.parse::<u16>().is_ok() || index_of_token(value).is_some();
        Some(format!(" {key}={}", if is_known { value } else { "*" }))
    });
    Some(format!("<{name}{}>", String::from_iter(attributes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sentences_names_and_codes_stay() {
        for (text, left) in [
            (
                "[msg:3EB0AF] from 966551234567:2@lid (code=429)",
                "[msg:*] from *:* (code=429)",
            ),
            (r#"Bad(Some("my \"pin\" \\")) of سارة"#, "Bad(Some(*)) of *"),
            ("URL https://a.test/v?auth=secret: 503", "URL * 503"),
            ("no <enc> child\nin it", "no <enc> child in it"),
            (
                r#"Odd: <iq type="error" notify="Sara"><error code="429"/><a/><a/></iq>"#,
                "Odd: <iq type=error> <error code=429> <a>",
            ),
            (
                r#"<group code="966551234567" type="sara">ask <sara> or <966551/></group>"#,
                "<group type=* code=*>",
            ),
        ] {
            assert_eq!(masked(text), left);
        }
    }
}
