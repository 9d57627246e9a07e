//! The protocol of one node: passes its events to a program, and performs the program's actions.

use super::json;
use super::limits::{MAX_ACTIONS, MAX_NAME, MAX_TIMERS, MESSAGES_PER_SECOND, TIMER_RANGE};
use super::lines::{
    self, Answer, BlockFields, EventLine, PaymentFields, ProgramAction, ProgramEvent, quote,
};
use super::process::Process;
use super::shared::{SharedProgram, State};
use rumormill_node::chain::{BlockId, NodeId, PaymentStatus, Transfer, TxId};
use rumormill_node::proto::{
    ChainReorg, DecisionRefusal, Protocol, ProtocolContext, ProtocolValue, Time,
};
use rumormill_node::util::{Rate, TokenBucket, lock};
use rumormill_node::wire::limits::MAX_DATA;
use rumormill_scenario::limits::DEFAULT_FEE;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const MESSAGES: Rate =
    Rate { burst: MESSAGES_PER_SECOND, count: MESSAGES_PER_SECOND, per: Duration::from_secs(1) };

/// The custom protocol of one node that forwards its events to an external program, and performs
/// the program's actions.
pub(super) struct Bridge {
    shared: Arc<SharedProgram>,
    /// The name and data of each pending timer, by its number.
    timers: BTreeMap<u64, (String, String)>,
    last_timer: u64,
    messages: TokenBucket,
}

impl Bridge {
    pub(super) fn new(shared: Arc<SharedProgram>) -> Self {
        Self { shared, timers: BTreeMap::new(), last_timer: 0, messages: TokenBucket::default() }
    }

    /// Sends an event to the external program, and performs the actions that it answers with. After
    /// its first failure the program gets no more events, and the run ends.
    fn call(&mut self, cx: &mut ProtocolContext<'_>, event: &ProgramEvent<'_>) {
        let shared = Arc::clone(&self.shared);
        let mut state = lock(&shared.state);
        let is_first = matches!(*state, State::NotStarted);
        if is_first {
            *state = shared.start(cx.now());
        }
        let State::Running(process, began) = &mut *state else { return };

        let seconds = |time: Time| time.0 as f64 / 1e6;
        let line = EventLine {
            event,
            node: cx.id(),
            time: seconds(cx.now()),
            clock: (cx.clock() != cx.now()).then(|| seconds(cx.clock())),
            members: is_first.then(|| cx.members().to_vec()),
            debug: (is_first && shared.protocols.is_debugged).then_some(true),
        };
        let problem = match self.exchange(cx, process, &line).and_then(|()| process.finish_event())
        {
            Ok(stderr) => return shared.log(cx, &stderr),
            Err(problem) => problem,
        };

        // A program that the same signal has stopped as this process hasn't failed.
        if process.may_have_been_stopped() && shared.protocols.is_stopping() {
            shared.note_kill("it was stopped along with this process");
        } else {
            shared.fail(cx, &problem, process, &line, *began);
        }
        *state = State::Ended;
    }

    /// Writes one event to the program, and handles its actions until it says `done`.
    fn exchange(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        process: &mut Process,
        event: &EventLine<'_>,
    ) -> Result<(), String> {
        process.begin_event();
        process.write(event)?;
        // Changes to the store and messages are held back until `done`, and then the changes go
        // first. Otherwise a program that fails during an event could send messages that rely on
        // data it hasn't stored.
        let mut changes = Vec::new();
        let mut messages = Vec::new();
        for _ in 0..=MAX_ACTIONS {
            let line = process.read_line()?;
            let wrong = |problem: String| format!("it printed {}: {problem}", quote_line(&line));
            let (action, data) =
                lines::read_action(&line).map_err(|error| explain_bad_line(&line, &error))?;
            let data = json::compact(data).map_err(wrong)?;
            match action {
                ProgramAction::Done {} => {
                    let mut waiting = changes.into_iter().chain(messages);
                    return waiting.try_for_each(|(action, data)| self.perform(cx, action, data));
                }
                ProgramAction::Block { height, id } => {
                    if height.is_some() == id.is_some() {
                        return Err(wrong(
                            "ask for a block with either `height` or `id`".to_owned(),
                        ));
                    }
                    let id = id.or_else(|| cx.ledger().at_height(height?));
                    process
                        .write(&Answer { answer: id.and_then(|id| BlockFields::find(cx, id)) })?;
                }
                ProgramAction::Balance { account } => {
                    process.write(&Answer {
                        answer: cx.balance(&account.unwrap_or(cx.id().account())),
                    })?;
                }
                ProgramAction::Send { ref kind, .. }
                | ProgramAction::SendDatagram { ref kind, .. }
                | ProgramAction::Publish { ref kind, .. } => {
                    self.check_message(cx, kind, &data).map_err(wrong)?;
                    messages.push((action, data));
                }
                ProgramAction::Store { .. } | ProgramAction::Remove { .. } => {
                    changes.push((action, data))
                }
                action => self.perform(cx, action, data).map_err(wrong)?,
            }
        }
        Err(format!(
            "it printed more than {MAX_ACTIONS} actions for one event. Look for a loop that does \
             not end"
        ))
    }

