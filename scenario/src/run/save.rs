//! Saves the manual faults of a run as a preset that repeats them.

use crate::limits::{MAX_COINS, MAX_DURATION};
use crate::preset::{Fault, FaultContext, FaultProblem, Preset, TimedFault, TimelineEntry};
use crate::state::is_in_name;
use rumormill_node::chain::limits::COIN;
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The most numbered file names that are tried when saving a preset whose name is taken.
const MAX_SAVED_PRESETS: u32 = 100;

/// The most characters in the name of a saved preset, which leaves room for a number and the
/// extension on any file system.
pub(super) const MAX_NAME: usize = 64;

const TITLE_END: &str = ", with manual faults";

/// How long a saved preset runs after its last fault: a node that was down redials within half a
/// minute.
const TIME_AFTER_LAST_FAULT: Duration = Duration::from_secs(30);

/// Returns a preset with the manual faults added to its timeline, as TOML, and a remark for the
/// user about the faults that it cannot contain.
///
/// A manual entry with the same time and fault as one of the preset's entries isn't added. It only
/// changes the duration of the preset's entry.
pub fn preset_with_faults(preset: &Preset, manual: &[TimelineEntry]) -> (String, String) {
    let count = node_count(preset, manual);
    let mut edges = preset.edges();
    edges.extend(manual.iter().flat_map(|entry| entry.fault.kind.new_links(count)));
    let context = FaultContext::new(&preset.nodes, Some(&edges));

    let mut saved = preset.clone();
    // The suffix isn't repeated, because a saved preset can be run and saved again.
    saved.title = format!("{}{TITLE_END}", preset.title.trim_end_matches(TITLE_END));

    let mut without_link = 0;
    let mut not_allowed = Vec::new();
    for entry in manual {
        let planned = preset.timeline.iter().position(|planned| is_undo_of(entry, planned));
        let (mut entry, end) = as_in_preset(entry);
        if let Some(position) = planned {
            saved.timeline[position].fault.duration = entry.fault.duration;
            continue;
        }

        let is_allowed = is_within_limits(&mut entry, count);
        match entry.fault.problems(&context)[..] {
            [] if is_allowed => {
                saved.timeline.push(entry);
                saved.timeline.extend(end);
            }
            // A fault on a manually connected link has no effect in a new run.
            [FaultProblem::NoLink { .. }] => without_link += 1,
            _ => not_allowed.push(entry.fault.kind.to_string()),
        }
    }
    saved.timeline.sort_by_key(|entry| entry.at);
    extend_past_last_fault(&mut saved);

    (saved.to_toml(), omission_remark(without_link, &not_allowed))
}

/// Returns the number of nodes in a run, including those that the manual faults add.
fn node_count(preset: &Preset, manual: &[TimelineEntry]) -> u32 {
    let mut count = preset.nodes.count;
    for entry in manual {
        if let Fault::Add { node, .. } = entry.fault.kind {
            count = count.max(node + 1);
        }
    }
    count
}

/// Returns whether a manual entry only records that the user has ended a planned fault early.
fn is_undo_of(manual: &TimelineEntry, planned: &TimelineEntry) -> bool {
    planned.at == manual.at
        && planned.fault.kind == manual.fault.kind
        && planned.fault.kind.can_be_undone()
}

/// Returns whether an entry's time, amounts and selections are valid in a preset with `count`
/// nodes. The entry isn't changed.
fn is_within_limits(entry: &mut TimelineEntry, count: u32) -> bool {
    if let Fault::Pay { amount, fee, .. } = entry.fault.kind {
        let allowed = 1..=MAX_COINS * COIN;
        if !allowed.contains(&amount) || !allowed.contains(&fee) {
            return false;
        }
    }

    let selects_none = entry.fault.kind.selections_mut().iter().any(|nodes| nodes.size(count) == 0);
    entry.at <= MAX_DURATION && !selects_none
}

/// Lengthens a preset that would end before its last fault. That can happen because a run on the
/// dashboard continues after the preset's end.
fn extend_past_last_fault(preset: &mut Preset) {
    let last_end = preset.timeline.iter().map(|entry| entry.end().unwrap_or(entry.at)).max();
    if let (Some(duration), Some(end)) = (&mut preset.duration, last_end)
        && *duration < end
    {
        let seconds = end.saturating_add(TIME_AFTER_LAST_FAULT).as_secs();
        *duration = Duration::from_secs(seconds).min(MAX_DURATION);
    }
}

