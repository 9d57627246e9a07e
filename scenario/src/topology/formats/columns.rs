//! The names of columns and attributes that programs and people use, and what they mean.

use super::values::Quantity;
use crate::limits::MAX_LINK_LATENCY;
use crate::values::decimal::Decimal;

/// An attribute of a node or a link that a network file can give.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Field {
    Id,
    Name,
    Region,
    #[strum(to_string = "hash power")]
    HashPower,
    Upload,
    Download,
    Latitude,
    Longitude,
    Source,
    Target,
    /// The attribute that says whether a link goes in one direction only.
    Directed,
    Latency,
    Jitter,
    Loss,
    /// The attribute that gives the unit for latencies that have none.
    LatencyUnit,
    /// The attribute that gives the unit for bandwidths that have none.
    BandwidthUnit,
    /// The bandwidth of a link, or of a node in both directions.
    Bandwidth,
}

impl Field {
    pub(crate) const COUNT: usize = Self::Bandwidth as usize + 1;

    pub(crate) fn quantity(self) -> Option<Quantity> {
        match self {
            Self::Latency | Self::Jitter => Some(Quantity::Time),
            Self::Loss => Some(Quantity::Share),
            Self::Bandwidth | Self::Upload | Self::Download => Some(Quantity::Bandwidth),
            Self::HashPower => Some(Quantity::Relative),
            _ => None,
        }
    }

    /// Returns the field that can give the unit of this one, if there is any.
    pub(crate) fn unit(self) -> Option<Self> {
        match self {
            Self::Latency => Some(Self::LatencyUnit),
            Self::Bandwidth => Some(Self::BandwidthUnit),
            _ => None,
        }
    }
}

/// The meaning of a column or attribute in a network file, as derived from its name.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Column {
    pub field: Field,
    pub is_of_links: bool,
    /// The factor that converts the unit in the column's name to the base unit, if the name has
    /// one.
    pub factor: Option<Decimal>,
    /// The threshold below which all of the column's numbers must be for a final `s` in its name to
    /// mean seconds, rather than a plural.
    pub seconds_below: Option<f64>,
    /// Whether the column holds round-trip times, which are twice the latency.
    pub is_round_trip: bool,
    /// The column's precedence: if a node or link has several columns for one field, the lowest
    /// rank wins.
    pub rank: usize,
    /// The recognized part of the column's name, without a unit.
    pub stem: &'static str,
}

