//! How time passes on the screen, for the parts that tell the user about it.

use std::time::Duration;

/// How a run gets to its next step after the presenter has advanced: by playing, or by skipping
/// ahead.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Approach {
    Playing,
    Skipping,
}

/// The playback state of the screen: whether it is waiting, frozen, rewound or autoplaying.
#[derive(Clone, Copy)]
pub(crate) struct Pacing {
    /// Whether the presentation is paused at a note, waiting for the user to continue.
    pub is_waiting: bool,
    pub approach: Option<Approach>,
    pub is_autoplaying: bool,
    pub is_frozen: bool,
    /// How far the user has rewound, in run time, or `None` if the screen shows the present.
    pub age: Option<Duration>,
}
