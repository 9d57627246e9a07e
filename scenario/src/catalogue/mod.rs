//! The catalogue of figures: the name, unit, column, title and formula of each number that
//! describes a run.
//!
//! Notes, claims, the stage, expectations, reports, comparisons and sweeps all look figures up
//! here, so they can't disagree. The manual's table is generated from it.
//!
//! The reader of presets needs the names and units before any run exists, while a formula needs the
//! facts of a run. So the table in `entries` is a macro with two readers: this file takes all but
//! the formulas, and `measure/formulas.rs` takes those.

mod entries;
mod entry;
#[cfg(test)]
pub(crate) mod manual;
mod rows;
mod unit;

pub(crate) use entries::entries;
pub use entry::CaseFigures;
pub(crate) use entry::{Covers, Entry, Period, Topic};
pub use rows::{Row, rows};
pub use unit::Unit;
pub(crate) use unit::{Value, micros};

use crate::values::format;
use std::time::Duration;
use strum::VariantArray;

macro_rules! define_figures {
    ($($topic:ident { $(
        $(#[doc = $doc:literal])*
        $name:ident: $unit:ident { $($option:ident: $value:expr),* $(,)? } = $formula:expr;
    )* })*) => {
        /// A named number that describes a run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[derive(strum::EnumString, strum::IntoStaticStr, strum::VariantNames, VariantArray)]
        #[strum(serialize_all = "snake_case")]
        pub enum Figure {
            $($($(#[doc = $doc])* $name,)*)*
        }

        /// The entry of each figure, in the order of the variants.
        static ENTRIES: &[Entry] = {
            use {CaseFigures::*, Covers::*, Figure::*, Period::*};
            &[$($(Entry {
                topic: Topic::$topic,
                unit: Unit::$unit,
                comment: &[$($doc),*],
                $($option: $value,)*
                ..Entry::WITHOUT_OPTIONS
            },)*)*]
        };
    };
}

entries!(define_figures);

impl Figure {
    pub(crate) fn entry(self) -> &'static Entry {
        &ENTRIES[self as usize]
    }

    /// Iterates over all figures, in the order of the catalogue.
    pub fn all() -> impl Iterator<Item = Self> + Clone {
        Self::VARIANTS.iter().copied()
    }

    /// Returns the name by which notes and claims know the figure, such as `stale_rate`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn unit(self) -> Unit {
        self.entry().unit
    }

    /// Returns the figure's heading in a table or chart, such as `Stale rate`.
    pub fn title(self) -> &'static str {
        self.entry().title
    }

    /// Returns the figure's title for use within a line, such as `stale rate`.
    pub(crate) fn lowercase_title(self) -> String {
        self.title().to_lowercase()
    }

    /// Returns the figure's name within a sentence, such as `the stale rate`, if a few words can
    /// say it. `{selected}` stands for the name of the selected node.
    pub fn phrase(self) -> Option<&'static str> {
        Some(self.entry().phrase).filter(|phrase| !phrase.is_empty())
    }

    /// Returns the figure's column in CSV reports and sweeps, such as `blocks_p95_us`, if reports
    /// have it.
    pub fn column(self) -> Option<String> {
        let field = self.entry().field;
        (!field.is_empty()).then(|| field.replace('.', "_"))
    }

    /// Returns the figure that a column of CSV reports and sweeps holds.
    pub fn of_column(column: &str) -> Option<Self> {
        let is_column = |field: &str| {
            let spelled = field.bytes().map(|byte| if byte == b'.' { b'_' } else { byte });
            !field.is_empty() && spelled.eq(column.bytes())
        };
        Self::all().find(|figure| is_column(figure.entry().field))
    }

    /// Returns the figures that count the cases behind a time or a rate.
    pub fn cases(self) -> CaseFigures {
        self.entry().cases
    }

    /// Returns whether the figure is an amount, which grows with the length of a run, rather than a
    /// time, a share or another statistic.
    pub fn is_total(self) -> bool {
        matches!(self.unit(), Unit::Count | Unit::Bytes | Unit::Coins)
            && self.cases() == CaseFigures::Complete
    }

    /// Returns the function that formats a value of this figure as reports have it, or the mean of
    /// several, with its unit.
    pub fn formatter(self) -> fn(f64) -> String {
        self.unit().real_format()
    }

    /// Formats a value of this figure for use in a sentence, such as `3 blocks`.
    pub(crate) fn describe(self, value: Value) -> String {
        let &Entry { unit, noun, is_spoken, .. } = self.entry();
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

/// The names of figures in expectations.
impl Figure {
    /// Returns the name that a preset file has in `what`, or `None` if the figure isn't a number.
    pub(crate) fn expected_as(self) -> Option<String> {
        match self.entry() {
            Entry { unit: Unit::Node, .. } => None,
            Entry { expected_as: "", .. } => Some(self.name().replace('_', "-")),
            Entry { expected_as, .. } => Some((*expected_as).to_owned()),
        }
    }

    /// Returns the figure that `what` names. That may be its name in notes or its column too,
    /// spelled with hyphens, unless the same word is another figure's name.
    pub(crate) fn expected(what: &str) -> Option<Self> {
        if what.is_empty() || what.contains('_') {
            return None;
        }

        let name = what.replace('-', "_");
        Self::all()
            .find(|figure| figure.entry().expected_as == what)
            .or_else(|| name.parse().ok())
            .or_else(|| Self::of_column(&name))
            .filter(|figure| figure.unit() != Unit::Node)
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

    #[test]
    fn numbers_come_with_their_noun_or_unit() {
        assert_eq!(
            [1, 1_200].map(|count| Figure::Blocks.describe(Value::Count(count))),
            ["1 block", "1,200 blocks"]
        );
        assert_eq!(Figure::AdversaryPower.describe(Value::Share(0.35)), "35%");
        assert_eq!(Figure::MessagesPerBlock.describe(Value::Ratio(2.5)), "2.50");
        assert_eq!(Figure::Balance.describe(Value::Coins(1_250)), "12.50");

        let times = [200, 1_000, 90_000, 600_000]
            .map(|millis| Figure::Time.describe(Value::Time(Duration::from_millis(millis))));
        assert_eq!(times, ["200 ms", "1 second", "90 seconds", "10 minutes"]);
    }

    #[test]
    fn every_figure_has_a_title_and_names_of_its_own() {
        for figure in Figure::all() {
            let namesakes = Figure::all().filter(|other| other.title() == figure.title());
            assert!(!figure.title().is_empty() && namesakes.count() == 1, "{figure:?}");

            if let Some(column) = figure.column() {
                assert_eq!(Figure::of_column(&column), Some(figure));
            }
            if let Some(what) = figure.expected_as() {
                assert_eq!(Figure::expected(&what), Some(figure));
            }
        }
    }

    #[test]
    fn expectations_prefer_their_own_names_and_then_those_of_notes() {
        for (what, figure) in [
            ("height", Some(Figure::SelectedHeight)),
            ("greatest-height", Some(Figure::Height)),
            ("block-p95", Some(Figure::BlockP95)),
            ("blocks-p95-us", Some(Figure::BlockP95)),
            ("adversary-share", Some(Figure::AdversaryShare)),
            ("attacker", None),
            ("", None),
        ] {
            assert_eq!(Figure::expected(what), figure, "{what}");
        }
    }
}
