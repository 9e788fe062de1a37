//! The results of a batch: its view, its forecast, its totals and its events.

pub(crate) mod daily_limit;
pub(crate) mod drafts;
pub(crate) mod events;
pub(crate) mod figures;
pub(crate) mod forecast;
pub mod get;
pub(crate) mod listing;
pub(crate) mod outlook;
pub(crate) mod price;
pub(crate) mod rate;
pub mod totals;
pub(crate) mod zone_warnings;
pub(crate) mod zones;
