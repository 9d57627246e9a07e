//! Writes a network so that other programs, and this one, can read it.

use super::{Conditions, FileLink, FileNode, Network};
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
        let mut text = String::from(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <graphml xmlns=\"http://graphml.graphdrawing.org/xmlns\">\n",
        );
        for (element, names) in [("node", OF_NODES), ("edge", OF_LINKS)] {
            for name in names {
                write_key(&mut text, element, name);
            }
        }

        let (is_directed, directions) = self.directions();
        let edge_default = if is_directed { "directed" } else { "undirected" };
        let _ = writeln!(text, "  <graph edgedefault=\"{edge_default}\">");

        for node in &self.nodes {
            let id = format!("id=\"{}\"", escape(node.name.as_str()));
            write_element(&mut text, "node", &id, &node_values(node));
        }
        for (from, to, conditions) in directions {
            let from = escape(self.nodes[from as usize].name.as_str());
            let to = escape(self.nodes[to as usize].name.as_str());
            let ends = format!("source=\"{from}\" target=\"{to}\"");
            write_element(&mut text, "edge", &ends, &link_values(&conditions));
        }

        text + "  </graph>\n</graphml>\n"
    }

    /// Formats the network as CSV: a table of nodes, and after an empty line one of links.
    pub fn to_csv(&self) -> String {
        let node_header = [&["name"][..], &OF_NODES].concat();
        let node_rows =
            self.nodes.iter().map(|node| csv_row(&[&node.name], OF_NODES, &node_values(node)));

        let link_header = [&["source", "target"][..], &OF_LINKS].concat();
        let (_, directions) = self.directions();
        let link_rows = directions.map(|(from, to, conditions)| {
            let ends = [from, to].map(|node| self.nodes[node as usize].name.as_str());
            csv_row(&ends, OF_LINKS, &link_values(&conditions))
        });

        table(node_header, node_rows) + "\n" + &table(link_header, link_rows)
    }

    /// Returns whether the network is directed, and the links to write: both directions of each, or
    /// each link once if all are symmetric.
    fn directions(&self) -> (bool, impl Iterator<Item = (u32, u32, Conditions)>) {
        let is_directed = self.links.iter().any(|link| link.there != link.back);
        let per_link = if is_directed { 2 } else { 1 };
        let both = move |link: &FileLink| {
            let (low, high) = link.ends;
            [(low, high, link.there), (high, low, link.back)].into_iter().take(per_link)
        };
        (is_directed, self.links.iter().flat_map(both))
    }
}

/// Writes the GraphML `<key>` element that declares an attribute of nodes or edges.
fn write_key(text: &mut String, element: &str, name: &str) {
    let kind = if name == "region" { "string" } else { "double" };
    let _ = writeln!(
        text,
        "  <key id=\"{name}\" for=\"{element}\" attr.name=\"{name}\" attr.type=\"{kind}\"/>"
    );
}

/// Writes a GraphML `<node>` or `<edge>` element, with a `<data>` child for each of its values.
fn write_element(text: &mut String, tag: &str, xml_attributes: &str, values: &Attributes) {
    if values.is_empty() {
        let _ = writeln!(text, "    <{tag} {xml_attributes}/>");
        return;
    }

    let _ = write!(text, "    <{tag} {xml_attributes}>");
    for (name, value) in values {
        let _ = write!(text, "<data key=\"{name}\">{}</data>", escape(value.as_str()));
    }
    let _ = writeln!(text, "</{tag}>");
}

/// Returns the cells of a CSV row: the node `names`, and then the value in each of the `columns`,
/// which is empty if there is none.
fn csv_row(names: &[&str], columns: [&str; 4], values: &Attributes) -> Vec<String> {
    let mut row: Vec<_> = names.iter().copied().map(escape_formula).collect();
    for column in columns {
        let value = values.iter().find(|(name, _)| *name == column);
        row.push(value.map_or_else(String::new, |(_, value)| escape_formula(value)));
    }
    row
}

fn table(header: Vec<&str>, rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut writer = WriterBuilder::new().comment(Some(b'#')).from_writer(Vec::new());
    // Writing to memory does not fail.
    let _ = writer.write_record(header);
    for row in rows {
        let _ = writer.write_record(row);
    }
    String::from_utf8(writer.into_inner().unwrap_or_default()).unwrap_or_default()
}

fn node_values(node: &FileNode) -> Attributes {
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
