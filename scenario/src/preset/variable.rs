//! The values of a run that notes can name and make claims about.

use super::stage::FigureUnit;
use crate::values::format;
use strum::{EnumString, IntoStaticStr, VariantNames};

/// What a note can name in braces, as in `{depth}`. `docs/reference/presets.md` describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Variable {
    Height,
    Blocks,
    Stale,
    Propagation,
    AdversaryPower,
    AdversaryShare,
    AdversaryLinks,
    Eclipsed,
    Attempts,
    Successes,
    HighFeeWait,
    LowFeeWait,
    Reachable,
    Punched,
    Mined,
    StaleRate,
    ReorgDepth,
    LowestHeight,
    BlockP95,
    PaymentP95,
    Hops,
    Messages,
    Bytes,
    Waiting,
    SuccessRate,
    Difficulty,
    Time,
    Nodes,
    Down,
    Alone,
    Sides,
    Chains,
    Faults,
    Adversaries,
    Attacker,
    Regions,
    Streams,
    BlockSize,
    BlockTime,
    Latency,
    Selected,
    SelectedHeight,
    SelectedHeaders,
    SelectedDownloads,
    SelectedLag,
    SelectedPeers,
    SelectedHonestPeers,
    // These depend on what the entry has waited for.
    Node,
    Peer,
    Via,
    Winner,
    Fork,
    Branches,
    Lead,
    Depth,
    Reason,
    Reputation,
    Amount,
    Fee,
    Confirmations,
    Wait,
}

impl Variable {
    /// Whether it is a value of the whole run, which every note can name.
    pub(crate) fn is_general(self) -> bool {
        self < Self::Node
    }

    /// `None` for a text.
    pub(crate) fn unit(self) -> Option<FigureUnit> {
        use Variable::*;
        Some(match self {
            _ if !self.is_general() => return None,
            Attacker | Selected => return None,
            AdversaryPower | AdversaryShare | AdversaryLinks | Reachable | StaleRate | SuccessRate => FigureUnit::PartsPerMillion,
            Propagation | BlockP95 | PaymentP95 | HighFeeWait | LowFeeWait => FigureUnit::Microseconds,
            Time | BlockTime | Latency => FigureUnit::Microseconds,
            Bytes => FigureUnit::Bytes,
            _ => FigureUnit::Count,
        })
    }

    /// One of its numbers as text. Most counts come with their noun, so that a sentence is right for one as for several.
    pub(crate) fn format(self, value: u64) -> String {
        use Variable::*;
        let noun = match self {
            Blocks | Mined | Stale | ReorgDepth | SelectedDownloads | SelectedLag => "block",
            Nodes | Down | Alone | Adversaries => "node",
            Waiting | BlockSize => "payment",
            SelectedPeers | SelectedHonestPeers => "peer",
            Punched => "link",
            Messages => "message",
            Hops => "hop",
            Regions => "region",
            Time | BlockTime | Latency => return spoken_time(value),
            _ => return self.unit().unwrap_or(FigureUnit::Count).format(value),
        };
        format::plural(value, noun, &format!("{noun}s"))
    }
}

/// A time that a preset has set, and that is usually round: `90 seconds`, `10 minutes`, `200 ms`.
fn spoken_time(micros: u64) -> String {
    const SECOND: u64 = 1_000_000;
    const MINUTE: u64 = 60 * SECOND;

    if micros > 0 && micros.is_multiple_of(MINUTE) {
        format::plural(micros / MINUTE, "minute", "minutes")
    } else if micros.is_multiple_of(SECOND) {
        format::plural(micros / SECOND, "second", "seconds")
    } else {
        FigureUnit::Microseconds.format(micros)
    }
}

/// In place of a value that is not known.
pub(crate) const UNKNOWN: &str = "--";

/// The note of an entry that no longer waits for an event, and so lacks the values of that event.
pub(super) fn without_event_values(note: &str) -> String {
    fill(note, |name| name.parse().is_ok_and(|variable: Variable| !variable.is_general()).then(|| UNKNOWN.to_owned()))
}

/// Replaces each name in braces for which `value` returns a text. Other braces stay.
pub(crate) fn fill(text: &str, mut value: impl FnMut(&str) -> Option<String>) -> String {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('}').and_then(|(name, rest)| Some((value(name)?, rest))) {
            Some((value, rest)) => filled.extend([&value, rest]),
            None => filled.extend(["{", part]),
        }
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_are_replaced_and_only_once() {
        let value = |name: &str| (name == "a").then(|| "{a}".to_owned());
        assert_eq!(fill("{a}{b} {{a}} { }{", value), "{a}{b} {{a}} { }{");
        assert_eq!(fill("x {a} y {a}", |_| Some("1".to_owned())), "x 1 y 1");
    }

    #[test]
    fn numbers_come_with_their_noun_or_unit() {
        assert_eq!([1, 1_200].map(|count| Variable::Blocks.format(count)), ["1 block", "1,200 blocks"]);
        assert_eq!(Variable::AdversaryPower.format(350_000), "35%");
        let times = [200_000, 1_000_000, 90_000_000, 600_000_000].map(|micros| Variable::Time.format(micros));
        assert_eq!(times, ["200 ms", "1 second", "90 seconds", "10 minutes"]);
    }
}
