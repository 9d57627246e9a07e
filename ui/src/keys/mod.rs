//! Key bindings. Dispatch, the footer, the menu, the help page and the manual's key tables derive
//! from one table, of which users can change the keys.

mod bindings;
mod input;
mod markdown;
pub(crate) mod menu;
mod requires;
mod summaries;

use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use bindings::KEY_BINDINGS;
pub(crate) use bindings::main_actions;
pub use input::{Input, Key, KeyCode};
pub use markdown::key_table_markdown;
use menu::MenuEntry;
pub(crate) use requires::{KeyContext, Requires};
use rumormill_scenario::preset::EngineKind;
use rumormill_scenario::state::control::{Abilities, Host};
use rumormill_scenario::state::model::Viewpoint;
use std::collections::BTreeSet;

/// An action that a key or a menu entry triggers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub(crate) enum Action {
    Quit,
    Help,
    /// Opens or closes the list of all problems.
    Problems,
    Suspend,
    /// Clears the terminal and draws everything again.
    Redraw,
    /// Freezes or unfreezes the screen while the run continues.
    Freeze,
    NextView,
    PreviousView,
    Show(ViewId),
    /// Returns from the views to the stage, the presentation screen of a demo or lesson.
    Stage,
    Up,
    Down,
    PageUp,
    PageDown,
    HalfPageUp,
    HalfPageDown,
    First,
    Last,
    Left,
    Right,
    Enter,
    Back,
    /// Opens the form for a payment.
    Pay,
    /// Replaces the selected payment by one with a higher fee.
    Bump,
    CancelPayment,
    /// Starts or stops the automatic payments.
    Traffic,
    Topology,
    Ranking,
    Metric,
    Sort,
    Reverse,
    Filter,
    CommandLine,
    NextPanel,
    PreviousPanel,
    /// Toggles between showing only the focused panel and showing all panels.
    Enlarge,
    Copy,
    Columns,
    ResetCounters,
    Follow,
    NextLevel,
    NextKind,
    /// Switches between the sequence diagram and the relayed messages.
    Diagram,
    AllNodes,
    /// Goes to the first row of a list, or to the start of a replay.
    Home,
    /// Goes to the last row of a list, or to the end of a replay.
    End,
    Kill,
    Restart,
    PauseNode,
    Cut,
    Partition,
    Latency,
    Loss,
    Bandwidth,
    AddNode,
    RemoveNode,
    /// Links two nodes, or removes their link.
    ToggleLink,
    HashPower,
    DoubleSpend,
    NextLink,
    Mark,
    Undo,
    UndoSelected,
    ClearFaults,
    SavePreset,
    Publish,
    Connect,
    Disconnect,
    Ban,
    Unban,
    Forget,
    Pause,
    Step,
    Faster,
    Slower,
    /// Seeks back a few seconds, in a replay or in the recent history of a live run.
    SeekBack,
    SeekForward,
    /// Shows the description of the run and its notes.
    Describe,
    PreviousMark,
    NextMark,
    Confirm,
    Cancel,
    PreviousField,
    NextField,
    Decrease,
    Increase,
    DeleteCharacter,
    Accept,
    CancelInput,
    CursorLeft,
    CursorRight,
    WordLeft,
    WordRight,
    CursorToStart,
    CursorToEnd,
    DeleteInputCharacter,
    DeleteNextCharacter,
    DeleteWord,
    DeleteNextWord,
    DeleteToEnd,
    EmptyInput,
    Complete,
    PreviousCandidate,
    PreviousCommand,
    NextCommand,
    Mine,
    /// Removes a watched node that is down from the dashboard.
    Dismiss,
    NextNetwork,
    /// Selects the next row in the sequence diagram that may explain a failure: a conflicting claim
    /// or a fault.
    NextCause,
    NextStep,
    PreviousStep,
    /// Toggles autoplay, which advances through a story's steps without key presses.
    Autoplay,
    /// Edits the payment of the selected block, in a lesson's editable copy of the chain.
    EditPayment,
    /// Mines the selected block again, in a lesson's editable copy of the chain.
    Remine,
    /// Opens or closes the list of what the selected node, link or peer can do.
    Menu,
    /// Makes the selected node start or stop spamming its peers.
    Spam,
    InvalidBlocks,
    ForgedPayments,
    /// Stops or starts the selected node's mining.
    Mining,
    AllMining,
    /// Opens or closes the preset picker.
    Presets,
}

