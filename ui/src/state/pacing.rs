//! How time passes on the screen, for the parts that tell the user about it.

use std::time::Duration;

/// How a run gets to its next step, once the presenter has gone on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Approach {
    Playing,
    Skipping,
}

/// How time passes on the screen.
#[derive(Clone, Copy)]
pub(crate) struct Pacing {
    /// The picture stands still at a note until somebody goes on.
    pub is_waiting: bool,
    pub approach: Option<Approach>,
    pub is_autoplaying: bool,
    pub is_frozen: bool,
    /// How far the user has rewound.
    pub age: Option<Duration>,
}
