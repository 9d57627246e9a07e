//! JSON-RPC 2.0: reads requests, notifications and batches, and writes the answers.

use super::access::Access;
use super::websocket::Session;
use crate::rpc::limits::{BATCH, RESPONSE_BYTES};
use crate::rpc::methods::{Methods, RpcError, SUBSCRIBE, UNSUBSCRIBE};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};
use std::borrow::Cow;
use std::sync::Arc;

// The first three codes are those of the specification. Servers define the others.
const PARSE_ERROR: i32 = -32_700;
const INVALID_REQUEST: i32 = -32_600;
/// The JSON-RPC error code for a request with more than
/// [`REQUEST_BYTES`](crate::rpc::limits::REQUEST_BYTES).
const LONG_REQUEST: i32 = -32_007;
const LONG_RESPONSE: i32 = -32_008;
const LONG_BATCH: i32 = -32_010;

/// The client behind JSON-RPC requests: the methods it can call, its access, and its WebSocket
/// session.
#[derive(Clone)]
pub struct Caller {
    pub methods: Arc<Methods>,
    pub access: Access,
    /// The WebSocket session, which subscriptions need. It is `None` over plain HTTP.
    pub session: Option<Arc<Session>>,
}

#[derive(Deserialize)]
struct Request<'a> {
    #[serde(borrow)]
    jsonrpc: Cow<'a, str>,
    /// The request's id as the client wrote it: a string, any number or `null`. A request without
    /// one is a notification.
    #[serde(borrow, default, deserialize_with = "present")]
    id: Option<&'a RawValue>,
    #[serde(borrow)]
    method: Cow<'a, str>,
    #[serde(borrow, default)]
    params: Option<&'a RawValue>,
}

/// Deserializes a field as `Some` even if it is `null`, to tell a `null` id from a missing one.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<&'de RawValue>, D::Error> {
    Deserialize::deserialize(deserializer).map(Some)
}

fn is_id(value: &RawValue) -> bool {
    matches!(value.get().as_bytes().first(), Some(b'"' | b'-' | b'0'..=b'9' | b'n'))
}

/// Executes a JSON-RPC request or batch, and returns the response. Returns `None` if there are only
/// notifications, or if the response has been sent already.
pub async fn answer(caller: &Caller, text: &[u8]) -> Option<String> {
    if text.trim_ascii_start().first() != Some(&b'[') {
        return answer_one(caller, text, caller.session.as_ref()).await;
    }
    let requests: Vec<&RawValue> = match serde_json::from_slice(text) {
        Ok(requests) => requests,
        Err(reason) => return Some(parse_error(&reason)),
    };
    match requests.len() {
        0 => return Some(error("null", INVALID_REQUEST, "the batch is empty")),
        length if length > BATCH => {
            let message = format!("the batch has {length} requests, the limit is {BATCH}");
            return Some(error("null", LONG_BATCH, &message));
        }
        _ => {}
    }
    let mut answers = String::new();
    for request in requests {
        if let Some(answer) = answer_one(caller, request.get().as_bytes(), None).await {
            answers.push(if answers.is_empty() { '[' } else { ',' });
            answers.push_str(&answer);
        }
        if answers.len() > RESPONSE_BYTES {
            return Some(too_long("null"));
        }
    }
    (!answers.is_empty()).then(|| answers + "]")
}

/// Executes one request, and returns its response, if one remains to be sent. `session` is `None`
/// over plain HTTP and within a batch, where subscriptions don't work.
async fn answer_one(
    caller: &Caller,
    text: &[u8],
    session: Option<&Arc<Session>>,
) -> Option<String> {
    let request = match serde_json::from_slice::<Request>(text) {
        Ok(request) if request.jsonrpc == "2.0" && request.id.is_none_or(is_id) => request,
        _ => return Some(invalid_request(text)),
    };
    let Request { id, method, params, .. } = request;
    let params = params.map(RawValue::get);

    let result = match (&*method, session, id) {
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
        _ => caller.methods.call(caller.access, &method, params).await,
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
    let id = serde_json::from_slice::<Identified>(text)
        .ok()
        .and_then(|request| request.id)
        .filter(|id| is_id(id));
    let message = "Invalid request: it needs \"jsonrpc\": \"2.0\", a method, and an id that is a \
                   string or a number";
    error(id.map_or("null", RawValue::get), INVALID_REQUEST, message)
}
