//! JSON-RPC 2.0: reads requests, notifications and batches, and writes the answers.
//!
//! A *command* is a request that changes something. It runs in a task of its own, so it's carried
//! out even if its client leaves. Any other request runs only while somebody awaits its answer.

use super::access::Access;
use super::websocket::Session;
use crate::rpc::limits::{BATCH, RESPONSE_BYTES};
use crate::rpc::methods::{Methods, RpcError, SUBSCRIBE, Turns, UNSUBSCRIBE};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};
use std::sync::Arc;

// The first three codes are those of the specification. Servers define the others.
const PARSE_ERROR: i32 = -32_700;
const INVALID_REQUEST: i32 = -32_600;
/// The JSON-RPC error code for a request with more than
/// [`REQUEST_BYTES`](crate::rpc::limits::REQUEST_BYTES).
const LONG_REQUEST: i32 = -32_007;
const LONG_RESPONSE: i32 = -32_008;
const LONG_BATCH: i32 = -32_010;

/// The response to a request or a batch, once it's ready. It's `None` if there are only
/// notifications, or if the response has been sent already.
type Answer = BoxFuture<'static, Option<String>>;

/// The client behind the JSON-RPC requests of one connection.
#[derive(Clone)]
pub struct Caller {
    methods: Arc<Methods>,
    access: Access,
    turns: Arc<Turns>,
    /// The WebSocket session, which subscriptions need. It is `None` over plain HTTP and within a
    /// batch.
    session: Option<Arc<Session>>,
}

impl Caller {
    /// Creates a client whose `access` decides which of the `methods` it may call.
    pub fn new(methods: Arc<Methods>, access: Access) -> Self {
        Self { methods, access, turns: Arc::default(), session: None }
    }

    pub(super) fn with_session(self, session: Arc<Session>) -> Self {
        Self { session: Some(session), ..self }
    }
}

#[derive(Deserialize)]
struct Request {
    jsonrpc: String,
    /// The request's id as the client wrote it: a string, any number or `null`. A request without
    /// one is a notification.
    #[serde(default, deserialize_with = "present")]
    id: Option<Box<RawValue>>,
    method: String,
    #[serde(default)]
    params: Option<Box<RawValue>>,
}

impl Request {
    /// Reads a request, or returns the error response for an invalid one.
    fn parse(text: &[u8]) -> Result<Self, String> {
        match serde_json::from_slice::<Self>(text) {
            Ok(request) if is_object(text) && request.is_valid() => Ok(request),
            _ => Err(invalid_request(text)),
        }
    }

    fn is_valid(&self) -> bool {
        self.jsonrpc == "2.0"
            && self.id.as_deref().is_none_or(is_id)
            && self.params.as_deref().is_none_or(|params| params.get().starts_with(['{', '[']))
    }
}

/// Deserializes a field as `Some` even if it is `null`, to tell a `null` id from a missing one.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Deserialize::deserialize(deserializer).map(Some)
}

/// Returns whether JSON text is an object. Serde would also read a struct from an array.
fn is_object(text: &[u8]) -> bool {
    text.trim_ascii_start().starts_with(b"{")
}

fn is_id(value: &RawValue) -> bool {
    matches!(value.get().as_bytes().first(), Some(b'"' | b'-' | b'0'..=b'9' | b'n'))
}

/// Starts a JSON-RPC request or batch in the current runtime, and returns its future response.
///
/// Commands have started when this function returns, so they start in the order of its calls.
/// Dropping the future cancels only what doesn't change anything.
pub fn answer(caller: &Caller, text: &[u8]) -> Answer {
    if text.trim_ascii_start().starts_with(b"[") {
        return start_batch(caller, text);
    }
    match Request::parse(text) {
        Ok(request) => start(caller, request),
        Err(response) => ready(Some(response)),
    }
}

fn ready(response: Option<String>) -> Answer {
    Box::pin(std::future::ready(response))
}

/// Runs a request until it first has to wait, and returns its future response.
fn start(caller: &Caller, request: Request) -> Answer {
    let is_command = caller.methods.is_command(&request.method);
    let mut answer: Answer = Box::pin(execute(caller.clone(), request));
    if let Some(response) = (&mut answer).now_or_never() {
        return ready(response);
    }
    if !is_command {
        return answer;
    }

    let task = tokio::spawn(answer);
    Box::pin(async { task.await.ok().flatten() })
}

fn start_batch(caller: &Caller, text: &[u8]) -> Answer {
    let requests = match parse_batch(text) {
        Ok(requests) => requests,
        Err(response) => return ready(Some(response)),
    };
    let caller = Caller { session: None, ..caller.clone() };
    let is_command = |request: &Request| caller.methods.is_command(&request.method);
    let first_command = requests.iter().position(|request| request.as_ref().is_ok_and(is_command));

    let mut answers: Vec<Answer> = Vec::new();
    for (position, request) in requests.into_iter().enumerate() {
        let precedes_commands = first_command.is_some_and(|first| position < first);
        answers.push(match request {
            Ok(request) if is_command(&request) || precedes_commands => start(&caller, request),
            // Any other query starts once the elements before it are answered. So it sees their
            // effect, and the batch can stop when its response gets too long.
            Ok(request) => Box::pin(execute(caller.clone(), request)),
            Err(response) => ready(Some(response)),
        });
    }
    Box::pin(join_responses(answers))
}

