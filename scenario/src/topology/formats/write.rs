//! Writes a network so that other programs, and this one, can read it.

use super::{Conditions, Link, Network, Node};
use crate::values::exact::decimal;
use csv::WriterBuilder;
use quick_xml::escape::escape;
use rumormill_node::link::MILLION;
use std::fmt::Write;
use std::time::Duration;

/// The attributes of a node or link for export, as names that contain the unit, and values.
type Attributes = Vec<(&'static str, String)>;

const OF_NODES: [&str; 4] = ["region", "hash_power", "upload_mbit_s", "download_mbit_s"];
const OF_LINKS: [&str; 4] = ["latency_ms", "jitter_ms", "loss_percent", "bandwidth_mbit_s"];

impl Network {
    /// Formats the network as GraphML, for NetworkX, Gephi, igraph and yEd.
    pub fn to_graphml(&self) -> String {
        let (is_directed, directions) = self.directions();
        let mut text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n"
            .to_owned();
        for (name, element) in OF_NODES
            .map(|name| (name, "node"))
            .into_iter()
            .chain(OF_LINKS.map(|name| (name, "edge")))
        {
            let kind = if name == "region" { "string" } else { "double" };
            let _ = writeln!(
                text,
                "  <key id=\"{name}\" for=\"{element}\" attr.name=\"{name}\" \
                 attr.type=\"{kind}\"/>"
            );
        }
        let _ = writeln!(
            text,
            "  <graph edgedefault=\"{}directed\">",
            if is_directed { "" } else { "un" }
        );
        let mut element = |start: String, end: &str, values: Attributes| {
            let data = values.iter().map(|(name, value)| {
                format!("<data key=\"{name}\">{}</data>", escape(value.as_str()))
            });
            let data: String = data.collect();
            let _ = if data.is_empty() {
                writeln!(text, "    <{start}/>")
            } else {
                writeln!(text, "    <{start}>{data}</{end}>")
            };
        };
        self.nodes.iter().for_each(|node| {
            element(
                format!("node id=\"{}\"", escape(node.name.as_str())),
                "node",
                node_values(node),
            )
        });
        for (from, to, conditions) in directions {
            let [from, to] = [from, to].map(|node| escape(self.nodes[node as usize].name.as_str()));
            element(
                format!("edge source=\"{from}\" target=\"{to}\""),
                "edge",
                link_values(&conditions),
            );
        }
        text + "  </graph>\n</graphml>\n"
    }

    /// Formats the network as CSV: a table of nodes, and after an empty line one of links.
    pub fn to_csv(&self) -> String {
        let values = |names: [&'static str; 4], values: &Attributes| {
            names.map(|name| {
                values
                    .iter()
                    .find(|(known, _)| *known == name)
                    .map_or_else(String::new, |(_, value)| escape_formula(value))
            })
        };
        let nodes = self.nodes.iter().map(|node| {
            [&[escape_formula(&node.name)][..], &values(OF_NODES, &node_values(node))].concat()
        });
        let link = |(from, to, conditions): (u32, u32, Conditions)| {
            let ends = [from, to].map(|node| escape_formula(&self.nodes[node as usize].name));
            [&ends[..], &values(OF_LINKS, &link_values(&conditions))].concat()
        };
        let nodes = table([&["name"][..], &OF_NODES].concat(), nodes);
        nodes
            + "\n"
            + &table([&["source", "target"][..], &OF_LINKS].concat(), self.directions().1.map(link))
    }

    /// Returns whether the network is directed, and the links to write: both directions of each, or
    /// each link once if all are symmetric.
    fn directions(&self) -> (bool, impl Iterator<Item = (u32, u32, Conditions)>) {
        let is_directed = self.links.iter().any(|link| link.there != link.back);
        let both = move |link: &Link| {
            let (low, high) = link.ends;
            [(low, high, link.there), (high, low, link.back)].into_iter().take(if is_directed {
                2
            } else {
                1
            })
        };
        (is_directed, self.links.iter().flat_map(both))
    }
}

fn table(header: Vec<&str>, rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut writer = WriterBuilder::new().comment(Some(b'#')).from_writer(Vec::new());
    // Writing to memory does not fail.
    let _ = writer.write_record(header);
    rows.for_each(|row| drop(writer.write_record(row)));
    String::from_utf8(writer.into_inner().unwrap_or_default()).unwrap_or_default()
}

fn node_values(node: &Node) -> Attributes {
    let rate = |rate: Option<u64>| rate.map(|rate| decimal(rate.saturating_mul(8), 6));
    let values = [
        node.region.clone(),
        node.hash_power.map(|power| power.to_string()),
        rate(node.upload),
        rate(node.download),
    ];
    OF_NODES.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?))).collect()
}

fn link_values(conditions: &Conditions) -> Attributes {
    let time = |time: Option<Duration>| {
        time.map(|time| decimal(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX), 6))
    };
    let values = [
        time(conditions.latency),
        time(conditions.jitter),
        conditions.loss.map(|parts| decimal(parts.into(), MILLION.ilog10() as usize - 2)),
        conditions.bandwidth.map(|rate| decimal(rate.saturating_mul(8), 6)),
    ];
    OF_LINKS.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?))).collect()
}

/// Escapes a text with a leading apostrophe if a spreadsheet would take it for a formula.
fn escape_formula(text: &str) -> String {
    let begins_formula = text.trim_start_matches('\'').starts_with(FORMULA);
    if begins_formula { format!("'{text}") } else { text.to_owned() }
}

/// Returns whether a text has the leading apostrophe with which [`escape_formula`] escapes
/// formulas.
pub(super) fn is_escaped_formula(text: &str) -> bool {
    text.starts_with('\'') && text.trim_start_matches('\'').starts_with(FORMULA)
}

/// The characters that begin a formula in a spreadsheet.
const FORMULA: [char; 4] = ['=', '@', '+', '-'];
