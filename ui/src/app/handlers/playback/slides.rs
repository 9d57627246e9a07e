//! Presents a story like a slide deck: the next note, earlier ones with their pictures, and
//! autoplay.

use rumormill_scenario::state::model::{RunSnapshot, Snapshot};
use std::collections::BTreeMap;
use std::time::Duration;

/// Notes that repeat have no end, so only the latest are kept. All steps are.
const REPEATED_NOTES: usize = 20;
/// Autoplay leaves a note up for a look at the picture, and for reading it at 200 words a minute.
const LOOK: Duration = Duration::from_secs(2);
const WORD: Duration = Duration::from_millis(300);

/// The slides of a live run. A recording needs none, because it can go to any of its own.
#[derive(Default)]
pub(super) struct Slides {
    /// The run at each note, by the number of its slide.
    kept: BTreeMap<u32, RunSnapshot>,
    present: RunSnapshot,
    /// The earlier slide that is shown in place of the present.
    shown: Option<u32>,
}

impl Slides {
    pub(super) fn add(&mut self, snapshot: &RunSnapshot) {
        if snapshot.slide == 0 || snapshot.recording.is_some() {
            self.present = snapshot.clone();
            return;
        }

        // The first snapshot may be from just before the pause. Later ones may have a fault that
        // the note knows nothing about.
        let is_better =
            |kept: &RunSnapshot| snapshot.waits_for_reader() && snapshot.faults == kept.faults;
        if self.kept.get(&snapshot.slide).is_none_or(is_better) {
            self.kept.insert(snapshot.slide, snapshot.clone());
            self.drop_old_repeats();
        }
        self.present = snapshot.clone();
    }

    fn drop_old_repeats(&mut self) {
        let step = |snapshot: &Snapshot| snapshot.stage.as_ref().map(|stage| stage.steps.0);
        let pairs = self.kept.values().zip(self.kept.iter().skip(1));
        let repeats: Vec<u32> = pairs
            .filter(|(before, (_, own))| step(before) == step(own))
            .map(|(_, (slide, _))| *slide)
            .collect();
        if repeats.len() > REPEATED_NOTES {
            self.kept.remove(&repeats[0]);
        }
    }

    pub(super) const fn is_in_past(&self) -> bool {
        self.shown.is_some()
    }

    /// The slide before what is shown; `None` at the first one.
    pub(super) fn back(&mut self) -> Option<RunSnapshot> {
        let (slide, snapshot) =
            self.kept.range(..self.shown.unwrap_or(position(&self.present))).next_back()?;
        self.shown = Some(*slide);
        Some(snapshot.clone())
    }

    /// The slide after the earlier one that is shown, or else the present.
    pub(super) fn forward(&mut self) -> RunSnapshot {
        let after = self.shown.map_or(u32::MAX, |slide| slide + 1);
        let next =
            self.kept.range(after..).next().filter(|(slide, _)| **slide < position(&self.present));
        self.shown = next.map(|(slide, _)| *slide);
        next.map_or(&self.present, |(_, snapshot)| snapshot).clone()
    }

    /// Returns to the present, with what to show then; `None` if it is shown already.
    pub(super) fn end(&mut self) -> Option<RunSnapshot> {
        self.shown.take().map(|_| self.present.clone())
    }
}

/// The slide at which a run waits, or the one that it is on its way to.
pub(super) fn position(snapshot: &Snapshot) -> u32 {
    snapshot.slide.saturating_add((!snapshot.waits_for_reader()).into())
}

/// Goes from slide to slide without a key.
#[derive(Default)]
pub(super) struct Autoplay {
    slide: u32,
    /// For how long that one has waited.
    waited: Duration,
}

impl Autoplay {
    /// Lets time pass on a slide. Returns whether it has been up long enough.
    pub(super) fn is_due(&mut self, snapshot: &Snapshot, by: Duration) -> bool {
        if self.slide != snapshot.slide {
            *self = Self { slide: snapshot.slide, waited: Duration::ZERO };
        }
        self.waited += by;

        let words = snapshot.note().map_or(0, |(_, note)| note.split_whitespace().count());
        let is_due = self.waited >= LOOK + WORD * words as u32;
        if is_due {
            self.waited = Duration::ZERO;
        }
        is_due
    }
}