impl Action {
    /// Returns the action's name in the configuration, such as `page-up`. An action that opens a
    /// view has the view's name.
    pub(crate) fn name(self) -> String {
        if let Self::Show(view) = self {
            view.name().to_lowercase()
        } else {
            self.into_str().to_owned()
        }
    }

    const fn works_in_picker(self) -> bool {
        use Action::*;
        let moves = matches!(
            self,
            Up | Down | PageUp | PageDown | HalfPageUp | HalfPageDown | First | Last | Home | End
        );
        moves || matches!(self, Enter | Back | Filter | Presets | Quit)
    }
}

/// The screens or inputs in which a key binding works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The binding works in every view and on the help page.
    Everywhere,
    Views(&'static [ViewId]),
    /// The binding works on a stage, where it overrides the default keys of the Cluster view. The
    /// step keys likewise override those of any view in which a demo is being presented.
    Stage,
    /// The binding works while the user types a filter, a command, a rumor or an amount.
    Input,
    /// The binding works while the user types a command.
    CommandLine,
    /// The binding works while the user types any text: a filter, a command, a rumor, or a field of
    /// a pop-up.
    Text,
    /// The binding works while a pop-up is open.
    PopUp,
    /// The binding works while a pop-up is open and its selected field isn't a text field.
    Number,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyBinding {
    pub action: Action,
    /// The binding's short label in the footer. Successive bindings with the same name share it:
    /// `↑↓ move`.
    pub name: &'static str,
    /// The keys that trigger the action, of which the footer shows the first. A rare action has
    /// none, and is only in the menu.
    pub keys: &'static [Key],
    pub scope: Scope,
    pub requires: Requires,
    /// One sentence that describes the binding on the help page.
    pub help: &'static str,
    pub in_footer: bool,
    pub menu: Option<MenuEntry>,
    /// Whether the user has configured the binding's keys.
    pub is_custom: bool,
}

/// The part of the dashboard that currently receives key presses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InputMode {
    View(ViewId),
    /// The stage of a demo or lesson has the keyboard. The keys of the Cluster view work there too.
    Stage,
    Help,
    Filter,
    Command,
    /// The user is typing in the chat line below a single node's rumors.
    Rumor,
    /// The user is typing a payment's amount, in a lesson's editable copy of the chain.
    Amount,
    /// The user is typing the text of the stage's `hash` panel. The arrow keys still go from step
    /// to step.
    HashedText,
    PopUp,
    /// A pop-up is open, and its selected field is a text field.
    Form,
    Picker,
}

impl InputMode {
    /// Returns whether character keys type text in this mode, instead of triggering actions.
    pub(crate) const fn takes_text(self) -> bool {
        matches!(
            self,
            Self::Filter
                | Self::Command
                | Self::Rumor
                | Self::Amount
                | Self::HashedText
                | Self::Form
        )
    }
}

impl KeyBinding {
    pub(crate) fn is_enabled(&self, mode: InputMode, context: KeyContext) -> bool {
        if self.requires == Requires::Steps && matches!(mode, InputMode::View(_)) {
            return context.steps_in_views;
        }
        self.requires.is_met(context) && self.works_in(mode)
    }

