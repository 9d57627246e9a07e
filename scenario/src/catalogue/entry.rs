//! What the catalogue says about a figure, apart from its formula.

use super::{Figure, Unit};

/// The catalogue's description of a figure. A text that it doesn't have is empty.
pub(crate) struct Entry {
    pub topic: Topic,
    pub unit: Unit,
    /// The lines of the entry's comment.
    pub(super) comment: &'static [&'static str],
    /// The figure's heading in a table or chart.
    pub title: &'static str,
    /// The figure's place in a JSON report, as a path below `figures`, or one that begins with
    /// `protocol`. With underscores for its dots, it's the figure's column.
    pub field: &'static str,
    pub period: Period,
    pub covers: Covers,
    pub cases: CaseFigures,
    /// Whether the figure depends on the nodes' counters, which are read only if something needs
    /// them.
    pub needs_readings: bool,

    /// The singular noun for what the figure counts, such as "block". A note appends it to the
    /// number, so that the sentence is right for one as well as for several.
    pub noun: &'static str,
    /// Whether the figure is usually a round duration, which a note spells out, as in "10
    /// minutes".
    pub(super) is_spoken: bool,
    /// The figure's label on the stage, if that isn't its title. `{selected}` stands for the name
    /// of the selected node.
    pub label: &'static str,
    /// The title of the figure's row in a comparison of runs, if it has one.
    pub(super) row: &'static str,
    /// The figure below which that row is indented, and whose title its own builds on.
    pub(super) under: Option<Figure>,
    /// See [`Figure::phrase`].
    pub(super) phrase: &'static str,
    /// The figure's name in expectations, if that isn't its name in notes.
    pub(super) expected_as: &'static str,
    /// An expectation of the figure in words, with `{nodes}` and `{bounds}`, if the title alone
    /// makes a poor one.
    pub sentence: &'static str,
}

impl Entry {
    pub(super) const WITHOUT_OPTIONS: Self = Self {
        topic: Topic::Run,
        unit: Unit::Count,
        comment: &[],
        title: "",
        field: "",
        period: Period::SinceWarmUp,
        covers: Covers::Network,
        cases: CaseFigures::Complete,
        needs_readings: false,
        noun: "",
        is_spoken: false,
        label: "",
        row: "",
        under: None,
        phrase: "",
        expected_as: "",
        sentence: "",
    };

    /// Returns what the figure means. The first paragraph is one sentence, which stands alone.
    pub(crate) fn meaning(&self) -> String {
        let paragraphs = self.comment.split(|line| line.is_empty());
        let paragraphs: Vec<_> = paragraphs.map(|lines| lines.concat().trim().to_owned()).collect();
        paragraphs.join("\n\n")
    }
}

/// What a figure is about. That decides after which events an expectation computes it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    BlockPropagation,
    BlockArrivals,
    PaymentPropagation,
    MessagePropagation,
    Chain,
    Payments,
    Traffic,
    Run,
    DoubleSpends,
    FeeWaits,
    Routers,
    Adversaries,
    Peers,
    Protocols,
    Settings,
    SelectedNode,
}

/// The part of a run that a figure describes. In an expectation with `after`, all but
/// [`Now`](Self::Now) begin at that entry of the timeline instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Period {
    /// The present state, such as a height.
    Now,
    SinceWarmUp,
    SinceStart,
}

/// The nodes that a figure describes, and so what `nodes` does in an expectation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Covers {
    /// The whole network. No nodes can be selected.
    Network,
    /// The selected nodes together, or else the whole network, including its adversaries.
    NetworkOrSelection,
    /// The selected nodes together, or else the honest ones.
    Selection,
    /// One node in a note, and each of the selected running nodes in an expectation.
    EachNode,
}

/// The figures that count the cases behind a time or a rate, so that several runs can be summarized
/// without hiding what never happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CaseFigures {
    /// The figure has no cases that can stay open.
    Complete,
    /// The share of the cases that have completed.
    Completed(Figure),
    /// The counts behind a rate, which is `successes` divided by `decided`.
    Rate { successes: Figure, decided: Figure, open: Figure },
}
