//! Assembles the nodes and links that are read from a file into a network, and checks it.
//!
//! The reader of each format collects the texts of one node or link in [`Values`], and passes them
//! to [`Builder::node`] or [`Builder::link`], which parse them. A node is *listed* if the file has
//! an entry for it, rather than only links that mention it. [`Builder::finish`] does the checks
//! that need the whole file, and merges the entries for each pair of nodes into one link.

use super::columns::{Column, Field, is_common_node_name, is_drawing};
use super::links::{LinkEntry, MergedLinks};
use super::misreadings::{is_rule, rule_at, suggests_latency, unknown_latency_column};
use super::near_matrix::is_total;
use super::remarks::{Remarks, UnitSource};
use super::values::{
    AmbiguousNumber, NumberParser, Quantity, Signed, is_infinite, is_missing, without_numpy,
};
use super::{Conditions, FileNode, Network, ParseError, Places, limits};
use crate::limits::{
    MAX_BANDWIDTH, MAX_LINK_LATENCY, MAX_SIMULATED_NODES, MIN_BANDWIDTH, MIN_SEND_BANDWIDTH,
};
use crate::values::decimal::Decimal;
use crate::values::format;
use crate::values::parse::split_unit;
use crate::values::toml_errors::nearest;
use rumormill_node::link::MILLION;
use std::borrow::Cow;
use std::collections::HashMap;
use std::time::Duration;