    fn works_in(&self, mode: InputMode) -> bool {
        match (self.scope, mode) {
            (Scope::Everywhere, InputMode::View(_) | InputMode::Stage | InputMode::Help)
            | (Scope::Stage, InputMode::Stage)
            | (
                Scope::Input,
                InputMode::Filter | InputMode::Command | InputMode::Rumor | InputMode::Amount,
            )
            | (Scope::CommandLine, InputMode::Command)
            | (
                Scope::Text,
                InputMode::Filter
                | InputMode::Command
                | InputMode::Rumor
                | InputMode::Amount
                | InputMode::Form,
            )
            | (Scope::PopUp, InputMode::PopUp | InputMode::Form)
            | (Scope::Number, InputMode::PopUp) => true,
            (Scope::Stage, InputMode::HashedText) => {
                matches!(self.action, Action::PreviousStep | Action::NextStep)
            }
            (Scope::Input, InputMode::HashedText) => self.action != Action::Accept,
            (Scope::Text, InputMode::HashedText) => {
                !matches!(self.action, Action::CursorLeft | Action::CursorRight)
            }
            (Scope::Everywhere | Scope::Views(_), InputMode::Picker) => {
                self.action.works_in_picker()
            }
            (Scope::Views(views), InputMode::View(view)) => views.contains(&view),
            (Scope::Views(views), InputMode::Stage) => views.contains(&ViewId::Cluster),
            _ => false,
        }
    }

    /// Returns whether this binding deliberately takes a shared key from `other`, so that the two
    /// don't conflict.
    fn overrides(&self, other: &Self) -> bool {
        self.scope == Scope::Stage && other.scope != Scope::Stage && !other.is_custom
    }

    /// Returns whether a key that this binding shares with `other` would be ambiguous.
    fn clashes_with(&self, other: &Self) -> bool {
        self.action != other.action && !self.overrides(other) && !other.overrides(self)
    }

    /// Returns the key that the footer shows for this binding, which must have one. While an
    /// overlay covers the view, only Ctrl-C quits.
    pub(crate) fn main_key(&self, is_covered: bool) -> Key {
        if self.action == Action::Quit && is_covered { CONTROL_C } else { self.keys[0] }
    }

    /// Returns the labels of all the binding's keys as one text, such as `↑ k`.
    pub(crate) fn key_labels(&self, set: GlyphSet) -> String {
        let labels: Vec<_> = self.keys.iter().map(|key| key.label(set)).collect();
        labels.join(" ")
    }
}

/// Joins the names of views with commas, as in `Cluster, Node, Peers`.
pub(crate) fn view_names(views: &[ViewId]) -> String {
    let names: Vec<_> = views.iter().map(|view| view.name()).collect();
    names.join(", ")
}

/// The dashboard's key bindings, including the user's changes.
#[derive(Clone, Debug)]
pub struct KeyMap(Vec<KeyBinding>);

/// The Ctrl-C key, which leaves a text field or a pop-up, and quits everywhere else.
pub(crate) const CONTROL_C: Key = Key { code: KeyCode::Char('c'), control: true };

impl Default for KeyMap {
    fn default() -> Self {
        Self(KEY_BINDINGS.to_vec())
    }
}

impl KeyMap {
    pub(crate) fn bindings(&self) -> &[KeyBinding] {
        &self.0
    }

    /// Returns the action that a key triggers in this mode, if any. Of several bindings the first
    /// wins, except that a stage's keys override default ones, and the user's keys override a
    /// stage's defaults.
    pub(crate) fn lookup(&self, key: Key, mode: InputMode, context: KeyContext) -> Option<Action> {
        let bound = self
            .0
            .iter()
            .filter(|binding| binding.keys.contains(&key) && binding.is_enabled(mode, context));
        let winner = bound.reduce(|first, later| {
            let is_stage_default = first.scope == Scope::Stage && !first.is_custom;
            let later_wins = later.overrides(first) || (is_stage_default && later.is_custom);
            if later_wins { later } else { first }
        });
        Some(winner?.action)
    }