    /// Performs an action that has no answer. `data` is its data or its value, as compact JSON.
    fn perform(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        action: ProgramAction,
        data: String,
    ) -> Result<(), String> {
        match action {
            ProgramAction::Send { to, kind, .. } => {
                self.send(cx, to, &kind, |cx| cx.send(to, &kind, data))
            }
            ProgramAction::SendDatagram { to, kind, .. } => {
                self.send(cx, to, &kind, |cx| cx.send_datagram(to, &kind, data))
            }
            ProgramAction::Publish { kind, .. } => _ = cx.publish(&kind, data),
            ProgramAction::Timer { .. } if self.timers.len() >= MAX_TIMERS => {
                return Err(format!(
                    "{MAX_TIMERS} timers of this node wait already. Look for a timer that sets \
                     more than one other"
                ));
            }
            ProgramAction::Timer { after, name, .. } => {
                self.last_timer += 1;
                self.timers.insert(self.last_timer, (name, data));
                let seconds = after.clamp(TIMER_RANGE.0.as_secs_f64(), TIMER_RANGE.1.as_secs_f64());
                cx.set_timer(Duration::from_secs_f64(seconds), self.last_timer);
            }
            ProgramAction::CancelTimer { name } => {
                for (timer, _) in self.timers.extract_if(.., |_, (own, _)| *own == name) {
                    cx.cancel_timer(timer);
                }
            }
            ProgramAction::Report { text } => cx.report(text),
            ProgramAction::Heard { rumor, from } => self.heard(cx, &rumor, from),
            ProgramAction::Fail { text, details } => cx.fail(text, details),
            ProgramAction::Set { name, .. } => {
                let value = match &*data {
                    "true" | "false" => ProtocolValue::Text(data),
                    other => serde_json::from_str(other)
                        .map_err(|_| "a value is a number, a string or a boolean")?,
                };
                cx.set_value(&name, value).map_err(|error| error.to_string())?;
            }
            ProgramAction::Agree { key, .. } => cx.agree(&key, &json::canonical(&data)),
            ProgramAction::Store { key, .. } => cx
                .store(&key, data)
                .map_err(|error| format!("it cannot store {:?}: {error}", quote(&key)))?,
            ProgramAction::Remove { key } => cx.remove_stored(&key),
            ProgramAction::Pay { to, amount, fee } => {
                cx.pay(to, amount, fee.unwrap_or(DEFAULT_FEE))
            }
            ProgramAction::Mine { parent } => cx.request_block(parent),
            ProgramAction::Fetch { id } => cx.fetch_block(id),
            ProgramAction::Finalize { id } => cx.finalize(id),
            ProgramAction::Block { .. }
            | ProgramAction::Balance { .. }
            | ProgramAction::Done {} => {}
        }
        Ok(())
    }

