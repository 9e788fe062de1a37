//! Tests of the `zajil` command line. Each command runs as a process, with or without a node.

mod command_line;
mod directory;
mod export_import;
mod lists;
mod logs;
mod media;
mod node;
mod offline;
mod process;
mod remote;
mod scripts;
mod two_nodes;
mod webhooks;
