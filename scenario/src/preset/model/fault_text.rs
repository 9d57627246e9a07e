//! Describes faults for the log, the timeline and reports.

use super::Fault;
use crate::values::{NameTable, Selection, exact, format, format_duration};
use rumormill_node::proto::chat;
use std::fmt;
use std::time::Duration;

impl Fault {
    /// Describes the fault using the nodes' names, as in `loss 20% n5 -> n6`,
    /// `partition n0..n5 | n6..n11` or `kill n2`.
    pub(crate) fn named(&self, names: &NameTable) -> String {
        match self {
            Self::Link { from, to, one_way, change } => {
                format!(
                    "{change} {} {} {}",
                    from.named(names),
                    if *one_way { "->" } else { "<->" },
                    to.named(names)
                )
            }
            Self::Partition { groups } => {
                let mut sides: Vec<String> =
                    groups.iter().map(|group| group.named(names)).collect();
                if groups.len() == 1 {
                    sides.push("rest".to_owned());
                }
                format!("partition {}", sides.join(" | "))
            }
            Self::RandomPartition { groups } => format!("partition into {groups} random groups"),
            Self::Pause(nodes) => format!("pause {}", nodes.named(names)),
            Self::Kill(nodes) => format!("kill {}", nodes.named(names)),
            Self::Restart(nodes) => format!("restart {}", nodes.named(names)),
            Self::Join(nodes) => format!("join {}", nodes.named(names)),
            Self::Leave(nodes) => format!("leave {}", nodes.named(names)),
            Self::ClockSkew { nodes, millis } => {
                let skew = format_duration(Duration::from_millis(millis.unsigned_abs()));
                format!(
                    "clock of {} {skew} {}",
                    nodes.named(names),
                    if *millis < 0 { "behind" } else { "ahead" }
                )
            }
            Self::DiskFull(nodes) => format!("disk full on {}", nodes.named(names)),
            Self::Remove(nodes) => format!("remove {}", nodes.named(names)),
            Self::Add { node, to, .. } => {
                format!("add {}, linked to {}", names.of(*node), to.named(names))
            }
            Self::Connect { from, to } => format!("link {} and {}", names.of(*from), names.of(*to)),
            Self::Unlink { from, to } => {
                format!("unlink {} and {}", names.of(*from), names.of(*to))
            }
            Self::HashPower { share, node } => {
                format!("{} gets {} of the hash power", names.of(*node), exact::share(*share))
            }
            Self::HashRate { rate, node } => {
                format!("{} mines with {} hashes per second", names.of(*node), format::exact(*rate))
            }
            Self::Mining { is_on, nodes } => {
                let verb = if *is_on { "start" } else { "stop" };
                match nodes {
                    Selection::All => format!("all miners {verb} mining"),
                    _ if nodes.single().is_some() => {
                        format!("{} {verb}s mining", nodes.named(names))
                    }
                    _ => format!("{} {verb} mining", nodes.named(names)),
                }
            }
            Self::Traffic(true) => "automatic payments start".to_owned(),
            Self::Traffic(false) => "automatic payments stop".to_owned(),
            Self::Heal(_) => "undo all faults".to_owned(),
            Self::Settle(true) => "traffic and faults wait for the nodes to agree".to_owned(),
            Self::Settle(false) => "traffic and faults go on".to_owned(),
            Self::Undo { fault, .. } => format!("undo: {}", fault.named(names)),
            Self::Misbehave { node, behavior } => {
                format!("{} {}", names.of(*node), behavior.action())
            }
            Self::PauseSync { node } => format!("{} pauses its sync", names.of(*node)),
            Self::Rumor { text, from } if text.is_empty() => {
                format!("{} publishes a test message", names.of(*from))
            }
            Self::Rumor { text, from } => {
                format!("{} spreads \"{}\"", names.of(*from), chat::printable(text))
            }
            Self::Ban { peer, by } => format!("{} bans {}", names.of(*by), names.of(*peer)),
            Self::Unban { peer, by } => format!("{} unbans {}", names.of(*by), names.of(*peer)),
            Self::Disconnect { peer, by } => {
                format!("{} disconnects from {}", names.of(*by), names.of(*peer))
            }
            Self::Dial { peer, by } => format!("{} connects to {}", names.of(*by), names.of(*peer)),
            Self::Forget { peer, by } => format!("{} forgets {}", names.of(*by), names.of(*peer)),
            Self::Replace { from, to, fee, .. } => {
                format!(
                    "{} bumps its payment to {}, fee {}",
                    names.of(*from),
                    names.of(*to),
                    format::coins(*fee)
                )
            }
            Self::Cancel { from, fee, .. } => {
                format!("{} cancels its payment, fee {}", names.of(*from), format::coins(*fee))
            }
            Self::Mine { blocks, node } => {
                format!(
                    "{} mines {}",
                    names.of(*node),
                    format::plural((*blocks).into(), "block", "blocks")
                )
            }
            Self::Pay { amount, from, to, fee } => {
                format!(
                    "{} pays {} {}, fee {}",
                    names.of(*from),
                    names.of(*to),
                    format::coins(*amount),
                    format::coins(*fee)
                )
            }
            Self::DoubleSpend { attacker, attempt, .. } => {
                format!(
                    "double spend of {} against {}",
                    names.of(*attacker),
                    names.of(attempt.victim)
                )
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&NameTable::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::LinkChange;

    #[test]
    fn faults_have_short_descriptions() {
        let change = LinkChange {
            latency: Some(Duration::from_millis(80)),
            jitter: Some(Duration::from_millis(1_500)),
            loss: Some(5_000),
            bandwidth: Some(1_500_000),
            ..LinkChange::default()
        };
        let fault = Fault::Link {
            from: Selection::of_nodes([5]),
            to: Selection::All,
            one_way: false,
            change,
        };
        assert_eq!(
            fault.to_string(),
            "latency 80ms, jitter 1s 500ms, loss 0.5%, bandwidth 1500 kB/s n5 <-> all"
        );
        let skew = Fault::ClockSkew { nodes: Selection::of_nodes([1, 2, 3, 7]), millis: 90_000 };
        assert_eq!(skew.to_string(), "clock of n1..n3, n7 1m 30s ahead");
    }
}
