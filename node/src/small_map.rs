//! A map for few entries. Simulations run measurably faster with it than with `BTreeMap`; `docs/internals/decisions.md` has the figures.

use std::iter::Zip;
use std::slice;

pub type Iter<'a, K, V> = Zip<slice::Iter<'a, K>, slice::Iter<'a, V>>;
pub type IterMut<'a, K, V> = Zip<slice::Iter<'a, K>, slice::IterMut<'a, V>>;

/// An ordered map as two sorted lists. To insert or remove an entry moves those after it, so it is for at most a few thousand entries,
/// or for keys that ascend.
#[derive(Clone, Debug)]
pub struct SmallMap<K, V> {
    keys: Vec<K>,
    values: Vec<V>,
}

impl<K, V> Default for SmallMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SmallMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let entries = entries.into_iter();
        let most = entries.size_hint().1.unwrap_or(0);
        let mut map = Self { keys: Vec::with_capacity(most), values: Vec::with_capacity(most) };
        entries.for_each(|(key, value)| drop(map.insert(key, value)));
        map
    }
}

impl<K, V> SmallMap<K, V> {
    pub const fn new() -> Self {
        Self { keys: Vec::new(), values: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub fn iter(&self) -> Iter<'_, K, V> {
        self.keys.iter().zip(&self.values)
    }

    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        self.keys.iter().zip(&mut self.values)
    }

    pub fn keys(&self) -> slice::Iter<'_, K> {
        self.keys.iter()
    }

    pub fn values(&self) -> slice::Iter<'_, V> {
        self.values.iter()
    }

    pub fn values_mut(&mut self) -> slice::IterMut<'_, V> {
        self.values.iter_mut()
    }
}

impl<K: Ord, V> SmallMap<K, V> {
    fn place(&self, key: &K) -> Result<usize, usize> {
        // The latest key is the most frequent one to be inserted.
        match self.keys.last() {
            Some(last) if last < key => Err(self.keys.len()),
            _ => self.keys.binary_search(key),
        }
    }

    fn insert_at(&mut self, place: usize, key: K, value: V) {
        // Values can be large, and each of thousands of nodes has several maps. So they grow by a quarter, where `Vec` would double.
        if self.values.len() == self.values.capacity() {
            self.values.reserve_exact(self.values.len() / 4 + 2);
        }
        self.keys.insert(place, key);
        self.values.insert(place, value);
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.keys.binary_search(key).ok().and_then(|place| self.values.get(place))
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.keys.binary_search(key).ok().and_then(|place| self.values.get_mut(place))
    }

    pub fn contains_key(&self, key: &K) -> bool {
        self.keys.binary_search(key).is_ok()
    }

    /// Returns the value that the key had before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.place(&key) {
            Ok(place) => Some(std::mem::replace(&mut self.values[place], value)),
            Err(place) => {
                self.insert_at(place, key, value);
                None
            }
        }
    }

    /// The value of a key, which is inserted if it is missing.
    pub fn get_or_insert_with(&mut self, key: K, value: impl FnOnce() -> V) -> &mut V {
        let place = self.place(&key).unwrap_or_else(|place| {
            self.insert_at(place, key, value());
            place
        });
        &mut self.values[place]
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        let place = self.keys.binary_search(key).ok()?;
        self.keys.remove(place);
        Some(self.values.remove(place))
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut place = 0;
        while let Some((key, value)) = self.keys.get(place).zip(self.values.get_mut(place)) {
            if keep(key, value) {
                place += 1;
            } else {
                self.keys.remove(place);
                self.values.remove(place);
            }
        }
    }
}
