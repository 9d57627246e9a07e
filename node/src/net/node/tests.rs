use super::super::clock::Clock;
use super::events::subscription;
use super::*;
use crate::chain::{Account, BlockId, KeyPair, Transaction, Transfer, ValidationJob};
use crate::net::limits::EVENT_BUFFER;
use crate::proto::limits::OUTBOX_MESSAGES;
use crate::proto::{
    Backlog, Bandwidth, BehaviorWrapper, Config, ConnectionId, Event, Input, Mining, NodeBehavior,
    Output, Priority, State, Time,
};
use crate::store::fixture::{Chain, spec};
use crate::store::{Batch, DiskSwitch, MemoryStore, SharedStore, Store};
use crate::testing::gossip::noise;
use crate::testing::nodes::TIMEOUT;
use crate::wire::Message;
use std::assert_matches;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::timeout;

async fn start() -> Node {
    Node::builder(ChainSpec::lab())
        .keys(ChainSpec::lab_faucet())
        .listen(([127, 0, 0, 1], 0))
        .spawn()
        .await
        .unwrap()
}

#[tokio::test]
async fn queries_answer_from_the_state() {
    let node = start().await;
    let tip = node.tip().await.unwrap();
    assert_eq!((tip.id, tip.height), (ChainSpec::lab().genesis_id(), 0));
    assert_eq!(node.block(tip.id).await.unwrap().map(|block| block.id()), Some(tip.id));
    assert_eq!(node.block(BlockId([7; 32])).await, Ok(None));
    assert_eq!(node.peers().await, Ok(Vec::new()));
    let (account, balance) = ChainSpec::lab().allocation[0];
    assert_eq!(node.account(account).await, Ok(Account { balance, nonce: 0 }));
    assert_eq!(
        node.account(KeyPair::from_seed([9; 32]).account_id()).await,
        Ok(Account::default())
    );
    node.stop().await.unwrap();
}

#[tokio::test]
async fn builder_calls_have_no_order() {
    let first = start().await;
    let mut events = first.events();
    let config = |agent: &str| Config { agent: agent.to_owned(), ..Config::default() };
    let builder = || Node::builder(ChainSpec::lab()).bootstrap(first.address());
    for (builder, expected) in [
        (builder().config(config("a")), "a"),
        (Node::builder(ChainSpec::lab()).config(config("b")).bootstrap(first.address()), "b"),
    ] {
        let node = builder.spawn().await.unwrap();
        let met = async {
            loop {
                let event = events.next().await.unwrap();
                if matches!(event, Event::NewPeer { agent, .. } if agent == expected) {
                    break;
                }
            }
        };
        timeout(TIMEOUT, met).await.expect("the node does not connect");
        node.stop().await.unwrap();
    }
}

#[tokio::test]
async fn submitted_transactions_are_accepted_or_rejected() {
    let (node, faucet, chain) = (start().await, ChainSpec::lab_faucet(), ChainSpec::lab().chain);
    let to = KeyPair::from_seed([9; 32]).account_id();
    let paid = node.transfer(to, 5, 1).await.unwrap();
    let transfer = Transfer { chain, from: faucet.account_id(), to, amount: 5, fee: 1, nonce: 1 };
    let submitted = node.submit(transfer.sign(&faucet)).await.unwrap();
    let mempool: Vec<_> = node.mempool().await.unwrap().iter().map(Transaction::id).collect();
    assert_eq!(mempool, [paid, submitted]);

    assert_matches!(node.transfer(to, u64::MAX, 1).await, Err(RequestError::Rejected(_)));
    let forged = transfer.sign(&KeyPair::from_seed([9; 32]));
    assert_matches!(node.submit(forged).await, Err(RequestError::Rejected(_)));
    node.stop().await.unwrap();
}

#[tokio::test]
async fn requests_fail_after_the_node_has_stopped() {
    let node = start().await;
    let mut events = node.events();
    node.command(Command::Shutdown);
    timeout(TIMEOUT, async { while events.next().await.is_some() {} })
        .await
        .expect("the node does not stop");
    assert_eq!(node.tip().await, Err(RequestError::Stopped));
    assert_eq!(node.transfer(node.id().account(), 1, 1).await, Err(RequestError::Stopped));
    assert_eq!(node.connect(([127, 0, 0, 1], 1).into()).await, Err(RequestError::Stopped));
    assert_eq!(node.events().next().await, None);
    node.stop().await.unwrap();
}

/// Adds one output to the node's start, and records some of its inputs.
struct Recorder {
    state: State,
    output: Arc<Mutex<Option<Output>>>,
    inputs: Arc<Mutex<Vec<&'static str>>>,
}

impl NodeBehavior for Recorder {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.state.start(now, out);
        out.extend(self.output.lock().unwrap().take());
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let name = match &input {
            Input::Validated(_) => Some("validated"),
            Input::Command(Command::Shutdown) => Some("shutdown"),
            _ => None,
        };
        self.inputs.lock().unwrap().extend(name);
        self.state.handle(now, input, out);
    }

    fn next_deadline(&self) -> Time {
        self.state.next_deadline()
    }

    fn state(&self) -> &State {
        &self.state
    }
}