    /// Returns whether a binding's first key triggers it in this mode, and not another binding
    /// that overrides it.
    pub(crate) fn has_own_key(
        &self,
        binding: &KeyBinding,
        mode: InputMode,
        context: KeyContext,
    ) -> bool {
        let Some(key) = binding.keys.first() else { return false };
        binding.is_enabled(mode, context)
            && self.lookup(*key, mode, context) == Some(binding.action)
    }

    /// Returns the label of an action's first key, if the run supports the action.
    pub(crate) fn label(
        &self,
        action: Action,
        context: KeyContext,
        set: GlyphSet,
    ) -> Option<String> {
        let mut bindings = self.0.iter().filter(|binding| binding.requires.is_met(context));
        Some(bindings.find(|binding| binding.action == action)?.keys.first()?.label(set))
    }

    /// Returns the label of the first key that triggers an action in this mode, if any does.
    pub(crate) fn label_in(
        &self,
        action: Action,
        mode: InputMode,
        context: KeyContext,
        set: GlyphSet,
    ) -> Option<String> {
        let mut bindings = self.0.iter().filter(|binding| binding.action == action);
        let binding = bindings.find(|binding| self.has_own_key(binding, mode, context))?;
        Some(binding.keys.first()?.label(set))
    }

    /// Returns the actions that work in an input mode.
    pub(crate) fn enabled(
        &self,
        mode: InputMode,
        context: KeyContext,
    ) -> impl Iterator<Item = Action> {
        self.0
            .iter()
            .filter(move |binding| binding.is_enabled(mode, context))
            .map(|binding| binding.action)
    }

    /// Returns a message that explains why a bound key does nothing here.
    pub(crate) fn unavailable(
        &self,
        key: Key,
        mode: InputMode,
        context: KeyContext,
    ) -> Option<String> {
        // A stage has the keys of the Cluster view, so it gives the same reasons. A stage's own
        // keys are never explained, because nobody misses them elsewhere.
        let mode = if mode == InputMode::Stage { InputMode::View(ViewId::Cluster) } else { mode };

        // Prefer a binding for this mode, which can only have an unmet requirement, to one of
        // another view. Among those, prefer one that works in this run.
        let bindings = self.0.iter().filter(|binding| binding.keys.contains(&key));
        let here = bindings.clone().find(|binding| binding.works_in(mode));
        let binding = match here {
            Some(binding) => binding,
            None if matches!(mode, InputMode::View(_)) => {
                let elsewhere = bindings.filter(|binding| matches!(binding.scope, Scope::Views(_)));
                elsewhere.min_by_key(|binding| !binding.requires.is_met(context))?
            }
            None => return None,
        };

        if !binding.requires.is_met(context) {
            return Some(format!("{}: {}", binding.name, binding.requires.reason(context)));
        }
        match binding.scope {
            Scope::Views(views) if here.is_none() => {
                Some(format!("{}: only in {}", binding.name, view_names(views)))
            }
            _ => None,
        }
    }

    /// Returns the bindings that the user can rebind. The keys of text inputs and pop-ups are
    /// fixed.
    fn changeable(&mut self) -> impl Iterator<Item = &mut KeyBinding> {
        self.0.iter_mut().filter(|binding| {
            matches!(binding.scope, Scope::Everywhere | Scope::Views(_) | Scope::Stage)
        })
    }

    /// Returns the names of the actions whose keys can be changed.
    pub fn actions() -> BTreeSet<String> {
        Self::default().changeable().map(|binding| binding.action.name()).collect()
    }

    /// Replaces the keys of an action wherever it is available; an empty list disables it. Ctrl-C
    /// still quits. Returns false if there is no such action.
    pub fn set(&mut self, action: &str, keys: &[Key]) -> bool {
        let mut keys = keys.to_vec();
        if action == Action::Quit.name() && !keys.contains(&CONTROL_C) {
            keys.push(CONTROL_C);
        }
        // Leaking the keys is fine, because key bindings live as long as the program.
        let keys: &'static [Key] = keys.leak();
        let mut bindings: Vec<_> =
            self.changeable().filter(|binding| binding.action.name() == action).collect();
        for binding in &mut bindings {
            binding.keys = keys;
            binding.is_custom = true;
        }
        !bindings.is_empty()
    }

