//! The client's end of a connection to the server, which multiplexes concurrent calls and
//! subscriptions.

use crate::rpc::limits::{REQUEST_BYTES, RESPONSE_BYTES};
use crate::timer;
use futures_util::{SinkExt, StreamExt};
use rumormill_node::util::sanitize;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::client::{Request as Handshake, Response};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};

/// The timeout of an RPC call. It is longer than any method takes, except `mining_mine`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The interval between keepalive pings. A server that sends nothing for twice this time counts as
/// gone.
const PING_INTERVAL: Duration = Duration::from_secs(5);
/// The capacity of a subscription's event queue. The subscription ends if the queue fills up.
const EVENT_QUEUE_CAPACITY: usize = 65_536;
/// The capacity of the queue of calls that wait to be sent.
const CALL_QUEUE_CAPACITY: usize = 64;

/// Why a call has no result.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The server rejected the call, or ended the subscription. The end of a subscription has no
    /// code.
    #[error("{message}")]
    Rejected { code: Option<i32>, message: String },
    /// The node lacks the method, or a field of its result. Holds the node's version.
    #[error("the node runs version {0}, which is too old for this command: upgrade it")]
    TooOld(String),
    #[error("no answer within {} s", REQUEST_TIMEOUT.as_secs())]
    Timeout,
    #[error("the node has stopped, or the connection was lost")]
    Lost,
    #[error("the node sends events faster than this program shows them")]
    FellBehind,
}

type Answer = Result<Box<RawValue>, CallError>;

struct Call {
    method: String,
    parameters: Value,
    answer: oneshot::Sender<Answer>,
    /// The channel for the events, if the call is a subscription.
    events: Option<mpsc::Sender<Answer>>,
}

/// A handle to a WebSocket connection to an RPC server. The connection closes when the last clone
/// is dropped.
#[derive(Clone)]
pub(super) struct Connection {
    calls: mpsc::Sender<Call>,
}

/// The events of a subscription.
pub struct Subscription(mpsc::Receiver<Answer>);

impl Subscription {
    /// Waits for the next event, or returns why there are no more.
    pub async fn next(&mut self) -> Answer {
        self.0.recv().await.unwrap_or(Err(CallError::Lost))
    }
}

impl Connection {
    /// Performs the WebSocket handshake over a new TCP connection. Also returns the server's HTTP
    /// response.
    pub(super) async fn open(
        stream: TcpStream,
        handshake: Handshake,
    ) -> Result<(Self, Response), Error> {
        stream.set_nodelay(true)?;
        let config = WebSocketConfig::default()
            .max_message_size(Some(RESPONSE_BYTES))
            .max_frame_size(Some(RESPONSE_BYTES));
        let (socket, response) =
            tokio_tungstenite::client_async_with_config(handshake, stream, Some(config)).await?;
        let (calls, queued) = mpsc::channel(CALL_QUEUE_CAPACITY);
        tokio::spawn(serve(socket, queued));
        Ok((Self { calls }, response))
    }

    async fn send(
        &self,
        method: &str,
        parameters: Value,
        events: Option<mpsc::Sender<Answer>>,
    ) -> Answer {
        let (answer, answered) = oneshot::channel();
        let call = Call { method: method.to_owned(), parameters, answer, events };
        let result = async {
            self.calls.send(call).await.map_err(|_| CallError::Lost)?;
            answered.await.map_err(|_| CallError::Lost)?
        };
        // `mining_mine` needs no timeout: the server ends it if a block is overdue, and the pings
        // notice a server that hangs.
        if method == "mining_mine" {
            return result.await;
        }
        timeout(REQUEST_TIMEOUT, result).await.map_err(|_| CallError::Timeout)?
    }

    /// Calls a method with parameters by name.
    pub(super) async fn call(&self, method: &str, parameters: Value) -> Answer {
        self.send(method, parameters, None).await
    }

    /// Subscribes to events. Dropping the `Subscription` unsubscribes when the next event arrives.
    pub(super) async fn subscribe(&self, parameters: Value) -> Result<Subscription, CallError> {
        let (events, received) = mpsc::channel(EVENT_QUEUE_CAPACITY);
        self.send("events_subscribe", parameters, Some(events)).await?;
        Ok(Subscription(received))
    }
}

/// A JSON-RPC message from the server: the response to a call, or an event notification.
#[derive(Deserialize)]
struct Received<'a> {
    id: Option<u64>,
    /// The result of a successful call. It is `None` for a `null` result too.
    #[serde(borrow)]
    result: Option<&'a RawValue>,
    error: Option<Failure>,
    #[serde(borrow)]
    params: Option<Event<'a>>,
}

#[derive(Deserialize)]
struct Failure {
    code: Option<i32>,
    message: String,
}

#[derive(Deserialize)]
struct Event<'a> {
    subscription: u64,
    #[serde(borrow)]
    result: Option<&'a RawValue>,
    /// Why the subscription ends.
    error: Option<String>,
}

fn to_answer(result: Option<&RawValue>, error: Option<Failure>) -> Answer {
    match error {
        Some(Failure { code, message }) => {
            Err(CallError::Rejected { code, message: sanitize(&message) })
        }
        None => Ok(result.unwrap_or(RawValue::NULL).to_owned()),
    }
}