/// Returns the end of a message that tells the user which faults a saved preset lacks.
fn omission_remark(without_link: usize, not_allowed: &[String]) -> String {
    let mut remark = match without_link {
        0 => String::new(),
        1 => ", without the fault on a manually connected link".to_owned(),
        count => format!(", without {count} faults on manually connected links"),
    };
    if !not_allowed.is_empty() {
        let faults = not_allowed.join("; ");
        remark.push_str(&format!(", without what a preset does not allow ({faults})"));
    }
    remark
}

/// Converts a manual fault to the form that a preset allows, and also returns the entry that ends
/// it, if it needs one.
fn as_in_preset(manual: &TimelineEntry) -> (TimelineEntry, Option<TimelineEntry>) {
    let mut entry = manual.rounded();
    // A fault that would end after the longest possible run gets no duration, so it lasts to the
    // end.
    let end = entry.end().filter(|end| *end <= MAX_DURATION);
    if end.is_none() || !entry.fault.kind.can_be_undone() {
        entry.fault.duration = None;
    }
    let leave = match (&entry.fault.kind, end) {
        (Fault::Join(nodes), Some(at)) => Some(TimelineEntry {
            at,
            fault: TimedFault { kind: Fault::Leave(nodes.clone()), duration: None },
        }),
        _ => None,
    };
    (entry, leave)
}

/// Saves a preset with the manual faults on its timeline as a new file in `directory`, under `name`
/// if there is one. Returns a message for the user.
pub fn save_preset(
    preset: &Preset,
    manual: &[TimelineEntry],
    directory: &Path,
    name: Option<&str>,
) -> String {
    let (text, omitted) = preset_with_faults(preset, manual);
    let name = name.map_or_else(|| format!("{}-manual", preset.name), str::to_owned);
    let saved = save_as_new(directory, &name, &text);
    saved.map_or_else(|error| error, |path| format!("saved as {}{omitted}", path.display()))
}

/// Validates the name that the user has typed for a preset, and returns it without its extension.
///
/// # Errors
/// A message for the user if it is a path, or would look like an option in a command.
pub(super) fn preset_name(typed: &str) -> Result<&str, String> {
    let name = typed.trim_suffix(".toml");
    let is_name = name.starts_with(char::is_alphanumeric)
        && name.chars().all(is_in_name)
        && name.chars().count() <= MAX_NAME;
    if is_name {
        return Ok(name);
    }
    Err(format!(
        "nothing was saved: a name has up to {MAX_NAME} letters, digits and hyphens, as in my-demo"
    ))
}

