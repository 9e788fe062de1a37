//! The file of a draft in each language. Choosing a template preselects the picture or video that
//! was uploaded with each of its translations.

use std::collections::BTreeMap;

use zajil_contract::media::{GetMedia, Media};

use crate::failure::Failure;
use crate::form::Form;
use crate::pages::composer::Composer;
use crate::visit::Visit;

/// The field with the file of the chosen template, or of a text.
pub(super) const MAIN_FILE: &str = "media_id";

/// The field that names the template for which the files were chosen. While that template stays, a
/// file that the user has removed is not preselected again.
pub(super) const FILES_OF: &str = "files_of";

/// The checkbox that leaves the header to a link, which can come from a column.
pub(super) const USES_LINKS: &str = "header_links";

pub(super) fn file_field(language: &str) -> String {
    format!("{MAIN_FILE}.{language}")
}

/// Returns the field for which a request uploads its file.
pub(super) fn uploading_field(form: &Form) -> &str {
    let named = form.optional("file_field");
    named
        .filter(|name| name.starts_with(MAIN_FILE))
        .unwrap_or(MAIN_FILE)
}

/// Gives the composer its file, and returns those of the other languages.
pub(super) async fn read(
    visit: &mut Visit,
    composer: &mut Composer,
) -> Result<BTreeMap<Box<str>, Media>, Failure> {
    let form = &mut visit.form;
    // A stored draft may have a link without the checkbox.
    if !form.contains(FILES_OF) && (form.has("column.header") || form.has("parameters.header")) {
        form.set(USES_LINKS, "on");
    }
    if composer.takes_file() {
        let sample = composer.template.as_ref().and_then(|it| it.sample_media_id);
        composer.file = read_field(visit, MAIN_FILE, sample).await?;
    }
    let mut files = BTreeMap::new();
    for translation in composer.translations_with_file() {
        let field = file_field(&translation.language);
        let file = read_field(visit, &field, translation.sample_media_id).await?;
        files.extend(file.map(|file| (translation.language.clone(), file)));
    }
    Ok(files)
}

/// The id of a chosen file that is gone stays in the form, so that the step can say so.
async fn read_field(
    visit: &mut Visit,
    field: &str,
    sample: Option<u64>,
) -> Result<Option<Media>, Failure> {
    let form = &mut visit.form;
    let is_new_template = form.text(FILES_OF) != form.text("template");
    if is_new_template && form.has(FILES_OF) {
        form.set(field, "");
    }
    let sample = sample.filter(|_| is_new_template && !form.has(USES_LINKS));
    match form.number(field).as_u64().or(sample) {
        Some(id) => visit.api().find(GetMedia::call(id)).await,
        None => Ok(None),
    }
}
