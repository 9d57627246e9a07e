//! The values that people write and read: durations, sizes, shares, coins, speeds, selections of
//! nodes and addresses of peers.
//!
//! Presets, network files, arguments, RPC and the dashboard's command line all use one parser of
//! units, which computes with decimal digits instead of floating point. Files get exact values, and
//! people get rounded ones from [`format`](mod@format). [`toml_errors`] points at a wrong value in
//! its file, and suggests the name with the smallest edit distance.

pub(crate) mod decimal;
mod descriptions;
pub(crate) mod exact;
pub mod format;
mod link_change;
pub(crate) mod parse;
mod path;
mod peer_address;
mod selection;
pub mod shell;
mod speed;
mod system_files;
pub mod toml_errors;
pub(crate) mod units;

pub use descriptions::unwrap_descriptions;
pub use format::format_duration;
pub use link_change::LinkChange;
pub use parse::{
    parse_bandwidth, parse_coins, parse_duration, parse_moment, parse_share, parse_size,
};
pub use path::resolve_path;
pub use peer_address::{PEER_FORMAT, PeerAddress};
pub use rumormill_node::util::is_unprintable;
pub(crate) use selection::{NameTable, Overlap, connects};
pub use selection::{Selection, parse_node_range};
pub use speed::Speed;
pub use system_files::is_system_file;