/// Starts a node with one more output, and stops it immediately. Returns the result and the
/// recorded inputs.
async fn stop_after(
    output: Output,
    store: Box<dyn Store>,
) -> (Result<(), StopError>, Vec<&'static str>) {
    let (output, inputs) = (Arc::new(Mutex::new(Some(output))), Arc::<Mutex<Vec<_>>>::default());
    let recorded = Arc::clone(&inputs);
    let wrapper: BehaviorWrapper = Arc::new(move |state| {
        Box::new(Recorder { state, output: Arc::clone(&output), inputs: Arc::clone(&recorded) })
            as Box<dyn NodeBehavior>
    });
    let node = Node::builder(spec()).store(store).behavior(wrapper).spawn().await.unwrap();
    let result = node.stop().await;
    let inputs = inputs.lock().unwrap().clone();
    (result, inputs)
}

/// Overfills the outbox of each connection, and passes on what was dropped at the deadline that the
/// report has set.
struct Overfiller {
    state: State,
    dropped: Vec<Message>,
    reports: tokio::sync::mpsc::UnboundedSender<Vec<Message>>,
}

fn numbered(nonce: usize) -> Message {
    Message::Ping { nonce: nonce as u64, time: 0 }
}

impl NodeBehavior for Overfiller {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.state.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::Connected { connection, .. } => {
                // The first message makes room for others, as does the second. The last one finds
                // none.
                let priorities = [
                    vec![Priority::Low],
                    vec![Priority::Normal; OUTBOX_MESSAGES + 1],
                    vec![Priority::Low],
                ];
                for (index, priority) in priorities.concat().into_iter().enumerate() {
                    out.push(Output::Send {
                        to: vec![connection],
                        message: Arc::new(numbered(index)),
                        priority,
                    });
                }
            }
            Input::Deadline => self.reports.send(std::mem::take(&mut self.dropped)).unwrap(),
            input => self.state.handle(now, input, out),
        }
    }

    fn on_dropped(&mut self, _: Time, _: ConnectionId, message: &Message) {
        self.dropped.push(message.clone());
    }

    fn next_deadline(&self) -> Time {
        if self.dropped.is_empty() { Time::MAX } else { Time(0) }
    }

    fn state(&self) -> &State {
        &self.state
    }
}

#[tokio::test]
async fn dropped_messages_of_low_priority_are_reported() {
    let (reports, mut reported) = tokio::sync::mpsc::unbounded_channel();
    let wrapper: BehaviorWrapper = Arc::new(move |state| {
        Box::new(Overfiller { state, dropped: Vec::new(), reports: reports.clone() })
    });
    let node = Node::builder(ChainSpec::lab())
        .listen(([127, 0, 0, 1], 0))
        .behavior(wrapper)
        .spawn()
        .await
        .unwrap();
    let _peer = Node::builder(ChainSpec::lab()).bootstrap(node.address()).spawn().await.unwrap();

    // The test has one thread, so the connection sends nothing until all messages are queued.
    let dropped = timeout(TIMEOUT, reported.recv()).await.expect("nothing is reported");
    assert_eq!(dropped, Some(vec![numbered(0), numbered(OUTBOX_MESSAGES + 2)]));
}

/// Passes on the reports of a backlog, to its node and to the test.
struct BacklogWatcher {
    state: State,
    reports: tokio::sync::mpsc::UnboundedSender<Backlog>,
}

impl NodeBehavior for BacklogWatcher {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.state.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        self.state.handle(now, input, out);

        let is_new_peer = |output: &Output| matches!(output, Output::Event(Event::NewPeer { .. }));
        if out.iter().any(is_new_peer) {
            let command =
                Command::Publish { topic: String::new(), kind: String::new(), data: noise(16_000) };
            self.state.handle(now, Input::Command(command), out);
        }
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        self.state.on_backlog(now, connection, backlog);
        // The test may have ended.
        let _ = self.reports.send(backlog);
    }

    fn next_deadline(&self) -> Time {
        self.state.next_deadline()
    }

    fn state(&self) -> &State {
        &self.state
    }
}

#[tokio::test]
async fn backlog_is_reported_with_its_cause_until_it_ends() {
    let limit = Some(32_000);
    for bandwidth in
        [Bandwidth { total: limit, peer: None }, Bandwidth { total: None, peer: limit }]
    {
        let (reports, mut reported) = tokio::sync::mpsc::unbounded_channel();
        let wrapper: BehaviorWrapper =
            Arc::new(move |state| Box::new(BacklogWatcher { state, reports: reports.clone() }));
        let builder =
            Node::builder(ChainSpec::lab()).config(Config { bandwidth, ..Config::default() });
        let node = builder.listen(([127, 0, 0, 1], 0)).behavior(wrapper).spawn().await.unwrap();
        let _peer =
            Node::builder(ChainSpec::lab()).bootstrap(node.address()).spawn().await.unwrap();

        let mut next =
            async || timeout(TIMEOUT, reported.recv()).await.expect("nothing is reported").unwrap();
        let has_expected_cause = |backlog: Backlog| {
            backlog.bytes > 1_000 && backlog.is_link_full == bandwidth.peer.is_some()
        };
        while !has_expected_cause(next().await) {}
        while next().await != Backlog::default() {}
    }
}