/// The recognized column names of each field, in lower case and with only letters and digits.
/// Earlier names take precedence.
type Names = &'static [(Field, &'static [&'static str])];

const OF_NODES: Names = &[
    (Field::Id, &["id", "nodeid", "vertexid", "node", "index", "key"]),
    (Field::Name, &["name", "label", "nodename", "nodelabel", "hostname", "title"]),
    (
        Field::Region,
        &[
            "region",
            "location",
            "continent",
            "country",
            "countrycode",
            "city",
            "datacenter",
            "zone",
        ],
    ),
    (Field::HashPower, &["hashpower", "hashrate", "hashshare", "miningpower", "power", "stake"]),
    (
        Field::Upload,
        &[
            "hostbandwidthup",
            "uploadbandwidth",
            "bandwidthup",
            "upload",
            "uplink",
            "uploadspeed",
            "bandwidthout",
            "up",
        ],
    ),
    (
        Field::Download,
        &[
            "hostbandwidthdown",
            "downloadbandwidth",
            "bandwidthdown",
            "download",
            "downlink",
            "downloadspeed",
            "bandwidthin",
            "down",
        ],
    ),
    (Field::Bandwidth, &["bandwidth", "bandwith", "bw", "capacity"]),
    (Field::Latitude, &["latitude", "lat"]),
    (Field::Longitude, &["longitude", "lon", "lng", "long"]),
];

const OF_LINKS: Names = &[
    (
        Field::Source,
        &[
            "source",
            "src",
            "from",
            "sourceid",
            "sourcenode",
            "fromnode",
            "fromid",
            "fromnodeid",
            "node1",
            "nodea",
            "u",
        ],
    ),
    (
        Field::Target,
        &[
            "target",
            "dst",
            "to",
            "dest",
            "destination",
            "targetid",
            "targetnode",
            "tonode",
            "toid",
            "tonodeid",
            "node2",
            "nodeb",
            "v",
        ],
    ),
    (Field::Directed, &["directed", "type", "isdirected"]),
    (
        Field::Latency,
        &[
            "latency",
            "onewaylatency",
            "onewaydelay",
            "owd",
            "linklatency",
            "delay",
            "linkdelay",
            "lag",
        ],
    ),
    (Field::Jitter, &["jitter", "latencyjitter", "delayjitter", "delayvariation", "pdv"]),
    (Field::Loss, &["packetloss", "loss", "packetlossrate", "lossrate", "plr", "droprate"]),
    (
        Field::Bandwidth,
        &[
            "bandwidth",
            "bandwith",
            "bw",
            "capacity",
            "throughput",
            "datarate",
            "bitrate",
            "linkspeed",
        ],
    ),
    (
        Field::LatencyUnit,
        &["latencyunit", "latencyunits", "delayunit", "delayunits", "rttunit", "rttunits"],
    ),
    (
        Field::BandwidthUnit,
        &["bandwidthunit", "bandwidthunits", "capacityunit", "capacityunits", "linkspeedunits"],
    ),
];

/// The words for an average that may come before or after a recognized column name.
const AVERAGES: [&str; 4] = ["average", "avg", "mean", "median"];

/// The column names that stand for round-trip times.
const ROUND_TRIPS: &[&str] = &["rtt", "roundtriptime", "roundtrip", "ping", "pingtime"];

/// Attribute names for drawing and bookkeeping that most programs write. They say nothing about the
/// network, so they are ignored silently.
const DRAWING: &[&str] = &[
    "",
    "id",
    "edgeid",
    "label",
    "edgelabel",
    "name",
    "key",
    "x",
    "y",
    "z",
    "r",
    "g",
    "b",
    "size",
    "color",
    "timeset",
];

impl Column {
    pub(crate) fn of_nodes(name: &str) -> Option<Self> {
        Self::find(name, OF_NODES, false)
    }

    /// Recognizes a node attribute of a GraphML file by its name.
    ///
    /// Version 1 of the Shadow simulator writes `bandwidthup` and `bandwidthdown` in KiB/s. That
    /// unit isn't assumed in GML, where igraph writes `bandwidth_up` and `bandwidth_down` under the
    /// same two names.
    pub(super) fn of_graphml_nodes(name: &str) -> Option<Self> {
        let mut column = Self::of_nodes(name)?;
        if matches!(name, "bandwidthup" | "bandwidthdown") {
            column.factor = Quantity::Bandwidth.factor("KiB/s");
        }
        Some(column)
    }

    pub(crate) fn of_links(name: &str) -> Option<Self> {
        // The Internet Topology Zoo has this exact value beside `LinkSpeed`, which is a label.
        if compact(name) == "linkspeedraw" {
            return Some(Self {
                factor: Some(Decimal::new(125, -3)),
                ..Self::plain(Field::Bandwidth, true)
            });
        }
        Self::find(name, OF_LINKS, true).or_else(|| {
            let column = recognize(name, ROUND_TRIPS, Self::plain(Field::Latency, true))?;
            Some(Self { is_round_trip: true, rank: column.rank + 100, ..column })
        })
    }

    /// Creates a column without a unit, which takes precedence over all others for its field.
    pub(crate) fn plain(field: Field, is_of_links: bool) -> Self {
        Self {
            field,
            is_of_links,
            factor: None,
            seconds_below: None,
            is_round_trip: false,
            rank: 0,
            stem: "",
        }
    }

    /// Returns whether this column of units is named after another column, as `LinkSpeedUnits` is
    /// after `LinkSpeed`.
    pub(super) fn is_unit_of(&self, other: &Self) -> bool {
        other.field.unit() == Some(self.field)
            && !other.stem.is_empty()
            && self.stem.starts_with(other.stem)
    }

    fn find(name: &str, names: Names, is_of_links: bool) -> Option<Self> {
        names
            .iter()
            .find_map(|(field, known)| recognize(name, known, Self::plain(*field, is_of_links)))
    }
}

/// Returns whether a column name can stand for the ids or names of nodes, or for the sources of
/// links.
pub(super) fn names_nodes(name: &str) -> bool {
    let name = compact(name);
    let mut lists = OF_NODES
        .iter()
        .chain(OF_LINKS)
        .filter(|(field, _)| matches!(field, Field::Id | Field::Name | Field::Source));
    lists.any(|(_, known)| known.contains(&&*name))
}

/// Returns whether the columns include both a source and a target, which makes them a table of
/// links.
pub(super) fn has_both_ends(columns: &[Option<Column>]) -> bool {
    [Field::Source, Field::Target]
        .iter()
        .all(|end| columns.iter().flatten().any(|column| column.field == *end))
}

/// Returns whether a column name for a link's end, such as `node1`, is also a common name for a
/// node.
pub(super) fn is_common_node_name(name: &str) -> bool {
    ["node1", "node2", "nodea", "nodeb", "u", "v"].contains(&&*compact(name))
}

/// Returns whether an attribute name, such as `x` or `color`, is only for drawing, so that it can
/// be ignored silently.
pub(super) fn is_drawing(name: &str) -> bool {
    DRAWING.contains(&&*compact(name))
}

fn compact(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Matches a column name against the `known` names of a field, and parses the unit after it, as in
/// `latency_ms`, `Latency (ms)`, `bandwidthMbps` or `avg_rtt`.
///
/// Nothing depends on underscores, because igraph removes them when it writes GML.
fn recognize(name: &str, known: &[&'static str], plain: Column) -> Option<Column> {
    let whole = compact(name);
    let Some(quantity) = plain.field.quantity() else {
        let rank = known.iter().position(|stem| *stem == whole)?;
        return Some(Column { rank, stem: known[rank], ..plain });
    };

    let start = AVERAGES.into_iter().find_map(|word| whole.strip_prefix(word)).unwrap_or(&whole);
    let prefix_length = whole.chars().count() - start.chars().count();

    for (rank, &stem) in known.iter().enumerate() {
        if !start.starts_with(stem) {
            continue;
        }
        let column = Column { rank, stem, ..plain };
        if let Some(column) = with_unit(column, quantity, name, prefix_length + stem.len()) {
            return Some(column);
        }
    }
    None
}

/// Completes a column with the unit that follows the first `stem_end` letters and digits of its
/// `name`. Returns `None` if what follows is not a unit of the `quantity`.
fn with_unit(column: Column, quantity: Quantity, name: &str, stem_end: usize) -> Option<Column> {
    // The unit comes from the name as it is written, because its case can matter. A percent sign is
    // not a letter, so it's searched for separately.
    let unit_start = match name.char_indices().filter(|(_, c)| c.is_alphanumeric()).nth(stem_end) {
        Some((at, _)) => at,
        None => name.find('%').unwrap_or(name.len()),
    };
    let mut unit = name[unit_start..].trim_end_matches([' ', '_', '-', ')', ']', '.', ':']);

    if unit == "s" && name[..unit_start].ends_with(char::is_alphanumeric) {
        // A final `s` may be a plural or a unit: `delays` can also be `delay_s`. The numbers decide
        // later. `latencys` is no word, so it means seconds whenever its numbers are possible as
        // seconds.
        let limit = if column.stem.ends_with("cy") { MAX_LINK_LATENCY.as_secs_f64() } else { 1.0 };
        let seconds_below = (quantity == Quantity::Time).then_some(limit);
        return Some(Column { seconds_below, ..column });
    }

    // Skip the words before the unit, as in `latency_avg_ms` and `latency in ms`.
    for word in AVERAGES.into_iter().chain(["in"]) {
        if let Some((start, rest)) = unit.split_at_checked(word.len())
            && start.eq_ignore_ascii_case(word)
        {
            unit = rest.trim_start_matches([' ', '_', '-', '.', '(', '[']);
        }
    }

    let factor = if unit.is_empty() { None } else { Some(quantity.factor(unit)?) };
    Some(Column { factor, ..column })
}
