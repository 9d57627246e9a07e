//! Keeps the stage in step with the scenes that were shown, and measures its figures.

use super::RunView;
use super::bars::bars;
use crate::measure::{AdversaryScope, Scope};
use crate::preset::{Mention, PanelKind, Plan, Scene, Stage, StageFigure, StagePanel};
use std::collections::BTreeSet;

pub(in crate::run) struct Staging {
    /// The stage as the scenes shown so far have left it.
    pub stage: Stage,
    /// The stage as it was last published, kept so that only changes are sent.
    published: Option<Stage>,
    /// The panels of all scenes in the preset, whether they are shown at the moment or not.
    panels: Vec<StagePanel>,
    /// The figures to keep measuring: those of any scene's panels, and those that notes have named
    /// so far.
    figures: BTreeSet<StageFigure>,
    /// Where the script was when a note of the user chose another view or node, until it goes on.
    detour: Option<Detour>,
}

struct Detour {
    subject: Option<u32>,
}

impl Staging {
    /// Sets up the stage of a plan, or returns `None` if the preset never has one.
    pub(super) fn new(plan: &Plan) -> Option<Self> {
        let stage = plan.stage.clone()?;
        let scenes = plan
            .story
            .iter()
            .map(|moment| &moment.scene)
            .chain(super::manual::scenes(plan))
            .chain(plan.triggers.iter().map(|trigger| &trigger.scene));
        let panels: Vec<_> =
            scenes.flat_map(|scene| &scene.stage).chain(&stage.panels).cloned().collect();
        let figures = panels.iter().flat_map(StagePanel::figures).collect();
        Some(Self { stage, published: None, panels, figures, detour: None })
    }

    /// Returns the links whose messages any scene shows, each as a node and its peer.
    pub(in crate::run) fn conversations(&self) -> impl Iterator<Item = (u32, u32)> {
        self.panels.iter().filter_map(|panel| match *panel {
            StagePanel::Conversation { node, peer } => Some((node, peer)),
            _ => None,
        })
    }

    pub(in crate::run) fn ever_shows(&self, kind: PanelKind) -> bool {
        self.panels.iter().any(|panel| panel.kind() == kind)
    }

    pub(in crate::run) fn shows(&self, kind: PanelKind) -> bool {
        self.stage.panels.iter().any(|panel| panel.kind() == kind)
    }

    /// Remembers the script's node, if a scene of the user is about to choose a view or a node.
    pub(super) fn begin_detour(&mut self, scene: &Scene) {
        if scene.view.is_some() || scene.select.is_some() {
            self.detour.get_or_insert(Detour { subject: self.stage.subject });
        }
    }

    /// Makes the script's next scene return to the stage and to the script's node, because it was
    /// written without the user's notes in mind.
    pub(super) fn end_detour(&mut self, scene: &mut Scene) {
        let Some(Detour { subject }) = self.detour.take() else { return };
        self.stage.subject = subject;
        scene.select = scene.select.or(subject);
        if scene.stage.is_empty() {
            scene.stage.clone_from(&self.stage.panels);
            scene.main_panel = scene.main_panel.or(self.stage.main_panel);
        }
    }

    pub(super) fn apply(&mut self, scene: &Scene, mentions: Vec<Mention>) {
        let stage = &mut self.stage;
        if scene.note.is_some() {
            self.figures.extend(mentions.iter().filter_map(|mention| mention.figure));
            stage.mentions = mentions;
        }
        stage.subject = scene.select.or(stage.subject);
        if scene.stage.is_empty() {
            stage.main_panel = scene.main_panel.or(stage.main_panel);
        } else {
            stage.panels.clone_from(&scene.stage);
            stage.main_panel = scene.main_panel;
        }
    }

    /// Updates the stage's figures and step count, and returns the stage if anything on it has
    /// changed.
    pub(super) fn update(
        &mut self,
        steps_left: u32,
        scope: Scope<'_>,
        run: RunView<'_>,
    ) -> Option<Stage> {
        // `steps` holds the number of steps told so far, and the total.
        let (told, _) = self.stage.steps;
        if !self.stage.is_off_script {
            self.stage.steps.1 = told.saturating_add(steps_left);
            if told > 0 && steps_left == 0 {
                self.stage.end.get_or_insert(run.elapsed);
            }
        }

        // The figures follow the node on the stage. While a presenter holds scenes back, the story
        // may have selected another node already.
        let scope = scope.with_selected(self.stage.subject.unwrap_or(0));
        // A figure shows the rest of its share as honest, so it can't leave out any adversary.
        let scope = scope.with_adversaries(AdversaryScope::All);
        let numbers = self
            .figures
            .iter()
            .filter_map(|figure| Some((*figure, scope.whole(figure.number()?)?)));
        self.stage.numbers = numbers.collect();
        self.stage.bars =
            self.figures.iter().filter_map(|figure| Some((*figure, bars(*figure, run)?))).collect();

        if self.published.as_ref() == Some(&self.stage) {
            return None;
        }
        self.published = Some(self.stage.clone());
        Some(self.stage.clone())
    }
}