    /// Returns a key that triggers two actions in the same place, if there is one, and the names of
    /// these actions.
    pub fn conflict(&self) -> Option<(String, [String; 2])> {
        let (key, bindings) = self.ambiguous_key()?;
        Some((key.label(GlyphSet::Ascii), bindings.map(|index| self.0[index].action.name())))
    }

    /// Removes the keys that the user has assigned from the actions that have them by default. Call
    /// it after the last [`set`](Self::set).
    pub fn resolve_conflicts(&mut self) {
        while let Some((key, bindings)) = self.ambiguous_key()
            && let Some(index) = self.loser(key, bindings)
        {
            let binding = &mut self.0[index];
            binding.keys = binding
                .keys
                .iter()
                .copied()
                .filter(|other| *other != key)
                .collect::<Vec<_>>()
                .leak();
        }
    }

    /// Returns which of two bindings has to give up the key that they share, or `None` if only the
    /// user can decide that.
    fn loser(&self, key: Key, bindings: [usize; 2]) -> Option<usize> {
        if key == CONTROL_C {
            return None;
        }
        let default = bindings.into_iter().find(|index| !self.0[*index].is_custom);
        // If the user has configured both, a binding that its action has in addition to its first
        // one gives way. An action can gain those in other views after the user has chosen its key,
        // and they must not invalidate that choice.
        default.or_else(|| bindings.into_iter().find(|index| self.is_additional(*index)))
    }

    /// Returns whether an earlier binding has the same action as the one at `index`.
    fn is_additional(&self, index: usize) -> bool {
        self.0[..index].iter().any(|earlier| earlier.action == self.0[index].action)
    }

    /// Finds a key that triggers two actions in the same place, and returns it with the indices of
    /// both bindings.
    fn ambiguous_key(&self) -> Option<(Key, [usize; 2])> {
        // Which keys are enabled depends on the host, so try one of each kind.
        let cluster = Host::cluster(EngineKind::Simulation, false);
        let staged = |host| KeyContext { host, has_stage: true, ..KeyContext::default() };
        let plain = |host| KeyContext { host, ..KeyContext::default() };
        let contexts = [
            staged(cluster),
            staged(Host::new(Viewpoint::Class, cluster.abilities)),
            staged(Host::replay(Viewpoint::Class)),
            plain(Host::new(Viewpoint::OwnNode, cluster.abilities)),
            plain(Host::new(
                Viewpoint::WatchedNodes,
                Abilities { faults: false, ..cluster.abilities },
            )),
        ];
        let mut modes = ViewId::ALL.iter().copied().map(InputMode::View).chain([
            InputMode::Stage,
            InputMode::Help,
            InputMode::Filter,
            InputMode::Command,
            InputMode::PopUp,
            InputMode::Form,
        ]);
        modes.find_map(|mode| {
            contexts.iter().find_map(|context| self.ambiguous_key_in(mode, *context))
        })
    }

    /// Finds a key that triggers two actions in this mode and context, and returns it with the
    /// indices of both bindings.
    fn ambiguous_key_in(&self, mode: InputMode, context: KeyContext) -> Option<(Key, [usize; 2])> {
        let mut seen: Vec<(Key, usize)> = Vec::new();
        for (index, binding) in self.0.iter().enumerate() {
            // Count all of a stage's keys, because its requirements change from step to step.
            let is_enabled = match binding.scope {
                Scope::Stage => mode == InputMode::Stage && context.has_stage,
                _ => binding.is_enabled(mode, context),
            };
            if !is_enabled {
                continue;
            }

            for &key in binding.keys {
                for &(earlier_key, earlier) in &seen {
                    if earlier_key == key && binding.clashes_with(&self.0[earlier]) {
                        return Some((key, [earlier, index]));
                    }
                }
                seen.push((key, index));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests;