#[tokio::test]
async fn stop_waits_for_blocks_in_validation() {
    let spec = Arc::new(spec());
    let (_, parent_state) = spec.genesis();
    let block = Chain::new().block();
    let job = ValidationJob {
        id: block.id(),
        spec,
        block,
        parent_state,
        check_signatures: true,
        following: Vec::new(),
    };
    let (result, inputs) = stop_after(Output::Validate(job), Box::new(MemoryStore::new())).await;
    assert_eq!(result, Ok(()));
    assert_eq!(inputs, ["validated", "shutdown"]);
}

#[tokio::test]
async fn stop_reports_a_failed_commit() {
    let disk = DiskSwitch::default();
    let store = || {
        Box::new(
            SharedStore::new(Box::new(MemoryStore::new()))
                .with_disk(disk.clone(), PathBuf::from("there")),
        )
    };
    let batch: Batch = Chain::new().batch();
    let (result, _) = stop_after(Output::Store(batch.clone()), store()).await;
    assert_eq!(result, Ok(()));
    disk.set_full(true);
    let (result, _) = stop_after(Output::Store(batch), store()).await;
    assert_matches!(&result, Err(error) if error.to_string().contains("no space"));
}

#[tokio::test]
async fn event_stream_ends_with_the_node() {
    let node = start().await;
    let mut events = node.events();
    node.execute(Command::Shutdown).await.unwrap_err();
    let mut last = None;
    let end = async {
        while let Some(event) = events.next().await {
            last = Some(event);
        }
    };
    timeout(TIMEOUT, end).await.expect("the events do not end");
    assert_eq!(last, Some(Event::Stopped));
}

/// Otherwise other nodes reject its blocks, because they are from the future.
#[tokio::test]
async fn blocks_have_the_system_time_after_it_was_set_back() {
    const HOUR: Duration = Duration::from_secs(3_600);
    let back = Arc::<AtomicU64>::default();
    let system = {
        let back = Arc::clone(&back);
        move || {
            SystemTime::now().duration_since(UNIX_EPOCH).unwrap()
                - Duration::from_secs(back.load(Ordering::Relaxed))
        }
    };
    let spec = ChainSpec { initial_difficulty: 10, ..ChainSpec::lab() };
    let node = Node::builder(spec)
        .clock(Clock::with_system(Arc::new(system.clone())))
        .spawn()
        .await
        .unwrap();
    back.store(HOUR.as_secs(), Ordering::Relaxed);
    let mut events = node.events();
    node.command(Command::MineBlock);
    let mined = async {
        while let Some(event) = events.next().await {
            if let Event::BlockMined { id, .. } = event {
                return node.block(id).await.unwrap().unwrap().header.time;
            }
        }
        panic!("the node stopped");
    };
    let time = tokio::time::timeout(Duration::from_secs(30), mined).await.unwrap();
    let difference = time.abs_diff(system().as_millis() as u64);
    assert!(difference < 120_000, "the block differs from the system time by {difference} ms");
    node.stop().await.unwrap();
}

/// A fast search must not use up the tries of the next one.
#[tokio::test]
async fn miner_keeps_its_speed_after_a_block_on_request() {
    let spec = ChainSpec { initial_difficulty: 20, ..ChainSpec::lab() };
    let config = Config { mining: Some(Mining { tries_per_second: 50 }), ..Config::default() };
    let node = Node::builder(spec).config(config).spawn().await.unwrap();
    let mut events = node.events();
    node.command(Command::MineBlock);
    let mined = async {
        let mut count = 0;
        while count < 4 {
            count += u32::from(matches!(events.next().await, Some(Event::BlockMined { .. })));
        }
    };
    // They take two seconds.
    tokio::time::timeout(Duration::from_secs(60), mined).await.expect("the miner stands still");
    node.stop().await.unwrap();
}

#[tokio::test]
async fn slow_reader_misses_the_latest_events_and_knows_how_many() {
    let (subscriber, mut events) = subscription();
    let mut publisher = EventPublisher::new(None);
    publisher.subscribers.push(subscriber);
    let event = |number: usize| Event::Warning { text: number.to_string() };
    for number in 0..EVENT_BUFFER + 3 {
        publisher.publish(Time::default(), event(number));
    }
    assert_eq!(events.missed(), 3);
    for number in 0..EVENT_BUFFER {
        assert_eq!(events.next().await, Some(event(number)));
    }
    publisher.publish(Time::default(), event(7));
    assert_eq!(events.next().await, Some(event(7)));
    drop(publisher);
    assert_eq!(events.next().await, None);
}

#[test]
fn dropped_streams_are_removed() {
    let (subscriber, events) = subscription();
    let mut publisher = EventPublisher::new(None);
    publisher.subscribers.push(subscriber);
    drop(events);
    publisher.publish(Time::default(), Event::Stopped);
    assert!(publisher.subscribers.is_empty());
}
