//! A search for a nonce, slowed down so that one can watch it. Every try is a real hash.

use rumormill_node::chain::{BlockId, Header};
use std::collections::VecDeque;
use std::time::Duration;

/// How many of a search's first attempts are shown one by one, so that the audience can see each of
/// them fail.
const SLOW_TRIES: u32 = 6;
const SLOW_TRY: Duration = Duration::from_millis(250);
/// How long an average nonce search takes on screen, after its first slow attempts.
const SEARCH_TIME: Duration = Duration::from_secs(3);
/// The most hashes that are computed between two frames. More would delay the keys.
const MAX_TRIES_AT_ONCE: u64 = 20_000;
/// How many of a search's latest attempts are kept, enough to fill a large panel.
const KEPT_TRIES: usize = 40;

pub(crate) struct Search {
    /// The proof-of-work difficulty: on average, one hash in this many is low enough.
    pub difficulty: u64,
    pub tries: u64,
    /// The most recently tried nonces with their hashes, oldest first.
    pub latest: VecDeque<(u64, BlockId)>,
    pub is_running: bool,
    elapsed: Duration,
}

impl Search {
    pub(crate) const fn new(difficulty: u64) -> Self {
        Self {
            difficulty,
            tries: 0,
            latest: VecDeque::new(),
            is_running: true,
            elapsed: Duration::ZERO,
        }
    }

    pub(crate) fn is_low_enough(&self, hash: &BlockId) -> bool {
        hash.0 <= Header::target(self.difficulty).0
    }

    /// Tries the nonces that are due after the elapsed time, hashing each with `hash_with`. Returns
    /// whether it tried any.
    pub(crate) fn advance(
        &mut self,
        by: Duration,
        hash_with: &mut dyn FnMut(u64) -> BlockId,
    ) -> bool {
        self.elapsed += by;
        let before = self.tries;
        let due = self.due_tries().min(before + MAX_TRIES_AT_ONCE);

        while self.is_running && self.tries < due {
            let hash = hash_with(self.tries);
            if self.latest.len() == KEPT_TRIES {
                self.latest.pop_front();
            }
            self.latest.push_back((self.tries, hash));
            self.tries += 1;
            self.is_running = !self.is_low_enough(&hash);
        }
        self.tries > before
    }

    /// Returns how many nonces should have been tried by now: one at the start, and one more every
    /// [`SLOW_TRY`]. After the first slow tries, each [`SEARCH_TIME`] also adds as many as an
    /// average search needs.
    fn due_tries(&self) -> u64 {
        let slow = self.elapsed.div_duration_f64(SLOW_TRY);
        let fast = self.elapsed.saturating_sub(SLOW_TRY * SLOW_TRIES).div_duration_f64(SEARCH_TIME)
            * self.difficulty as f64;
        (1.0 + slow + fast) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_tries_fail_one_by_one_and_the_search_stops_at_the_first_success() {
        let mut hash_with = |nonce| BlockId([if nonce < 3_000 { u8::MAX } else { 0 }; 32]);
        let mut search = Search::new(4_096);

        for tries in 2..=u64::from(SLOW_TRIES) {
            search.advance(SLOW_TRY, &mut hash_with);
            assert_eq!(search.tries, tries);
        }

        search.advance(2 * SEARCH_TIME, &mut hash_with);
        assert_eq!((search.tries, search.is_running), (3_001, false));
        assert!(!search.advance(SEARCH_TIME, &mut hash_with));
    }
}
