//! Keeps snapshots cheap: what hasn't changed is neither built nor formatted again.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt::Display;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

/// A row with a cached public form, which all snapshots share until the row is edited.
#[derive(Clone, Serialize, Deserialize)]
#[serde(transparent, bound(serialize = "T: Serialize", deserialize = "T: Deserialize<'de>"))]
pub(super) struct Shared<T, Output> {
    row: Arc<T>,
    #[serde(skip)]
    output: OnceLock<Arc<Output>>,
}

impl<T: Clone, Output> Shared<T, Output> {
    pub(super) fn new(row: T) -> Self {
        Self { row: Arc::new(row), output: OnceLock::new() }
    }

    pub(super) fn edit(&mut self) -> &mut T {
        self.output.take();
        Arc::make_mut(&mut self.row)
    }

    pub(super) fn share(&self, build: impl FnOnce(&T) -> Output) -> Arc<Output> {
        Arc::clone(self.output.get_or_init(|| Arc::new(build(&self.row))))
    }
}

impl<T, Output> Deref for Shared<T, Output> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.row
    }
}

/// An id or an address with its cached text, so that it is formatted only once.
#[derive(Clone)]
pub(super) struct Formatted<T> {
    value: T,
    text: String,
}

impl<T: Copy + Display> Formatted<T> {
    pub(super) fn new(value: T) -> Self {
        Self { value, text: value.to_string() }
    }

    pub(super) const fn get(&self) -> T {
        self.value
    }

    pub(super) fn output(&self) -> String {
        self.text.clone()
    }
}

impl<T: Serialize> Serialize for Formatted<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(serializer)
    }
}

impl<'de, T: Copy + Display + Deserialize<'de>> Deserialize<'de> for Formatted<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::new)
    }
}