/// Saves the text of a preset as `NAME.toml`, or as `NAME-2.toml` and so on if that exists. Returns
/// the path.
///
/// # Errors
/// A message for the user.
pub fn save_as_new(directory: &Path, name: &str, text: &str) -> Result<PathBuf, String> {
    for number in 1..=MAX_SAVED_PRESETS {
        let suffix = if number == 1 { String::new() } else { format!("-{number}") };
        let path = directory.join(format!("{name}{suffix}.toml"));
        let write = |mut file: File| {
            file.write_all(text.as_bytes()).inspect_err(|_| drop(std::fs::remove_file(&path)))
        };
        match File::create_new(&path).and_then(write) {
            Ok(()) => return Ok(path),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(format!("cannot save {}: {error}", path.display())),
        }
    }
    Err(format!(
        "cannot save: there are {MAX_SAVED_PRESETS} presets with this name already; remove some"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::{Plan, read_fault};
    use crate::run::FaultScheduler;
    use crate::state::control::UndoTarget;
    use crate::values::{LinkChange, Selection};
    use proptest::collection::vec;
    use proptest::option;
    use proptest::prelude::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A ring of five nodes, of which n4 does not run from the start.
    fn started() -> (Preset, FaultScheduler) {
        let text = "title = ''\nabout = ''\nseed = 1\nduration = '1m'\nnodes = { count = 5, \
                    starts = 'n0..n3' }\ntopology.kind = 'ring'";
        let preset = Preset::parse("ring", text).unwrap();
        let mut scheduler = FaultScheduler::new(&Plan::new(&preset));
        scheduler.start();
        (preset, scheduler)
    }

    /// The timeline and the remark after these faults.
    fn saved(faults: &[&str]) -> (Vec<String>, String) {
        let (preset, mut scheduler) = started();
        for fault in faults {
            let TimedFault { kind, duration } = read_fault(fault, 5).unwrap();
            scheduler.inject(SECOND, kind, duration).unwrap();
        }
        let (text, remark) = preset_with_faults(&preset, scheduler.manual_faults());
        (
            Preset::parse("saved", &text)
                .unwrap()
                .timeline
                .iter()
                .map(TimelineEntry::to_toml)
                .collect(),
            remark,
        )
    }

    #[test]
    fn durations_that_a_preset_does_not_allow_are_written_in_another_way() {
        let (timeline, remark) =
            saved(&["join=n4 for=5s", "restart=n0 for=5s", "pause=n1 for=7days"]);
        let expected = [
            r#"{ at = "1s", fault = { join = "n4" } }"#,
            r#"{ at = "1s", fault = { restart = "n0" } }"#,
            r#"{ at = "1s", fault = { pause = "n1" } }"#,
            r#"{ at = "6s", fault = { leave = "n4" } }"#,
        ];
        assert_eq!(timeline, expected);
        assert_eq!(remark, "");
    }

    #[test]
    fn omitted_faults_are_named() {
        let (timeline, remark) = saved(&["join=n0", "kill=n1", "partition = ['n0..n4']"]);
        assert_eq!(timeline.len(), 1);
        assert_eq!(
            remark,
            ", without what a preset does not allow (join n0; partition n0..n4 | rest)"
        );
    }

    /// Numbers of every magnitude.
    fn number() -> impl Strategy<Value = u64> {
        (any::<u64>(), 0..64_u32).prop_map(|(number, shift)| number >> shift)
    }

    fn time() -> impl Strategy<Value = Duration> {
        prop_oneof![
            5 => number().prop_map(Duration::from_nanos),
            1 => Just(MAX_DURATION),
            1 => Just(Duration::MAX),
        ]
    }

    fn nodes() -> impl Strategy<Value = Selection> {
        prop_oneof![
            1 => Just(Selection::All),
            5 => vec(0..5_u32, 0..3).prop_map(Selection::of_nodes),
        ]
    }

    fn change() -> impl Strategy<Value = LinkChange> {
        let share = || option::of(0..2_000_000_u32);
        let values = (
            option::of(time()),
            option::of(time()),
            option::of(number()),
            [share(), share(), share(), share()],
        );
        (values, any::<Option<bool>>()).prop_map(
            |((latency, jitter, bandwidth, [loss, reorder, duplicate, corrupt]), cut)| LinkChange {
                latency,
                jitter,
                loss,
                bandwidth,
                reorder,
                duplicate,
                corrupt,
                cut,
            },
        )
    }

    fn fault() -> impl Strategy<Value = Fault> {
        let of_nodes: [fn(Selection) -> Fault; 6] =
            [Fault::Pause, Fault::Kill, Fault::Restart, Fault::Join, Fault::Leave, Fault::DiskFull];
        prop_oneof![
            3 => (0..of_nodes.len(), nodes()).prop_map(move |(kind, nodes)| of_nodes[kind](nodes)),
            1 => vec(nodes(), 0..3).prop_map(|groups| Fault::Partition { groups }),
            1 => (nodes(), number())
                .prop_map(|(nodes, millis)| Fault::ClockSkew { nodes, millis: millis as i64 }),
            3 => (change(), nodes(), nodes(), any::<bool>())
                .prop_map(|(change, from, to, one_way)| Fault::Link { change, from, to, one_way }),
        ]
    }

    proptest! {
        #[test]
        fn saved_preset_loads_after_any_faults(
            steps in vec((number(), fault(), option::of(time()), any::<bool>()), 1..6)
        ) {
            let (preset, mut scheduler) = started();
            let mut now = Duration::ZERO;
            for (wait, fault, duration, undoes) in steps {
                // Up to 13 days.
                now += Duration::from_nanos(wait >> 14);
                scheduler.advance(now);
                if undoes {
                    let _ = scheduler.undo(now, UndoTarget::AllFaults);
                }
                let _ = scheduler.inject(now, fault, duration);
            }
            let (text, remark) = preset_with_faults(&preset, scheduler.manual_faults());
            let read = Preset::parse("saved", &text)
                .map_err(|error| TestCaseError::fail(format!("{error}\n{text}")))?;
            prop_assert!(
                read.timeline.len() >= scheduler.manual_faults().len() || !remark.is_empty()
            );
        }
    }
}
