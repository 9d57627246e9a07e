//! GraphML, as NetworkX, Gephi, igraph, yEd and warnet write it.

use super::builder::{Builder, Values};
use super::columns::{Column, Field};
use super::{ParseError, limits};
use quick_xml::escape::{resolve_predefined_entity, unescape};
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Error, Reader};
use std::collections::HashMap;

/// The attributes that GraphML's `<key>` elements declare for either nodes or links.
#[derive(Default)]
struct Keys {
    columns: HashMap<String, Column>,
    /// The default value of each attribute that has one, with its byte offset.
    defaults: Vec<(Column, String, usize)>,
}

/// The GraphML `<node>` or `<edge>` element that is being read.
struct Element {
    is_link: bool,
    is_directed: bool,
    values: Values<'static>,
    at: usize,
}

#[derive(Default)]
struct GraphReader {
    builder: Builder,
    of_nodes: Keys,
    of_links: Keys,
    /// Whether the graph's links are directed by default.
    is_directed: bool,
    has_graph: bool,
    /// The meaning of the most recent `<key>` element, for nodes and for links.
    key: [Option<Column>; 2],
    open: Option<Element>,
    /// The attribute value that is being read: its meaning for nodes and for links, its text so
    /// far, and its byte offset.
    text: Option<([Option<Column>; 2], String, usize)>,
}

pub(super) fn read(text: &str, builder: Builder) -> Result<Builder, ParseError> {
    let mut reader = Reader::from_str(text);
    let mut state = GraphReader { builder, ..GraphReader::default() };
    let mut depth = 0;
    loop {
        let at = reader.buffer_position() as usize;
        let event = reader
            .read_event()
            .map_err(|error| ParseError::new(reader.error_position() as usize, syntax(&error)))?;
        match event {
            Event::Start(tag) => {
                depth += 1;
                if depth > limits::DEPTH {
                    return Err(ParseError::new(at, "too many elements within each other"));
                }
                state.start(&tag, depth, at)?;
            }
            Event::Empty(tag) => {
                state.start(&tag, depth + 1, at)?;
                state.end(tag.local_name().as_ref())?;
            }
            Event::End(tag) => {
                depth -= 1;
                state.end(tag.local_name().as_ref())?;
            }
            Event::Text(text) => state.add(&text.xml10_content(), at)?,
            Event::CData(text) => state.add(&text.xml10_content(), at)?,
            Event::GeneralRef(reference) => {
                let character = reference.resolve_char_ref().ok().flatten().map(String::from);
                let name = reference.into_inner();
                let text =
                    character.or_else(|| resolve_predefined_entity(&name).map(str::to_owned));
                state.add(
                    &text.ok_or_else(|| ParseError::new(at, format!("unknown entity &{name};")))?,
                    at,
                )?;
            }
            Event::DocType(declaration) if declaration.contains("<!ENTITY") => {
                return Err(ParseError::new(
                    at,
                    "the file defines entities, which are not allowed: save it without them",
                ));
            }
            Event::Eof if depth > 0 => {
                return Err(ParseError::new(
                    at,
                    "the file is not complete: the last element does not end",
                ));
            }
            Event::Eof if !state.has_graph => {
                return Err(ParseError::new(0, "the file has no <graph>"));
            }
            Event::Eof => return Ok(state.builder),
            _ => {}
        }
    }
}

fn syntax(error: &Error) -> String {
    format!("invalid XML: {error}")
}

/// The attributes of an XML tag, as names and unescaped values.
struct Attributes(Vec<(String, String)>);

impl Attributes {
    fn of(tag: &BytesStart<'_>, at: usize) -> Result<Self, ParseError> {
        if tag.attributes_raw().len() > limits::VALUE {
            return Err(ParseError::new(at, "this tag is too long: is a quotation mark missing?"));
        }
        // Many attributes take long to compare with each other, and the first of a name counts.
        let mut attributes = tag.attributes();
        let attributes = attributes.with_checks(false).map(|attribute| {
            let attribute =
                attribute.map_err(|error| ParseError::new(at, format!("invalid XML: {error}")))?;
            let value = unescape(&attribute.value)
                .map_err(|error| ParseError::new(at, format!("invalid XML: {error}")))?;
            Ok((attribute.key.as_ref().to_owned(), value.into_owned()))
        });
        Ok(Self(attributes.collect::<Result<_, _>>()?))
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, value)| &**value)
    }
}

