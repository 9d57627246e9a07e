//! The engine of a run: the simulation, or sockets with their transport.

use crate::limits::{MAX_NODES, MAX_SIMULATED_NODES};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};

/// What runs the nodes.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    JsonSchema,
    EnumString,
    IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum EngineKind {
    /// Virtual time: the same seed gives the same run. Up to 20,000 nodes.
    Simulation,
    /// TCP on loopback in real time. Up to 200 nodes.
    #[default]
    Sockets,
}

impl EngineKind {
    /// Returns the most nodes that this engine can run, and the reason for the limit.
    pub(crate) fn max_nodes(self) -> (u32, &'static str) {
        match self {
            Self::Simulation => (MAX_SIMULATED_NODES, "all nodes share the memory of one process"),
            Self::Sockets => (
                MAX_NODES,
                "each node has its own sockets and tasks; engine = \"simulation\" runs more",
            ),
        }
    }
}

/// The transport of nodes on sockets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum TransportKind {
    #[default]
    Noise,
    Tls,
    Quic,
    Plain,
}

#[cfg(feature = "tcp")]
impl From<TransportKind> for rumormill_node::net::Transport {
    fn from(kind: TransportKind) -> Self {
        match kind {
            TransportKind::Noise => Self::Noise,
            TransportKind::Tls => Self::Tls,
            TransportKind::Quic => Self::Quic,
            TransportKind::Plain => Self::Plain,
        }
    }
}
