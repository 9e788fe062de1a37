//! Scenarios that need a database, most of them with several nodes. They wait for real leases, so
//! they need a machine that is not overloaded: the journey runs alone, and the others two at a time.

mod aged;
mod any_node;
mod bad_input;
mod budgets;
mod campaign;
mod cloud_proof;
mod contacts;
mod dashboards;
mod database;
mod database_login;
mod database_tls;
mod every_route;
mod export_import;
mod forwarded_statuses;
mod journey;
mod lost_answers;
mod many_numbers;
mod metrics;
mod network;
mod node_cut;
mod pages;
mod personal_data;
mod released_data;
mod released_interface;
mod replies;
mod server_cut;
mod server_lost;
mod snapshot;
mod upgrade;
