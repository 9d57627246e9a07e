//! Mistakes in TOML files that people write, with line, column, caret and the name that was
//! probably meant.

mod stray_characters;
mod suggestions;

pub(crate) use stray_characters::TYPOGRAPHIC_QUOTES;
pub use suggestions::nearest;

use rumormill_node::util::{is_unprintable, sanitize};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use stray_characters::stray_character;
use toml::de::DeValue;

/// A range of bytes in a file.
pub type Span = Range<usize>;

/// An error or warning about a position in a TOML file.
#[derive(Clone, Debug)]
pub struct Diagnostic {
    pub(crate) span: Span,
    pub(crate) what: String,
    label: String,
    note: String,
    may_follow: bool,
    is_warning: bool,
    /// The nearest valid value, if the mistake is that the value is out of range.
    pub(crate) clamped: Option<String>,
}

impl Diagnostic {
    pub fn new(span: Span, what: impl Into<String>) -> Self {
        Self {
            span,
            what: what.into(),
            label: String::new(),
            note: String::new(),
            may_follow: false,
            is_warning: false,
            clamped: None,
        }
    }

    /// Creates the error for a name that is not in `known`, which suggests the most similar name
    /// and lists the allowed ones.
    pub fn unknown<'k>(
        span: Span,
        what: impl Into<String>,
        found: &str,
        known: impl IntoIterator<Item = &'k str> + Clone,
    ) -> Self {
        let mut known = known.into_iter();
        let listed: Vec<_> = known.by_ref().take(MAX_CANDIDATES).collect();
        let more = if known.next().is_some() { ", and more" } else { "" };

        let unknown = Self::new(span, what).note(format!("allowed: {}{more}", listed.join(", ")));
        match nearest(found, listed) {
            Some(meant) => unknown.label(format!("did you mean `{meant}`?")),
            None => unknown,
        }
    }

    /// Creates the diagnostic for a TOML syntax error in `text`, whose positions are offset by
    /// `start`.
    pub(crate) fn syntax(error: &toml::de::Error, text: &str, start: usize) -> Self {
        let span = error.span().unwrap_or(0..0);
        // The search for a stray character is skipped for a wrong escape: that is inside a string,
        // which may have begun on an earlier line.
        let stray = if error.message().contains("escape") {
            None
        } else {
            stray_character(text, span.start)
        };
        let (span, label) = stray.unwrap_or_else(|| (span, error.message().replace('\n', "; ")));
        Self::new(start + span.start..start + span.end, "invalid TOML").label(label)
    }

    /// Sets the text beside the caret.
    pub fn label(self, label: impl Into<String>) -> Self {
        Self { label: label.into(), ..self }
    }

    /// Sets the note that is shown below the source line.
    pub fn note(self, note: impl Into<String>) -> Self {
        Self { note: note.into(), ..self }
    }

    /// Marks the diagnostic as a possible consequence of another mistake, so that it is hidden if
    /// the file has syntax errors.
    pub(crate) fn follows(self) -> Self {
        Self { may_follow: true, ..self }
    }

    /// Turns the diagnostic into a warning, about something that is valid but probably not meant.
    pub(crate) fn warning(self) -> Self {
        Self { is_warning: true, ..self }
    }

    pub(crate) fn clamped(self, value: String) -> Self {
        Self { clamped: Some(value), ..self }
    }

    fn render(&self, origin: &str, source: &str) -> String {
        let start = source.floor_char_boundary(self.span.start);
        let end = source.floor_char_boundary(self.span.end.max(start));
        let line_start = source[..start].rfind('\n').map_or(0, |at| at + 1);
        let before = &source[line_start..start];
        let number = source[..line_start].matches('\n').count() + 1;
        let column = before.chars().count() + 1;

        // A long line is cut, but never before the mistake.
        let shown_length = WIDTH.max(before.chars().count() + WIDTH / 2);
        let line = printable(first_line(&source[line_start..]));
        let shown: String = line.chars().take(shown_length).collect();
        let numbered = format!("{number} | {shown}");

        let carets = underline(before, first_line(&source[start..end]));
        let marks = format!("{carets} {}", printable(&self.label));

        let kind = if self.is_warning { "warning" } else { "error" };
        let margin = " ".repeat(number.to_string().len());
        let mut lines = vec![
            format!("{kind}: {}", printable(&self.what)),
            format!("{margin}--> {}:{number}:{column}", printable(origin)),
            format!("{margin} |"),
            numbered.trim_end().to_owned(),
            format!("{margin} | {}", marks.trim_end()),
        ];
        if !self.note.is_empty() {
            lines.push(format!("{margin} = {}", printable(&self.note)));
        }
        lines.join("\n")
    }
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

