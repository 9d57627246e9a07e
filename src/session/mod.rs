//! Connects a run with its consumers: the dashboard or printed lines, the [`log`], the RPC server,
//! and a recording.
//!
//! A single node, a cluster, `watch` and a replay share this. Each consumer has its own bounded
//! queue and thread, so none of them delays a node; a simulation waits for them instead. A signal,
//! a key, a closed pipe or a panic triggers the one shutdown.
//!
//! A `node` and a `cluster` run in the same steps, and share a part of most:
//!
//! 1. Plan everything that the settings determine, without I/O (`SessionPlan`).
//! 2. Open the consumers of the nodes' events (`Session::open`).
//! 3. Start the RPC server and the display (`Session::show`). A single node starts before them, and
//!    a cluster's nodes after them.
//! 4. Serve the commands of both until the shutdown.
//! 5. Stop the nodes before their outputs, so that the last events arrive (`Session::close`).

mod brief;
pub(crate) mod cluster;
pub(crate) mod cluster_directory;
pub(crate) mod data_directory;
pub(crate) mod display;
mod invitation;
mod journal;
pub(crate) mod lesson;
pub mod log;
pub(crate) mod node;
pub(crate) mod own_address;
pub(crate) mod own_node;
mod plan;
mod printing;
mod recording;
pub(crate) mod replay;
pub(crate) mod rpc;
mod runtime;
pub(crate) mod signals;
pub(crate) mod situation;
pub(crate) mod summary;

pub(crate) use crate::live_run::{EventLine, SNAPSHOT_INTERVAL};
pub use crate::live_run::{LiveRun, RunClock};
pub(crate) use plan::SessionPlan;
pub(crate) use runtime::{start_runtime, thread_count};

use crate::error::CliError;
use crate::output::stdio::Printer;
use crate::output::write_stderr;
use crate::shutdown::{Shutdown, ShutdownReason};
use display::{HandOver, start_dashboard, wait_for_dashboard};
use printing::Printing;
use recording::Recording;
use rumormill_node::proto::{EventSink, Time};
use rumormill_node::util::lock;
use rumormill_scenario::state::control::{Answer, Host, HostCommand, HostReport, answer_text};
use rumormill_scenario::state::model::{LogLevel, Snapshot};
use rumormill_scenario::state::{EventQueue, Format, RunEvent, RunInfo, affects_lines};
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

/// The divisor that turns the capacity of the queue of printed lines into a backpressure threshold.
/// A run in virtual time waits while the queue is fuller than that, so that the backlog can be
/// printed before the end.
const LINES_QUEUE_DIVISOR: usize = 64;

/// The consumers to which a run's events fan out: its live state, printed lines, `--brief` and a
/// recording.
pub(crate) struct Outputs {
    pub clock: RunClock,
    /// When the run began.
    pub start: Time,
    /// The live state, which the dashboard and the RPC server read, or `None` if nothing reads it.
    pub state: Option<Arc<LiveRun>>,
    /// The queue of events to print as lines, if lines are printed.
    lines: Option<Arc<EventQueue>>,
    /// The most verbose level of events in plain lines, or `None` if all are printed.
    line_level: Option<LogLevel>,
    /// The queue of events for `--brief`, which folds them into its own state, at times that don't
    /// depend on the machine's load.
    brief: Option<Arc<EventQueue>>,
    recording: Mutex<Option<Recording>>,
}

impl Outputs {
    /// Creates outputs that only keep a live state, for tests.
    #[cfg(all(test, feature = "rpc"))]
    pub(crate) fn with_state(info: RunInfo) -> Self {
        let clock = RunClock::default();
        let start = info.start;
        let state = LiveRun::start(info, clock.clone(), true).ok();
        Self {
            clock,
            start,
            state,
            lines: None,
            line_level: None,
            brief: None,
            recording: Mutex::default(),
        }
    }

