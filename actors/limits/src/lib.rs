//! The limits on sending that all numbers of an account share, on all nodes: opt-outs, the marketing
//! cap, Meta's daily limit, and the rule that only one copy of a row is sent.

pub mod daily_limit;
pub mod holders;
pub mod marketing_cap;
pub mod opt_outs;
