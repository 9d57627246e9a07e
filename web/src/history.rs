//! How a simulation has got to the moment on the screen, which a link or the slider repeats.

use rumormill_scenario::run::PlayedRun;
use rumormill_scenario::values::parse_moment;
use serde_json::{Value, json};
use std::time::Duration;

/// One of a lesson's runs, as a link describes it.
pub(crate) struct LinkedRun {
    pub actions: Vec<String>,
    /// The run time at which the next run begins, or at which the lesson pauses.
    pub until: Duration,
}

/// Reads the runs of a lesson from a JSON list, in which each has `actions` and `until`.
pub(crate) fn parse_lesson_runs(json: &str) -> Result<Vec<LinkedRun>, String> {
    let runs: Vec<Value> = serde_json::from_str(json).map_err(|error| error.to_string())?;
    if runs.len() > 2 {
        return Err("a lesson has two runs: write until= at most twice".to_owned());
    }
    runs.into_iter().map(parse_lesson_run).collect()
}

fn parse_lesson_run(mut run: Value) -> Result<LinkedRun, String> {
    let actions = serde_json::from_value(run["actions"].take());
    Ok(LinkedRun {
        actions: actions.map_err(|error| error.to_string())?,
        until: moment(run["until"].as_str().unwrap_or_default())?,
    })
}

pub(crate) fn moment(text: &str) -> Result<Duration, String> {
    parse_moment(text).ok_or_else(|| format!("{text:?} is not a moment: write 1:10 or 70s"))
}

/// Describes a run as JSON for `web/page/shown_run.js`.
pub(crate) fn to_json(run: &PlayedRun) -> Value {
    json!({
        "actions": run.actions,
        "omissions": run.omissions,
        "seconds": run.until.as_secs_f64(),
        "isAtNote": run.is_at_note,
    })
}
