//! What surrounds every page. As templates of their own, these are compiled only once.

use askama::Template;

use crate::visit::Visit;

#[derive(Template)]
#[template(path = "parts/navigation.html")]
pub(crate) struct Navigation<'a> {
    v: &'a Visit,
}

#[derive(Template)]
#[template(path = "parts/footer.html")]
pub(crate) struct Footer<'a> {
    v: &'a Visit,
}

impl<'a> Navigation<'a> {
    pub(crate) const fn new(v: &'a Visit) -> Self {
        Self { v }
    }
}

impl<'a> Footer<'a> {
    pub(crate) const fn new(v: &'a Visit) -> Self {
        Self { v }
    }
}
