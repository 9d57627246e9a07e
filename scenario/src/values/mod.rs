//! The values that people write and read: durations, sizes, shares, speeds, selections of nodes and addresses of peers.
//!
//! Presets, network files, arguments, RPC and the dashboard's command line all use these parsers, so they accept the same
//! spellings. Files get exact values, and people get rounded ones from [`format`](mod@format). [`toml_errors`] points at a wrong
//! value in its file, and suggests the name with the smallest edit distance.

pub mod format;
mod link_change;
mod peer_address;
mod selection;
mod speed;
pub mod toml_errors;
pub(crate) mod units;

pub use link_change::LinkChange;
pub use peer_address::{PEER_FORMAT, PeerAddress};
pub use selection::Selection;
pub(crate) use selection::connects;
pub use speed::Speed;
pub use units::{format_duration, parse_bandwidth, parse_duration, parse_size};
