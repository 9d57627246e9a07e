//! The file format as data: the JSON schema that is derived from the model, and the writer that
//! follows it.

pub(super) mod cursor;
pub(crate) mod schema;
mod write;
