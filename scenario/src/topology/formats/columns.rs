//! The names of columns and attributes that programs and people use, and what they mean.

use super::values::Quantity;
use crate::values::decimal::Decimal;

/// A value of a node or a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    Id,
    Name,
    Region,
    HashPower,
    Upload,
    Download,
    Source,
    Target,
    /// Whether the link is one direction only.
    Directed,
    Latency,
    Jitter,
    Loss,
    /// Of a link; of a node in both directions.
    Bandwidth,
}

impl Field {
    pub const COUNT: usize = Self::Bandwidth as usize + 1;

    pub fn quantity(self) -> Option<Quantity> {
        match self {
            Self::Latency | Self::Jitter => Some(Quantity::Time),
            Self::Loss => Some(Quantity::Share),
            Self::Bandwidth | Self::Upload | Self::Download => Some(Quantity::Bandwidth),
            Self::HashPower => Some(Quantity::Relative),
            _ => None,
        }
    }
}

/// What a column contains.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Column {
    pub field: Field,
    /// The factor of the unit in its name.
    pub factor: Option<Decimal>,
    /// It has round trips, which are twice the latency.
    pub is_round_trip: bool,
    /// If a node or link has several columns for one field, the lowest counts.
    pub rank: usize,
}

/// Names in lower case, without anything but letters and digits. Those that come first count more.
type Names = &'static [(Field, &'static [&'static str])];

const OF_NODES: Names = &[
    (Field::Id, &["id", "nodeid", "node", "index", "key"]),
    (Field::Name, &["name", "label", "nodename", "nodelabel", "hostname", "title"]),
    (Field::Region, &["region", "location", "continent", "country", "countrycode", "city", "datacenter", "zone"]),
    (Field::HashPower, &["hashpower", "hashrate", "hashshare", "miningpower", "power", "stake"]),
    (
        Field::Upload,
        &["hostbandwidthup", "uploadbandwidth", "bandwidthup", "upload", "uplink", "uploadspeed", "bandwidthout", "up"],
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
];

const OF_LINKS: Names = &[
    (
        Field::Source,
        &["source", "src", "from", "sourceid", "sourcenode", "fromnode", "fromid", "fromnodeid", "node1", "nodea", "u"],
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
    (Field::Latency, &["latency", "onewaylatency", "onewaydelay", "owd", "linklatency", "delay", "linkdelay", "lag"]),
    (Field::Jitter, &["jitter", "latencyjitter", "delayjitter", "delayvariation", "pdv"]),
    (Field::Loss, &["packetloss", "loss", "packetlossrate", "lossrate", "plr", "droprate"]),
    (Field::Bandwidth, &["bandwidth", "bandwith", "bw", "capacity", "throughput", "datarate", "bitrate", "linkspeed"]),
];

/// Times from one node to another and back.
const ROUND_TRIPS: &[&str] = &["rtt", "roundtriptime", "roundtrip", "ping", "pingtime"];

/// Names that most programs write, and that describe no network.
const DRAWING: &[&str] =
    &["", "id", "label", "edgelabel", "name", "key", "x", "y", "z", "r", "g", "b", "size", "color", "timeset"];

impl Column {
    pub fn of_nodes(name: &str) -> Option<Self> {
        Self::find(name, OF_NODES)
    }

    pub fn of_links(name: &str) -> Option<Self> {
        Self::find(name, OF_LINKS).or_else(|| {
            let (rank, factor) = position(name, ROUND_TRIPS, Some(Quantity::Time))?;
            Some(Self { field: Field::Latency, factor, is_round_trip: true, rank: rank + 100 })
        })
    }

    fn find(name: &str, names: Names) -> Option<Self> {
        names.iter().find_map(|(field, known)| {
            let (rank, factor) = position(name, known, field.quantity())?;
            Some(Self { field: *field, factor, is_round_trip: false, rank })
        })
    }
}

/// Whether nobody expects an effect of this name.
pub fn is_drawing(name: &str) -> bool {
    DRAWING.contains(&&*compact(name))
}

fn compact(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The position of a name in a list, and the factor of the unit behind it: `latency_ms`, `Latency (ms)`, `bandwidthMbps`, `avg_rtt`.
fn position(name: &str, known: &[&str], quantity: Option<Quantity>) -> Option<(usize, Option<Decimal>)> {
    let whole = compact(name);
    let Some(quantity) = quantity else { return Some((known.iter().position(|known| *known == whole)?, None)) };
    let average = ["average", "avg", "mean", "median"];
    known.iter().enumerate().find_map(|(rank, known)| {
        let start = average.into_iter().find_map(|word| whole.strip_prefix(word)).unwrap_or(&whole);
        if !start.starts_with(known) {
            return None;
        }
        // The unit as it is written: its letters can be upper-case.
        let skipped = whole.chars().count() - start.chars().count() + known.len();
        let behind = name.char_indices().filter(|(_, c)| c.is_alphanumeric()).nth(skipped).map_or(name.len(), |(at, _)| at);
        // A sign such as % is no letter.
        let behind = if behind == name.len() { name.find(['%']).unwrap_or(behind) } else { behind };
        let mut unit = name[behind..].trim_end_matches([' ', '_', '-', ')', ']', '.', ':']);
        for word in average.into_iter().chain(["in"]) {
            let rest = unit.strip_prefix(word).filter(|rest| rest.is_empty() || rest.starts_with([' ', '_', '-', '(', '[']));
            unit = rest.map_or(unit, |rest| rest.trim_start_matches([' ', '_', '-', '(', '[']));
        }
        // `delays` are several, but `delay_s` is in seconds.
        let is_plural = unit == "s" && name[..behind].ends_with(char::is_alphanumeric);
        if unit.is_empty() || is_plural { Some((rank, None)) } else { Some((rank, Some(quantity.factor(unit)?))) }
    })
}
