//! When a key or a command is available.

use rumormill_scenario::state::control::{Capability, Host};
use rumormill_scenario::state::model::{Snapshot, Viewpoint};

/// The facts that decide which keys are available.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyContext {
    pub host: Host,
    pub has_stage: bool,
    /// Whether the stage shows an editable copy of the chain's blocks.
    pub has_copied_blocks: bool,
    /// Whether a demo is being presented in the views, where its step keys then take precedence.
    pub steps_in_views: bool,
}

impl KeyContext {
    pub(crate) fn new(snapshot: &Snapshot) -> Self {
        let stage = snapshot.stage.as_deref();
        let has_copied_blocks = stage
            .is_some_and(|stage| !stage.copied_blocks.is_empty() && stage.comparison.is_none());
        Self {
            host: snapshot.host,
            has_stage: stage.is_some(),
            has_copied_blocks,
            steps_in_views: steps_in_views(snapshot),
        }
    }
}

/// Returns whether a demo is under way that has no stage, or whose story has left the stage for a
/// view. A user who leaves a stage to explore keeps the keys of the views.
fn steps_in_views(snapshot: &Snapshot) -> bool {
    if snapshot.steps().is_none() || !snapshot.host.can(Capability::Pause) {
        return false;
    }

    let is_under_way = snapshot.has_steps_left() || snapshot.waits_for_reader();
    let has_opened_view = snapshot.latest_screen_change().is_some_and(|scene| scene.view.is_some());
    is_under_way && (snapshot.stage.is_none() || has_opened_view)
}

/// The precondition for a key binding or a command to be available.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requires {
    Nothing,
    /// Requires a host with this capability.
    Can(Capability),
    Live,
    /// Requires a class of students' nodes, live or in a replay.
    Class,
    /// Requires watched nodes in other processes, live or in a replay.
    Watch,
    Stage,
    /// Requires a stage, or a demo that is being presented in the views.
    Steps,
    /// Requires a stage that shows an editable copy of the chain's blocks.
    CopiedBlocks,
}

impl Requires {
    pub(crate) fn is_met(self, context: KeyContext) -> bool {
        let host = context.host;
        match self {
            Self::Nothing => true,
            Self::Can(capability) => host.can(capability),
            Self::Live => !host.is_replay,
            Self::Class => host.viewpoint == Viewpoint::Class,
            Self::Watch => host.viewpoint.is_watching(),
            Self::Stage => context.has_stage,
            Self::Steps => context.has_stage || context.steps_in_views,
            Self::CopiedBlocks => context.has_copied_blocks,
        }
    }

    /// Returns a message that says why the requirement isn't met, or in which kind of run it would
    /// be.
    pub(crate) fn reason(self, context: KeyContext) -> &'static str {
        let host = context.host;
        match self {
            Self::Nothing => "",
            Self::Can(capability) => host.reason(capability),
            Self::Live => "not in a replay",
            Self::Class => "only in a class (watch --listen)",
            Self::Watch => "only in `rumormill watch`",
            Self::Stage => "only for a preset with a stage, such as a demo",
            Self::Steps => "only in a demo or lesson",
            Self::CopiedBlocks => "only in a copy of blocks, as in lesson 0",
        }
    }
}
