//! The texts that a preset is read from, and which of them a value comes from.
//!
//! A parsed key or value has a span, but no room for the name of its text. So the texts share one
//! range of positions, as in a compiler's source map: first the file, then each argument of `--set`
//! as a line. A span then says where a value was written, wherever a stage has moved it.

use crate::preset::BUILT_IN;
use crate::preset::check::SpannedValue;
use crate::preset::renamed::rename_keys;
use crate::values::toml_errors::{Diagnostic, Diagnostics, Span};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The name that errors give as the source of `--set` changes, in place of a file's name.
pub(crate) const ARGUMENTS: &str = "--set";

/// The texts that a preset is read from: its file, and the arguments of `--set`.
pub(crate) struct Sources<'t> {
    /// The name of a built-in preset, or a path.
    pub(super) file_name: &'t str,
    pub(super) file: &'t str,
    /// Lines of TOML that replace values of the file.
    pub(super) changes: &'t [String],
    /// All `--set` changes joined into one text, with a line for each.
    arguments: String,
    /// Whether the texts describe a stored cluster, which must resume with the inputs that it was
    /// created with, even if a new one would be refused.
    pub(super) is_resumed: bool,
}

/// Whether a key or value was written in the preset's file or in a `--set` argument. A drawn value
/// has the origin of its list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    File,
    Argument,
}

/// A parsed argument of `--set`.
pub(super) struct Change<'t> {
    pub span: Span,
    /// The argument's keys and values, or its syntax errors.
    pub content: Result<DeTable<'t>, Vec<Diagnostic>>,
}

impl<'t> Sources<'t> {
    pub(crate) fn new(file_name: &'t str, file: &'t str, changes: &'t [String]) -> Self {
        Self { file_name, file, changes, arguments: changes.join("\n"), is_resumed: false }
    }

    /// Marks the sources as those of a stored cluster.
    pub(crate) fn resumed(self) -> Self {
        Self { is_resumed: true, ..self }
    }

    /// Returns these sources with only the first `count` changes. Everything that is left keeps its
    /// positions.
    pub(super) fn with_first_changes(&self, count: usize) -> Self {
        let shorter = Self::new(self.file_name, self.file, &self.changes[..count]);
        Self { is_resumed: self.is_resumed, ..shorter }
    }

    pub(super) fn is_built_in(&self) -> bool {
        BUILT_IN.iter().any(|(_, text)| *text == self.file)
    }

    /// Returns the position at which the `--set` arguments begin. It skips the position at the end
    /// of the file, where a syntax error can be.
    fn start_of_arguments(&self) -> usize {
        self.file.len() + 1
    }

    pub(super) fn origin(&self, span: &Span) -> Origin {
        if span.start < self.start_of_arguments() { Origin::File } else { Origin::Argument }
    }

    /// Returns the source text at `span`, in the file or in the arguments.
    pub(super) fn text(&self, span: Span) -> Option<&str> {
        let start = self.start_of_arguments();
        match self.origin(&span) {
            Origin::File => self.file.get(span),
            Origin::Argument => self.arguments.get(span.start - start..span.end - start),
        }
    }

    /// Parses the preset's file as far as its syntax errors allow, and returns the document with
    /// those errors.
    pub(super) fn parse_file(&self) -> (DeTable<'t>, Vec<toml::de::Error>) {
        parse(self.file)
    }

    pub(super) fn parse_changes(&self) -> Vec<Change<'t>> {
        let mut changes = Vec::new();
        let mut start = self.start_of_arguments();
        for text in self.changes {
            let (table, errors) = parse(text);
            let content = if errors.is_empty() {
                Ok(shift_table(table, start))
            } else {
                Err(errors.iter().map(|error| Diagnostic::syntax(error, text, start)).collect())
            };
            changes.push(Change { span: start..start + text.len(), content });
            start += text.len() + 1;
        }
        changes
    }

    /// Renders each diagnostic with its source line and a caret, those in the file first.
    pub(super) fn render(&self, mut report: Diagnostics) -> Vec<String> {
        let in_arguments = report.split_off(self.start_of_arguments());
        [report.render(self.file_name, self.file), in_arguments.render(ARGUMENTS, &self.arguments)]
            .concat()
    }
}

fn parse(text: &str) -> (DeTable<'_>, Vec<toml::de::Error>) {
    let (table, errors) = DeTable::parse_recoverable(text);
    let mut table = table.into_inner();
    rename_keys(&mut table);
    (table, errors)
}

/// Shifts the spans in a table, whose text begins at `start`, into the range of positions that the
/// preset's file and the `--set` arguments share.
fn shift_table(table: DeTable<'_>, start: usize) -> DeTable<'_> {
    let mut shifted = DeTable::new();
    for (key, value) in table {
        let span = shift(key.span(), start);
        shifted.insert(Spanned::new(span, key.into_inner()), shift_value(value, start));
    }
    shifted
}

fn shift_value(value: SpannedValue<'_>, start: usize) -> SpannedValue<'_> {
    let span = shift(value.span(), start);
    let shifted = match value.into_inner() {
        DeValue::Table(table) => DeValue::Table(shift_table(table, start)),
        DeValue::Array(items) => {
            DeValue::Array(items.into_iter().map(|item| shift_value(item, start)).collect())
        }
        plain => plain,
    };
    Spanned::new(span, shifted)
}

fn shift(span: Span, start: usize) -> Span {
    start + span.start..start + span.end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_knows_its_origin_and_its_text() {
        let changes = ["title = 'é'", "stage = [{ panel = 0x1f }]"].map(str::to_owned);
        let sources = Sources::new("mine", "seed = 1", &changes);

        let seed = sources.parse_file().0["seed"].span();
        assert_eq!((sources.origin(&seed), sources.text(seed)), (Origin::File, Some("1")));
        assert_eq!(
            sources.origin(&(8..8)),
            Origin::File,
            "a syntax error can be at the end of the file"
        );

        let last = sources.parse_changes().remove(1).content.unwrap();
        let panel =
            last["stage"].get_ref().as_array().unwrap()[0].get_ref().get("panel").unwrap().span();
        assert_eq!((sources.origin(&panel), sources.text(panel)), (Origin::Argument, Some("0x1f")));
    }
}
