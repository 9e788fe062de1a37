//! Scenarios that need other programs, such as PHP, Node.js and Python, or the rights of root.

mod first_request;
mod full_disk;
mod guide_samples;
mod panels;
mod webhook_samples;
