//! What a miner does with a job. Both drivers follow this plan, so that a simulated miner finds its
//! blocks as often as a real one.
//!
//! - **Start:** A miner waits from when it first got a job with this parent. Other transactions do
//!   not make it wait again, and a pause does not count.
//! - **Plot:** It uses its own plot, or else one in memory with the job's entries, up to
//!   [`MAX_MEMORY_PLOT`].
//! - **Rate:** The streams with proof of work share the job's tries equally.
//!
//! Only the search differs: a real miner hashes, and a simulated one draws how long that takes.

use super::limits::MAX_MEMORY_PLOT;
use super::{AccountId, Block, BlockId, MiningJob, Plot, PlotSource, SealKind, Template};
use std::sync::Arc;
use std::time::Duration;

/// A miner's next turn to seal a block without proof of work: when it comes, and in which stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Turn {
    /// When the miner may seal the block, in Unix milliseconds of a correct clock.
    pub(crate) time: u64,
    pub(crate) stream: u8,
}

/// The state that a miner keeps from job to job: its plot, and when it began on the current parent.
#[derive(Default)]
pub(crate) struct Planner {
    given_plot: Option<Arc<dyn PlotSource>>,
    memory_plot: Option<Plot>,
    /// The parent block of the current job, and when the miner began mining on it, as time since
    /// the Unix epoch.
    began: Option<(BlockId, Duration)>,
}

impl MiningJob {
    /// Iterates over the numbers of the streams that use proof of work, each with its share of the
    /// hash rate in tries per second.
    pub(crate) fn searches(&self) -> impl Iterator<Item = (u8, u64)> + '_ {
        let streams = || {
            self.spec
                .streams()
                .filter(|(_, stream)| stream.seal == SealKind::Work && self.tries_per_second > 0)
        };
        let rate = self.tries_per_second.checked_div(streams().count() as u64).unwrap_or(0).max(1);
        streams().map(move |(number, _)| (number, rate))
    }
}

impl Planner {
    #[cfg(feature = "tcp")]
    pub(crate) fn with_plot(given_plot: Option<Arc<dyn PlotSource>>) -> Self {
        Self { given_plot, ..Self::default() }
    }

    /// Starts planning for a mining job. `now` is the time since the Unix epoch. This can take
    /// seconds if a new proof-of-space plot has to be computed.
    pub(crate) fn start(&mut self, job: &MiningJob, now: Duration) {
        let has_same_parent = self.began.is_some_and(|(parent, _)| parent == job.parent_id);
        if !has_same_parent {
            self.began = Some((job.parent_id, now));
        }

        let needs_plot = job.spec.streams().any(|(_, stream)| stream.seal == SealKind::Space)
            && self.given(job.miner).is_none();
        let entries = job.plot_entries.min(MAX_MEMORY_PLOT);
        let fits =
            |plot: &Plot| plot.miner() == job.miner && plot.entries().len() as u64 == entries;
        if needs_plot && !self.memory_plot.as_ref().is_some_and(fits) {
            self.memory_plot = Some(Plot::new(job.miner, 0..entries));
        }
    }

    pub(crate) fn stop(&mut self) {
        self.began = None;
    }

    /// Delays the miner's turns by the length of a pause, during which it did not run.
    pub(crate) fn postpone(&mut self, pause: Duration) {
        if let Some((_, time)) = &mut self.began {
            *time += pause;
        }
    }

    /// Returns the miner's earliest turn in the streams without proof of work, and an error message
    /// if its plot cannot be used.
    pub(crate) fn turn(&self, job: &MiningJob) -> (Option<Turn>, Option<String>) {
        let Some(began) = self.began() else { return (None, None) };
        let mut earliest: Option<Turn> = None;
        let mut error = None;
        for (number, stream) in
            job.spec.streams().filter(|(_, stream)| stream.seal != SealKind::Work)
        {
            match self.wait(&job.draft(number, &stream, began)) {
                Ok(Some((time, _))) if earliest.is_none_or(|earliest| time < earliest.time) => {
                    earliest = Some(Turn { time, stream: number });
                }
                Ok(_) => {}
                Err(reason) => error = Some(reason),
            }
        }
        (earliest, error)
    }

    /// Builds and seals the block of a stream in which the miner's turn has come.
    pub(crate) fn seal(&self, job: &MiningJob, stream: u8) -> Option<Block> {
        let template = job.build_for(stream, &job.spec.stream(stream)?, self.began()?);
        self.wait(&template).ok()?.map(|(_, block)| block)
    }

    /// Returns when the miner began on the current parent block, in Unix milliseconds.
    fn began(&self) -> Option<u64> {
        self.began.and_then(|(_, time)| u64::try_from(time.as_millis()).ok())
    }

    fn given(&self, miner: AccountId) -> Option<&dyn PlotSource> {
        self.given_plot.as_deref().filter(|plot| plot.miner() == miner)
    }

    fn wait(&self, template: &Template) -> Result<Option<(u64, Block)>, String> {
        template.wait(
            self.given(template.block.header.miner)
                .or(self.memory_plot.as_ref().map(|plot| plot as _)),
        )
    }
}
