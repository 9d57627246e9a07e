//! The identifiers of the views and their panels. They are separate from `views` because the keys,
//! the state and the panels refer to them.

/// The number of a panel in its view.
pub(crate) type Panel = u8;

/// The views, in the order of the keys that open them. These never change, because users remember
/// them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, strum::IntoStaticStr, strum::VariantArray)]
#[strum(const_into_str)]
pub(crate) enum ViewId {
    #[default]
    Cluster,
    Node,
    Peers,
    Messages,
    Sync,
    Chain,
    Faults,
    Logs,
    Payments,
}

impl ViewId {
    pub(crate) const ALL: &[Self] = <Self as strum::VariantArray>::VARIANTS;

    /// Returns the digit key that opens the view.
    pub(crate) const fn digit(self) -> char {
        (b'1' + self as u8) as char
    }

    pub(crate) const fn name(self) -> &'static str {
        self.into_str()
    }

    /// Returns a description of what the view shows, for the list of keys.
    pub(crate) const fn help(self) -> &'static str {
        match self {
            Self::Cluster => {
                "All nodes: the network, relayed messages, events, bandwidth, the chain"
            }
            Self::Node => {
                "The selected node: peers, relayed messages, events, bandwidth, the chain, mining"
            }
            Self::Peers => {
                "The selected node's peers and bans; the traffic of each peer, and the reasons for \
                 its reputation"
            }
            Self::Messages => {
                "Relayed messages by kind and node, and the path of each; the sequence diagram of \
                 a custom protocol or of a link"
            }
            Self::Sync => {
                "Chain synchronization: the progress of all nodes, or the downloads of one"
            }
            Self::Chain => "The recent blocks of all branches, the nodes' tips, reorgs",
            Self::Faults => {
                "Active faults, the preset's timeline and expectations, and links as configured \
                 and as measured"
            }
            Self::Logs => "Log lines by node and level",
            Self::Payments => "Balances, pending and recent payments, and the life of each",
        }
    }

    /// Finds a view by its name, ignoring case.
    pub(crate) fn find(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|view| view.name().eq_ignore_ascii_case(name))
    }

    /// Returns the number of the view's panels that can get the focus.
    pub(crate) const fn panels(self) -> Panel {
        match self {
            Self::Cluster | Self::Node => 6,
            Self::Faults => 4,
            Self::Peers | Self::Messages | Self::Sync | Self::Chain | Self::Payments => 3,
            Self::Logs => 1,
        }
    }
}
