//! The commands of the program: their arguments, output and exit codes, with and without a
//! terminal.

mod arguments;
mod brief;
mod dashboard;
mod foreign_text;
mod incomplete_studies;
mod interrupted_results;
mod keyboard;
mod other_systems;
mod outputs;
mod picker;
mod replay;
mod slow_readers;
mod suggestions;
mod summaries;
mod sweep;
mod without_terminal;
mod wrong_files;
