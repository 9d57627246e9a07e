//! What the table of bindings says about an action for the menu.

/// A group of actions in the menu. The variants are in the order in which the menu lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantArray)]
pub(crate) enum Group {
    Peer,
    Act,
    Misbehave,
    Fail,
    Links,
}

impl Group {
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Peer => "Manage peers",
            Self::Act => "Act",
            Self::Misbehave => "Misbehave",
            Self::Fail => "Fail",
            Self::Links => "Change links",
        }
    }
}

/// The text of a menu entry: a short label, and a sentence on what to watch for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wording {
    pub label: &'static str,
    pub advice: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct MenuEntry {
    pub group: Group,
    pub wording: Wording,
    /// The menu entry's wording while choosing the action would undo it, as for a node that is
    /// already spamming.
    pub opposite: Option<Wording>,
}
