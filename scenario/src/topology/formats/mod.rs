//! Files that describe a network, as other programs and people write them: CSV, GraphML and GML.
//! All of them are read into one [`Network`], which can be written as GraphML and CSV.
//!
//! - `decode`: turns the bytes of a file into text
//! - `csv`, `edge_list`, `matrix`, `graphml`, `gml`: the formats, each read as nodes and links with
//!   named values
//! - `near_matrix`: says what keeps a table from being a matrix
//! - `columns`, `values`: which values have a meaning here, and their units
//! - `builder`: joins nodes and links to a network, and checks it
//! - `links`: merges the entries for each pair of nodes
//! - `misreadings`: recognizes files that can be read, but mean something else
//! - `remarks`: what users have to know about how a file was read
//! - `write`: writes a network

mod builder;
mod columns;
mod csv;
mod decode;
mod edge_list;
mod gml;
mod graphml;
mod links;
mod matrix;
mod misreadings;
mod near_matrix;
mod remarks;
mod values;
mod write;

pub(crate) use remarks::Remarks;

use builder::Builder;
use decode::{Decoded, decode};
use rumormill_node::chain::Hash256;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

/// Limits of network files, each with its unit and reason.
pub mod limits {
    /// The maximum size of a network file in bytes. A GraphML file with 600,000 directed links and
    /// four attributes for each takes 150 MB.
    pub(crate) const FILE: u64 = 256 << 20;

    /// The most links that a network file may have. Measured real-world networks have up to
    /// 300,000.
    pub(crate) const LINKS: usize = 500_000;

    /// The maximum length of a name in characters. Longer ones are descriptions, and no table has
    /// room for them.
    pub const NAME: usize = 100;

    /// The maximum length of one value, or of an XML tag, in bytes. Anything longer is a missing
    /// quotation mark, or an attack.
    pub(crate) const VALUE: usize = 64 << 10;

    /// The maximum nesting depth of lists in GML, and of elements in GraphML. Drawing programs nest
    /// ten.
    pub(crate) const DEPTH: usize = 64;
}

/// A network as a file describes it: its nodes and links, with their attributes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Network {
    pub nodes: Vec<FileNode>,
    /// The network's links, sorted by the indices of their ends.
    pub links: Vec<FileLink>,
    /// The names of the file's columns or attributes that weren't recognized, in the order of the
    /// file.
    pub unused: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct FileNode {
    /// The node's name, which is unique in its network.
    pub name: String,
    pub region: Option<String>,
    /// The node's mining power relative to the other nodes: a number of hashes, a stake or a share.
    pub hash_power: Option<f64>,
    /// The node's total upload bandwidth, in bytes per second.
    pub upload: Option<u64>,
    /// The node's total download bandwidth, in bytes per second.
    pub download: Option<u64>,
    /// The node's latitude and longitude, in degrees.
    pub place: Option<(f64, f64)>,
}

/// A link between two nodes of a network file, which it names by their indices, the lower one
/// first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileLink {
    pub ends: (u32, u32),
    /// The link's conditions in the direction from the lower-numbered node to the higher one.
    pub(crate) there: Conditions,
    /// The link's conditions in the direction from the higher-numbered node to the lower one.
    pub(crate) back: Conditions,
}

/// The latency, jitter, loss and bandwidth that a file gives for one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Conditions {
    /// The link's one-way latency.
    pub latency: Option<Duration>,
    pub jitter: Option<Duration>,
    /// The link's packet loss rate, in parts per million.
    pub loss: Option<u32>,
    /// The link's bandwidth, in bytes per second.
    pub bandwidth: Option<u64>,
}

/// The error for a file that isn't a valid network. It says what is wrong, where, and what to do
/// about it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}{place}: {cause}")]
pub struct NetworkFileError {
    file: String,
    /// The error's line and column, formatted as `:3:14`, or empty if it is about the whole file.
    place: String,
    cause: String,
}

/// An error in a network file: its cause, and its byte offset in the text.
#[derive(Debug, PartialEq, Eq)]
struct ParseError {
    at: usize,
    cause: String,
}

impl ParseError {
    fn new(at: usize, cause: impl Into<String>) -> Self {
        Self { at, cause: cause.into() }
    }
}

/// The name of a network file and the byte offsets at which its lines begin, to tell users where
/// something is.
struct Places<'t> {
    name: &'t str,
    text: &'t str,
    line_starts: Vec<usize>,
}

impl<'t> Places<'t> {
    fn new(name: &'t str, text: &'t str) -> Self {
        let later_starts = text.match_indices('\n').map(|(at, _)| at + 1);
        Self { name, text, line_starts: std::iter::once(0).chain(later_starts).collect() }
    }