/// Returns the carets that go below `marked`, indented by the width of the text `before` it.
fn underline(before: &str, marked: &str) -> String {
    // Tabs stay tabs, and wide characters take two columns.
    let padding: String = before
        .chars()
        .map(|c| if c == '\t' { "\t".to_owned() } else { " ".repeat(columns(c)) })
        .collect();
    let width: usize = marked.chars().map(columns).sum();
    padding + &"^".repeat(width.clamp(1, WIDTH))
}

/// The most mistakes that are shown for one file. Any more usually have the same cause.
const SHOWN: usize = 20;

/// The most known names that are listed for an unknown one, and compared with it. A file can have
/// as many unknown names as known ones, so without a limit the time would be quadratic.
pub(crate) const MAX_CANDIDATES: usize = 200;

/// The longest source line that a diagnostic shows, in characters.
const WIDTH: usize = 160;

/// Returns how many terminal columns a character takes after [`printable`] has sanitized it.
fn columns(c: char) -> usize {
    if is_unprintable(c) {
        return 1;
    }
    unicode_width::UnicodeWidthChar::width(c).unwrap_or(1)
}

/// Sanitizes text from a file, which must not send escape sequences to the terminal. Tabs stay, so
/// that the carets are below what they point at.
fn printable(text: &str) -> String {
    text.split('\t').map(sanitize).collect::<Vec<_>>().join("\t")
}

/// A collection of the errors and warnings about a TOML file, which can be added in any order.
#[derive(Debug, Default)]
pub struct Diagnostics(RefCell<Vec<Diagnostic>>);

impl Diagnostics {
    pub fn add(&self, diagnostic: Diagnostic) {
        self.0.borrow_mut().push(diagnostic);
    }

    pub(crate) fn add_all(&self, diagnostics: Vec<Diagnostic>) {
        self.0.borrow_mut().extend(diagnostics);
    }

    pub(crate) fn into_diagnostics(self) -> Vec<Diagnostic> {
        self.0.into_inner()
    }

