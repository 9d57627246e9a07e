//! The catalogue of measures: the name, the unit and the formula of each number that describes a
//! run.
//!
//! Notes, claims, the stage, expectations and reports all read it, so they can't disagree. The
//! public enums `StageFigure`, `What` and `Figure` only name its entries.
//!
//! The reader of presets needs the names and units before any run exists, while a formula needs the
//! facts of a run. So the table in `entries` is a macro with two readers: this file takes all but
//! the formulas, and `measure/formulas.rs` takes those.

mod entries;
mod unit;

pub(crate) use entries::entries;
pub(crate) use unit::{Unit, Value, micros};

use crate::values::format;
use std::time::Duration;

/// The catalogue's description of a measure: its unit, and how it is worded and collected.
pub(crate) struct Entry {
    pub unit: Unit,
    /// The singular noun for what the measure counts, such as "block". A note appends it to the
    /// number, so that the sentence is right for one as well as for several.
    pub noun: &'static str,
    /// The measure's label on the stage. `{selected}` stands for the name of the selected node.
    pub label: &'static str,
    /// Whether the measure is usually a round duration, which a note spells out, as in "10
    /// minutes".
    is_spoken: bool,
    /// Whether the measure depends on the nodes' counters, which are read only if something needs
    /// them.
    pub needs_readings: bool,
}

impl Entry {
    const WITHOUT_OPTIONS: Self =
        Self { unit: Unit::Count, noun: "", label: "", is_spoken: false, needs_readings: false };
}

macro_rules! define_measures {
    ($(
        $(#[$doc:meta])*
        $name:ident: $unit:ident $({ $($option:ident: $value:expr),* })? = $formula:expr;
    )*) => {
        /// Identifies a measure: one of the named metrics that describe a run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[derive(strum::EnumString, strum::IntoStaticStr, strum::VariantNames)]
        #[strum(serialize_all = "snake_case")]
        pub(crate) enum Measure {
            $($(#[$doc])* $name,)*
        }

        impl Measure {
            pub(crate) const fn entry(self) -> Entry {
                match self {
                    $(Self::$name => Entry {
                        unit: Unit::$unit,
                        $($($option: $value,)*)?
                        ..Entry::WITHOUT_OPTIONS
                    },)*
                }
            }
        }
    };
}

entries!(define_measures);

impl Measure {
    pub(crate) const fn unit(self) -> Unit {
        self.entry().unit
    }

    /// Formats a value of this measure for use in a sentence, such as `3 blocks`.
    pub(crate) fn describe(self, value: Value) -> String {
        let Entry { unit, noun, is_spoken, .. } = self.entry();
        match value {
            Value::Count(count) if !noun.is_empty() => {
                format::plural(count, noun, &format!("{noun}s"))
            }
            Value::Time(time) if is_spoken => spoken_time(time),
            Value::Ratio(ratio) => format!("{ratio:.2}"),
            _ => unit.format(value.whole()),
        }
    }
}

/// Spells out a duration, as in `90 seconds`, `10 minutes` or `200 ms`.
fn spoken_time(time: Duration) -> String {
    let seconds = time.as_secs();
    if time.subsec_micros() > 0 {
        Unit::Time.format(micros(time))
    } else if seconds > 0 && seconds.is_multiple_of(60) {
        format::plural(seconds / 60, "minute", "minutes")
    } else {
        format::plural(seconds, "second", "seconds")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strum::VariantNames;

    #[test]
    fn numbers_come_with_their_noun_or_unit() {
        assert_eq!(
            [1, 1_200].map(|count| Measure::Blocks.describe(Value::Count(count))),
            ["1 block", "1,200 blocks"]
        );
        assert_eq!(Measure::AdversaryPower.describe(Value::Share(0.35)), "35%");
        assert_eq!(Measure::MessagesPerBlock.describe(Value::Ratio(2.5)), "2.50");

        let times = [200, 1_000, 90_000, 600_000]
            .map(|millis| Measure::Time.describe(Value::Time(Duration::from_millis(millis))));
        assert_eq!(times, ["200 ms", "1 second", "90 seconds", "10 minutes"]);
    }

    #[test]
    fn every_measure_is_documented() {
        let page = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../docs/reference/stage.md"
        ))
        .unwrap();
        let (_, rest) = page.split_once("\n| Value | Meaning |\n").unwrap();
        let (table, _) = rest.split_once("\n\n").unwrap();
        for name in Measure::VARIANTS {
            assert!(
                table.contains(&format!("`{name}`")),
                "docs/reference/stage.md does not describe the value {name}"
            );
        }
    }
}
