//! One round of one system: starts it, publishes messages, and measures.

use crate::deliveries::{Deliveries, message};
use crate::{Graph, LARGE_BYTES, Publish, Result, System, flood, gossipsub, rumormill};
use rumormill_node::testing::bench::processor_time;
use rumormill_node::wire::limits::MAX_DATA;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tikv_jemalloc_ctl::{epoch, stats};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{sleep, timeout};

const SMALL_BYTES: usize = 1_024;
/// Messages before the measurements, in which Rumormill builds its relay tree and gossipsub its mesh.
const WARM_UP: usize = 100;
/// Messages that are timed one after the other.
const TIMED: usize = 100;
/// Messages under load, and how many are on their way at any time.
const LOAD: usize = 400;
const IN_FLIGHT: usize = 16;
/// How long to wait for the next message that has reached all nodes: longer than a relay needs to repair a loss.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A node of Rumormill accepts 1,000 KiB of new messages from a peer at once, and then 250 KiB per second. A message counts 1 KiB
/// more than its size. There is no setting for this, so each measurement stays below the burst, and waits until it is available.
const REFILL: Duration = Duration::from_millis(4_100);

/// What one round measured.
pub struct Sample {
    /// Milliseconds until a small message has reached all nodes: median and 99th percentile.
    pub median: f64,
    pub p99: f64,
    /// Microseconds of CPU time for each delivery of a small message under load.
    pub cpu: f64,
    /// Milliseconds until a large message has reached all nodes: as one message if the system allows it, and in pieces.
    pub large: f64,
    pub pieces: f64,
    /// KiB of heap for each node after the warm-up.
    pub heap: f64,
    pub missed: usize,
    pub repeated: usize,
}

struct Run {
    publish: Vec<Publish>,
    complete: UnboundedReceiver<(usize, Instant)>,
    /// Number of messages so far.
    published: usize,
}

impl Run {
    /// Publishes messages of these sizes, at most `in_flight` at a time. Returns how many milliseconds each took to reach all
    /// nodes, in order. Gives up when one does not arrive.
    async fn publish(&mut self, sizes: &[usize], in_flight: usize, sender: impl Fn(usize) -> usize) -> Vec<f64> {
        let first = self.published;
        let (mut started, mut times) = (Vec::new(), Vec::new());
        while times.len() < sizes.len() {
            while started.len() < sizes.len().min(times.len() + in_flight) {
                let data = message(self.published, sizes[started.len()]);
                started.push(Instant::now());
                self.publish[sender(self.published) % self.publish.len()](data);
                self.published += 1;
            }
            let Ok(Some((number, at))) = timeout(TIMEOUT, self.complete.recv()).await else { break };
            // Otherwise it is late, and from an earlier call.
            if number >= first {
                times.push((at - started[number - first]).as_secs_f64() * 1e3);
            }
        }
        times.sort_unstable_by(f64::total_cmp);
        times
    }
}

pub async fn measure(system: System, graph: &Graph) -> Result<Sample> {
    let (sender, complete) = unbounded_channel();
    let piece = MAX_DATA.min(LARGE_BYTES);
    let pieces: Vec<_> = (0..LARGE_BYTES).step_by(piece).map(|start| piece.min(LARGE_BYTES - start)).collect();
    let deliveries = Arc::new(Deliveries::new(graph.len(), WARM_UP + TIMED + LOAD + pieces.len() + 1, sender));
    let before = allocated()?;
    let publish = match system {
        System::Rumormill => rumormill::start(graph, &deliveries).await?,
        System::Flood => flood::start(graph, &deliveries).await?,
        System::Gossipsub => gossipsub::start(true, graph, &deliveries).await?,
        System::GossipsubDefaults => gossipsub::start(false, graph, &deliveries).await?,
    };
    let refill = || sleep(if system == System::Rumormill { REFILL } else { Duration::ZERO });
    let mut run = Run { publish, complete, published: 0 };
    let rotating = |number| number * 37;

    run.publish(&[SMALL_BYTES; WARM_UP], 1, rotating).await;
    let heap = (allocated()? - before) / 1024.0 / graph.len() as f64;
    let times = run.publish(&[SMALL_BYTES; TIMED], 1, rotating).await;

    refill().await;
    let before = processor_time().ok_or("the CPU time is only available on Linux")?;
    let delivered = run.publish(&[SMALL_BYTES; LOAD], IN_FLIGHT, rotating).await.len() * (graph.len() - 1);
    let cpu = (processor_time().unwrap_or_default() - before).as_secs_f64() * 1e6 / delivered as f64;

    refill().await;
    let last = |times: Vec<f64>, count| if times.len() == count { times[count - 1] } else { f64::NAN };
    let in_pieces = last(run.publish(&pieces, pieces.len(), |_| 0).await, pieces.len());
    let large = match system {
        System::Rumormill => in_pieces,
        _ => last(run.publish(&[LARGE_BYTES], 1, |_| 0).await, 1),
    };
    let (missed, repeated) = deliveries.errors(run.published);
    let at = |percent: usize| times.get((times.len() * percent).div_ceil(100).saturating_sub(1)).copied().unwrap_or(f64::NAN);
    Ok(Sample { median: at(50), p99: at(99), cpu, large, pieces: in_pieces, heap, missed, repeated })
}

/// Returns how many bytes of the heap are in use.
fn allocated() -> Result<f64> {
    // The statistics change only with the epoch.
    let bytes = epoch::advance().and_then(|_| stats::allocated::read());
    Ok(bytes.map_err(|error| error.to_string())? as f64)
}