    /// Sends a message by calling `send`, and warns if that returns false because the receiver is
    /// not a peer.
    fn send(
        &self,
        cx: &mut ProtocolContext<'_>,
        to: NodeId,
        kind: &str,
        send: impl FnOnce(&mut ProtocolContext<'_>) -> bool,
    ) {
        if !send(cx) {
            self.shared.warn(cx, "no peer", |cx| {
                let from = cx.name();
                let to = self.shared.name_of(cx, to);
                format!(
                    "the message {kind:?} was dropped, because {to} is not a peer of {from}. \
                     Further ones get no warning"
                )
            });
        }
    }

    fn heard(&self, cx: &mut ProtocolContext<'_>, rumor: &str, from: Option<NodeId>) {
        if !cx.heard(rumor, from)
            && let Some(from) = from
        {
            self.shared.warn(cx, "rumor from no peer", |cx| {
                let from = self.shared.name_of(cx, from);
                format!(
                    "the rumor {:?} was not counted, because {from} is not a peer of {}. Name the \
                     peer that passed it on, not its origin",
                    quote(rumor),
                    cx.name()
                )
            });
        }
    }

    /// Checks a program's outgoing message against the size limits and the rate limit.
    fn check_message(
        &mut self,
        cx: &ProtocolContext<'_>,
        kind: &str,
        data: &str,
    ) -> Result<(), String> {
        if kind.len() > MAX_NAME || data.len() > MAX_DATA {
            return Err(format!(
                "a message has a kind of at most {MAX_NAME} bytes, and data of at most {MAX_DATA} \
                 bytes"
            ));
        }
        if !self.messages.take(1, &MESSAGES, cx.now()) {
            return Err(format!(
                "this node sends more than {MESSAGES_PER_SECOND} messages a second. Check that it \
                 does not pass on the same one again"
            ));
        }
        Ok(())
    }
}

fn quote_line(line: &[u8]) -> String {
    quote(String::from_utf8_lossy(line).trim_end())
}

/// Explains why a line that a program has printed isn't an action, with advice for the common
/// mistakes.
fn explain_bad_line(line: &[u8], error: &serde_json::Error) -> String {
    let quoted = quote_line(line);
    if !line.trim_ascii_start().starts_with(b"{") {
        format!(
            "it printed {quoted:?}. Standard output is for actions in JSON: print anything else to \
             standard error"
        )
    } else if lines::has_wrong_id(line) {
        format!(
            "it printed {quoted}: {error}. Use an id from an event: names such as n3 are only for \
             display"
        )
    } else {
        format!("it printed {quoted}, which is no action: {error}")
    }
}

impl Protocol for Bridge {
    fn name(&self) -> &'static str {
        self.shared.program.name
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        // The seed must fit the integers of every language.
        let seed = cx.random(i32::MAX as usize);
        let params = cx.params().map(|(name, value)| (name.to_owned(), value.clone())).collect();
        let store = cx
            .all_stored()
            .map(|(key, value)| (key.to_owned(), json::for_program(value)))
            .collect();
        self.call(cx, &ProgramEvent::Start { seed, name: cx.name(), params, store });
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.call(cx, &ProgramEvent::PeerConnected { peer });
    }

    fn on_peer_disconnected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.call(cx, &ProgramEvent::PeerDisconnected { peer });
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        self.call(cx, &ProgramEvent::Message { from, kind, data: json::for_program(data) });
    }

    fn on_published(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        origin: NodeId,
        kind: &str,
        data: &[u8],
    ) {
        self.call(cx, &ProgramEvent::Published { origin, kind, data: json::for_program(data) });
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        if let Some((name, data)) = self.timers.remove(&timer) {
            self.call(cx, &ProgramEvent::Timer { name, data: json::for_program(data.as_bytes()) });
        }
    }

    fn timer_name(&self, timer: u64) -> Option<&str> {
        self.timers.get(&timer).map(|(name, _)| name.as_str())
    }

    fn on_tip(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
        self.call(cx, &ProgramEvent::Tip { id, height });
    }

    fn on_reorg(&mut self, cx: &mut ProtocolContext<'_>, reorg: ChainReorg) {
        self.call(cx, &ProgramEvent::Reorg(reorg));
    }

    fn on_payment(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        id: TxId,
        transfer: &Transfer,
        status: &PaymentStatus,
    ) {
        let height =
            if let PaymentStatus::Confirmed { height, .. } = status { Some(*height) } else { None };
        self.call(
            cx,
            &ProgramEvent::Payment {
                payment: PaymentFields::new(id, transfer),
                state: status.into(),
                height,
            },
        );
    }

    fn on_block_built(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
        self.call(cx, &ProgramEvent::Mined { id, height });
    }

    fn on_block_fetched(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
        self.call(cx, &ProgramEvent::Fetched { id, height });
    }

    fn on_final(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
        self.call(cx, &ProgramEvent::Final { id, height });
    }

    fn on_refused(&mut self, cx: &mut ProtocolContext<'_>, refusal: DecisionRefusal) {
        self.call(cx, &ProgramEvent::Refused { id: refusal.id, reason: refusal.reason });
    }
}