    /// Returns the number of the line that contains a byte offset, counted from 1.
    fn line(&self, at: usize) -> usize {
        self.line_starts.partition_point(|start| *start <= at)
    }

    fn locate(&self, ParseError { at, cause }: ParseError) -> NetworkFileError {
        let at = self.text.floor_char_boundary(at);
        let line = self.line(at);
        let column = self.text[self.line_starts[line - 1]..at].chars().count() + 1;
        NetworkFileError { file: self.name.to_owned(), place: format!(":{line}:{column}"), cause }
    }
}

impl Network {
    /// Reads a network from a file, whose content determines the format. Also returns the SHA-256
    /// of its text.
    ///
    /// # Errors
    /// If the file cannot be read, or is not a valid network.
    pub fn read(path: &Path) -> Result<(Self, Hash256), NetworkFileError> {
        let (network, remarks, hash) = Self::read_with_remarks(path, None)?;
        remarks.misreading.map_or(Ok((network, hash)), Err)
    }

    /// Like [`Network::read`], for a preset that may give the file's `sha256` as `pin`. A
    /// misreading is left in the remarks, since a stored cluster needs its network as it was read.
    pub(crate) fn read_with_remarks(
        path: &Path,
        pin: Option<&str>,
    ) -> Result<(Self, Remarks, Hash256), NetworkFileError> {
        let name = path.to_string_lossy();
        let whole = |cause: String| NetworkFileError {
            file: name.clone().into_owned(),
            place: String::new(),
            cause,
        };
        let bytes = read_bytes(path).map_err(whole)?;
        let Decoded { text, hash } = decode(&bytes, pin).map_err(whole)?;
        // A file can be large, and parsing takes as much memory again.
        drop(bytes);

        let (network, remarks) = Self::parse_with_remarks(&name, &text)?;
        Ok((network, remarks, hash))
    }

    /// Parses a network from text in any supported format. `name` is the file name that errors
    /// show.
    ///
    /// # Errors
    /// If the text is not a valid network.
    pub fn parse(name: &str, text: &str) -> Result<Self, NetworkFileError> {
        let (network, remarks) = Self::parse_with_remarks(name, text)?;
        remarks.misreading.map_or(Ok(network), Err)
    }

    fn parse_with_remarks(name: &str, text: &str) -> Result<(Self, Remarks), NetworkFileError> {
        let places = Places::new(name, text);
        Self::build(&places).map_err(|error| places.locate(misreadings::root_cause(text, error)))
    }

    fn build(places: &Places<'_>) -> Result<(Self, Remarks), ParseError> {
        let text = places.text;
        let mut builder = read_any_format(text, Builder::default())?;
        // Only the whole file can show that its times are in seconds. It is then read a second
        // time.
        if let Some(in_seconds) = builder.with_seconds() {
            builder = read_any_format(text, in_seconds)?;
        }
        builder.finish(places)
    }

    /// Returns the link conditions that the file gives for the direction from one node to another,
    /// if they are linked.
    pub(crate) fn conditions(&self, from: u32, to: u32) -> Option<Conditions> {
        let link = &self.links[self.find_link(from, to)?];
        Some(if from < to { link.there } else { link.back })
    }

    /// Returns the index of the link between two nodes, if they are linked.
    pub(crate) fn find_link(&self, from: u32, to: u32) -> Option<usize> {
        let ends = (from.min(to), from.max(to));
        self.links.binary_search_by_key(&ends, |link| link.ends).ok()
    }
}

/// Reads the bytes of a network file, unless it exceeds [`limits::FILE`].
fn read_bytes(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(limits::FILE + 1).read_to_end(&mut bytes))
        .map_err(|error| format!("cannot read the network: {error}"))?;
    if bytes.len() as u64 > limits::FILE {
        return Err(format!("the file is larger than {} MiB", limits::FILE >> 20));
    }
    Ok(bytes)
}

/// Recognizes the format of a text by its content, and reads its nodes and links into `builder`.
fn read_any_format(text: &str, builder: Builder) -> Result<Builder, ParseError> {
    match text.trim_start() {
        "" => Err(ParseError::new(0, "the file is empty")),
        start if start.starts_with('<') => graphml::read(text, builder.for_multigraph()),
        start if gml::is_gml(start) => gml::read(text, builder.for_multigraph()),
        _ if let Some(matrix) = matrix::Matrix::recognize(text) => matrix.read(builder),
        _ if let Some(error) = near_matrix::find_error(text) => Err(error),
        _ if !csv::has_header(text) && edge_list::is_edge_list(text) => {
            edge_list::read(text, builder)
        }
        _ => csv::read(text, builder),
    }
}

#[cfg(test)]
mod tests;