/// Reads the elements of a batch, or returns the error response for the batch as a whole.
fn parse_batch(text: &[u8]) -> Result<Vec<Result<Request, String>>, String> {
    let elements: Vec<&RawValue> =
        serde_json::from_slice(text).map_err(|reason| parse_error(&reason))?;
    if elements.is_empty() {
        return Err(error("null", INVALID_REQUEST, "the batch is empty"));
    }
    if elements.len() > BATCH {
        let message = format!("the batch has {} requests, the limit is {BATCH}", elements.len());
        return Err(error("null", LONG_BATCH, &message));
    }
    Ok(elements.iter().map(|element| Request::parse(element.get().as_bytes())).collect())
}

/// Awaits the answers of a batch one after the other, and returns them as a JSON array.
async fn join_responses(answers: Vec<Answer>) -> Option<String> {
    let mut responses = String::new();
    for answer in answers {
        if let Some(response) = answer.await {
            responses.push(if responses.is_empty() { '[' } else { ',' });
            responses.push_str(&response);
        }
        if responses.len() > RESPONSE_BYTES {
            return Some(too_long("null"));
        }
    }
    (!responses.is_empty()).then(|| responses + "]")
}

/// Executes one request, and returns its response, if one remains to be sent.
async fn execute(caller: Caller, request: Request) -> Option<String> {
    let method = request.method.as_str();
    let id = request.id.as_deref();
    let params = request.params.as_deref().map(RawValue::get);
    let session = caller.session.as_ref();

    let result = match (method, session, id) {
        // Ignore a subscription that is sent as a notification, because the client would never
        // learn its number.
        (SUBSCRIBE, _, None) => return None,
        (SUBSCRIBE, Some(session), Some(id)) => match session.subscribe(&caller.methods, params) {
            Ok((number, subscription)) => {
                // Send the response here, so that it arrives before the first event.
                session.send(success(id.get(), &number.to_string())).await;
                session.start(number, subscription);
                return None;
            }
            Err(error) => Err(error),
        },
        (SUBSCRIBE, None, _) => Err(RpcError::Unsupported(
            "a subscription needs a request of its own over a WebSocket: connect to ws://HOST:PORT",
        )),
        (UNSUBSCRIBE, ..) => {
            let has_ended = match (session, subscription_number(params)) {
                (Some(session), Some(number)) => session.unsubscribe(number),
                _ => false,
            };
            to_raw_value(&has_ended).map_err(|error| RpcError::Rejected(error.to_string()))
        }
        _ => caller.methods.call(caller.access, &caller.turns, method, params).await,
    };

    // A notification has no id, and gets no response.
    let id = id?.get();
    Some(match result {
        Ok(result) if result.get().len() > RESPONSE_BYTES => too_long(id),
        Ok(result) => success(id, result.get()),
        Err(failed) => error(id, failed.code(), &failed.to_string()),
    })
}

/// Reads the parameter of `events_unsubscribe`, by position or by name.
fn subscription_number(params: Option<&str>) -> Option<u64> {
    let params = serde_json::from_str::<serde_json::Value>(params?).ok()?;
    params.get(0).or(params.get("subscription"))?.as_u64()
}

fn success(id: &str, result: &str) -> String {
    format!("{{\"jsonrpc\":\"2.0\",\"id\":{id},\"result\":{result}}}")
}

fn error(id: &str, code: i32, message: &str) -> String {
    format!(
        "{{\"jsonrpc\":\"2.0\",\"id\":{id},\"error\":{}}}",
        json!({ "code": code, "message": message })
    )
}

fn parse_error(reason: &serde_json::Error) -> String {
    error("null", PARSE_ERROR, &format!("Parse error: the request isn't valid JSON: {reason}"))
}

fn too_long(id: &str) -> String {
    error(
        id,
        LONG_RESPONSE,
        &format!("the answer has more than {RESPONSE_BYTES} bytes: request less at a time"),
    )
}

/// Returns the JSON-RPC error response for a request that exceeds `limit` bytes.
pub(super) fn long_request(limit: usize) -> String {
    error("null", LONG_REQUEST, &format!("the request has more than {limit} bytes"))
}

/// Returns the JSON-RPC error response for a message that isn't a valid request, with its id if it
/// has one.
fn invalid_request(text: &[u8]) -> String {
    #[derive(Deserialize)]
    struct Identified<'a> {
        #[serde(borrow, default)]
        id: Option<&'a RawValue>,
    }
    if let Err(reason) = serde_json::from_slice::<IgnoredAny>(text) {
        return parse_error(&reason);
    }

    let id = match serde_json::from_slice(text) {
        Ok(Identified { id: Some(id) }) if is_object(text) && is_id(id) => id.get(),
        _ => "null",
    };
    let message = "Invalid request: it must be an object with \"jsonrpc\": \"2.0\" and a method. \
                   Its id must be a string or a number, and its params an object or an array";
    error(id, INVALID_REQUEST, message)
}
