//! What the nodes of a run share: the process of a program, and what is said about its mistakes.

use super::limits::SHOWN_LINES;
use super::lines::{EventLine, quote};
use super::process::Process;
use super::warnings::Warnings;
use super::{Program, Protocols};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ProtocolContext, Time};
use rumormill_scenario::values::format::seconds;
use std::sync::Mutex;

/// The state of one protocol program that all nodes of a run share, including its process.
pub(super) struct SharedProgram {
    pub program: Program,
    /// The protocols of the whole command, which collect the failures and warnings of all its runs.
    pub protocols: Protocols,
    /// The seed and node names of the run's cluster, or `None` for a single node.
    pub cluster: Option<Cluster>,
    pub state: Mutex<State>,
    /// The warnings about the program in this run, each of which is given only once.
    pub warnings: Warnings,
}

#[derive(Clone)]
pub(super) struct Cluster {
    pub seed: u64,
    /// The names of the cluster's nodes, in the same order as their ids.
    pub names: Vec<String>,
}

pub(super) enum State {
    NotStarted,
    /// The program's process, and the time of the run at which it was started.
    Running(Process, Time),
    Ended,
}

impl SharedProgram {
    /// Starts the program's process. A program that cannot be started ends the whole command, since
    /// no other seed would do better.
    pub(super) fn start(&self, now: Time) -> State {
        Process::start(&self.program.words, self.protocols.is_debugged).map_or_else(
            |problem| {
                let message = format!("--protocol {:?}: {problem}", self.program.command);
                self.protocols.abort(message.clone(), message);
                State::Ended
            },
            |process| State::Running(process, now),
        )
    }

    /// Returns a node's name on the dashboard, or its short id if it isn't in the cluster.
    pub(super) fn name_of(&self, cx: &ProtocolContext<'_>, node: NodeId) -> String {
        let position = cx.members().iter().position(|member| *member == node);
        self.cluster
            .as_ref()
            .and_then(|cluster| cluster.names.get(position?).cloned())
            .unwrap_or_else(|| node.short())
    }

    /// Warns, unless the run has had a warning with this cause. Returns whether it has warned.
    pub(super) fn warn(
        &self,
        cx: &mut ProtocolContext<'_>,
        cause: &str,
        text: impl FnOnce(&ProtocolContext<'_>) -> String,
    ) -> bool {
        let Some(text) = self.warnings.add(cause, || text(cx)) else { return false };
        cx.warn(&text);
        let name = self.program.name;
        self.protocols.warnings.add(&format!("{name}: {cause}"), || format!("{name}: {text}"));
        true
    }

    /// Logs what the program has written to standard error. A line that looks like a warning
    /// becomes one the first time, and is an ordinary report after that.
    pub(super) fn log(&self, cx: &mut ProtocolContext<'_>, stderr: &str) {
        for line in stderr.lines() {
            // Python's own warnings look like `raft.py:7: SyntaxWarning: …`.
            let is_python_warning = line.contains("Warning: ");
            let warning = line.strip_prefix("warning: ").or(is_python_warning.then_some(line));

            let has_warned = match warning {
                Some(text) => self.warn(cx, text, |_| text.to_owned()),
                None => false,
            };
            if !has_warned {
                cx.report(line);
            }
        }
    }

    /// Records that the program was killed from outside, so that the run has no result, whatever
    /// happens in it from now on.
    pub(super) fn note_kill(&self, problem: &str) {
        self.protocols.kill_message.get_or_init(|| {
            format!("--protocol {:?} was killed from outside: {problem}", self.program.command)
        });
    }

    /// Ends the run after the program has failed. The message has the problem, the end of the
    /// program's standard error, and how to repeat the run.
    pub(super) fn fail(
        &self,
        cx: &mut ProtocolContext<'_>,
        problem: &str,
        process: &mut Process,
        event: &EventLine<'_>,
        began: Time,
    ) {
        let stderr = process.abort();
        let lines: Vec<_> = stderr.lines().collect();
        let mut details = format!("--protocol {:?}: {problem}\n", self.program.command);
        for line in &lines[lines.len().saturating_sub(SHOWN_LINES)..] {
            details += &format!("  | {}\n", quote(line));
        }

        if self.cluster.is_some() {
            if process.was_killed() {
                self.note_kill(problem);
            } else if process.has_never_started() {
                // This ends the whole command, not just the run: a program that can't start says
                // nothing about the protocol, and no other seed would do better.
                let message =
                    format!("{details}  The program couldn't start: it never read its first event");
                self.protocols.abort(message.clone(), message);
                return;
            }
        }

        let after = seconds(cx.now().since(began));
        let event = quote(&serde_json::to_string(event).unwrap_or_default());
        details += &format!("  node:  {}, {after} s after the start\n  event: {event}", cx.name());
        let summary = quote(exception(&lines).unwrap_or(problem));

        // In a cluster, only this run fails. A single node ends the whole command.
        if let Some(Cluster { seed, .. }) = &self.cluster {
            details += &format!("\n  seed:  {seed} (a simulation repeats with --seed {seed})");
        } else {
            let cause = format!("protocol {}: {summary}", self.program.name);
            self.protocols.abort(cause, details.clone());
        }
        cx.fail(summary, details);
    }
}

/// Finds the line with the type and the message of an exception in a program's error output.
fn exception<'l>(lines: &[&'l str]) -> Option<&'l str> {
    match lines.iter().rposition(|line| line.ends_with("Traceback (most recent call last):")) {
        Some(traceback) => {
            lines[traceback + 1..].iter().copied().find(|line| !line.starts_with(' '))
        }
        // There is no traceback for a syntax error, or in JavaScript.
        None => lines
            .iter()
            .copied()
            .rfind(|line| line.split(' ').next().is_some_and(|word| word.ends_with("Error:"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exception_is_found_among_other_output() {
        let found = |text: &'static str| exception(&text.lines().collect::<Vec<_>>());
        let traceback = "KeyError: printed\nTraceback (most recent call last):\n  File \
                         \"a.py\"\nTwoLeaders: n1\nand n2";
        assert_eq!(found(traceback), Some("TwoLeaders: n1"));
        assert_eq!(
            found("  File \"a.py\"\n    ^\nSyntaxError: invalid syntax\n\nbye"),
            Some("SyntaxError: invalid syntax")
        );
        assert_eq!(found("no such peer"), None);
    }
}
