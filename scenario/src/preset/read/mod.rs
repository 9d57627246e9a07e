//! What happens to a document before it is checked: the changes of `--set`, and drawn values.

pub(super) mod draw;
pub(super) mod fit;
pub(super) mod merge;
pub(super) mod params;
