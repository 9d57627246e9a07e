//! Warnings about programs, each once.

use super::limits::MAX_WARNINGS;
use rumormill_node::util::lock;
use std::sync::Mutex;

#[derive(Default)]
pub(super) struct Warnings(Mutex<WarningLog>);

#[derive(Default)]
struct WarningLog {
    causes: Vec<String>,
    /// The texts of the warnings that haven't been taken for printing yet.
    texts: Vec<String>,
}

impl Warnings {
    /// Adds a warning and returns its text. Returns `None` if one with this `cause` was already
    /// added, or if the limit on warnings is reached.
    pub(super) fn add(&self, cause: &str, text: impl FnOnce() -> String) -> Option<String> {
        let WarningLog { causes, texts } = &mut *lock(&self.0);
        if causes.len() >= MAX_WARNINGS || causes.iter().any(|known| known == cause) {
            return None;
        }
        causes.push(cause.to_owned());
        Some(texts.push_mut(text()).clone())
    }

    /// Removes and returns the warnings since the last call.
    pub(super) fn take(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.0).texts)
    }
}
