//! Attacks on a node over TCP.
//!
//! Each test starts a victim and an honest miner connected to it, attacks the victim with a raw
//! client, and checks that the honest connection is unaffected. The client shares no code with the
//! node's connections. Attacks that take hours, and exact deadlines, are tested in virtual time in
//! the modules themselves.
//!
//! | Module | Content |
//! |---|---|
//! | `fixture` | the victim and the honest peer |
//! | `client`, `noise` | the raw client, with its own implementation of Noise |
//! | `samples` | one message of each kind |
//! | `silence`, `floods` | too little, and too much |
//! | `slow_downloads` | requests whose answers are never read |
//! | `handshake`, `identity` | invalid handshakes, duplicate connections |
//! | `frames`, `memory`, `fuzz` | invalid frames, what they cost, and random changes |
//! | `captured` | what a capture makes of them |

mod captured;
pub(crate) mod client;
mod fixture;
mod floods;
mod frames;
mod fuzz;
mod handshake;
mod identity;
mod memory;
pub(crate) mod noise;
mod samples;
mod silence;
mod slow_downloads;