impl GraphReader {
    fn start(&mut self, tag: &BytesStart<'_>, depth: usize, at: usize) -> Result<(), ParseError> {
        let name = tag.local_name();
        let name = name.as_ref();
        if depth == 1 && name != "graphml" {
            let advice = if name == "gexf" {
                "export the network as GraphML"
            } else {
                "wanted is <graphml>"
            };
            return Err(ParseError::new(at, format!("the file begins with <{name}>: {advice}")));
        }
        if !matches!(name, "key" | "default" | "graph" | "node" | "edge" | "hyperedge" | "data") {
            return Ok(());
        }
        let attributes = Attributes::of(tag, at)?;
        match name {
            "key" => self.key(&attributes),
            "default" => self.text = Some((self.key, String::new(), at)),
            "graph" if self.open.is_some() => {
                return Err(ParseError::new(
                    at,
                    "a node contains a graph: save the network without groups",
                ));
            }
            "graph" if self.has_graph => {
                return Err(ParseError::new(
                    at,
                    "the file has a second graph: save each in its own file",
                ));
            }
            "graph" => {
                self.has_graph = true;
                self.is_directed = attributes.get("edgedefault") == Some("directed");
            }
            "data" => {
                let key = attributes.get("key").unwrap_or_default();
                let columns =
                    [&self.of_nodes, &self.of_links].map(|keys| keys.columns.get(key).copied());
                self.text = self.open.is_some().then(|| (columns, String::new(), at));
            }
            "hyperedge" => {
                return Err(ParseError::new(at, "links of more than two nodes are not possible"));
            }
            _ if self.open.is_some() => {
                return Err(ParseError::new(at, "a node or edge is within another one"));
            }
            _ => self.open = Some(self.element(name == "edge", &attributes, at)),
        }
        Ok(())
    }

    /// Starts a node or a link from the attributes of its XML tag.
    fn element(&self, is_link: bool, attributes: &Attributes, at: usize) -> Element {
        let mut values = Values::default();
        let ends: &[_] = if is_link {
            &[(Field::Source, "source"), (Field::Target, "target")]
        } else {
            &[(Field::Id, "id")]
        };
        for (field, name) in ends {
            if let Some(value) = attributes.get(name) {
                values.set(Column::plain(*field, is_link), value.to_owned(), at);
            }
        }
        let is_directed =
            attributes.get("directed").map_or(self.is_directed, |directed| directed == "true");
        Element { is_link, is_directed, values, at }
    }

    /// Records what a `<key>` element means for nodes and for links.
    fn key(&mut self, attributes: &Attributes) {
        let id = attributes.get("id").unwrap_or_default();
        // yEd has the names of nodes in its drawings.
        let is_drawing = attributes.get("yfiles.type") == Some("nodegraphics");
        let name = if is_drawing { "label" } else { attributes.get("attr.name").unwrap_or(id) };
        let of = attributes.get("for").unwrap_or("all");
        let ends = [Field::Id, Field::Source, Field::Target, Field::Directed];
        let column = |element: &str, column: Option<Column>| {
            column.filter(|column| (of == element || of == "all") && !ends.contains(&column.field))
        };
        let columns = [
            column("node", Column::of_graphml_nodes(name)),
            column("edge", Column::of_links(name)),
        ];
        for (keys, column) in [&mut self.of_nodes, &mut self.of_links].into_iter().zip(columns) {
            keys.columns.extend(column.map(|column| (id.to_owned(), column)));
        }
        // Keys without a name are the drawings of yEd.
        if columns == [None, None] && of != "graph" && attributes.get("attr.name").is_some() {
            self.builder.name(name, None);
        }
        for column in columns.into_iter().flatten() {
            self.builder.name(name, Some(column));
        }
        self.key = columns;
    }

    /// Appends text to the attribute value that is being read, unless that attribute is
    /// unrecognized.
    fn add(&mut self, more: &str, at: usize) -> Result<(), ParseError> {
        if let Some((columns, text, _)) = &mut self.text
            && *columns != [None, None]
        {
            if text.len() + more.len() > limits::VALUE {
                return Err(ParseError::new(at, "this value is too long"));
            }
            text.push_str(more);
        }
        Ok(())
    }

    fn end(&mut self, name: &str) -> Result<(), ParseError> {
        match name {
            "default" => {
                let Some((columns, text, at)) = self.text.take() else { return Ok(()) };
                for (keys, column) in
                    [&mut self.of_nodes, &mut self.of_links].into_iter().zip(columns)
                {
                    keys.defaults.extend(column.map(|column| (column, text.clone(), at)));
                }
            }
            "data" => {
                if let (Some((columns, text, at)), Some(open)) = (self.text.take(), &mut self.open)
                    && let Some(column) = columns[usize::from(open.is_link)]
                {
                    open.values.set(column, text, at);
                }
            }
            "node" | "edge" => {
                let Some(Element { is_link, is_directed, mut values, at }) = self.open.take()
                else {
                    return Ok(());
                };
                let keys = if is_link { &self.of_links } else { &self.of_nodes };
                for (column, text, at) in &keys.defaults {
                    if !values.has(column.field) {
                        values.set(*column, text.clone(), *at);
                    }
                }
                if is_link {
                    self.builder.link(values, is_directed, at)?
                } else {
                    self.builder.node(values, at)?
                }
            }
            _ => {}
        }
        Ok(())
    }
}