/// The attributes of one node or link in a network file, as unparsed text.
#[derive(Debug, Default)]
pub(super) struct Values<'t> {
    /// For each [`Field`], the column that gave it, its text, and the byte offset of that text.
    slots: [Option<(Column, Cow<'t, str>, usize)>; Field::COUNT],
}

impl<'t> Values<'t> {
    /// Sets an attribute to the text found at byte offset `at`. Empty values and placeholders for
    /// them, such as `NaN`, are ignored.
    pub(super) fn set(&mut self, column: Column, text: impl Into<Cow<'t, str>>, at: usize) {
        let text = match text.into() {
            Cow::Borrowed(text) => Cow::Borrowed(text.trim()),
            Cow::Owned(text) => Cow::Owned(text.trim().to_owned()),
        };
        let is_missing = match (column.field, column.field.quantity()) {
            (_, Some(quantity)) => {
                let number = without_numpy(&text);
                is_missing(number) || quantity == Quantity::Bandwidth && is_infinite(number)
            }
            (Field::LatencyUnit | Field::BandwidthUnit, _) => is_missing(&text),
            // A region called NA is North America, not a missing value.
            (Field::Region, _) => is_missing(&text) && text != "NA",
            _ => text.is_empty(),
        };

        // Of several columns for one field, the one with the lowest rank wins.
        let slot = &mut self.slots[column.field as usize];
        if !is_missing && slot.as_ref().is_none_or(|(known, ..)| column.rank < known.rank) {
            *slot = Some((column, text, at));
        }
    }

    pub(super) fn has(&self, field: Field) -> bool {
        self.slots[field as usize].is_some()
    }

    /// Removes a field's text, validates it as a name, and returns it with its byte offset.
    fn text(&mut self, field: Field) -> Result<Option<(String, usize)>, ParseError> {
        let Some((_, text, at)) = self.slots[field as usize].take() else { return Ok(None) };
        if text.chars().count() > limits::NAME {
            return Err(ParseError::new(
                at,
                format!("a name has more than {} characters", limits::NAME),
            ));
        }
        // A name with several lines, as the labels of drawings have, is joined into one.
        let text = if text.contains(['\n', '\r', '\t']) {
            text.split_whitespace().collect::<Vec<_>>().join(" ")
        } else {
            text.into_owned()
        };
        if text.contains(char::is_control) {
            return Err(ParseError::new(at, "a name contains a control character"));
        }
        Ok(Some((text, at)))
    }

    /// Parses a latitude or longitude of at most `most` degrees. An invalid one is ignored, because
    /// only some presets need it.
    fn degrees(&self, field: Field, most: f64) -> Option<f64> {
        let (_, text, _) = self.slots[field as usize].as_ref()?;
        without_numpy(text)
            .replace(',', ".")
            .parse()
            .ok()
            .filter(|degrees: &f64| degrees.abs() <= most)
    }
}

/// A node that is being read from a network file, with the byte offset of its first mention.
#[derive(Debug)]
struct NodeDraft {
    id: String,
    at: usize,
    /// The node's index among those that the file lists, or `None` if only links mention it.
    listed_as: Option<usize>,
    node: FileNode,
}

/// The highest of the latencies or jitters that have no unit, and the byte offset of the first of
/// them.
#[derive(Clone, Copy, Debug)]
struct UnitlessTimes {
    highest: f64,
    first_at: usize,
    /// The threshold below which the unitless times are taken as seconds: the lowest
    /// [`Column::seconds_below`] of their columns.
    seconds_below: f64,
}

#[derive(Debug, Default)]
pub(super) struct Builder {
    pub numbers: NumberParser,
    pub remarks: Remarks,
    /// Why the file was probably misread, if its format's reader has found a reason.
    pub misreading: Option<ParseError>,
    /// Whether the format has parallel links. In a table, several rows for one link may as well be
    /// repeated measurements.
    is_multigraph: bool,
    /// The first unrecognized column of links whose name suggests that it holds latencies.
    likely_latency: Option<String>,
    nodes: Vec<NodeDraft>,
    /// The index of each node, by its id in the file.
    ids: HashMap<String, u32>,
    /// The number of nodes that the file lists explicitly, rather than only mentioning them in
    /// links.
    listed_nodes: usize,
    entries: Vec<LinkEntry>,
    /// The highest latency and the highest jitter that were given without a unit.
    without_unit: [Option<UnitlessTimes>; 2],
    /// Whether unitless latencies and jitters are in seconds, as an earlier pass over the file has
    /// shown.
    are_seconds: [bool; 2],
    unused: Vec<String>,
    /// The number of bandwidths in the file that exceed the limit and were capped.
    capped_bandwidths: u64,
}

impl Builder {
    /// Returns a builder with which to read the file again in seconds, if its numbers show that the
    /// final `s` of a column name such as `delays` is a unit.
    pub(super) fn with_seconds(&self) -> Option<Self> {
        let are_seconds = self
            .without_unit
            .map(|times| times.is_some_and(|times| times.highest < times.seconds_below));
        are_seconds.contains(&true).then(|| Self { are_seconds, ..Self::default() })
    }

    /// Returns the builder for a format in which two nodes can have several links.
    pub(super) fn for_multigraph(self) -> Self {
        Self { is_multigraph: true, ..self }
    }

    /// Like [`Builder::name`], for a column of links.
    pub(super) fn name_of_links(&mut self, name: &str, column: Option<Column>) {
        if column.is_none() && self.likely_latency.is_none() && suggests_latency(name) {
            self.likely_latency = Some(name.to_owned());
        }
        self.name(name, column);
    }

    /// Records a column's name, either with its meaning or as unrecognized.
    pub(super) fn name(&mut self, name: &str, column: Option<Column>) {
        if let Some(column) = column {
            self.remarks.name(column, name);
        } else if !is_drawing(name)
            && !self.unused.iter().any(|known| known == name)
            && self.unused.len() < limits::DEPTH
        {
            self.unused.push(name.to_owned());
        }
    }

    /// Returns whether `id` is likely to be the end of a link. If the file has listed its nodes,
    /// only those count.
    pub(super) fn is_likely_node(&self, id: &str) -> bool {
        self.ids.contains_key(id) || self.listed_nodes == 0 && is_common_node_name(id)
    }

    /// Warns if the links that were read suggest that their header row was really a link too.
    pub(super) fn check_header(&mut self, names: &[&str]) {
        let [source, target] = names else { return };
        if names.iter().any(|name| is_common_node_name(name) && self.ids.contains_key(*name)) {
            let what =
                format!("{source:?} and {target:?} are read as a header, but could be a link");
            self.remarks.warnings.push((
                what,
                "begin the links with a header that calls the columns source and target",
            ));
        }
    }

    /// Adds the node that the file describes at byte offset `at`.
    pub(super) fn node(&mut self, mut values: Values<'_>, at: usize) -> Result<(), ParseError> {
        let id = values.text(Field::Id)?;
        let name = values.text(Field::Name)?.map(|(name, _)| name);
        let (id, id_at) = match (id, &name) {
            (Some(id), _) => id,
            (None, Some(name)) => (name.clone(), at),
            (None, None) => return Err(ParseError::new(at, "a node has neither an id nor a name")),
        };

        let index = self.index(&id, at)?;
        if self.nodes[index as usize].listed_as.is_some() {
            let cause = format!("the node {id:?} is listed twice: remove one of them");
            return Err(ParseError::new(id_at, cause));
        }

        let both_ways = self.bandwidth(&mut values, Field::Bandwidth, MIN_SEND_BANDWIDTH)?;
        let node = FileNode {
            name: name.unwrap_or(id),
            region: values.text(Field::Region)?.map(|(region, _)| region),
            hash_power: self
                .number(&mut values, Field::HashPower)?
                .map(|(power, ..)| power.to_f64()),
            upload: self.bandwidth(&mut values, Field::Upload, MIN_SEND_BANDWIDTH)?.or(both_ways),
            download: self
                .bandwidth(&mut values, Field::Download, MIN_SEND_BANDWIDTH)?
                .or(both_ways),
            place: values
                .degrees(Field::Latitude, 90.0)
                .zip(values.degrees(Field::Longitude, 360.0)),
        };

        let draft = &mut self.nodes[index as usize];
        draft.node = node;
        draft.listed_as = Some(self.listed_nodes);
        self.listed_nodes += 1;
        Ok(())
    }

    /// Adds the link that the file describes at byte offset `at`. `is_directed` applies unless the
    /// link itself says whether it is directed.
    pub(super) fn link(
        &mut self,
        mut values: Values<'_>,
        is_directed: bool,
        at: usize,
    ) -> Result<(), ParseError> {
        if let Some((_, source, _)) = &values.slots[Field::Source as usize]
            && !values.has(Field::Target)
            && is_total(source)
        {
            return Err(ParseError::new(
                at,
                format!("the row {source:?} is a total, not a link: remove it"),
            ));
        }

        let mut end = |field, name| match values.text(field)? {
            Some((id, at)) => self.index(&id, at),
            None => Err(ParseError::new(at, format!("the {name} of a link is missing"))),
        };
        let from = end(Field::Source, "source")?;
        let to = end(Field::Target, "target")?;

        let directed = match values.text(Field::Directed)? {
            Some((text, _)) => match &*text.to_lowercase() {
                "undirected" | "false" | "0" | "no" => false,
                "directed" | "true" | "1" | "yes" => true,
                _ => is_directed,
            },
            None => is_directed,
        };
        let conditions = Conditions {
            latency: self.time(&mut values, Field::Latency)?,
            jitter: self.time(&mut values, Field::Jitter)?,
            loss: self.loss(&mut values)?,
            bandwidth: self.bandwidth(&mut values, Field::Bandwidth, MIN_BANDWIDTH)?,
        };
        // A link from a node to itself is skipped. Shadow uses those for the conditions within a
        // place.
        if from != to {
            self.entries.push(LinkEntry { from, to, is_both_ways: !directed, conditions, at });
        }
        if self.entries.len() > 2 * limits::LINKS {
            return Err(ParseError::new(
                at,
                format!("the network has more than {} links", limits::LINKS),
            ));
        }
        Ok(())
    }

    /// Returns the index of the node with this id, and creates the node if it is new.
    fn index(&mut self, id: &str, at: usize) -> Result<u32, ParseError> {
        if let Some(index) = self.ids.get(id) {
            return Ok(*index);
        }
        let index = self.nodes.len() as u32;
        if index == MAX_SIMULATED_NODES {
            return Err(ParseError::new(
                at,
                format!("the network has more than {MAX_SIMULATED_NODES} nodes"),
            ));
        }
        self.ids.insert(id.to_owned(), index);
        let node = FileNode { name: id.to_owned(), ..FileNode::default() };
        self.nodes.push(NodeDraft { id: id.to_owned(), at, listed_as: None, node });
        Ok(index)
    }

    /// Parses a field as a non-negative number in its base unit. Returns it with its byte offset,
    /// and where its unit came from.
    fn number(
        &mut self,
        values: &mut Values<'_>,
        field: Field,
    ) -> Result<Option<(Decimal, usize, UnitSource)>, ParseError> {
        let Some((column, text, at)) = values.slots[field as usize].take() else { return Ok(None) };
        let Some(quantity) = field.quantity() else { return Ok(None) };
        let wrong = |problem: &str| invalid_value(&text, at, problem, quantity);

        let (digits, own_unit) = split_unit(without_numpy(&text));
        if digits.is_empty() {
            return Err(wrong("not a number"));
        }

        let (factor, source) = if own_unit.is_empty() {
            self.column_unit(values, column, quantity)?
        } else {
            let factor = quantity
                .value_factor(own_unit)
                .ok_or_else(|| wrong("no value with a known unit"))?;
            (factor, UnitSource::Value)
        };

        let Signed { is_negative, magnitude: number } =
            self.numbers.parse(digits, at).ok_or_else(|| wrong("not a number"))?;
        if is_negative {
            return Err(wrong("negative"));
        }

        if source == UnitSource::Assumed {
            match quantity {
                Quantity::Time => self.note_unitless_time(column, number.to_f64(), at),
                Quantity::Share if number.to_f64() >= 1.0 => {
                    return Err(wrong("a share without a unit, and these are below 1"));
                }
                _ => {}
            }
        }

        let mut value = number.times(factor);
        self.remarks.add(column, value.to_f64(), source);
        if column.is_round_trip {
            let half = Decimal::new(5, -1);
            value = value.times(half);
        }
        Ok(Some((value, at, source)))
    }

    /// Returns the factor to the base unit for a number that has no unit of its own, and where that
    /// unit came from.
    fn column_unit(
        &self,
        values: &Values<'_>,
        column: Column,
        quantity: Quantity,
    ) -> Result<(Decimal, UnitSource), ParseError> {
        if let Some(factor) = column.factor {
            return Ok((factor, UnitSource::Name(factor)));
        }

        if let Some(unit_field) = column.field.unit()
            && let Some((unit_column, unit, at)) = &values.slots[unit_field as usize]
            && self.remarks.applies(unit_column, &column)
        {
            let factor = quantity
                .value_factor(unit)
                .ok_or_else(|| invalid_value(unit, *at, "no known unit", quantity))?;
            return Ok((factor, UnitSource::OtherColumn));
        }

        if quantity == Quantity::Time && self.are_seconds[time_index(column.field)] {
            let second = Decimal::new(1, 9);
            return Ok((second, UnitSource::Name(second)));
        }

        Ok((quantity.default_factor(), UnitSource::Assumed))
    }

    /// Records a latency or jitter without a unit, so that the unit can be judged once all are
    /// known.
    fn note_unitless_time(&mut self, column: Column, time: f64, at: usize) {
        let seconds_below = column.seconds_below.unwrap_or_default();
        let first = UnitlessTimes { highest: 0.0, first_at: at, seconds_below };

        let times = self.without_unit[time_index(column.field)].get_or_insert(first);
        times.seconds_below = times.seconds_below.min(seconds_below);
        times.highest = times.highest.max(time);
    }

    fn time(
        &mut self,
        values: &mut Values<'_>,
        field: Field,
    ) -> Result<Option<Duration>, ParseError> {
        let Some((nanos, at, _)) = self.number(values, field)? else { return Ok(None) };
        let time = nanos.round().map(Duration::from_nanos).filter(|time| *time <= MAX_LINK_LATENCY);
        if time.is_none() {
            let seconds = nanos.times(Decimal::new(1, -9)).to_f64();
            let limit = MAX_LINK_LATENCY.as_secs();
            let cause = format!(
                "{seconds} s is too long: above {limit} s nodes cannot connect. Without a unit, \
                 times are in milliseconds"
            );
            return Err(ParseError::new(at, cause));
        }
        Ok(time)
    }

    fn loss(&mut self, values: &mut Values<'_>) -> Result<Option<u32>, ParseError> {
        let Some((parts, at, _)) = self.number(values, Field::Loss)? else { return Ok(None) };
        parts
            .round()
            .filter(|parts| *parts <= MILLION)
            .map(Some)
            .ok_or_else(|| ParseError::new(at, "more than 100% is lost"))
    }

    fn bandwidth(
        &mut self,
        values: &mut Values<'_>,
        field: Field,
        least: u64,
    ) -> Result<Option<u64>, ParseError> {
        let Some((rate, at, unit)) = self.number(values, field)? else { return Ok(None) };
        // Backbones can be faster than the limit, so their bandwidth is capped. A number without a
        // unit is rejected instead, because it is more likely in bit/s.
        if unit != UnitSource::Assumed && rate.to_f64() > MAX_BANDWIDTH as f64 {
            self.capped_bandwidths += 1;
            return Ok(Some(MAX_BANDWIDTH));
        }
        let bytes = rate.round().filter(|bytes| (least..=MAX_BANDWIDTH).contains(bytes));
        if bytes.is_none() {
            let kbits = least as f64 / 125.0;
            let cause = format!(
                "a bandwidth of {} Mbit/s is impossible: wanted are {kbits} kbit/s to 100 Gbit/s. \
                 Without a unit, it is in Mbit/s",
                rate.times(Decimal::new(8, -6)).to_f64()
            );
            return Err(ParseError::new(at, cause));
        }
        Ok(bytes)
    }

    /// Checks that the nodes and links fit together, and returns the network with the remarks on
    /// how it was read.
    pub(super) fn finish(mut self, places: &Places<'_>) -> Result<(Network, Remarks), ParseError> {
        self.check_decimal_marks()?;
        self.check_unitless_times()?;
        if self.nodes.is_empty() {
            return Err(ParseError::new(0, "the network has no nodes"));
        }
        self.check_ends()?;

        self.use_ids_for_equal_names();
        self.sort_nodes();
        let merged = MergedLinks::new(std::mem::take(&mut self.entries));
        self.warn_of_parallel_links(&merged.parallel);
        self.remarks.misreading =
            self.find_misreading(&merged, places).map(|error| places.locate(error));

        let MergedLinks { links, offsets, .. } = merged;
        self.remarks.link_lines =
            offsets.into_iter().map(|offsets| offsets.map(|at| places.line(at))).collect();

        if self.capped_bandwidths > 0 {
            let bandwidths =
                format::plural(self.capped_bandwidths, "bandwidth is", "bandwidths are");
            let what = format!("{bandwidths} above 100 Gbit/s");
            self.remarks.warnings.push((what, "the run uses 100 Gbit/s, which is the limit"));
        }
        if links.len() > limits::LINKS {
            let cause = format!(
                "the network has {} links, and {} are possible",
                links.len(),
                limits::LINKS
            );
            return Err(ParseError::new(0, cause));
        }

        // A `weight` isn't reported as unused if the links have latencies anyway.
        if links.iter().any(|link| link.there.latency.is_some()) {
            self.unused.retain(|name| !name.eq_ignore_ascii_case("weight"));
        }

        let nodes = self.nodes.into_iter().map(|draft| draft.node).collect();
        Ok((Network { nodes, links, unused: self.unused }, self.remarks))
    }

    /// Returns the first sign that the file was misread.
    fn find_misreading(&mut self, merged: &MergedLinks, places: &Places<'_>) -> Option<ParseError> {
        if let Some(error) = self.misreading.take() {
            return Some(error);
        }

        let mut dashes = self.nodes.iter().filter(|draft| is_rule(&draft.id));
        if let Some(error) = dashes.find_map(|draft| rule_at(places.text, draft.at)) {
            return Some(error);
        }

        let has_latencies =
            merged.links.iter().any(|link| link.there.latency.or(link.back.latency).is_some());
        if !has_latencies && let Some(name) = &self.likely_latency {
            return Some(unknown_latency_column(places.text, name));
        }

        if self.is_multigraph {
            return None;
        }
        let [first, other] = merged.disagreement?;
        let cause = format!(
            "the link from {} to {} has another latency in line {}: keep one row for each link, \
             with the median of repeated measurements or the fastest of parallel cables",
            self.nodes[other.from as usize].node.name,
            self.nodes[other.to as usize].node.name,
            places.line(first.at)
        );
        Some(ParseError::new(other.at, cause))
    }

    /// Fails if a number such as `1,234` is ambiguous, or warns if it probably has three decimals.
    fn check_decimal_marks(&mut self) -> Result<(), ParseError> {
        let Some(number) = std::mem::take(&mut self.numbers).unclear() else { return Ok(()) };
        let AmbiguousNumber { at, text, is_probably_decimal } = number;
        let plain = text.replace([',', '.'], "");

        if !is_probably_decimal {
            let decimal = text.replace(',', ".");
            let cause = format!("{text:?} can mean {plain} or {decimal}0: write one of these");
            return Err(ParseError::new(at, cause));
        }

        let what = format!("{text:?} is read as a number with three decimals, not as {plain}");
        self.remarks.warnings.push((what, "write large numbers without a thousands separator"));
        Ok(())
    }

    /// Fails or warns if latencies or jitters without a unit look more like seconds than like
    /// milliseconds.
    fn check_unitless_times(&mut self) -> Result<(), ParseError> {
        for (name, times) in ["latency", "jitter"].into_iter().zip(self.without_unit) {
            let Some(times) = times else { continue };

            if times.highest > 0.0 && times.highest < 1.0 {
                let cause = format!(
                    "no {name} has a unit, and all are below 1: rename `{name}` to `{name}_s` if \
                     they are in seconds, or to `{name}_ms`"
                );
                return Err(ParseError::new(times.first_at, cause));
            }

            if times.seconds_below > 0.0 && times.highest <= MAX_LINK_LATENCY.as_secs_f64() {
                let what = format!("the {name} is read in ms, although its name ends with s");
                self.remarks.warnings.push((what, "end the name with `_ms` or `_sec`"));
            }
        }
        Ok(())
    }

    /// Checks that every link leads to a listed node, if the file lists its nodes.
    fn check_ends(&self) -> Result<(), ParseError> {
        if self.listed_nodes == 0 {
            return Ok(());
        }
        let unlisted = self.nodes.iter().find(|draft| draft.listed_as.is_none());
        let Some(NodeDraft { id, at, .. }) = unlisted else { return Ok(()) };

        let listed = || self.nodes.iter().filter(|draft| draft.listed_as.is_some());
        let advice = if let Some(named) = listed().find(|draft| draft.node.name == *id) {
            format!("that is the name of {:?}, and links need its id", named.id)
        } else if let Some(meant) = nearest(id, listed().map(|draft| &*draft.id)) {
            format!("did you mean {meant:?}?")
        } else {
            "add it to the nodes, or remove the link".to_owned()
        };
        let cause = format!("a link leads to the node {id:?}, which does not exist: {advice}");
        Err(ParseError::new(*at, cause))
    }

    /// Sorts the nodes by number, if their names differ in nothing else, as in `7`, `n7` or
    /// `node-7`. Otherwise they keep the order of the file.
    fn sort_nodes(&mut self) {
        // `numbers` is `None` unless every name is the first one's prefix followed by a number.
        let prefix = self.nodes[0].node.name.trim_end_matches(|c: char| c.is_ascii_digit());
        let number = |draft: &NodeDraft| draft.node.name.strip_prefix(prefix)?.parse::<u64>().ok();
        let numbers: Option<Vec<_>> = self.nodes.iter().map(number).collect();

        let mut order: Vec<usize> = (0..self.nodes.len()).collect();
        order.sort_by_key(|index| {
            (numbers.as_ref().map(|numbers| numbers[*index]), self.nodes[*index].listed_as)
        });
        let mut new_index = vec![0; order.len()];
        for (new, old) in (0..).zip(&order) {
            new_index[*old] = new;
        }

        for entry in &mut self.entries {
            entry.from = new_index[entry.from as usize];
            entry.to = new_index[entry.to as usize];
        }
        let mut nodes: Vec<_> =
            new_index.into_iter().zip(std::mem::take(&mut self.nodes)).collect();
        nodes.sort_by_key(|(index, _)| *index);
        self.nodes = nodes.into_iter().map(|(_, draft)| draft).collect();
    }

    /// Names all nodes by their ids if any two have the same label, because names must be unique.
    fn use_ids_for_equal_names(&mut self) {
        let mut names: Vec<_> = self.nodes.iter().map(|draft| &draft.node.name).collect();
        names.sort();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            for draft in &mut self.nodes {
                draft.node.name.clone_from(&draft.id);
            }
        }
    }

    fn warn_of_parallel_links(&mut self, pairs: &[(u32, u32)]) {
        let Some(&(from, to)) = pairs.first() else { return };
        let from = &self.nodes[from as usize].node.name;
        let to = &self.nodes[to as usize].node.name;

        let count = format::plural(pairs.len() as u64, "pair of nodes has", "pairs of nodes have");
        let what = format!("{count} parallel links, such as {from} and {to}");
        let rule = "they are merged: the link with the lowest latency counts, or else that with \
                    the highest bandwidth";
        self.remarks.warnings.push((what, rule));
    }
}

/// Returns the index of a time field in the arrays that hold one value for latency and one for
/// jitter.
fn time_index(field: Field) -> usize {
    usize::from(field == Field::Jitter)
}

/// Builds the error for a text that isn't a valid value, with an example of one that is.
fn invalid_value(text: &str, at: usize, problem: &str, quantity: Quantity) -> ParseError {
    ParseError::new(at, format!("{text:?} is {problem}: write {}", example(quantity)))
}

fn example(quantity: Quantity) -> &'static str {
    match quantity {
        Quantity::Time => "a time such as 20 or 20ms",
        Quantity::Share => "a share such as 2% or 0.02",
        Quantity::Bandwidth => "a bandwidth such as 100 Mbit/s",
        Quantity::Relative => "a number such as 12.5",
    }
}