    /// Sinks for the events of nodes.
    pub(crate) fn sinks(&self) -> Vec<EventSink> {
        let state = self.state.as_ref().map(|state| state.sink());
        let lines = self.lines.as_ref().map(|lines| match self.line_level {
            Some(level) => lines.sink_for(move |event| affects_lines(event, level)),
            None => lines.sink(),
        });
        let recording = lock(&self.recording).as_ref().map(|recording| recording.recorder.sink());
        let brief = self.brief.as_ref().map(EventQueue::sink);
        [state, lines, brief, recording].into_iter().flatten().collect()
    }

    /// Publishes a change of the run that no node's event reports.
    pub(crate) fn control(&self, control: RunEvent) {
        self.control_at(self.clock.now(), control);
    }

    pub(crate) fn control_at(&self, at: Time, control: RunEvent) {
        if let Some(Recording { recorder, .. }) = &*lock(&self.recording) {
            recorder.control(at, control.clone());
        }
        if let Some(lines) = &self.lines
            && !control.is_state()
            && !matches!(control, RunEvent::Captured(_))
        {
            lines.control(at, control.clone());
        }
        if let Some(brief) = &self.brief {
            brief.control(at, control.clone());
        }
        if let Some(state) = &self.state {
            state.control(at, control);
        }
    }

    /// Passes the answer to a command to the dashboard. The other outputs get only its text, as a
    /// notice.
    pub(crate) fn answer(&self, answer: Answer) {
        self.control(RunEvent::Notice { text: answer_text(&answer) });
        self.report(HostReport::Answer(answer));
    }

    pub(crate) fn report(&self, report: HostReport) {
        if let Some(state) = &self.state {
            state.report(report);
        }
    }

    /// Blocks until every output has room in its queue, so that virtual time does not run ahead of
    /// them.
    pub(crate) fn wait_until_caught_up(&self, cancelled: &AtomicBool) {
        if let Some(Recording { recorder, .. }) = &*lock(&self.recording) {
            recorder.wait_for_room(cancelled);
        }
        if let Some(queue) = self.lines.as_ref().or(self.brief.as_ref()) {
            queue.wait_for_room(LINES_QUEUE_DIVISOR, cancelled);
        }
        if let Some(state) = &self.state {
            state.wait_for_room(cancelled);
        }
    }

    /// Removes the recording of a run that couldn't start, so that the next try can use its name.
    pub(crate) fn discard_recording(&self) {
        if let Some(recording) = lock(&self.recording).take() {
            recording.discard();
        }
    }

    /// Closes the event queue of `--brief`, so that its output leaves out all later events.
    fn close_brief(&self) {
        if let Some(brief) = &self.brief {
            brief.close();
        }
    }
}

/// A run along with its outputs and its display, which is the dashboard or printed lines.
pub(crate) struct Session {
    pub info: RunInfo,
    pub outputs: Arc<Outputs>,
    /// The thread of the dashboard or of the printed lines, or `None` until [`Self::show`].
    display: Option<DisplayThread>,
}

enum DisplayThread {
    Lines(JoinHandle<()>),
    /// The dashboard's thread, as a channel that disconnects when the thread ends.
    Dashboard(Receiver<HandOver>),
}

impl Session {
    /// Opens all outputs of a run except the display. `on_recording_failed` gets the reason if a
    /// recording ends early.
    pub(crate) fn open(
        plan: &SessionPlan<'_>,
        info: RunInfo,
        clock: RunClock,
        on_recording_failed: impl FnOnce(&str) + Send + 'static,
    ) -> Result<Self, CliError> {
        let mut recording = None;
        if let Some(path) = plan.record {
            let created = Recording::create(path, &info, |warning| {
                write_stderr(format_args!("warning: {warning}"));
                on_recording_failed(warning);
            });
            recording = Some(created.map_err(|error| {
                CliError::Runtime(format!("--record {}: {error}", path.display()))
            })?);
        }

        let mut state = None;
        if plan.has_state() {
            state = Some(
                LiveRun::start(info.clone(), clock.clone(), plan.has_state_readers)
                    .map_err(CliError::thread)?,
            );
        }

        let lines = (plan.format.is_some() && !plan.is_brief).then(|| clock.queue());
        let brief = plan.is_brief.then(|| clock.queue());
        let line_level = (plan.format == Some(Format::Plain)).then(|| plan.display.line_level());
        let outputs = Outputs {
            clock,
            start: info.start,
            state,
            lines,
            line_level,
            brief,
            recording: Mutex::new(recording),
        };
        Ok(Self { info, outputs: Arc::new(outputs), display: None })
    }

