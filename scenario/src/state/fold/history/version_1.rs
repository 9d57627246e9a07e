//! Upgrades a history of version 1, which has no `version` field, to version 2.
//!
//! Version 1 keeps most facts about a node in one large object, and most of them have the same
//! names in version 2. So each topic gets a copy of that object, with the fields that differ, and
//! ignores the rest. If a required field is missing, the reader rejects the result.

use serde_json::{Value, json};

/// The names of the version 1 fields whose durations are timestamps. Timestamps in tuples are
/// marked where the tuples are upgraded.
const TIMESTAMPS: [&str; 14] = [
    "alone_since",
    "at",
    "began",
    "behind_since",
    "connected_at",
    "last_report",
    "measured_until",
    "next_attempt",
    "since",
    "started_at",
    "state_since",
    "tip_since",
    "until",
    "warns_until",
];

pub(super) fn upgrade(mut old: Value) -> Value {
    mark_timestamps(&mut old);
    let totals = &old["totals"];
    let relay_list = |list: &Value| map(list, |entry| relay(entry, &old["names"]));
    json!({
        "version": 2,
        "taken_at": timestamp(&old["now"][0]),
        "journal_clock": old["now"][1],
        "node": node(&old["view"]),
        "journal": old["journal"],
        "names": old["names"],
        "has_streams": old["has_streams"],
        "blocks": map(&old["blocks"], |block| tree_block(&block["line"])),
        "reorgs": {
            "total": { "count": totals["reorgs"], "deepest": old["view"]["node"]["reorgs"][1] },
            "combined": totals["combined_reorgs"],
            "recent": map(&old["reorgs"], reorg),
        },
        "relays": { "lists": map(&old["relays"]["lists"], relay_list) },
        "payments": payments(&old["payments"]),
        "log": map(&old["log"], |entry| with(&entry[0], json!({ "is_users_payment": entry[1] }))),
        "traffic_totals": with(totals, json!({ "kinds": old["messages"] })),
    })
}

fn node(view: &Value) -> Value {
    let node = &view["node"];
    let connections = &view["connections"];
    let address = if node["address"] == "" { &Value::Null } else { &node["address"] };
    let remembered = map(&connections["remembered"], |peer| json!([peer[0], reputation(&peer[1])]));
    let blocks = map(&view["blocks"]["blocks"], |own| block(&own[2], &own[0], &own[1]));

    json!({
        "lifecycle": with(node, json!({ "address": address, "is_removed": false })),
        "condition": with(node, json!({ "warnings": map(&node["warnings"], timed_pair) })),
        "connections": with(node, json!({
            "open": by_connection(connections, connection),
            "remembered": remembered,
        })),
        "absent_peers": node["absent_peers"],
        "discovery": node,
        "bans": { "listed": node["bans"], "unlisted": {} },
        "chain": with(node, json!({ "blocks": blocks })),
        "sync": with(&node["sync"], json!({
            "progress": progress(&view["progress"]),
            "downloads": by_connection(connections, download),
            "behind_since": view["behind_since"],
        })),
        "payments": with(node, json!({
            "confirmed": node["transactions"],
            "mempool": node["mempool"][0],
            "mempool_bytes": node["mempool"][1],
        })),
        "traffic": with(view, json!({
            "links": by_connection(connections, link_traffic),
            "samples": node["traffic"],
            "peer_bandwidth": node["peer_bandwidth"],
            "sampled_seconds": connections["sampled_seconds"],
        })),
        "values": node["values"],
    })
}

fn by_connection(connections: &Value, upgrade: fn(&Value) -> Value) -> Value {
    let Some(list) = connections["list"].as_array() else { return Value::Null };
    list.iter().map(|old| (old["peer"]["connection"].to_string(), upgrade(old))).collect()
}

fn connection(old: &Value) -> Value {
    let peer = &old["peer"];
    let facts =
        with(peer, json!({ "mined": old["mined"], "drops": map(&peer["drops"], drop_count) }));
    with(peer, json!({ "facts": facts, "reputation": reputation(&peer["reputation_history"]) }))
}

fn reputation(changes: &Value) -> Value {
    let changes = map(changes, |change| {
        with(
            change,
            json!({ "delta": hundredths(&change["delta"]), "value": hundredths(&change["value"]) }),
        )
    });
    json!({ "changes": changes, "unlisted": [] })
}

fn hundredths(points: &Value) -> Option<i32> {
    Some((points.as_f64()? * 100.0).round() as i32)
}

/// Upgrades a count of dropped messages. Version 1 stores the reason as display text.
fn drop_count(old: &Value) -> Value {
    let reason = old[0].as_str().map(|text| match text {
        "rejected by the mempool" => "mempool",
        "rate limit exceeded" => "rate-limited",
        "too many signature checks" => "overloaded",
        same => same,
    });
    json!([reason, old[1]])
}

