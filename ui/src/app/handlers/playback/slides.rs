//! Presents a story like a slide deck: the next note, earlier ones with their pictures, and
//! autoplay.

use rumormill_scenario::state::model::Snapshot;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The maximum number of slides that are kept for a story's repeating notes, which would otherwise
/// pile up forever. The slides for the story's steps are all kept.
const REPEATED_NOTES: usize = 20;
/// The time that autoplay allows for looking at a slide's picture, on top of the time for reading
/// its note.
const LOOK: Duration = Duration::from_secs(2);
/// The time that autoplay allows for reading each word of a note: 200 words a minute.
const WORD: Duration = Duration::from_millis(300);

/// The history of a live run's slides, to which the presenter can go back. A recording needs none,
/// because it can seek to any slide.
#[derive(Default)]
pub(super) struct Slides {
    /// The snapshot that was taken at each of the story's notes, keyed by slide number.
    kept: BTreeMap<u32, Arc<Snapshot>>,
    present: Arc<Snapshot>,
    /// The number of the earlier slide that is shown in place of the present, if any.
    shown: Option<u32>,
}

impl Slides {
    pub(super) fn add(&mut self, snapshot: &Arc<Snapshot>) {
        if snapshot.slide == 0 || snapshot.recording.is_some() {
            self.present = snapshot.clone();
            return;
        }

        // Replace a slide's snapshot once the run waits there, because the first one may be from
        // just before the pause. Stop replacing it when the faults change, since its note doesn't
        // describe them.
        let is_better =
            |kept: &Arc<Snapshot>| snapshot.waits_for_reader() && snapshot.faults == kept.faults;
        if self.kept.get(&snapshot.slide).is_none_or(is_better) {
            self.kept.insert(snapshot.slide, snapshot.clone());
            self.drop_old_repeats();
        }
        self.present = snapshot.clone();
    }

    /// Drops the oldest slide of a repeating note if too many such slides are kept. A slide counts
    /// as a repeat if it is at the same step of the story as the slide before it.
    fn drop_old_repeats(&mut self) {
        let step = |snapshot: &Snapshot| snapshot.steps().map(|(told, _)| told);
        let mut repeats = Vec::new();
        for (before, (slide, snapshot)) in self.kept.values().zip(self.kept.iter().skip(1)) {
            if step(before) == step(snapshot) {
                repeats.push(*slide);
            }
        }
        if repeats.len() > REPEATED_NOTES {
            self.kept.remove(&repeats[0]);
        }
    }

    pub(super) const fn is_in_past(&self) -> bool {
        self.shown.is_some()
    }

    /// Goes back one slide and returns its snapshot, or returns `None` at the first slide.
    pub(super) fn back(&mut self) -> Option<Arc<Snapshot>> {
        let (slide, snapshot) =
            self.kept.range(..self.shown.unwrap_or(position(&self.present))).next_back()?;
        self.shown = Some(*slide);
        Some(snapshot.clone())
    }

    /// Goes forward from an earlier slide. Returns the next slide's snapshot, or the present if
    /// there is none in between.
    pub(super) fn forward(&mut self) -> Arc<Snapshot> {
        let after = self.shown.map_or(u32::MAX, |slide| slide + 1);
        let next =
            self.kept.range(after..).next().filter(|(slide, _)| **slide < position(&self.present));
        self.shown = next.map(|(slide, _)| *slide);
        next.map_or(&self.present, |(_, snapshot)| snapshot).clone()
    }

    /// Stops showing an earlier slide. Returns the present snapshot, or `None` if it is already
    /// shown.
    pub(super) fn end(&mut self) -> Option<Arc<Snapshot>> {
        self.shown.take().map(|_| self.present.clone())
    }
}

/// Returns the number of the slide at which a run waits, or that it is on its way to.
pub(super) fn position(snapshot: &Snapshot) -> u32 {
    snapshot.slide.saturating_add((!snapshot.waits_for_reader()).into())
}

/// The timer that advances from slide to slide without a key press.
#[derive(Default)]
pub(super) struct Autoplay {
    slide: u32,
    /// The time for which the current slide has been shown.
    waited: Duration,
}

impl Autoplay {
    /// Adds `by` to the time spent on the current slide. Returns whether the slide has been up long
    /// enough.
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
