//! The examples of `113ffc67`, and those that a later release changed, with its commit in their
//! name. They only have to compile.
#![allow(dead_code, missing_docs, unused_must_use, reason = "nothing runs them")]

mod chat;
mod epidemic;
mod events;
mod file_drop;
mod leader_election;
mod leader_election_2ce8f7ea;
mod payment;
mod ping_pong;
mod simulation;
