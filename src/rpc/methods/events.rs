//! `events_subscribe`: the events of the nodes, as in recordings and on the dashboard.

use super::{Access, Methods, RegisteredMethod, Registry, RpcError, find_node, parameters};
use crate::live_run::EventLine;
use crate::rpc::RpcContext;
use crate::rpc::limits::SUBSCRIBER_TIMEOUT;
use crate::rpc::server::websocket::Session;
use rumormill_node::Event;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::Viewpoint;
use rumormill_scenario::values::toml_errors::nearest;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeSet;
use strum::VariantNames;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;

pub(crate) const SUBSCRIBE: &str = "events_subscribe";
pub(crate) const UNSUBSCRIBE: &str = "events_unsubscribe";
const DESCRIPTION: &str = "\
Streams events over a WebSocket, and returns the subscription's number. They arrive as `events` \
                           notifications, each with one line of a recording: first the header and \
                           the current state, then new events. A subscriber that can't keep up \
                           gets an error.";

/// The error that ends the subscription of a client that can't keep up.
const TOO_SLOW: &str =
    "events arrive faster than this connection reads them: subscribe to fewer events";

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Filter {
    /// Event names, such as `block-mined`. Defaults to all.
    events: Option<BTreeSet<String>>,
    /// The nodes whose events to send. Defaults to all nodes.
    nodes: Option<Vec<String>>,
    /// Set to false to skip the current state.
    state: Option<bool>,
    /// Also send the `history` line that `rumormill watch` uses. Not for clusters.
    #[schemars(extend("x-after-node" = true))]
    history: Option<bool>,
}

#[derive(JsonSchema)]
#[expect(dead_code, reason = "only described here")]
struct Subscription {
    /// The result of `events_subscribe`.
    #[schemars(extend("examples" = [1]))]
    subscription: u64,
}

pub(super) fn add(methods: &mut Registry) {
    let names = methods.describe::<Filter, u64>(SUBSCRIBE, Access::Read, DESCRIPTION);
    let entry = RegisteredMethod { access: Access::Read, needs_turn: false, names, method: None };
    methods.entries.insert(SUBSCRIBE, entry);
    methods.describe::<Subscription, bool>(UNSUBSCRIBE, Access::Read, "Ends a subscription.");
}

impl Methods {
    /// Parses the parameters of `events_subscribe` into the selection of events that the subscriber
    /// wants.
    pub(crate) fn selection(&self, params: Option<&str>) -> Result<Selection, RpcError> {
        let (node, filter) = parameters::parse(SUBSCRIBE, params, &self.entry(SUBSCRIBE)?.names)?;
        let mut filter =
            parameters::convert(&self.subscribe, &filter, |filter| Filter::deserialize(filter))?;
        filter.nodes = filter.nodes.or(node.map(|node| vec![node]));
        Selection::new(&self.server, filter)
    }
}

/// Returns an error if neither a node event nor a run event has this name.
fn check_name(name: &str) -> Result<(), RpcError> {
    let names = || Event::NAMES.iter().chain(RunEvent::VARIANTS).copied();
    if names().any(|known| known == name) {
        return Ok(());
    }
    let hint = match nearest(name, names()) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => format!("the names are {}", names().collect::<Vec<_>>().join(", ")),
    };
    Err(RpcError::Parameters(format!("unknown event {name:?}: {hint}")))
}

/// The events that a subscriber wants.
pub(crate) struct Selection {
    events: Option<BTreeSet<String>>,
    nodes: Option<BTreeSet<u32>>,
    state: bool,
    history: bool,
}

impl Selection {
    fn new(server: &RpcContext, filter: Filter) -> Result<Self, RpcError> {
        let snapshot = server.run.snapshot();
        let index = |name: &String| find_node(&snapshot, name).map(|node| node.index);
        filter.events.iter().flatten().try_for_each(|name| check_name(name))?;
        let nodes = filter.nodes.map(|names| names.iter().map(index).collect()).transpose()?;
        let history = filter.history.unwrap_or(false);
        if history && snapshot.viewpoint() != Viewpoint::OwnNode {
            return Err(RpcError::Unsupported("only a single node keeps a history"));
        }
        Ok(Self { events: filter.events, nodes, state: filter.state.unwrap_or(true), history })
    }

    fn matches(&self, line: &EventLine) -> bool {
        // Every subscriber gets the header, which is the only line without a name.
        if line.name.is_empty() {
            return true;
        }

        let is_wanted_event = self.events.as_ref().is_none_or(|events| events.contains(line.name));
        let is_wanted_node = match (&self.nodes, line.node) {
            (Some(nodes), Some(node)) => nodes.contains(&node),
            _ => true,
        };
        is_wanted_event && is_wanted_node
    }
}

/// The stream of events for one subscriber. It is opened before the subscription is confirmed, so
/// that no event that the subscriber then causes is lost.
pub(crate) struct Feed {
    selection: Selection,
    current: Vec<EventLine>,
    lines: Receiver<EventLine>,
}

impl Feed {
    pub(crate) fn open(methods: &Methods, selection: Selection) -> Self {
        let (current, lines) = methods.server.run.subscribe_with(selection.history);
        Self { selection, current, lines }
    }

    /// Sends events until the subscriber is too slow or the node stops. Returns the reason.
    pub(crate) async fn forward(self, session: &Session, number: u64) -> &'static str {
        let Self { selection, current, mut lines } = self;
        let send = async |line: &EventLine| {
            session.notify(number, line.json.get(), SUBSCRIBER_TIMEOUT).await
        };
        for line in current.into_iter().filter(|line| selection.state && selection.matches(line)) {
            if !send(&line).await {
                return TOO_SLOW;
            }
        }
        loop {
            match lines.recv().await {
                Ok(line) if selection.matches(&line) && !send(&line).await => return TOO_SLOW,
                Ok(_) => {}
                Err(RecvError::Lagged(_)) => return TOO_SLOW,
                Err(RecvError::Closed) => return "the node has stopped",
            }
        }
    }
}
