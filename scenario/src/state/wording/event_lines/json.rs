//! Formats the events of nodes and of the run as JSON lines. The parent module describes the
//! format.

use super::json_time;
use crate::preset::Scene;
use crate::state::model::FailureKind;
use crate::state::records::RunEvent;
use crate::state::topics::names::Names;
use crate::state::wording::log_messages::usual_level;
use rumormill_node::proto::{Event, NodeEvent, Time};
use serde_json::{Value, json};

/// The JSON line of an event without a line feed; `None` if the event is not printed.
pub(super) fn json_line(event: &NodeEvent, names: &Names) -> Option<String> {
    if !is_printed(&event.event) {
        return None;
    }

    let Ok(Value::Object(mut fields)) = serde_json::to_value(&event.event) else { return None };
    let at = json_time(event.at);
    let node = names.node(event.node);
    let mut line = json!({ "at": at, "node": node, "event": fields.remove("event")? });

    if names.has_streams
        && matches!(event.event, Event::BlockMined { .. } | Event::BlockReceived { .. })
    {
        // Events omit the stream if it is the first one.
        fields.entry("stream").or_insert(0.into());
    }
    fields.sort_keys();

    let reason = event.event.reason().map(|reason| Value::from(reason.to_string()));
    for (name, value) in fields {
        match (&reason, to_milliseconds(&value)) {
            (Some(reason), _) if name == "reason" => line[name] = reason.clone(),
            (_, Some(time)) => line[format!("{name}_ms")] = time,
            (_, None) => line[name] = value,
        }
    }
    Some(line.to_string())
}

/// Returns whether an event is printed in the JSON output.
fn is_printed(event: &Event) -> bool {
    match event {
        Event::RoundTrip { .. }
        | Event::PeerHeight { .. }
        | Event::RequestSent { .. }
        | Event::Mining { .. }
        | Event::ProtocolMessage(_) => false,
        // Events that only the dashboard shows have no level.
        _ => usual_level(event).is_some(),
    }
}

/// Converts a duration, as serde serializes it, to milliseconds. Returns `None` for other values.
fn to_milliseconds(value: &Value) -> Option<Value> {
    let seconds = value.get("secs")?.as_u64()?;
    let nanos = value.get("nanos")?.as_u64()?;
    let micros = seconds.saturating_mul(1_000_000).saturating_add(nanos / 1_000);
    Some(if micros.is_multiple_of(1_000) {
        Value::from(micros / 1_000)
    } else {
        Value::from(micros as f64 / 1_000.0)
    })
}

/// Formats an event of the run as a JSON line without a line feed, or returns `None` if it isn't
/// printed.
pub(super) fn json_control(at: Time, control: &RunEvent, names: &Names) -> Option<String> {
    let at = json_time(at);
    let line = match control {
        RunEvent::Down { node, reason } => {
            json!({ "at": at, "node": names.node(*node), "event": "down", "reason": reason })
        }
        // A silent node is reported as `down`, which is the event that scripts know.
        RunEvent::Silent { node, reason } => {
            let node = names.node(*node);
            json!({ "at": at, "node": node, "event": "down", "reason": reason, "silent": true })
        }
        // A protocol's error is left out, because its own event already has a line.
        RunEvent::Failure { failure } if !matches!(failure.kind, FailureKind::Error(_)) => {
            json!({ "at": at, "event": "failure", "text": failure.text })
        }
        RunEvent::Scene(Scene { note: Some(note), .. }) => {
            json!({ "at": at, "event": "note", "text": note })
        }
        _ => return None,
    };
    Some(line.to_string())
}
