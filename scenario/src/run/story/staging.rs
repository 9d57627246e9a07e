//! Keeps the stage in step with the scenes that were shown, and measures its figures.

use super::RunView;
use super::figures::{self, RateMeter};
use super::values::Setting;
use crate::preset::{PanelKind, Plan, Scene, Stage, StageFigure, StagePanel};
use rumormill_node::small_set::SmallSet;

pub(in crate::run) struct Staging {
    /// The stage as the scenes have left it, and as it was published last.
    pub stage: Stage,
    published: Option<Stage>,
    /// Those of all scenes.
    panels: Vec<StagePanel>,
    figures: SmallSet<StageFigure>,
    traffic: RateMeter,
}

impl Staging {
    /// `None` if the preset never has a stage.
    pub(super) fn new(plan: &Plan) -> Option<Self> {
        let stage = plan.stage.clone()?;
        let scenes = plan.story.iter().map(|moment| &moment.scene).chain(plan.triggers.iter().map(|trigger| &trigger.scene));
        let panels: Vec<_> = scenes.flat_map(|scene| &scene.stage).chain(&stage.panels).cloned().collect();
        let figures = panels.iter().flat_map(StagePanel::figures).collect();
        Some(Self { stage, published: None, panels, figures, traffic: RateMeter::default() })
    }

    /// The links whose messages any scene shows: a node and its peer.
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

    pub(super) fn apply(&mut self, scene: &Scene) {
        let stage = &mut self.stage;
        stage.subject = scene.select.or(stage.subject);
        if scene.stage.is_empty() {
            stage.main_panel = scene.main_panel.or(stage.main_panel);
        } else {
            stage.panels.clone_from(&scene.stage);
            stage.main_panel = scene.main_panel;
        }
    }

    /// The nodes have just reported their traffic.
    pub(in crate::run) fn on_reading(&mut self, run: RunView<'_>) {
        self.traffic.read(run.elapsed, run.facts.traffic.bytes);
    }

    /// The stage with the figures of this moment, if anything on it has changed.
    pub(super) fn update(&mut self, steps_left: u32, setting: &Setting, run: RunView<'_>) -> Option<Stage> {
        let (told, _) = self.stage.steps;
        if !self.stage.is_off_script {
            self.stage.steps.1 = told.saturating_add(steps_left);
            if told > 0 && steps_left == 0 {
                self.stage.end.get_or_insert(run.elapsed);
            }
        }

        let numbers = self.figures.iter().filter_map(|figure| Some((*figure, self.number(*figure, setting, run)?)));
        self.stage.numbers = numbers.collect();
        self.stage.bars = self.figures.iter().filter_map(|figure| Some((*figure, figures::bars(*figure, run)?))).collect();

        if self.published.as_ref() == Some(&self.stage) {
            return None;
        }
        self.published = Some(self.stage.clone());
        Some(self.stage.clone())
    }

    fn number(&self, figure: StageFigure, setting: &Setting, run: RunView<'_>) -> Option<u64> {
        match figure {
            StageFigure::ExpectedBlocks => {
                u64::try_from(run.elapsed.as_micros().checked_div(setting.block_time.as_micros())?).ok()
            }
            StageFigure::NodeHeight => run.facts.heights().nth(self.stage.subject.unwrap_or(0) as usize),
            StageFigure::Waiting => Some(run.facts.waiting_payments()),
            StageFigure::ByteRate => self.traffic.rate,
            _ => figures::number(figure, run.facts),
        }
    }
}
