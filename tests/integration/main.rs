//! Integration tests of the program: the built binary, presets, and the documentation.
//!
//! `random/oracle` compares everything that the dashboard shows with what really happens.

mod architecture;
mod cli;
mod cluster;
mod common;
mod manual;
mod operators;
mod protocol_programs;
mod random;
mod stored;
mod stories;
