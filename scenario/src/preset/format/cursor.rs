//! Follows a path of `--set` or `[draw]` through the schema.

use super::schema::{Variant, is_free_table, keys, schema};
use serde_json::Value;

/// A position in the preset schema: the subschemas that a path of keys leads to. There can be
/// several, because a table can have variants.
pub(crate) struct SchemaCursor(Vec<&'static Value>);

impl SchemaCursor {
    pub(crate) fn root() -> Self {
        Self(vec![schema()])
    }

    /// Follows the next part of a path into the schema. In an array, the part is the number of an
    /// entry, or a key of all entries.
    pub(crate) fn step(&self, part: &str) -> Self {
        let mut next = Vec::new();
        for &schema in &self.0 {
            if is_free_table(schema) {
                next.push(schema);
            } else if is_array(schema) && part.parse::<usize>().is_ok() {
                next.push(&schema["items"]);
            } else {
                next.extend(
                    variants(schema).into_iter().filter_map(|variant| variant.property(part)),
                );
            }
        }
        Self(next)
    }

    pub(crate) fn exists(&self) -> bool {
        !self.0.is_empty()
    }

    pub(crate) fn is_array(&self) -> bool {
        self.0.iter().any(|schema| is_array(schema))
    }

    pub(crate) fn schemas(&self) -> &[&'static Value] {
        &self.0
    }

    /// Returns the keys with which a path can continue from this position in the schema.
    pub(crate) fn keys(&self) -> Vec<&'static str> {
        let all: Vec<_> = self.0.iter().copied().flat_map(variants).collect();
        keys(&all)
    }
}

fn is_array(schema: &Value) -> bool {
    schema["type"] == "array"
}

/// Returns the schema variants of a table, or of the tables in an array.
fn variants(schema: &Value) -> Vec<Variant<'_>> {
    Variant::all(if is_array(schema) { &schema["items"] } else { schema })
}
