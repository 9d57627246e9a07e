//! Announces the start and end of faults in plain words, for the dashboard's list of events. The
//! log has each fault's number and exact values.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry};
use crate::preset::Fault;
use crate::state::RunEvent;
use crate::values::format::{self, enumerate, plural};
use crate::values::{LinkChange, Selection};
use std::time::Duration;

impl FaultScheduler {
    /// Queues a sentence for the dashboard's list of events. `node` is the node whose links come or
    /// go as a result, if there is only one.
    fn announce(&mut self, node: Option<u32>, sentence: String) {
        self.news.push(RunEvent::action(node, sentence));
    }

    pub(super) fn announce_beginning(&mut self, fault: &Fault, is_manual: bool) {
        self.announce(
            self.only_target(fault),
            format!("{} {}", actor(is_manual), self.describe_beginning(fault)),
        );
    }

    fn describe_beginning(&self, fault: &Fault) -> String {
        let names = &self.names;
        match *fault {
            Fault::Pause(ref nodes) => format!("paused {}", self.list_names(nodes)),
            Fault::Kill(ref nodes) => format!("killed {}", self.list_names(nodes)),
            Fault::Restart(ref nodes) => format!("restarted {}", self.list_names(nodes)),
            Fault::Join(ref nodes) => format!("started {}", self.list_names(nodes)),
            Fault::Leave(ref nodes) => format!("stopped {}", self.list_names(nodes)),
            Fault::Remove(ref nodes) => format!("removed {}", self.list_names(nodes)),
            Fault::DiskFull(ref nodes) => format!("filled the disk of {}", self.list_names(nodes)),
            Fault::ClockSkew { ref nodes, millis } => {
                let skew = format::duration(Duration::from_millis(millis.unsigned_abs()));
                format!(
                    "set the clock of {} {skew} {}",
                    self.list_names(nodes),
                    if millis < 0 { "back" } else { "ahead" }
                )
            }
            Fault::Partition { ref groups } if let [only] = &groups[..] => {
                format!("cut off {}", self.list_names(only))
            }
            Fault::Partition { .. } | Fault::RandomPartition { .. } => {
                "split the network".to_owned()
            }
            Fault::Link { ref from, ref to, ref change, one_way } => {
                link_change(change, &self.describe_links(from, to, one_way))
            }
            Fault::Add { node, .. } => format!("added {}", names.of(node)),
            Fault::Connect { from, to } => {
                format!("linked {} and {}", names.of(from), names.of(to))
            }
            Fault::Unlink { from, to } => {
                format!("unlinked {} and {}", names.of(from), names.of(to))
            }
            Fault::HashPower { share, node } => {
                format!("gave {} {} of the hash power", names.of(node), format::share(share))
            }
            Fault::HashRate { rate, node } => {
                format!("gave {} {} hashes per second", names.of(node), format::exact(rate))
            }
            Fault::Mining { is_on, ref nodes } => {
                let miners = match nodes {
                    Selection::All => "all miners".to_owned(),
                    _ => self.list_names(nodes),
                };
                format!("had {miners} {} mining", if is_on { "start" } else { "stop" })
            }
            Fault::Traffic(is_on) => switched_payments(is_on),
            Fault::Misbehave { node, behavior } => {
                format!("made {} {}", names.of(node), behavior.infinitive())
            }
            Fault::PauseSync { node } => format!("paused the sync of {}", names.of(node)),
            Fault::Rumor { ref text, from } if text.is_empty() => {
                format!("had {} publish a test message", names.of(from))
            }
            Fault::Rumor { from, .. } => format!("had {} spread a rumor", names.of(from)),
            Fault::Ban { peer, by } => format!("had {} ban {}", names.of(by), names.of(peer)),
            Fault::Unban { peer, by } => format!("had {} unban {}", names.of(by), names.of(peer)),
            Fault::Disconnect { peer, by } => {
                format!("had {} disconnect from {}", names.of(by), names.of(peer))
            }
            Fault::Dial { peer, by } => {
                format!("had {} connect to {}", names.of(by), names.of(peer))
            }
            Fault::Forget { peer, by } => format!("had {} forget {}", names.of(by), names.of(peer)),
            Fault::Replace { from, .. } => format!("had {} bump its payment", names.of(from)),
            Fault::Cancel { from, .. } => format!("had {} cancel its payment", names.of(from)),
            // The faults that an undo ends announce that themselves.
            Fault::Undo { .. } | Fault::Heal(_) | Fault::Settle(_) => fault.named(names),
            Fault::Mine { blocks, node } => {
                format!("had {} mine {}", names.of(node), plural(blocks.into(), "block", "blocks"))
            }
            Fault::Pay { amount, from, to, .. } => {
                format!("had {} pay {} to {}", names.of(from), format::coins(amount), names.of(to))
            }
            Fault::DoubleSpend { attacker, attempt, .. } => {
                format!(
                    "had {} try a double spend against {}",
                    names.of(attacker),
                    names.of(attempt.victim)
                )
            }
        }
    }

