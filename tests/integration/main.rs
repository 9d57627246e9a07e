//! Integration tests of the program: the built binary, presets, and the documentation.

mod architecture;
mod arguments;
mod cluster;
mod common;
mod custom_protocols;
mod dashboard;
mod documentation;
mod eclipse;
mod examples;
mod foreign_text;
mod fuzz;
mod killed_sync;
mod lessons;
mod no_false_bans;
mod payments;
mod presets;
mod problems;
mod process_cluster;
mod processes;
mod released;
mod released_reports;
mod remote;
mod replay;
mod results;
mod stored_chain;
mod sweep;
