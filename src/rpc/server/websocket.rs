//! Connections over WebSocket: requests at the same time, and subscriptions.

use super::connections::ConnectionSlot;
use super::json_rpc::{Caller, answer, long_request};
use super::stopped;
use crate::rpc::limits::{
    CLOSE_TIMEOUT, CONNECTION_MESSAGES, PING, REQUEST_BYTES, REQUESTS, SUBSCRIPTIONS,
};
use crate::rpc::methods::{Feed, Methods, RpcError};
use crate::timer;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use rumormill_node::util::lock;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};

/// The size in bytes of the longest WebSocket message that is read to the end, so that the
/// connection survives a request that is somewhat too long.
const READ_BYTES: usize = 2 * REQUEST_BYTES;
/// The size of a WebSocket's read buffer and of its write buffer, in bytes.
const BUFFER: usize = 8 << 10;

type Socket = WebSocketStream<TokioIo<Upgraded>>;
/// When something last arrived from a client, or `None` while the server isn't reading.
type LastHeard = Mutex<Option<Instant>>;

/// The state of one WebSocket connection that its requests share: the outgoing queue and the
/// subscriptions.
pub(crate) struct Session {
    messages: mpsc::Sender<String>,
    slot: Arc<ConnectionSlot>,
    subscriptions: Mutex<Subscriptions>,
}

#[derive(Default)]
struct Subscriptions {
    last_number: u64,
    /// The task of each subscription, by number. It is `None` until the number has been sent to the
    /// client.
    open: BTreeMap<u64, Option<AbortHandle>>,
}

impl Session {
    /// Queues a message for the client. It is lost if the connection has ended.
    pub(crate) async fn send(&self, message: String) {
        let _ = self.messages.send(message).await;
    }

    /// Queues an event for a subscription. Returns false if the client hasn't made room for it
    /// within `timeout`.
    pub(crate) async fn notify(&self, number: u64, event: &str, timeout: Duration) -> bool {
        let message = format!(
            "{{\"jsonrpc\":\"2.0\",\"method\":\"events\",\"params\":{{\"subscription\":{number},\
             \"result\":{event}}}}}"
        );
        self.messages.send_timeout(message, timeout).await.is_ok()
    }

    /// Validates the parameters of a new subscription, and returns its number and its feed of
    /// events.
    pub(crate) fn subscribe(
        &self,
        methods: &Methods,
        params: Option<&str>,
    ) -> Result<(u64, Feed), RpcError> {
        let selection = methods.selection(params)?;
        let mut subscriptions = lock(&self.subscriptions);
        if subscriptions.open.len() >= SUBSCRIPTIONS {
            return Err(RpcError::TooManySubscriptions);
        }
        subscriptions.last_number += 1;
        let number = subscriptions.last_number;
        subscriptions.open.insert(number, None);
        drop(subscriptions);
        Ok((number, Feed::open(methods, selection)))
    }

    /// Sends the events of a subscription until it ends.
    pub(crate) fn start(self: &Arc<Self>, number: u64, feed: Feed) {
        let session = Arc::clone(self);
        let task = tokio::spawn(async move {
            let _busy = session.slot.busy();
            let reason = feed.forward(&session, number).await;
            let params = json!({ "subscription": number, "error": reason });
            session
                .send(json!({ "jsonrpc": "2.0", "method": "events", "params": params }).to_string())
                .await;
            lock(&session.subscriptions).open.remove(&number);
        });
        match lock(&self.subscriptions).open.get_mut(&number) {
            Some(open) => *open = Some(task.abort_handle()),
            // The subscription was cancelled meanwhile, or its connection has ended.
            None => task.abort(),
        }
    }

    /// Cancels a subscription, and returns whether it existed.
    pub(crate) fn unsubscribe(&self, number: u64) -> bool {
        let Some(task) = lock(&self.subscriptions).open.remove(&number) else { return false };
        if let Some(task) = task {
            task.abort();
        }
        true
    }
}

