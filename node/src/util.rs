//! Token buckets, bounded collections, throttled warnings, text from untrusted sources, and tools
//! for threads that may panic.

use crate::proto::Time;
use std::borrow::Cow;
use std::cell::Cell;
use std::collections::VecDeque;
#[allow(clippy::disallowed_types, reason = "never iterated")]
use std::collections::{HashMap, HashSet};
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// A hasher with a fixed algorithm, for hashes that are stored or compared between runs. Rust does
/// not promise to keep the algorithm of its `DefaultHasher`.
#[doc(hidden)]
pub type FixedHasher = siphasher::sip::SipHasher13;

/// Capacity and refill rate of a [`TokenBucket`]: `count` tokens in each `per`.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Rate {
    /// The capacity of the token bucket, which is the largest burst that it allows.
    pub burst: u64,
    /// The number of tokens that are added to the bucket in each period.
    pub count: u64,
    /// The period in which `count` tokens are added to the bucket.
    pub per: Duration,
}

/// A token bucket, which limits a rate. A new bucket is full.
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
pub struct TokenBucket {
    used: u64,
    /// The time up to which earned tokens have been subtracted from `used`.
    refilled: Time,
}

impl TokenBucket {
    /// A bucket without tokens.
    pub(crate) fn empty(rate: &Rate, now: Time) -> Self {
        Self { used: rate.burst, refilled: now }
    }

    /// Adds the tokens earned since the last call. Only the time of whole tokens is used up, so
    /// frequent calls do not lower the rate.
    fn refill(&mut self, rate: &Rate, now: Time) {
        let count = rate.count.max(1);
        let per = (rate.per.as_micros() as u64).max(1);
        // The product may saturate, because after that long the bucket is full anyway.
        let earned = (now.since(self.refilled).as_micros() as u64).saturating_mul(count) / per;
        if earned >= self.used {
            self.used = 0;
            self.refilled = now;
        } else {
            self.used -= earned;
            self.refilled = self.refilled + Duration::from_micros((earned * per).div_ceil(count));
        }
    }

    /// Puts tokens that were taken back into the bucket.
    pub(crate) fn give_back(&mut self, count: u64) {
        self.used = self.used.saturating_sub(count);
    }

    /// Takes `count` tokens, or none if there are fewer. Returns whether it took them.
    pub fn take(&mut self, count: u64, rate: &Rate, now: Time) -> bool {
        self.refill(rate, now);
        let enough = rate.burst.saturating_sub(self.used) >= count;
        if enough {
            self.used += count;
        }
        enough
    }

    /// Returns how many tokens the bucket lacks to be full.
    pub(crate) fn used(mut self, rate: &Rate, now: Time) -> u64 {
        self.refill(rate, now);
        self.used.min(rate.burst)
    }

    /// Takes up to `count` tokens and returns how many.
    pub(crate) fn take_up_to(&mut self, count: u64, rate: &Rate, now: Time) -> u64 {
        self.refill(rate, now);
        let taken = count.min(rate.burst.saturating_sub(self.used));
        self.used += taken;
        taken
    }
}

/// A bounded map that drops its oldest entry when it is full.
#[allow(clippy::disallowed_types, reason = "never iterated")]
pub(crate) struct RecentMap<K, V> {
    map: HashMap<K, V>,
    order: VecDeque<K>,
    most: usize,
}

impl<K: Hash + Eq + Copy, V> RecentMap<K, V> {
    pub(crate) fn new(most: usize) -> Self {
        Self { map: Default::default(), order: VecDeque::new(), most }
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.map.get(key)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        if self.map.insert(key, value).is_none() {
            self.order.push_back(key);
            if self.order.len() > self.most
                && let Some(oldest) = self.order.pop_front()
            {
                self.map.remove(&oldest);
            }
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.map.len()
    }
}

/// The number of ids in each of the two generations of [`RecentIds`].
const GENERATION: usize = 32_768;

/// A bounded set of recently seen ids, which remembers at least the last 32,768. When its young
/// generation is full, the old one is forgotten. It stores 8 bytes of each id.
#[derive(Clone, Default)]
#[allow(clippy::disallowed_types, reason = "never iterated")]
#[doc(hidden)]
pub struct RecentIds {
    young: HashSet<u64>,
    old: HashSet<u64>,
}

impl RecentIds {
    /// Whether an id was inserted recently.
    pub fn contains(&self, id: &[u8; 32]) -> bool {
        let key = id_prefix(id);
        self.young.contains(&key) || self.old.contains(&key)
    }

