//! The fourth stage: refuses an input that is valid, but that the run wouldn't use as it's meant.
//!
//! - `overrides`: an argument of `--set` that something else overrides everywhere
//! - `network_file`: a network file that is misread, or leaves some links without a latency
//! - `groups`: hash power for a group that doesn't mine
//! - `links`, `nodes`: where the values of links and nodes come from, as lists of [`Offer`]s
//!
//! Earlier releases ran such inputs, so a stored cluster skips this stage.

mod groups;
mod links;
mod network_file;
mod nodes;
mod overrides;

pub(super) use groups::check_groups;
pub(super) use network_file::check_network_file;
pub(super) use overrides::{GivenValue, given_values, overridden_arguments};

use serde_json::Value;
use std::fmt;

/// A value for one setting of one link or node, such as a link's latency. Several sources can offer
/// one. In a list of offers, each overrides those before it.
#[derive(Clone)]
struct Offer {
    source: Source,
    /// The offered value, or null if it can't be compared with those of other offers.
    value: Value,
}

/// The origin of a value that is offered to a link or node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// A key of the preset, by the path with which `--set` names it.
    Key(String),
    /// The built-in latencies between regions.
    Regions,
    NetworkFile,
    /// A fault that lasts for the whole run.
    Timeline,
    /// A table that `[draw]` has picked.
    Draw,
}

impl Offer {
    fn new(source: Source, value: impl Into<Value>) -> Self {
        Self { source, value: value.into() }
    }

    fn of_key(path: impl Into<String>, value: impl Into<Value>) -> Self {
        Self::new(Source::Key(path.into()), value)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(path) => write!(f, "`{path}`"),
            Self::Regions => f.write_str("the latencies between regions"),
            Self::NetworkFile => f.write_str("the network file"),
            Self::Timeline => f.write_str("the timeline's fault at 0s"),
            Self::Draw => f.write_str("[draw]"),
        }
    }
}

#[cfg(test)]
mod tests;