fn download(old: &Value) -> Value {
    let peer = &old["peer"];
    json!({
        "requested": peer["requested_blocks"][0],
        "window": peer["requested_blocks"][1],
        "received": peer["received_blocks"],
        "progress": progress(&old["blocks"]),
    })
}

fn progress(old: &Value) -> Value {
    with(old, json!({ "last": timed_pair(&old["last"]) }))
}

fn link_traffic(old: &Value) -> Value {
    let peer = &old["peer"];
    let samples = map(
        &old["losses"]["samples"],
        |sample| json!([timestamp(&sample[0]), { "sent": sample[1], "lost": sample[2] }]),
    );
    let fields = json!({
        "total": {
            "bytes_in": peer["bytes"][0],
            "bytes_out": peer["bytes"][1],
            "messages_in": peer["messages"][0],
            "messages_out": peer["messages"][1],
        },
        "recent": old["recent"],
        "rate": old["rate"],
        "losses": with(&old["losses"], json!({ "samples": samples })),
    });
    with(peer, fields)
}

fn block(line: &Value, id: &Value, parent: &Value) -> Value {
    let miner = json!({ "id": line["miner_id"], "name": line["miner"] });
    let block =
        with(line, json!({ "id": id, "parent": parent, "short_id": line["id"], "miner": miner }));
    with(line, json!({ "block": block }))
}

fn tree_block(line: &Value) -> Value {
    block(line, &line["hashes"][0], &line["hashes"][1])
}

fn reorg(old: &Value) -> Value {
    let fields = json!({
        "first_at": timestamp(&old["at"][0]),
        "last_at": timestamp(&old["at"][1]),
        "old": branch(&old["old"]),
        "new": branch(&old["new"]),
    });
    with(old, fields)
}

fn branch(old: &Value) -> Value {
    // A branch without blocks has only a short id. With leading zeros, it is an id that is shown
    // the same way.
    let id = old["blocks"][0]["hashes"][0]
        .as_str()
        .or(old["id"].as_str())
        .map(|id| format!("{id:0>64}"));
    with(old, json!({ "id": id, "blocks": map(&old["blocks"], tree_block) }))
}

fn relay(old: &Value, names: &Value) -> Value {
    let row = &old["relay"];
    if old["key"].is_null() {
        return json!({ "Note": with(row, json!({ "text": row["note"] })) });
    }

    let fields = json!({
        "short_id": row["id"],
        "running": row["seen"][1],
        "sent_to": map(&row["sent_to"], |name| named_peer(name, names)),
        "unlisted_receivers": [],
        "drops": map(&row["drops"], drop_count),
    });
    json!({ "Trace": with(old, with(row, fields)) })
}

/// Looks up the id for a peer's name, and returns both. A peer whose name the node has forgotten
/// gets the id zero.
fn named_peer(name: &Value, names: &Value) -> Value {
    let known = names.as_array().and_then(|names| names.iter().find(|known| known[1] == *name));
    let id: Value = known.map_or_else(|| "0".repeat(64).into(), |known| known[0].clone());
    json!({ "id": id, "name": name })
}

/// Upgrades the recent payments, numbering them from the oldest. Version 1 lists the newest first.
fn payments(old: &Value) -> Value {
    let Some(payments) = old.as_array() else { return Value::Null };
    let numbered = payments.iter().rev().zip(1..);
    let listed: Value = numbered
        .map(|(payment, number)| {
            (payment["id"].as_str().unwrap_or_default(), with(payment, json!({ "number": number })))
        })
        .collect();
    json!({ "listed": listed, "last_number": payments.len(), "unlisted_reversals": {} })
}

fn mark_timestamps(value: &mut Value) {
    match value {
        Value::Array(items) => {
            for item in items {
                mark_timestamps(item);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                if TIMESTAMPS.contains(&name.as_str()) && field.get("secs").is_some() {
                    *field = timestamp(field);
                } else {
                    mark_timestamps(field);
                }
            }
        }
        _ => {}
    }
}

fn timestamp(duration: &Value) -> Value {
    json!({ "run_time": duration })
}

fn timed_pair(pair: &Value) -> Value {
    if pair.is_null() { Value::Null } else { json!([timestamp(&pair[0]), pair[1]]) }
}

fn map(list: &Value, upgrade: impl Fn(&Value) -> Value) -> Value {
    list.as_array().map_or(Value::Null, |items| items.iter().map(upgrade).collect())
}

/// Returns a copy of a JSON object in which `fields` are added or replaced.
fn with(object: &Value, fields: Value) -> Value {
    let mut copy = object.clone();
    if let Value::Object(copy) = &mut copy
        && let Value::Object(fields) = fields
    {
        copy.extend(fields);
    }
    copy
}