    /// Starts the dashboard or prints lines, in threads, so that a slow terminal or pipe does not
    /// delay a node.
    pub(crate) fn show(
        &mut self,
        plan: &SessionPlan<'_>,
        host: Host,
        on_command: impl Fn(HostCommand) + Send + 'static,
        shutdown: Shutdown,
    ) -> Result<(), CliError> {
        if let Some(state) = &self.outputs.state {
            // Without a dashboard, declare no controls, so that the advice for problems mentions no
            // keys.
            state.declare(if plan.has_dashboard() { host } else { host.without_controls() });
        }

        if let Some((format, queue)) = plan.format.zip(self.outputs.lines.clone()) {
            let bar_columns = if format == Format::Plain {
                rumormill_ui::terminal::terminal_columns()
            } else {
                None
            };
            let lines =
                plan.display.lines(format, &self.info, plan.backpressure).with_bar(bar_columns);
            let clock = self.outputs.clock.clone();
            let printing =
                Printing { lines, queue, clock, survives_lost_lines: plan.survives_lost_lines };

            let info = self.info.clone();
            self.display = Some(start_printing(Box::new(move || printing.run(&info)), shutdown)?);
        } else if let Some(queue) = self.outputs.brief.clone() {
            let info = self.info.clone();
            let clock = self.outputs.clock.clone();
            let out = Printer::new(plan.backpressure);
            self.display = Some(start_printing(
                Box::new(move || brief::print(&info, &queue, &clock, out)),
                shutdown,
            )?);
        } else if let Some(state) = &self.outputs.state {
            let mut options = plan.display.dashboard_options()?;
            options.autoplay = plan.is_unattended;
            let slot = state.draw_run(&self.info, plan.display.log_level());

            let (guard, ended) = channel();
            start_dashboard(options, plan.switching, slot, shutdown, guard, on_command)
                .map_err(CliError::thread)?;
            self.display = Some(DisplayThread::Dashboard(ended));
        }
        Ok(())
    }

    /// Closes all outputs after the last event, and restores the terminal. Returns the last
    /// snapshot that the dashboard has shown.
    pub(crate) fn close(self, end: Time) -> Option<Arc<Snapshot>> {
        let Outputs { state, lines, recording, .. } = &*self.outputs;
        if let Some(lines) = lines {
            lines.close();
        }
        self.outputs.close_brief();
        let last = state.as_ref().and_then(|state| state.close());

        // Finish the recording before waiting for the printed lines, whose reader may take any
        // time.
        if let Some(recording) = lock(recording).take() {
            recording.finish(end);
        }
        match self.display {
            // Joining fails only if the thread has panicked.
            Some(DisplayThread::Lines(thread)) => drop(thread.join()),
            Some(DisplayThread::Dashboard(ended)) => wait_for_dashboard(&ended),
            None => {}
        }
        last
    }
}

/// Runs `print` on its own thread, and triggers the shutdown when it returns, because then its
/// reader has left.
fn start_printing(
    print: Box<dyn FnOnce() + Send>,
    shutdown: Shutdown,
) -> Result<DisplayThread, CliError> {
    let thread = thread::Builder::new().name("lines".into()).spawn(move || {
        print();
        shutdown.trigger(ShutdownReason::OutputClosed);
    });
    thread.map(DisplayThread::Lines).map_err(CliError::thread)
}
