//! Tests of the rules in `model`, most of them with generated inputs.
#![expect(clippy::unwrap_used, reason = "a failure is a panic")]

mod admission;
mod batch;
mod batch_check;
mod batch_machine;
mod batch_rate;
mod batch_turn;
mod brake;
mod callbacks;
mod claims;
mod consent;
mod day_cap;
mod equality;
mod filter;
mod languages;
mod lifecycle;
mod limits;
mod opt_out_memory;
mod pace;
mod quota;
mod reach;
mod replies;
mod send_window;
mod sending_hours;
mod stored_format;
mod verdict;
mod webhook;