/// The calls and subscriptions of a connection that are waiting for messages from the server.
#[derive(Default)]
struct PendingRequests {
    last_id: u64,
    calls: BTreeMap<u64, Call>,
    subscriptions: BTreeMap<u64, mpsc::Sender<Answer>>,
}

impl PendingRequests {
    /// Registers a call and returns its JSON-RPC request, or fails the call if the request is too
    /// long. The server's refusal would have no id, so it couldn't be matched to the call.
    fn add(&mut self, call: Call) -> Option<String> {
        self.last_id += 1;
        let request = json!({
            "jsonrpc": "2.0",
            "id": self.last_id,
            "method": call.method,
            "params": call.parameters,
        });
        let request = request.to_string();
        if request.len() > REQUEST_BYTES {
            let message = format!(
                "the request has {} bytes, but the limit is {REQUEST_BYTES}: send less at a time",
                request.len()
            );
            let _ = call.answer.send(Err(CallError::Rejected { code: None, message }));
            return None;
        }

        self.calls.insert(self.last_id, call);
        Some(request)
    }

    /// Routes a message from the server to its call or subscription. Returns the id of a
    /// subscription to cancel, because nobody reads it any more.
    fn on_message(&mut self, message: &[u8]) -> Option<u64> {
        let Received { id, result, error, params } = serde_json::from_slice(message).ok()?;
        if let Some(event) = params {
            return self.on_event(event);
        }

        let call = self.calls.remove(&id?)?;
        // The result of `events_subscribe` is the number that its events will carry.
        if let Some(events) = call.events
            && let Some(number) = result.and_then(|result| result.get().parse().ok())
        {
            self.subscriptions.insert(number, events);
        }
        // Sending fails if the caller no longer waits, which is harmless.
        let _ = call.answer.send(to_answer(result, error));
        None
    }

    /// Queues an event for its subscriber. Returns the id of the subscription if it has to be
    /// cancelled, because the subscriber has gone or fallen behind.
    fn on_event(&mut self, event: Event<'_>) -> Option<u64> {
        let Event { subscription, result, error } = event;
        let events = self.subscriptions.get(&subscription)?;

        // The server has ended the subscription, so there is nothing to cancel.
        if let Some(message) = error {
            let _ = events.try_send(to_answer(result, Some(Failure { code: None, message })));
            self.subscriptions.remove(&subscription);
            return None;
        }

        // The queue's last free slot is reserved for the reason why the subscription ends.
        if events.capacity() <= 1 {
            let _ = events.try_send(Err(CallError::FellBehind));
        } else if events.try_send(to_answer(result, None)).is_ok() {
            return None;
        }
        self.subscriptions.remove(&subscription);
        Some(subscription)
    }
}

fn unsubscribe_request(subscription: u64) -> Message {
    let request =
        json!({ "jsonrpc": "2.0", "method": "events_unsubscribe", "params": [subscription] });
    Message::text(request.to_string())
}

/// Exchanges messages with the server until one of the sides ends the connection.
async fn serve(mut socket: WebSocketStream<TcpStream>, mut calls: mpsc::Receiver<Call>) {
    let mut waiting = PendingRequests::default();
    let mut heard = Instant::now();
    let mut pings = timer::every(PING_INTERVAL, heard + PING_INTERVAL);
    loop {
        let sent = tokio::select! {
            call = calls.recv() => {
                let Some(call) = call else { return };
                let Some(request) = waiting.add(call) else { continue };
                socket.send(Message::text(request)).await
            }
            received = socket.next() => {
                let Some(Ok(message)) = received else { return };
                heard = Instant::now();
                if !message.is_text() {
                    continue;
                }
                let Some(unread) = waiting.on_message(&message.into_data()) else { continue };
                socket.send(unsubscribe_request(unread)).await
            }
            _ = pings.tick() => {
                if heard.elapsed() > PING_INTERVAL * 2 {
                    return;
                }
                socket.send(Message::Ping(Bytes::new())).await
            }
        };
        if sent.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[tokio::test(start_paused = true)]
    async fn only_mining_may_take_longer_than_the_timeout() {
        let (calls, mut queued) = mpsc::channel::<Call>(1);
        tokio::spawn(async move {
            while let Some(call) = queued.recv().await {
                tokio::time::sleep(REQUEST_TIMEOUT + Duration::from_secs(1)).await;
                let _ = call.answer.send(Ok(RawValue::NULL.to_owned()));
            }
        });

        let connection = Connection { calls };
        assert!(connection.call("mining_mine", Value::Null).await.is_ok());
        assert_matches!(connection.call("chain_tip", Value::Null).await, Err(CallError::Timeout));
    }

    #[tokio::test]
    async fn subscriber_that_falls_behind_learns_that_and_unsubscribes() {
        let (events, received) = mpsc::channel(3);
        let mut waiting = PendingRequests {
            subscriptions: BTreeMap::from_iter([(7, events)]),
            ..PendingRequests::default()
        };
        let event = json!({ "params": { "subscription": 7, "result": 1 } }).to_string();
        let ended: Vec<_> = (0..5).filter_map(|_| waiting.on_message(event.as_bytes())).collect();
        assert_eq!(ended, [7]);
        let mut subscription = Subscription(received);
        while let Ok(event) = subscription
            .next()
            .await
            .inspect_err(|error| assert_matches!(error, CallError::FellBehind, "{error}"))
        {
            assert_eq!(event.get(), "1");
        }
    }
}
