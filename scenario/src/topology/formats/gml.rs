//! GML: lists of keys and values in brackets.

use super::builder::{Builder, Values};
use super::columns::Column;
use super::{ParseError, limits};
use quick_xml::escape::unescape;
use std::borrow::Cow;
use std::collections::HashMap;

/// A token of a GML file.
#[derive(Debug)]
enum Token<'t> {
    Open,
    Close,
    Word(&'t str),
    Quoted(Cow<'t, str>),
}

struct Tokens<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> Tokens<'t> {
    /// Returns the next token and its byte offset, or `None` at the end of the text.
    fn next(&mut self) -> Result<Option<(Token<'t>, usize)>, ParseError> {
        loop {
            let rest = &self.text[self.at..];
            let trimmed = rest.trim_start();
            self.at += rest.len() - trimmed.len();
            if !trimmed.starts_with('#') {
                break;
            }
            self.at += trimmed.find('\n').unwrap_or(trimmed.len());
        }
        let (rest, at) = (&self.text[self.at..], self.at);
        let (token, length) = match rest.chars().next() {
            None => return Ok(None),
            Some('[') => (Token::Open, 1),
            Some(']') => (Token::Close, 1),
            Some('"') => {
                let end = rest[1..].find('"').filter(|length| *length <= limits::VALUE);
                let end = end.ok_or_else(|| {
                    ParseError::new(at, "this text does not end: is a quotation mark missing?")
                })?;
                // Programs escape characters as in HTML. Some do not, and write a plain ampersand.
                let inner = &rest[1..=end];
                (Token::Quoted(unescape(inner).unwrap_or(Cow::Borrowed(inner))), end + 2)
            }
            Some(_) => {
                let length = rest
                    .find(|c: char| c.is_whitespace() || matches!(c, '[' | ']' | '"'))
                    .unwrap_or(rest.len());
                (Token::Word(&rest[..length]), length)
            }
        };
        self.at += length;
        Ok(Some((token, at)))
    }

    /// Returns the next key of a GML list and its byte offset, or `None` at the end of the list.
    fn key(&mut self, depth: usize) -> Result<Option<(&'t str, usize)>, ParseError> {
        match self.next()? {
            Some((Token::Word(key), at)) => Ok(Some((key, at))),
            Some((Token::Close, _)) if depth > 0 => Ok(None),
            None if depth == 0 => Ok(None),
            None => Err(ParseError::new(
                self.at,
                "the file ends within a list: a ] is missing, or the file is not complete",
            )),
            Some((_, at)) => {
                Err(ParseError::new(at, "here should be a name such as node, id or latency"))
            }
        }
    }

    /// Returns the next GML value and its byte offset, or `None` if a nested list begins here.
    fn value(&mut self) -> Result<Option<(Cow<'t, str>, usize)>, ParseError> {
        match self.next()? {
            Some((Token::Word(text), at)) => Ok(Some((Cow::Borrowed(text), at))),
            Some((Token::Quoted(text), at)) => Ok(Some((text, at))),
            Some((Token::Open, _)) => Ok(None),
            Some((Token::Close, at)) => {
                Err(ParseError::new(at, "a value is missing before this ]"))
            }
            None => Err(ParseError::new(self.at, "the file ends before a value")),
        }
    }

    /// Skips the rest of a list, and the lists in it.
    fn skip_list(&mut self) -> Result<(), ParseError> {
        let mut depth = 1;
        while depth > 0 {
            match self.next()? {
                Some((Token::Open, at)) if depth == limits::DEPTH => {
                    return Err(ParseError::new(at, "too many lists within each other"));
                }
                Some((Token::Open, _)) => depth += 1,
                Some((Token::Close, _)) => depth -= 1,
                Some(_) => {}
                None => {
                    return Err(ParseError::new(
                        self.at,
                        "the file ends within a list: a ] is missing, or the file is not complete",
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Returns whether a text looks like GML, with `graph [` near its start.
pub(super) fn is_gml(text: &str) -> bool {
    let start = text[..text.floor_char_boundary(limits::VALUE)].to_ascii_lowercase();
    start.match_indices("graph").any(|(at, word)| {
        let is_word = !start[..at].ends_with(|c: char| c.is_alphanumeric() || c == '"');
        is_word && start[at + word.len()..].trim_start().starts_with('[')
    })
}

/// A cache of what each GML key means, for either nodes or links.
struct Keys<'t> {
    of: fn(&str) -> Option<Column>,
    /// The method that tells the builder about a new key.
    record: fn(&mut Builder, &str, Option<Column>),
    known: HashMap<&'t str, Option<Column>>,
}

pub(super) fn read(text: &str, mut builder: Builder) -> Result<Builder, ParseError> {
    let mut tokens = Tokens { text, at: 0 };
    let mut network = None;
    while let Some((key, at)) = tokens.key(0)? {
        match tokens.value()? {
            None if key.eq_ignore_ascii_case("graph") && network.is_some() => {
                return Err(ParseError::new(
                    at,
                    "the file has a second graph: save each in its own file",
                ));
            }
            None if key.eq_ignore_ascii_case("graph") => {
                network = Some(read_graph(&mut tokens, std::mem::take(&mut builder))?)
            }
            None => tokens.skip_list()?,
            Some(_) => {}
        }
    }
    network.ok_or_else(|| ParseError::new(0, "the file has no graph [ ... ]"))
}

fn read_graph(tokens: &mut Tokens<'_>, mut builder: Builder) -> Result<Builder, ParseError> {
    let mut is_directed = false;
    let mut of_nodes = Keys { of: Column::of_nodes, record: Builder::name, known: HashMap::new() };
    let mut of_links =
        Keys { of: Column::of_links, record: Builder::name_of_links, known: HashMap::new() };
    while let Some((key, at)) = tokens.key(1)? {
        match (tokens.value()?, key) {
            (None, "node") => {
                let values = read_values(tokens, &mut builder, &mut of_nodes)?;
                builder.node(values, at)?;
            }
            (None, "edge") => {
                let values = read_values(tokens, &mut builder, &mut of_links)?;
                builder.link(values, is_directed, at)?;
            }
            (None, _) => tokens.skip_list()?,
            (Some((value, _)), "directed") => is_directed = value == "1",
            _ => {}
        }
    }
    Ok(builder)
}

/// Reads the attributes of one node or link, up to the end of its GML list.
fn read_values<'t>(
    tokens: &mut Tokens<'t>,
    builder: &mut Builder,
    keys: &mut Keys<'t>,
) -> Result<Values<'t>, ParseError> {
    let mut values = Values::default();
    while let Some((key, _)) = tokens.key(2)? {
        let Some((text, at)) = tokens.value()? else {
            tokens.skip_list()?;
            continue;
        };
        let column = *keys.known.entry(key).or_insert_with(|| {
            let column = (keys.of)(key);
            (keys.record)(builder, key, column);
            column
        });
        if let Some(column) = column {
            values.set(column, text, at);
        }
    }
    Ok(values)
}
