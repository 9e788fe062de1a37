//! Parts that several pages show. Their markup is in `templates/parts/`.

pub(crate) mod chart;
pub(crate) mod counts;
pub(crate) mod field;
mod formatting;
pub(crate) mod frame;
pub(crate) mod notice;
pub(crate) mod paging;
pub(crate) mod preview;
mod time;
pub(crate) mod trouble;