/// Serves a connection until one of the sides ends it.
pub(crate) async fn serve(
    upgraded: Upgraded,
    caller: Caller,
    slot: Arc<ConnectionSlot>,
    mut stop: watch::Receiver<bool>,
) {
    let config = WebSocketConfig::default().read_buffer_size(BUFFER).write_buffer_size(BUFFER);
    let config = config.max_message_size(Some(READ_BYTES)).max_frame_size(Some(READ_BYTES));
    let socket = Socket::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config)).await;
    let (mut sender, receiver) = socket.split();

    let (messages, queued) = mpsc::channel(CONNECTION_MESSAGES);
    let session = Arc::new(Session { messages, slot, subscriptions: Mutex::default() });
    let caller = caller.with_session(Arc::clone(&session));

    let closed = async {
        stopped(&mut stop).await;
        // Wait a moment before closing, so that subscribers learn why their subscriptions end.
        sleep(CLOSE_TIMEOUT).await;
    };
    let heard = Mutex::new(Some(Instant::now()));
    let code = tokio::select! {
        code = read(receiver, &caller, &session, &heard) => code,
        () = write(&mut sender, queued, &heard) => CloseCode::Away,
        () = session.slot.closed() => CloseCode::Again,
        () = closed => CloseCode::Away,
    };

    // Without a closing frame, clients report an abnormal end. This fails if the client has closed
    // the connection itself.
    let _ = timeout(
        CLOSE_TIMEOUT,
        sender.send(Message::Close(Some(CloseFrame { code, reason: "".into() }))),
    )
    .await;

    let open = std::mem::take(&mut lock(&session.subscriptions).open);
    for subscription in open.into_values().flatten() {
        subscription.abort();
    }
}

/// Starts the requests in the order in which they arrive. Returns why the connection ends. Nobody
/// waits for their answers after that, so only the commands among them go on.
async fn read(
    mut receiver: SplitStream<Socket>,
    caller: &Caller,
    session: &Arc<Session>,
    heard: &LastHeard,
) -> CloseCode {
    let mut requests = JoinSet::new();
    loop {
        let received = receiver.next().await;
        *lock(heard) = Some(Instant::now());
        let text = match received {
            Some(Ok(message)) if message.len() > REQUEST_BYTES => {
                session.send(long_request(REQUEST_BYTES)).await;
                continue;
            }
            Some(Ok(message @ (Message::Text(_) | Message::Binary(_)))) => message.into_data(),
            // Control frames need no handling here: the next read sends the answer to a ping or a
            // closing frame.
            Some(Ok(
                Message::Ping(_) | Message::Pong(_) | Message::Close(_) | Message::Frame(_),
            )) => continue,
            Some(Err(Error::Capacity(_))) => {
                // The rest of the message cannot be skipped, so the connection ends.
                session.send(long_request(REQUEST_BYTES)).await;
                sleep(CLOSE_TIMEOUT).await;
                return CloseCode::Size;
            }
            Some(Err(Error::Utf8(_))) => return CloseCode::Invalid,
            Some(Err(_)) => return CloseCode::Protocol,
            None => return CloseCode::Normal,
        };

        // Stop reading while too many requests are running. The client's pongs go unread too, so
        // that time doesn't count as silence.
        *lock(heard) = None;
        while requests.len() >= REQUESTS {
            requests.join_next().await;
        }
        while requests.try_join_next().is_some() {}
        *lock(heard) = Some(Instant::now());

        let answer = answer(caller, &text);
        let session = Arc::clone(session);
        requests.spawn(async move {
            let _busy = session.slot.busy();
            if let Some(answer) = answer.await {
                session.send(answer).await;
            }
        });
    }
}

/// Sends the queued messages and periodic pings over a WebSocket. Returns when the connection
/// is closing, or if nothing arrives for three ping intervals.
async fn write(
    sender: &mut SplitSink<Socket, Message>,
    mut queued: mpsc::Receiver<String>,
    heard: &LastHeard,
) {
    let mut pings = timer::every(PING, Instant::now() + PING);
    loop {
        let sent = tokio::select! {
            Some(message) = queued.recv() => sender.feed(Message::text(message)).await,
            _ = pings.tick() => {
                if lock(heard).is_some_and(|heard| heard.elapsed() > PING * 3) {
                    return;
                }
                sender.feed(Message::Ping(Bytes::new())).await
            }
        };
        // Flush only once the queue is empty, so that several short messages share a packet.
        let flushed = if queued.is_empty() { sender.flush().await } else { Ok(()) };
        if sent.and(flushed).is_err() {
            return;
        }
    }
}