    pub fn len(&self) -> usize {
        self.0.borrow().len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Adds syntax errors, and removes the other diagnostics that may follow from them or are on
    /// the same lines.
    pub fn add_syntax(&mut self, source: &str, errors: &[toml::de::Error]) {
        if errors.is_empty() {
            return;
        }
        let ends: Vec<usize> = source.match_indices('\n').map(|(at, _)| at).collect();
        let line = |at: usize| ends.partition_point(|end| *end < at);
        let syntax: Vec<_> =
            errors.iter().map(|error| Diagnostic::syntax(error, source, 0)).collect();
        let broken: BTreeSet<usize> = syntax.iter().map(|error| line(error.span.start)).collect();
        let others = self.0.get_mut();
        others.retain(|other| !other.may_follow && !broken.contains(&line(other.span.start)));
        others.extend(syntax);
    }

    /// Returns the diagnostics that are errors, without the warnings.
    pub(crate) fn errors(&self) -> Vec<Diagnostic> {
        self.0.borrow().iter().filter(|diagnostic| !diagnostic.is_warning).cloned().collect()
    }

    /// Removes the warnings and returns them.
    pub(crate) fn split_warnings(&mut self) -> Self {
        Self(RefCell::new(self.0.get_mut().extract_if(.., |mistake| mistake.is_warning).collect()))
    }

    /// Removes the mistakes that start at or after the byte offset `at`, and returns them with
    /// spans relative to that offset.
    pub(crate) fn split_off(&mut self, at: usize) -> Self {
        let removed = self.0.get_mut().extract_if(.., |mistake| mistake.span.start >= at);
        let relative = |mistake: Diagnostic| Diagnostic {
            span: mistake.span.start - at..mistake.span.end - at,
            ..mistake
        };
        Self(RefCell::new(removed.map(relative).collect()))
    }

    /// Joins the labels of all diagnostics into one message, for a value that wasn't read from a
    /// file.
    pub(crate) fn labels(self) -> String {
        self.0
            .into_inner()
            .into_iter()
            .map(|mistake| printable(&mistake.label))
            .collect::<Vec<_>>()
            .join("; ")
    }

    /// Joins all diagnostics into one message, without their positions and source lines.
    pub(crate) fn sentences(self) -> String {
        let sentence = |mistake: Diagnostic| {
            let parts = [mistake.what, mistake.label, mistake.note]
                .into_iter()
                .filter(|part| !part.is_empty());
            printable(&parts.collect::<Vec<_>>().join("; "))
        };
        self.0.into_inner().into_iter().map(sentence).collect::<Vec<_>>().join("; ")
    }

    /// Renders the first diagnostics with their source lines, in the order of the file. If there
    /// are more, a last text gives their number.
    pub fn render(mut self, origin: &str, source: &str) -> Vec<String> {
        let omitted = self.count_distinct().saturating_sub(SHOWN);
        let mistakes = self.0.into_inner();
        let shown = mistakes.iter().take(SHOWN).map(|mistake| mistake.render(origin, source));
        shown
            .chain((omitted > 0).then(|| format!("and {omitted} more in {}", printable(origin))))
            .collect()
    }

    /// Sorts the diagnostics, removes duplicates, and returns how many are left.
    pub fn count_distinct(&mut self) -> usize {
        let mistakes = self.0.get_mut();
        mistakes.sort_by_key(|mistake| (mistake.span.start, mistake.span.end));
        mistakes.dedup_by(|a, b| (&a.span, &a.what, &a.label) == (&b.span, &b.what, &b.label));
        mistakes.len()
    }
}

/// Returns a TOML value as a `u64`, if it is a non-negative integer.
pub fn whole(value: &DeValue<'_>) -> Option<u64> {
    let number = value.as_integer()?;
    u64::from_str_radix(number.as_str(), number.radix()).ok()
}

/// Returns a TOML integer or float as an `f64`, if it is finite.
pub fn number(value: &DeValue<'_>) -> Option<f64> {
    let number = match (value.as_integer(), value.as_float()) {
        (Some(whole), _) => i64::from_str_radix(whole.as_str(), whole.radix()).ok()? as f64,
        (_, Some(float)) => float.as_str().parse().ok()?,
        _ => return None,
    };
    number.is_finite().then_some(number)
}

/// Describes a TOML value for an error message: scalars as they are written, and others by their
/// type.
pub fn describe(value: &DeValue<'_>) -> String {
    const LONGEST: usize = 40;
    match value {
        DeValue::String(text) if text.chars().count() > LONGEST => {
            format!("{:?}...", text.chars().take(LONGEST).collect::<String>())
        }
        DeValue::String(text) => format!("{text:?}"),
        DeValue::Integer(number) => number.to_string(),
        DeValue::Float(number) => number.as_str().to_owned(),
        DeValue::Boolean(flag) => flag.to_string(),
        DeValue::Datetime(_) => "a date".to_owned(),
        DeValue::Array(_) => "an array".to_owned(),
        DeValue::Table(_) => "a table".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::suggestions::MAX_COMPARED;
    use super::*;

    #[test]
    fn carets_are_below_their_text_after_unprintable_characters() {
        let source = "\t\u{202e}x = 1";
        let rendered = Diagnostic::new(4..5, "wrong").render("\u{1b}", source);
        assert_eq!(rendered, "error: wrong\n --> \u{fffd}:1:3\n  |\n1 | \t\u{fffd}x = 1\n  | \t ^");
    }

    #[test]
    fn nearest_name_is_found() {
        let known = ["small-world", "ring", "mesh", "block_time", "count"];
        let near = |found| nearest(found, known);
        assert_eq!(near("smal-world"), Some("small-world"));
        assert_eq!(near("small_world"), Some("small-world"));
        assert_eq!(near("blocktime"), Some("block_time"));
        assert_eq!(near("block-time"), Some("block_time"));
        assert_eq!(near("Ring"), Some("ring"));
        assert_eq!(near("rnig"), Some("ring"));
        assert_eq!(near("cuont"), Some("count"));
        assert_eq!(near("moon"), None);
        assert_eq!(near(""), None);
        assert_eq!(near(&"x".repeat(100_000)), None);
    }

    #[test]
    fn work_for_an_unknown_name_has_a_limit() {
        let endless = Diagnostic::unknown(0..0, "unknown", "nmae", std::iter::repeat("name"));
        assert_eq!(endless.label, "did you mean `name`?");
        assert!(endless.note.ends_with("name, and more"), "{}", endless.note);

        let long = "x".repeat(MAX_COMPARED + 1);
        assert_eq!(nearest(&long[1..], [&*long]), Some(&*long));
        assert_eq!(nearest(&long, [&*long]), None);
    }
}
