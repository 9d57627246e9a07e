//! The user's actions as a list of short texts, which a link carries beside a preset and a seed.
//!
//! Each text is a manual entry of a timeline, as an inline table. Unlike a saved preset, the list
//! leaves the preset's end alone, and its verdict too unless an action changes the network.

use crate::limits::MAX_DURATION;
use crate::preset::{ManualEntry, Plan, Preset};
use crate::state::model::Snapshot;
use crate::values::exact;
use std::time::Duration;
use toml::{Table, Value};

const TIMELINE: &str = "timeline";
const MANUAL: &str = "manual";

/// What it takes to repeat a run up to a moment, besides its preset.
#[derive(Clone, Debug)]
pub struct PlayedRun {
    /// All of the user's actions and notes, including any after `until`.
    pub actions: Vec<String>,
    /// Descriptions of the user's changes that `actions` lacks.
    pub omissions: Vec<&'static str>,
    pub until: Duration,
    /// Whether `until` is the very moment of the story's latest note.
    pub is_at_note: bool,
}

impl PlayedRun {
    pub(super) fn new(
        preset: &Preset,
        mut manual: Vec<ManualEntry>,
        omissions: Vec<&'static str>,
    ) -> Self {
        if preset.is_judged && !manual.iter().any(changes_network) {
            // A run that keeps its verdict settles by itself.
            manual.retain(|entry| !entry.is_settling());
        }
        Self { actions: write(preset, manual), omissions, until: Duration::ZERO, is_at_note: false }
    }

    /// Returns the same run up to the moment of one of its snapshots.
    pub(super) fn up_to(self, snapshot: &Snapshot) -> Self {
        let until = snapshot.clock.elapsed;
        Self { until, is_at_note: snapshot.note().is_some_and(|(at, _)| at == until), ..self }
    }
}

fn changes_network(entry: &ManualEntry) -> bool {
    entry.fault().is_some() && !entry.is_settling()
}

/// Returns the texts of manual entries that belong to a run of `preset`.
fn write(preset: &Preset, manual: Vec<ManualEntry>) -> Vec<String> {
    if manual.is_empty() {
        return Vec::new();
    }

    let mut texts = Vec::new();
    for mut entry in take_timeline(&mut to_table(&Preset { manual, ..preset.clone() })) {
        if entry.as_table_mut().and_then(|entry| entry.remove(MANUAL)).is_some() {
            texts.push(entry.to_string());
        }
    }
    texts
}

/// Returns the preset with the user's `actions`, if there are any, in place of its manual entries.
///
/// # Errors
/// A message that says which action has a mistake.
pub fn with_actions(preset: Preset, actions: &[String]) -> Result<Preset, String> {
    if actions.is_empty() {
        return Ok(preset);
    }

    // The actions are read as a part of the preset, which knows their nodes.
    let mut file = to_table(&Preset { manual: Vec::new(), ..preset.clone() });
    let mut timeline = take_timeline(&mut file);
    for action in actions {
        timeline.push(read_entry(action)?);
    }
    file.insert(TIMELINE.to_owned(), timeline.into());
    // The user can go on acting after the preset's end.
    file.insert("duration".to_owned(), exact::duration(MAX_DURATION).into());
    let read = Preset::parse(&preset.name, &file.to_string())
        .map_err(|error| format!("an action in the link has a mistake:\n{error}"))?;

    // A preset without a duration would otherwise last until the last action.
    let duration = Some(Plan::new(&preset).default_duration());
    let is_judged = preset.is_judged && !read.manual.iter().any(changes_network);
    Ok(Preset { manual: read.manual, duration, is_judged, ..preset })
}

fn read_entry(action: &str) -> Result<Value, String> {
    let Ok(Value::Table(mut entry)) = action.parse() else {
        return Err(format!("the link is damaged at the action {action:?}: copy all of it again"));
    };
    entry.insert(MANUAL.to_owned(), true.into());
    Ok(entry.into())
}

fn to_table(preset: &Preset) -> Table {
    preset.to_toml().parse().unwrap_or_default()
}

fn take_timeline(file: &mut Table) -> Vec<Value> {
    match file.remove(TIMELINE) {
        Some(Value::Array(entries)) => entries,
        _ => Vec::new(),
    }
}
