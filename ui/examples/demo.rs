//! Shows the dashboard with sample data: `cargo run -p rumormill-ui --example demo -- [--ascii]
//! [--single-node] [--replay] [--readonly] [--theme NAME] [--nodes COUNT]`
//!
//! The clock and the faults react to keys, other commands only show a notice.

#![forbid(unsafe_code)]

use rumormill_scenario::Selection;
use rumormill_scenario::preset;
use rumormill_scenario::state::{diagnosis, model};
use rumormill_scenario::testing::snapshots;
use rumormill_ui::{GlyphSet, Options};
use std::cell::RefCell;
use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use model::{ClockMode, FaultKind, FaultLine, Snapshot, UserCommand};

/// Time between snapshots.
const INTERVAL: Duration = Duration::from_millis(250);

struct SampleRun {
    /// A function that returns the sample network's snapshot at a given number of seconds into the
    /// run.
    network: Box<dyn Fn(u64) -> Snapshot>,
    elapsed: Duration,
    last_update: Instant,
    speed_percent: u32,
    paused: bool,
    faults: Vec<FaultLine>,
    notice: Option<(Duration, String)>,
    readonly: bool,
}

impl SampleRun {
    fn new(network: Box<dyn Fn(u64) -> Snapshot>, readonly: bool) -> Self {
        Self {
            faults: network(snapshots::TICK).faults,
            network,
            elapsed: Duration::from_secs(snapshots::TICK),
            last_update: Instant::now(),
            speed_percent: 100,
            paused: false,
            notice: None,
            readonly,
        }
    }

    fn snapshot(&mut self) -> Snapshot {
        let passed = self.last_update.elapsed();
        self.last_update = Instant::now();
        if !self.paused {
            self.elapsed += passed * self.speed_percent.min(100_000) / 100;
        }
        self.faults.retain(|fault| fault.until.is_none_or(|until| until > self.elapsed));
        let mut snapshot = (self.network)(self.elapsed.as_secs());
        snapshot.clock.elapsed = self.elapsed;
        snapshot.clock.speed_percent = self.speed_percent;
        snapshot.clock.mode = if self.paused { ClockMode::Paused } else { ClockMode::Live };
        snapshot.faults.clone_from(&self.faults);
        snapshot.notice.clone_from(&self.notice);
        if self.readonly {
            (snapshot.controls.faults, snapshot.controls.peers) = (false, false);
        }
        snapshot.problems = diagnosis::diagnose(&snapshot);
        snapshot
    }

    fn inject(
        &mut self,
        kind: FaultKind,
        nodes: Vec<u32>,
        text: String,
        duration: Option<Duration>,
    ) {
        let number = self.faults.last().map_or(1, |fault| fault.number + 1);
        let until = duration.map(|duration| self.elapsed + duration);
        self.faults.push(FaultLine {
            number,
            kind,
            nodes,
            text,
            since: self.elapsed,
            until,
            ..FaultLine::default()
        });
    }

    fn handle(&mut self, command: UserCommand) {
        self.notice = Some((self.elapsed, format!("{command:?}")));
        match command {
            UserCommand::Inject(fault) => {
                let (kind, nodes) = match &fault.kind {
                    preset::Fault::Kill(nodes) => (FaultKind::Kill, nodes),
                    preset::Fault::Pause(nodes) => (FaultKind::Pause, nodes),
                    preset::Fault::Partition { .. } => {
                        (FaultKind::Partition, &Selection::Some(Vec::new()))
                    }
                    _ => (FaultKind::Other, &Selection::Some(Vec::new())),
                };
                let nodes = (0..64).filter(|node| nodes.contains(*node)).collect();
                self.inject(kind, nodes, fault.kind.to_string(), fault.duration);
            }
            UserCommand::Resume(node) => self.faults.retain(|fault| fault.nodes != [node]),
            UserCommand::Undo(None) => drop(self.faults.pop()),
            UserCommand::Undo(number) => self.faults.retain(|fault| Some(fault.number) != number),
            UserCommand::ClearFaults => self.faults.clear(),
            UserCommand::TogglePause => self.paused = !self.paused,
            UserCommand::Step => self.elapsed += Duration::from_millis(100),
            UserCommand::Speed(percent) => self.speed_percent = percent,
            UserCommand::Seek(to) => self.elapsed = to.max(Duration::from_secs(120)),
            _ => {}
        }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut options = Options::from_environment();
    let mut single_node = false;
    let mut replay = false;
    let mut readonly = false;
    let mut nodes = 8;
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().ok_or_else(|| format!("{argument} needs a value"));
        match argument.as_str() {
            "--ascii" => options.glyphs = GlyphSet::Ascii,
            "--single-node" => single_node = true,
            "--replay" => replay = true,
            "--readonly" => readonly = true,
            "--theme" => options.theme = value()?.parse()?,
            "--nodes" => nodes = value()?.parse()?,
            _ => return Err(format!("unknown argument {argument}").into()),
        }
    }
    let network: Box<dyn Fn(u64) -> Snapshot> = match (single_node, replay) {
        (true, _) => Box::new(snapshots::single_node),
        (_, true) => Box::new(snapshots::replay),
        _ => Box::new(move |tick| snapshots::cluster(nodes, tick)),
    };
    let run = RefCell::new(SampleRun::new(network, readonly));
    let mut last: Option<Instant> = None;
    let latest = || {
        if last.is_some_and(|last| last.elapsed() < INTERVAL) {
            return None;
        }
        last = Some(Instant::now());
        Some(Arc::new(run.borrow_mut().snapshot()))
    };
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        rumormill_ui::restore_terminal();
        print_panic(info);
    }));
    let stop = AtomicBool::new(false);
    rumormill_ui::run(options, latest, &stop, |command| run.borrow_mut().handle(command), || {})?;
    Ok(())
}
