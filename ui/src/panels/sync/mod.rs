//! Panels about how nodes catch up: their progress, their downloads and who supplies them.

pub(crate) mod catch_up;
pub(crate) mod downloads;
pub(crate) mod lag;
pub(crate) mod progress;
pub(crate) mod sources;
