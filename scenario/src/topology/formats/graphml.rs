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

/// What a `<key>` element means. One key can apply to both nodes and links.
#[derive(Clone, Copy, Default)]
struct Meaning {
    of_nodes: Option<Column>,
    of_links: Option<Column>,
}

impl Meaning {
    fn is_unknown(&self) -> bool {
        self.of_nodes.is_none() && self.of_links.is_none()
    }
}

/// The `<data>` or `<default>` element that is being read, with its text so far.
struct OpenValue {
    meaning: Meaning,
    text: String,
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
    /// The meaning of the most recent `<key>` element, to which a `<default>` belongs.
    last_key: Meaning,
    open: Option<Element>,
    value: Option<OpenValue>,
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
        // The check for duplicate attributes is off, because it's slow if there are many. The first
        // attribute with a name counts.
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
            "default" => {
                self.value = Some(OpenValue { meaning: self.last_key, text: String::new(), at })
            }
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
                let meaning = Meaning {
                    of_nodes: self.of_nodes.columns.get(key).copied(),
                    of_links: self.of_links.columns.get(key).copied(),
                };
                // Data outside of a node or link describes the graph, and is ignored.
                self.value =
                    self.open.is_some().then(|| OpenValue { meaning, text: String::new(), at });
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
        // yEd keeps the name of a node in its drawing, so that counts as its label.
        let is_drawing = attributes.get("yfiles.type") == Some("nodegraphics");
        let name = if is_drawing { "label" } else { attributes.get("attr.name").unwrap_or(id) };
        let owner = attributes.get("for").unwrap_or("all");

        // These fields come from the attributes of the tags, and never from `<data>`.
        let in_tags = [Field::Id, Field::Source, Field::Target, Field::Directed];
        let applies = |column: &Column, element: &str| {
            (owner == element || owner == "all") && !in_tags.contains(&column.field)
        };
        let meaning = Meaning {
            of_nodes: Column::of_graphml_nodes(name).filter(|column| applies(column, "node")),
            of_links: Column::of_links(name).filter(|column| applies(column, "edge")),
        };

        if let Some(column) = meaning.of_nodes {
            self.of_nodes.columns.insert(id.to_owned(), column);
            self.builder.name(name, Some(column));
        }
        if let Some(column) = meaning.of_links {
            self.of_links.columns.insert(id.to_owned(), column);
            self.builder.name(name, Some(column));
        }
        // A key without a name isn't reported as unused, because it is one of yEd's drawings.
        if meaning.is_unknown() && owner != "graph" && attributes.get("attr.name").is_some() {
            if owner == "node" {
                self.builder.name(name, None);
            } else {
                self.builder.name_of_links(name, None);
            }
        }
        self.last_key = meaning;
    }

    /// Appends text to the attribute value that is being read, unless that attribute is
    /// unrecognized.
    fn add(&mut self, more: &str, at: usize) -> Result<(), ParseError> {
        if let Some(value) = &mut self.value
            && !value.meaning.is_unknown()
        {
            if value.text.len() + more.len() > limits::VALUE {
                return Err(ParseError::new(at, "this value is too long"));
            }
            value.text.push_str(more);
        }
        Ok(())
    }

    /// Handles an end tag, which completes a default, a value, a node or a link.
    fn end(&mut self, name: &str) -> Result<(), ParseError> {
        match name {
            "default" => {
                let Some(OpenValue { meaning, text, at }) = self.value.take() else {
                    return Ok(());
                };
                if let Some(column) = meaning.of_nodes {
                    self.of_nodes.defaults.push((column, text.clone(), at));
                }
                if let Some(column) = meaning.of_links {
                    self.of_links.defaults.push((column, text, at));
                }
            }
            "data" => {
                let Some(OpenValue { meaning, text, at }) = self.value.take() else {
                    return Ok(());
                };
                let Some(open) = &mut self.open else { return Ok(()) };
                let column = if open.is_link { meaning.of_links } else { meaning.of_nodes };
                if let Some(column) = column {
                    open.values.set(column, text, at);
                }
            }
            "node" | "edge" => {
                if let Some(element) = self.open.take() {
                    self.finish_element(element)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Fills in the defaults of a complete node or link, and passes it to the builder.
    fn finish_element(&mut self, element: Element) -> Result<(), ParseError> {
        let Element { is_link, is_directed, mut values, at } = element;
        let keys = if is_link { &self.of_links } else { &self.of_nodes };
        for (column, text, at) in &keys.defaults {
            if !values.has(column.field) {
                values.set(*column, text.clone(), *at);
            }
        }

        if is_link {
            self.builder.link(values, is_directed, at)
        } else {
            self.builder.node(values, at)
        }
    }
}