    /// Adds an id to the set, and returns whether it is new.
    pub fn insert(&mut self, id: &[u8; 32]) -> bool {
        let key = id_prefix(id);
        if self.old.contains(&key) || !self.young.insert(key) {
            return false;
        }
        if self.young.len() == GENERATION {
            self.old = std::mem::take(&mut self.young);
        }
        true
    }
}

/// The first eight bytes of an id. Ids are hashes, so others do not have the same ones by chance.
#[doc(hidden)]
pub fn id_prefix(id: &[u8; 32]) -> u64 {
    id.first_chunk().map_or(0, |first| u64::from_le_bytes(*first))
}

/// Returns the last eight bytes of an id as a number. It suits block ids, whose first bytes are
/// zero because of their proof of work.
pub(crate) fn id_suffix(id: &[u8; 32]) -> u64 {
    id.last_chunk().map_or(0, |last| u64::from_le_bytes(*last))
}

/// Time between two warnings of the same kind.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Limits the rate of a warning that remote peers can trigger.
#[derive(Default)]
pub(crate) struct LogThrottle {
    last: Option<Time>,
    suppressed: u64,
}

impl LogThrottle {
    /// Counts an occurrence of the warning. Returns `None` if it should be suppressed, and
    /// otherwise a suffix for its text that says how many were.
    pub(crate) fn check(&mut self, now: Time) -> Option<String> {
        if self.last.is_some_and(|last| now.since(last) < WARNING_INTERVAL) {
            self.suppressed = self.suppressed.saturating_add(1);
            return None;
        }
        self.last = Some(now);
        Some(match std::mem::take(&mut self.suppressed) {
            0 => String::new(),
            count => format!(" ({count} similar warnings suppressed)"),
        })
    }
}

/// The seed of one of many generators that start with the same `seed`. The bits of the golden ratio
/// spread neighboring numbers over the whole range.
#[doc(hidden)]
pub const fn derived_seed(seed: u64, number: u64) -> u64 {
    seed ^ number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Whether a character from an untrusted source must not reach a terminal. Control characters move
/// the cursor and begin escape sequences, marks of the direction of writing reorder a line, and
/// invisible characters make different texts look the same.
///
/// The joiners U+200C and U+200D are printable, because some scripts and emoji need them.
#[doc(hidden)]
pub fn is_unprintable(character: char) -> bool {
    let changes_direction = matches!(
        character,
        '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
    );
    let breaks_line = matches!(character, '\u{2028}' | '\u{2029}');
    let is_invisible = matches!(
        character,
        '\u{200b}' | '\u{2060}'..='\u{2065}' | '\u{206a}'..='\u{206f}' | '\u{feff}'
    );
    character.is_control() || changes_direction || breaks_line || is_invisible
}

/// Replaces the [unprintable](is_unprintable) characters of a text from an untrusted source, which
/// makes it a single line.
pub fn sanitize(text: &str) -> String {
    if is_printable_ascii(text) {
        text.to_owned()
    } else {
        text.replace(is_unprintable, "\u{fffd}")
    }
}

/// Returns whether a text is all printable ASCII. Nearly all texts are, and their bytes are checked
/// much faster than their characters.
fn is_printable_ascii(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}

/// Makes a whole output safe for a terminal by escaping [unprintable](is_unprintable) characters in
/// the form `\u001b`, except for tabs and line endings. JSON text still parses to the same value.
#[doc(hidden)]
pub fn escape_unprintable(text: &str) -> Cow<'_, str> {
    if is_printable_ascii(text) {
        return text.into();
    }
    let mut escaped = String::new();
    let mut copied = 0;
    for (at, character) in text.char_indices().filter(|(_, character)| is_unprintable(*character)) {
        if !matches!(character, '\t' | '\n') && !text[at..].starts_with("\r\n") {
            escaped.push_str(&text[copied..at]);
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
            copied = at + character.len_utf8();
        }
    }
    if copied == 0 { text.into() } else { (escaped + &text[copied..]).into() }
}

thread_local! {
    static CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether this thread is inside [`catch_panic`], so that a panic would be caught. A panic
/// hook that ends the process must ignore such panics.
#[doc(hidden)]
pub fn is_panic_caught() -> bool {
    CATCHING.get()
}

/// Runs a closure. Returns `None` if it panicked; the caller must not use what the closure left
/// half done.
#[doc(hidden)]
pub fn catch_panic<T>(work: impl FnOnce() -> T) -> Option<T> {
    let outer = CATCHING.replace(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    CATCHING.set(outer);
    result.ok()
}

/// Locks a mutex, even if a thread panicked while it held the lock.
#[doc(hidden)]
pub fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SLOW: Rate = Rate { burst: 50, count: 1_000, per: Duration::from_secs(1) };
    /// More than one token in a microsecond.
    const FAST: Rate = Rate { burst: 1_000, count: 3_000_000, per: Duration::from_secs(1) };

    #[test]
    fn bucket_allows_a_burst_and_then_the_rate() {
        let mut bucket = TokenBucket::default();
        let now = Time(77);
        assert_eq!(bucket.take_up_to(60, &SLOW, now), 50);
        assert!(!bucket.take(1, &SLOW, now));
        assert!(bucket.take(1, &SLOW, Time(1_077)));
        assert!(!bucket.take(1, &SLOW, Time(2_076)));
        assert!(
            bucket.take(50, &SLOW, Time(u64::MAX)),
            "it holds at most one burst, and the time does not overflow"
        );
        assert!(!bucket.take(1, &SLOW, Time(u64::MAX)));
    }

    proptest! {
        #[test]
        fn rate_does_not_depend_on_how_often_tokens_are_taken(
            steps in proptest::collection::vec(0u64..3_000, 1..300),
            fast in any::<bool>(),
        ) {
            let rate = if fast { FAST } else { SLOW };
            let mut bucket = TokenBucket::default();
            let (mut now, mut taken) = (Time(0), bucket.take_up_to(u64::MAX, &rate, Time(0)));
            let mut overflow = 0;
            for step in steps {
                now = Time(now.0 + step);
                let tokens = bucket.take_up_to(u64::MAX, &rate, now);
                // Tokens beyond the capacity are lost.
                overflow += u64::from(tokens == rate.burst) * (step * rate.count / 1_000_000);
                taken += tokens;
            }
            let earned = now.0 * rate.count / 1_000_000 + rate.burst;
            prop_assert!(taken <= earned);
            // Each call may lose the tokens of less than a microsecond.
            let slack = if fast { 3 * 300 } else { 1 };
            prop_assert!(taken + overflow + slack >= earned, "{taken} + {overflow} of {earned}");
        }
    }

    #[test]
    fn warning_is_logged_once_a_minute_with_the_number_of_suppressed_ones() {
        let mut throttle = LogThrottle::default();
        let start = Time::from_millis(1_000);
        assert_eq!(throttle.check(start).as_deref(), Some(""));
        assert!((0..5_000).all(|_| throttle.check(start).is_none()));
        let later = throttle.check(start + WARNING_INTERVAL);
        assert!(later.as_ref().is_some_and(|text| text.contains("5000")), "{later:?}");
        assert_eq!(throttle.check(start + WARNING_INTERVAL * 2).as_deref(), Some(""));
    }

    #[test]
    fn control_characters_are_replaced() {
        assert_eq!(
            sanitize("n0\u{1b}[2J\r\n\u{202e}ü漢"),
            "n0\u{fffd}[2J\u{fffd}\u{fffd}\u{fffd}ü漢"
        );
        assert_eq!(sanitize("\u{9b}\u{61c}\u{200b}\u{2028}\u{2060}\u{feff}"), "\u{fffd}".repeat(6));
        assert_eq!(sanitize("می\u{200c}روم"), "می\u{200c}روم");
    }

    #[test]
    fn output_keeps_its_lines_and_shows_control_characters() {
        assert_eq!(escape_unprintable("a\tü\r\nb\n"), "a\tü\r\nb\n");
        assert_eq!(escape_unprintable("\u{1b}[2J\r\u{202e}漢\n"), "\\u001b[2J\\u000d\\u202e漢\n");
    }

    #[test]
    fn panic_is_marked_as_caught_only_inside_the_closure() {
        assert!(!is_panic_caught());
        assert_eq!(catch_panic(|| catch_panic(|| panic!("expected")).map(|()| 1)), Some(None));
        assert!(
            catch_panic(|| catch_panic(|| ()).is_some() && is_panic_caught()).unwrap(),
            "also after a nested call"
        );
        assert!(!is_panic_caught());
        let other_thread = catch_panic(|| std::thread::spawn(is_panic_caught).join().unwrap());
        assert_eq!(other_thread, Some(false));
    }
}
