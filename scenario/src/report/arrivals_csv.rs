//! When each node got each block, as CSV. All cells are numbers, ids or single words, so none needs
//! quotation marks.

use super::Report;
use crate::measure::Arrival;
use std::io;

/// The CSV header for the lines of [`Report::write_arrivals`].
pub const ARRIVAL_COLUMNS: &str =
    "seed,height,block,place,miner,mined_us,node,from,delay_us,parent";

impl Report<'_> {
    /// Writes a CSV line for each node that got a block, and one for its miner. It needs
    /// [`Plan::keeps_arrivals`](crate::preset::Plan), and leaves out the blocks of the warm-up.
    ///
    /// # Errors
    /// If `out` cannot be written.
    pub fn write_arrivals(&self, out: &mut impl io::Write) -> io::Result<()> {
        let seed = self.preset.seed;
        let begin = self.plan.measure_from;
        for (height, id, place, block) in self.facts.block_history.blocks(&self.outcome.tips) {
            if begin.is_some_and(|begin| block.at <= begin) {
                continue;
            }

            let id = id.short();
            let parent = block.parent.short();
            let miner = block.miner;
            let mined = block.at.as_micros();
            let first = Arrival { node: miner, from: None, delay: 0 };
            for Arrival { node, from, delay } in std::iter::once(&first).chain(&block.arrivals) {
                let from = from.map_or_else(String::new, |from| from.to_string());
                writeln!(
                    out,
                    "{seed},{height},{id},{place},{miner},{mined},{node},{from},{delay},{parent}"
                )?;
            }
        }
        Ok(())
    }
}
