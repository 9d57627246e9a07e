//! The protocol of one node: passes its events to a program, and performs the program's actions.

use super::Program;
use super::limits::{ACTIONS, MAX_NAME, MESSAGES_PER_SECOND, SHOWN_LINES, TIMER_RANGE, TIMERS};
use super::lines::{self, Action, Answer, BlockFields, Event, EventLine, PaymentFields};
use super::process::Process;
use rumormill_node::chain::{BlockId, NodeId, PaymentStatus, Transfer, TxId};
use rumormill_node::proto::{ChainReorg, Protocol, ProtocolContext, ProtocolValue, Time};
use rumormill_node::util::{Rate, TokenBucket, lock};
use rumormill_node::wire::limits::MAX_DATA;
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::run::node_keys;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

const MESSAGES: Rate = Rate { burst: MESSAGES_PER_SECOND, count: MESSAGES_PER_SECOND, per: Duration::from_secs(1) };
/// Characters of a line that a message quotes.
const QUOTED: usize = 400;

/// What the nodes of a run share.
pub(super) struct Shared {
    program: Program,
    /// The seed of a cluster.
    seed: Option<u64>,
    /// When the first node started.
    began: OnceLock<Time>,
    state: Mutex<State>,
    on_failure: Box<dyn Fn(String) + Send + Sync>,
}

enum State {
    NotStarted,
    Running(Process),
    Failed,
}

impl Shared {
    pub(super) fn new(program: Program, seed: Option<u64>, on_failure: impl Fn(String) + Send + Sync + 'static) -> Self {
        Self { program, seed, began: OnceLock::new(), state: Mutex::new(State::NotStarted), on_failure: Box::new(on_failure) }
    }

    /// The message about a failure: what went wrong, in the program's own words too, and how to repeat it.
    fn describe(&self, problem: &str, stderr: &str, event: &EventLine<'_>, now: Time) -> String {
        let mut text = format!("--protocol {:?}: {problem}\n", self.program.command);
        let lines: Vec<_> = stderr.lines().collect();
        // Writing to a string cannot fail.
        for line in &lines[lines.len().saturating_sub(SHOWN_LINES)..] {
            let _ = writeln!(text, "  | {}", quote(line));
        }
        let index = |seed| {
            (0..rumormill_scenario::limits::MAX_SIMULATED_NODES).find(|index| node_keys(seed, *index).node_id() == event.node)
        };
        let node = self.seed.and_then(index).map_or_else(|| event.node.short(), |index| format!("n{index}"));
        let after = now.since(self.began.get().copied().unwrap_or(now)).as_secs_f64();
        let _ = write!(
            text,
            "  node:  {node}, {after:.3} s after the start\n  event: {}",
            quote(&serde_json::json!(event).to_string())
        );
        if let Some(seed) = self.seed {
            let _ = write!(text, "\n  seed:  {seed} (a simulation repeats with --seed {seed})");
        }
        text
    }
}

fn quote(line: &str) -> String {
    line.char_indices().nth(QUOTED).map_or_else(|| line.to_owned(), |(end, _)| format!("{}…", &line[..end]))
}

pub(super) struct Bridge {
    shared: Arc<Shared>,
    /// Names and data of the waiting timers, by their numbers.
    timers: BTreeMap<u64, (String, Value)>,
    last_timer: u64,
    messages: TokenBucket,
}

