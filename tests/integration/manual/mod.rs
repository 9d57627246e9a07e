//! The README, the manual and the lessons match the program.

mod documentation;
mod examples;
mod lessons;
mod pasted_commands;
