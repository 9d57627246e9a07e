//! The figures that a stage can show.

use super::variable::fill;
use crate::catalogue::{Figure, Unit};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// A number of the catalogue, or a figure with several values or a text. `docs/reference/stage.md`
/// describes the latter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StageFigure {
    Number(Figure),
    Attempts,
    Waits,
    Hops,
    Streams,
    Sources,
    Payment,
    PaymentWaits,
    Power,
    Miners,
}

/// The name, label and unit of each figure that isn't a single number. On a stage, these names hide
/// those of the catalogue.
const SEVERAL: [(StageFigure, &str, &str, Unit); 9] = [
    (StageFigure::Attempts, "attempts", "finished attempts", Unit::Count),
    (StageFigure::Waits, "waits", "median wait, by fee", Unit::Time),
    (StageFigure::Hops, "hops", "nodes reached, by hops", Unit::Count),
    (StageFigure::Streams, "streams", "recent blocks, by stream", Unit::Count),
    (StageFigure::Sources, "sources", "blocks {selected} received, by peer", Unit::Count),
    (StageFigure::Payment, "payment", "last payment to {selected}", Unit::Count),
    (StageFigure::PaymentWaits, "payment-waits", "wait for a block", Unit::Time),
    (StageFigure::Power, "power", "share of all, by miner", Unit::Share),
    (StageFigure::Miners, "miners", "share of the main chain, by miner", Unit::Share),
];

impl StageFigure {
    fn all() -> impl Iterator<Item = Self> {
        let is_hidden = |figure: Figure| SEVERAL.iter().any(|(_, name, ..)| *name == figure.name());
        // The stage has whole numbers only, which would make nonsense of a small ratio.
        let is_shown = move |figure: &Figure| {
            figure.unit() != Unit::Node
                && *figure != Figure::DuplicatesPerDelivery
                && !is_hidden(*figure)
        };
        let numbers = Figure::all().filter(is_shown).map(Self::Number);
        numbers.chain(SEVERAL.iter().map(|(figure, ..)| *figure))
    }

    fn name(self) -> String {
        match self {
            Self::Number(Figure::SelectedHeight) => "node-height".to_owned(),
            Self::Number(Figure::SelectedHeaders) => "node-headers".to_owned(),
            Self::Number(figure) => figure.name().replace('_', "-"),
            _ => self.several().0.to_owned(),
        }
    }

    /// Returns the name, label and unit of a figure that isn't a single number.
    fn several(self) -> (&'static str, &'static str, Unit) {
        let row = SEVERAL.iter().find(|(figure, ..)| *figure == self);
        row.map_or(("", "", Unit::Count), |&(_, name, label, unit)| (name, label, unit))
    }

    /// Returns the catalogue's figure, or `None` if this isn't a single number.
    pub(crate) const fn number(self) -> Option<Figure> {
        if let Self::Number(figure) = self { Some(figure) } else { None }
    }

    /// Returns the figure as a stage shows it whenever a note names it, which it does for those
    /// that have a label of their own.
    pub(crate) fn of(figure: Figure) -> Option<Self> {
        (!figure.entry().label.is_empty()).then_some(Self::Number(figure))
    }

    /// Returns the figure's label on the stage. `node` is the name of the selected node.
    pub fn label(self, node: &str) -> String {
        let label = match self {
            Self::Number(figure) if figure.entry().label.is_empty() => {
                return figure.lowercase_title();
            }
            Self::Number(figure) => figure.entry().label,
            _ => self.several().1,
        };
        fill(label, |name| (name == "selected").then(|| node.to_owned()))
    }

    /// Formats a value of this figure with its unit, such as `38%` or `661 ms`.
    pub fn format(self, value: u64) -> String {
        self.unit().format(value)
    }

    /// Returns whether the figure is a share, whose values are in parts per million.
    pub fn is_share(self) -> bool {
        self.unit() == Unit::Share
    }

    /// Returns whether the figure is a single number, rather than several values or a text.
    pub(crate) const fn is_number(self) -> bool {
        self.number().is_some()
    }

    pub(crate) fn unit(self) -> Unit {
        self.number().map_or_else(|| self.several().2, Figure::unit)
    }
}

impl Serialize for StageFigure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.name().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for StageFigure {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        static BY_NAME: LazyLock<BTreeMap<String, StageFigure>> =
            LazyLock::new(|| StageFigure::all().map(|figure| (figure.name(), figure)).collect());

        let name = String::deserialize(deserializer)?;
        let figure = BY_NAME.get(&name).copied();
        figure.ok_or_else(|| D::Error::custom(format!("unknown figure {name:?}")))
    }
}

impl JsonSchema for StageFigure {
    fn schema_name() -> Cow<'static, str> {
        "StageFigure".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "enum": Self::all().map(Self::name).collect::<Vec<_>>() })
    }
}
