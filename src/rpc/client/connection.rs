//! The client's end of a connection to the server: calls at the same time, and subscriptions.

use crate::rpc::limits::{REQUEST_BYTES, RESPONSE_BYTES};
use crate::timer;
use futures_util::{SinkExt, StreamExt};
use rumormill_node::small_map::SmallMap;
use rumormill_node::util::sanitize;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::client::{Request as Handshake, Response};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};

/// Longer than any method takes, except `mining_mine`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// A node that sends nothing within twice this time is gone.
const PING: Duration = Duration::from_secs(5);
/// Events that wait for this program before the subscription ends.
const EVENTS: usize = 65_536;
/// Calls that wait to be sent.
const CALLS: usize = 64;

/// Why a call has no result.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The end of a subscription has no code.
    #[error("{message}")]
    Rejected { code: Option<i32>, message: String },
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
    /// Where the events go, if it is a subscription.
    events: Option<mpsc::Sender<Answer>>,
}

/// A connection. It is closed when its last clone is dropped.
#[derive(Clone)]
pub(super) struct Connection {
    calls: mpsc::Sender<Call>,
}

/// The events of a subscription.
pub struct Subscription(mpsc::Receiver<Answer>);

impl Subscription {
    /// The next event, or why there are no more.
    pub async fn next(&mut self) -> Answer {
        self.0.recv().await.unwrap_or(Err(CallError::Lost))
    }
}

impl Connection {
    /// Sends the handshake over a new TCP connection. Also returns the answer to it.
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
        let (calls, queued) = mpsc::channel(CALLS);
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
        // The server ends this call if a block is overdue, and the pings notice a server that
        // hangs.
        if method == "mining_mine" {
            return result.await;
        }
        timeout(REQUEST_TIMEOUT, result).await.map_err(|_| CallError::Timeout)?
    }

    /// Calls a method with parameters by name.
    pub(super) async fn call(&self, method: &str, parameters: Value) -> Answer {
        self.send(method, parameters, None).await
    }

    /// Subscribes to events. If the subscription was dropped, it ends with the next event.
    pub(super) async fn subscribe(&self, parameters: Value) -> Result<Subscription, CallError> {
        let (events, received) = mpsc::channel(EVENTS);
        self.send("events_subscribe", parameters, Some(events)).await?;
        Ok(Subscription(received))
    }
}

/// An answer or an event.
#[derive(Deserialize)]
struct Received<'a> {
    id: Option<u64>,
    /// `None` also if it is `null`.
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

/// What waits for messages of the server.
#[derive(Default)]
struct Waiting {
    last: u64,
    calls: SmallMap<u64, Call>,
    subscriptions: SmallMap<u64, mpsc::Sender<Answer>>,
}

impl Waiting {
    /// Returns the request of a call, or refuses one that's too long. The server's refusal has no
    /// id, so it would answer no call.
    fn add(&mut self, call: Call) -> Option<String> {
        self.last += 1;
        let request = json!({ "jsonrpc": "2.0", "id": self.last, "method": call.method, "params": call.parameters });
        let request = request.to_string();
        if request.len() > REQUEST_BYTES {
            let message = format!(
                "the request has {} bytes, but the limit is {REQUEST_BYTES}: send less at a time",
                request.len()
            );
            let _ = call.answer.send(Err(CallError::Rejected { code: None, message }));
            return None;
        }

        self.calls.insert(self.last, call);
        Some(request)
    }

    /// Passes a message on. Returns the number of a subscription that nobody reads any more.
    fn on_message(&mut self, message: &[u8]) -> Option<u64> {
        let Received { id, result, error, params } = serde_json::from_slice(message).ok()?;
        if let Some(Event { subscription, result, error }) = params {
            let error = error.map(|message| Failure { code: None, message });
            let is_over = error.is_some();
            let events = self.subscriptions.get(&subscription)?;
            // The last free place is for the reason why the subscription ends.
            let is_full = events.capacity() <= 1 && !is_over;
            let event = if is_full { Err(CallError::FellBehind) } else { to_answer(result, error) };
            let is_read = events.try_send(event).is_ok() && !is_full;
            if is_over || !is_read {
                self.subscriptions.remove(&subscription);
            }
            return (!is_read && !is_over).then_some(subscription);
        }
        let call = self.calls.remove(&id?)?;
        if let (Some(events), Some(number)) =
            (call.events, result.and_then(|result| result.get().parse().ok()))
        {
            self.subscriptions.insert(number, events);
        }
        // Fails if the caller no longer waits.
        let _ = call.answer.send(to_answer(result, error));
        None
    }
}

/// Exchanges messages with the server until one of the sides ends the connection.
async fn serve(mut socket: WebSocketStream<TcpStream>, mut calls: mpsc::Receiver<Call>) {
    let (mut waiting, mut heard) = (Waiting::default(), Instant::now());
    let mut pings = timer::every(PING, heard + PING);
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
                let unread = if message.is_text() { waiting.on_message(&message.into_data()) } else { None };
                match unread {
                    Some(number) => {
                        let end = json!({ "jsonrpc": "2.0", "method": "events_unsubscribe", "params": [number] });
                        socket.send(Message::text(end.to_string())).await
                    }
                    None => Ok(()),
                }
            }
            _ = pings.tick() => {
                if heard.elapsed() > PING * 2 {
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
        assert!(matches!(connection.call("chain_tip", Value::Null).await, Err(CallError::Timeout)));
    }

    #[tokio::test]
    async fn subscriber_that_falls_behind_learns_that_and_unsubscribes() {
        let (events, received) = mpsc::channel(3);
        let mut waiting =
            Waiting { subscriptions: SmallMap::from_iter([(7, events)]), ..Waiting::default() };
        let event = json!({ "params": { "subscription": 7, "result": 1 } }).to_string();
        let ended: Vec<_> = (0..5).filter_map(|_| waiting.on_message(event.as_bytes())).collect();
        assert_eq!(ended, [7]);
        let mut subscription = Subscription(received);
        while let Ok(event) = subscription
            .next()
            .await
            .inspect_err(|error| assert!(matches!(error, CallError::FellBehind), "{error}"))
        {
            assert_eq!(event.get(), "1");
        }
    }
}