impl Bridge {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        Self { shared, timers: BTreeMap::new(), last_timer: 0, messages: TokenBucket::default() }
    }

    /// Has the program handle an event. After its first failure it gets no more, and the run ends.
    fn call(&mut self, cx: &mut ProtocolContext<'_>, event: &Event<'_>) {
        let shared = Arc::clone(&self.shared);
        let mut state = lock(&shared.state);
        if let State::NotStarted = *state {
            shared.began.get_or_init(|| cx.now());
            *state = Process::start(&shared.program.words).map(State::Running).unwrap_or_else(|problem| {
                (shared.on_failure)(format!("--protocol {:?}: {problem}", shared.program.command));
                State::Failed
            });
        }
        let State::Running(process) = &mut *state else { return };
        let line = EventLine { event, node: cx.id(), time: cx.now().0 as f64 / 1e6 };
        match self.exchange(cx, process, &line).and_then(|()| process.finish_event()) {
            Ok(stderr) => stderr.lines().for_each(|line| cx.report(line)),
            Err(problem) => {
                (shared.on_failure)(shared.describe(&problem, &process.abort(), &line, cx.now()));
                *state = State::Failed;
            }
        }
    }

    fn exchange(&mut self, cx: &mut ProtocolContext<'_>, process: &mut Process, event: &EventLine<'_>) -> Result<(), String> {
        process.begin_event();
        process.write(event)?;
        for _ in 0..=ACTIONS {
            let line = process.read_line()?;
            let quoted = || quote(String::from_utf8_lossy(&line).trim_end());
            let action = serde_json::from_slice(&line).map_err(|error| match line.trim_ascii_start().starts_with(b"{") {
                true if lines::has_wrong_id(&line) => {
                    format!("it printed {}: {error}. Use an id from an event: names such as n3 are only for display", quoted())
                }
                true => format!("it printed {}, which is no action: {error}", quoted()),
                false => format!(
                    "it printed {:?}. Standard output is for actions in JSON: print anything else to standard error",
                    quoted()
                ),
            })?;
            match action {
                Action::Done {} => return Ok(()),
                Action::Block { height, id } => {
                    if height.is_some() == id.is_some() {
                        return Err(format!("it printed {}: ask for a block with either `height` or `id`", quoted()));
                    }
                    let id = id.or_else(|| cx.ledger().at_height(height?));
                    process.write(&Answer { answer: id.and_then(|id| BlockFields::find(cx, id)) })?;
                }
                Action::Balance { account } => {
                    process.write(&Answer { answer: cx.balance(&account.unwrap_or(cx.id().account())) })?
                }
                action => self.perform(cx, action).map_err(|problem| format!("it printed {}: {problem}", quoted()))?,
            }
        }
        Err(format!("it printed more than {ACTIONS} actions for one event. Look for a loop that does not end"))
    }

    /// Performs an action that has no answer.
    fn perform(&mut self, cx: &mut ProtocolContext<'_>, action: Action) -> Result<(), String> {
        match action {
            // A peer can disconnect at any time, so a message that is not sent is no mistake.
            Action::Send { to, kind, data } => _ = cx.send(to, &kind, self.encode(cx, &kind, &data)?),
            Action::Publish { kind, data } => _ = cx.publish(&kind, self.encode(cx, &kind, &data)?),
            Action::Timer { .. } if self.timers.len() >= TIMERS => {
                return Err(format!("{TIMERS} timers of this node wait already. Look for a timer that sets more than one other"));
            }
            Action::Timer { after, name, data } => {
                self.last_timer += 1;
                self.timers.insert(self.last_timer, (name, data));
                let seconds = after.clamp(TIMER_RANGE.0.as_secs_f64(), TIMER_RANGE.1.as_secs_f64());
                cx.set_timer(Duration::from_secs_f64(seconds), self.last_timer);
            }
            Action::Report { text } => cx.report(text),
            Action::Set { name, value } => {
                let value = match value {
                    Value::Bool(truth) => ProtocolValue::Text(truth.to_string()),
                    other => serde_json::from_value(other).map_err(|_| "a value is a number, a string or a boolean")?,
                };
                cx.set_value(&name, value).map_err(|error| error.to_string())?;
            }
            Action::Pay { to, amount, fee } => cx.pay(to, amount, fee.unwrap_or(DEFAULT_FEE)),
            Action::Block { .. } | Action::Balance { .. } | Action::Done {} => {}
        }
        Ok(())
    }

    /// The bytes of a message, if it is within the limits.
    fn encode(&mut self, cx: &ProtocolContext<'_>, kind: &str, data: &Value) -> Result<String, String> {
        let data = data.to_string();
        if kind.len() > MAX_NAME || data.len() > MAX_DATA {
            return Err(format!("a message has a kind of at most {MAX_NAME} bytes, and data of at most {MAX_DATA} bytes"));
        }
        if !self.messages.take(1, &MESSAGES, cx.now()) {
            return Err(format!(
                "this node sends more than {MESSAGES_PER_SECOND} messages a second. Check that it does not pass on the same one again"
            ));
        }
        Ok(data)
    }
}

impl Protocol for Bridge {
    fn name(&self) -> &'static str {
        self.shared.program.name
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        // It fits the integers of every language.
        let seed = cx.random(i32::MAX as usize);
        self.call(cx, &Event::Start { seed });
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.call(cx, &Event::PeerConnected { peer });
    }

    fn on_peer_disconnected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.call(cx, &Event::PeerDisconnected { peer });
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        self.call(cx, &Event::Message { from, kind, data: lines::data(data) });
    }

    fn on_published(&mut self, cx: &mut ProtocolContext<'_>, origin: NodeId, kind: &str, data: &[u8]) {
        self.call(cx, &Event::Published { origin, kind, data: lines::data(data) });
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        if let Some((name, data)) = self.timers.remove(&timer) {
            self.call(cx, &Event::Timer { name, data });
        }
    }

    fn on_tip(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
        self.call(cx, &Event::Tip { id, height });
    }

    fn on_reorg(&mut self, cx: &mut ProtocolContext<'_>, reorg: ChainReorg) {
        self.call(cx, &Event::Reorg(reorg));
    }

    fn on_payment(&mut self, cx: &mut ProtocolContext<'_>, id: TxId, transfer: &Transfer, status: &PaymentStatus) {
        let height = if let PaymentStatus::Confirmed { height, .. } = status { Some(*height) } else { None };
        self.call(cx, &Event::Payment { payment: PaymentFields::new(id, transfer), state: status.into(), height });
    }
}