    /// Announces the end of a fault or change in the list of events. Call it after the network has
    /// been updated for the remaining entries.
    pub(super) fn announce_end(&mut self, at: Duration, entry: &Entry) {
        let is_undone_by_user = entry.is_manual && entry.until.is_none_or(|until| at < until);
        let (node, sentence) = match entry.effect {
            Effect::Fault { kind: Fault::Link { ref to, .. }, .. }
                if entry.ending == Ending::Reached =>
            {
                let time =
                    format::duration(at.saturating_sub(entry.since).max(Duration::from_secs(1)));
                (self.only(to), format!("{} caught up in {time}", self.list_names(to)))
            }
            Effect::Fault { ref kind, .. } => (self.only_target(kind), self.describe_end(kind)),
            Effect::Misconduct { node, .. } => {
                (Some(node), format!("{} behaves again", self.names.of(node)))
            }
            Effect::DoubleSpend { attacker, .. } => {
                (None, format!("{}'s attack is over", self.names.of(attacker)))
            }
            Effect::Mining(_) if is_undone_by_user => {
                (None, "You undid your change to mining".to_owned())
            }
            Effect::Mining(ref settings) => {
                let miners = Selection::of_nodes(settings.iter().map(|(node, _)| *node));
                (None, format!("The change to the mining of {} ended", miners.named(&self.names)))
            }
            Effect::Payments(_) if is_undone_by_user => {
                (None, format!("You {}", switched_payments(self.sends_payments())))
            }
            Effect::Payments(_) => {
                let verb = if self.sends_payments() { "resumed" } else { "stopped" };
                (None, format!("The automatic payments {verb}"))
            }
            Effect::PausedSync(node) => (None, format!("{} syncs again", self.names.of(node))),
            // Undoing a link or an added node applies the opposite edit, which announces itself.
            Effect::Link { .. } | Effect::Added(_) => return,
            // The node reports the end of its ban.
            Effect::Ban { .. } => return,
        };
        self.announce(node, sentence);
    }

    fn describe_end(&self, fault: &Fault) -> String {
        match fault {
            Fault::Join(nodes) => format!("{} left", self.list_names(nodes)),
            Fault::Link { from, to, one_way, .. } => {
                format!("The fault on {} ended", self.describe_links(from, to, *one_way))
            }
            Fault::DiskFull(nodes) => format!("The disk of {} was freed", self.list_names(nodes)),
            Fault::ClockSkew { nodes, .. } => {
                format!("The clock of {} was reset", self.list_names(nodes))
            }
            _ => match targets(fault) {
                Some(nodes) if !self.are_back(nodes) => {
                    format!("One of the faults on {} ended", self.list_names(nodes))
                }
                Some(nodes) if self.only(nodes).is_some() => {
                    format!("{} is back", self.list_names(nodes))
                }
                Some(nodes) => format!("{} are back", self.list_names(nodes)),
                None => "The split ended".to_owned(),
            },
        }
    }

    /// Returns whether all of these nodes are back: running, not paused, and not cut off by another
    /// partition.
    fn are_back(&self, nodes: &Selection) -> bool {
        let mut cut_off = self.links.resolver().partitions().filter_map(targets);
        nodes.iter(self.count).all(|node| self.is_responsive(node))
            && cut_off.all(|other| other != nodes)
    }

    fn only_target(&self, fault: &Fault) -> Option<u32> {
        match *fault {
            Fault::Add { node, .. }
            | Fault::Misbehave { node, .. }
            | Fault::Connect { from: node, .. }
            | Fault::Unlink { from: node, .. } => Some(node),
            _ => self.only(targets(fault)?),
        }
    }

    /// Returns the node of a selection that has exactly one.
    fn only(&self, nodes: &Selection) -> Option<u32> {
        let mut nodes = nodes.iter(self.count);
        let first = nodes.next()?;
        nodes.next().is_none().then_some(first)
    }

    fn list_names(&self, nodes: &Selection) -> String {
        let names: Vec<String> = nodes.iter(self.count).map(|node| self.names.of(node)).collect();
        enumerate(&names, "nodes")
    }

    /// Names the links that a fault affects, or their one direction if it is `one_way`.
    fn describe_links(&self, from: &Selection, to: &Selection, one_way: bool) -> String {
        let name = |nodes: &Selection| match nodes {
            Selection::All => "all others".to_owned(),
            _ => self.list_names(nodes),
        };

        match (from, to) {
            (Selection::All, Selection::All) => "all links".to_owned(),
            _ if from == to => format!("the links among {}", name(from)),
            _ if one_way => format!("the way from {} to {}", name(from), name(to)),
            (Selection::All, nodes) | (nodes, Selection::All) => {
                format!("the links of {}", name(nodes))
            }
            _ if self.only(from).is_some() && self.only(to).is_some() => {
                format!("the link between {} and {}", name(from), name(to))
            }
            _ => format!("the links of {} with {}", name(from), name(to)),
        }
    }
}

/// Returns the nodes that a fault takes out of the network or brings into it, if it does either.
fn targets(fault: &Fault) -> Option<&Selection> {
    use Fault::{Join, Kill, Leave, Partition, Pause, Remove, Restart};
    match fault {
        Pause(nodes) | Kill(nodes) | Restart(nodes) | Join(nodes) | Leave(nodes)
        | Remove(nodes) => Some(nodes),
        Partition { groups } if groups.len() == 1 => groups.first(),
        _ => None,
    }
}

const fn actor(is_manual: bool) -> &'static str {
    if is_manual { "You" } else { "The preset" }
}

fn switched_payments(is_on: bool) -> String {
    format!("{} the automatic payments", if is_on { "started" } else { "stopped" })
}

fn link_change(change: &LinkChange, links: &str) -> String {
    match change.cut {
        Some(true) => format!("cut {links}"),
        Some(false) => format!("restored {links}"),
        None => format!("set {change} on {links}"),
    }
}
