//! Scenarios that need a database, most of them with several nodes. They wait for real leases, so
//! they run one at a time, with nothing beside them.

mod aged;
mod any_node;
mod bad_input;
mod campaign;
mod claims;
mod cloud;
mod dashboards;
mod database;
mod database_tls;
mod drain;
mod export_import;
mod freeze;
mod kills;
mod lost_answers;
mod many_numbers;
mod metrics;
mod network;
mod pages;
mod personal_data;
mod released_data;
mod released_interface;
mod replies;
mod server_cut;
mod server_lost;
mod tls;
mod upgrade;
mod webhooks;
