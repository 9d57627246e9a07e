//! Clients and monitors that were written for the RPC server of the latest release work.

use crate::common::background::{start, wait_for, with_client};
use crate::common::released::baseline;
use crate::common::{TIMEOUT, TestNodes};
use rumormill::rpc::Endpoint;
use rumormill_scenario::measure::resident_memory;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use tokio_tungstenite::tungstenite::{self, WebSocket};

const UNKNOWN_METHOD: i64 = -32_601;
const INVALID_PARAMETERS: i64 = -32_602;

/// A node with the name `alice`, and a connection that has its token.
struct Server {
    socket: WebSocket<TcpStream>,
    address: String,
    _node: TestNodes,
    _directory: tempfile::TempDir,
}

impl Server {
    fn start() -> Self {
        let (mut node, directory) = (TestNodes::new(), tempfile::tempdir().unwrap());
        let path = directory.path().to_str().unwrap();
        node.start(&["0", "--data-dir", path, "--rpc-port", "0", "--no-mine", "--name", "alice"]);
        wait_for(directory.path(), &["status", path], "alice");
        let Endpoint { address, token, .. } = Endpoint::in_directory(directory.path()).unwrap();
        let (socket, _) = tungstenite::client(
            format!("ws://{address}/?token={}", token.unwrap()),
            connect(&address),
        )
        .unwrap();
        Self { socket, address, _node: node, _directory: directory }
    }

    fn call(&mut self, method: &str, parameters: &Value) -> Value {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": parameters });
        self.socket.send(request.to_string().into()).unwrap();
        // Pings and the events of subscriptions arrive in between.
        let messages =
            std::iter::repeat_with(|| self.socket.read()).filter_map(|message| match message {
                // A child of another test has ended.
                Err(tungstenite::Error::Io(error))
                    if error.kind() == std::io::ErrorKind::Interrupted =>
                {
                    None
                }
                message => Some(message.unwrap().into_data()),
            });
        messages
            .filter_map(|data| serde_json::from_slice::<Value>(&data).ok())
            .find(|answer| answer["id"] == 1)
            .unwrap()
    }

    /// A valid value of a parameter.
    fn example(&self, method: &str, parameter: &Value) -> Value {
        let (name, kind) =
            (parameter["name"].as_str().unwrap(), parameter["schema"]["type"].to_string());
        match name {
            "node" => json!("alice"),
            "from" | "to" if method == "lab_link" => json!("alice"),
            "nodes" => json!(["alice"]),
            "peers" => json!(["ab".repeat(32)]),
            "events" => json!(["reorg"]),
            "address" => json!(self.address),
            "change" => json!({ "cut": true }),
            "how" => json!("spam"),
            "level" => json!("info"),
            "protocol" | "kind" => json!("test"),
            "signature" => json!("ab".repeat(64)),
            "fault" if method == "lab_fault" => json!("kill=n0"),
            _ if kind.contains("integer") || kind.contains("number") => json!(1),
            _ if kind.contains("boolean") => json!(true),
            _ => json!("ab".repeat(32)),
        }
    }
}

fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.set_nodelay(true).unwrap();
    stream
}

/// The OpenRPC document of the latest release.
fn released_document() -> Value {
    baseline("rpc-discover.json").parse().unwrap()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[test]
fn methods_keep_the_order_of_their_parameters() {
    let mut server = Server::start();
    let document = released_document();
    for method in items(&document["methods"]) {
        let (name, mut parameters) =
            (method["name"].as_str().unwrap(), items(&method["params"]).collect::<Vec<_>>());
        if name == "lab_link" {
            // OpenRPC lists the required parameters first. The reference has the order of the
            // positions.
            parameters.swap(1, 2);
        }
        let values: Vec<_> =
            parameters.iter().map(|parameter| server.example(name, parameter)).collect();
        let names = || parameters.iter().map(|parameter| parameter["name"].as_str().unwrap());
        let by_name = |values: &[Value]| names().zip(values.iter().cloned()).collect::<Value>();

        let required = parameters
            .iter()
            .rposition(|parameter| parameter["required"] == true)
            .map_or(0, |last| last + 1);
        let can_be_null = |parameter: &Value| {
            parameter["name"] == "node" || parameter["schema"].to_string().contains("null")
        };
        let nulls = parameters
            .iter()
            .zip(&values)
            .map(|(parameter, value)| (!can_be_null(parameter)).then_some(value));
        for valid in [
            json!(values),
            by_name(&values),
            json!(values[..required]),
            json!(nulls.collect::<Vec<_>>()),
        ] {
            let answer = server.call(name, &valid);
            let is_refused = matches!(
                answer["error"]["code"].as_i64(),
                Some(UNKNOWN_METHOD | INVALID_PARAMETERS)
            );
            assert!(!is_refused, "{name} {valid}: {answer}");
        }

        // The error for a wrong value names its parameter, and so shows which one a position
        // has. Only this method has no errors.
        for (position, parameter) in names().enumerate().filter(|_| name != "events_unsubscribe") {
            let is_same = [json!(0.5), json!("nobody")].into_iter().any(|wrong| {
                let mut values = values.clone();
                values[position] = wrong;
                let answer = server.call(name, &json!(values));
                answer["error"]["code"] == INVALID_PARAMETERS
                    && answer == server.call(name, &by_name(&values))
            });
            assert!(is_same, "position {position} of {name} is no longer `{parameter}`");
        }
    }
}

/// Adds the path and the types of a result and of all values in it.
fn add_fields(document: &Value, schema: &Value, path: &str, fields: &mut BTreeSet<String>) {
    let reference = schema["$ref"].as_str().and_then(|reference| document.pointer(&reference[1..]));
    let variants = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|key| items(&schema[key]));
    variants.chain(reference).for_each(|schema| add_fields(document, schema, path, fields));
    let kinds = items(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str);
    fields.extend(kinds.filter(|kind| *kind != "null").map(|kind| format!("{path}: {kind}")));
    for (name, schema) in schema["properties"].as_object().into_iter().flatten() {
        add_fields(document, schema, &format!("{path}.{name}"), fields);
    }
    if let Some(schema) = schema.get("items") {
        add_fields(document, schema, &format!("{path}[]"), fields);
    }
}

#[test]
fn results_keep_their_fields_and_methods_their_access() {
    let promises = |document: &Value| {
        let mut promises = BTreeSet::new();
        for method in items(&document["methods"]) {
            let name = method["name"].as_str().unwrap();
            add_fields(document, &method["result"]["schema"], name, &mut promises);
            promises.extend((method["x-token"] != true).then(|| format!("{name} needs no token")));
        }
        promises
    };
    let today = promises(&Server::start().call("rpc.discover", &json!([]))["result"]);
    let earlier = promises(&released_document());
    assert!(earlier.contains("node_status.sync.phase: string"), "{earlier:?}");
    assert_eq!(earlier.difference(&today).collect::<Vec<_>>(), [""; 0]);
}

/// Whether a line of the metrics is what a line of a fixture describes: a type, or a sample with at
/// least these labels. A label without a value can have any.
fn matches(line: &str, expected: &str) -> bool {
    let Some((name, labels)) = expected.strip_suffix('}').and_then(|sample| sample.split_once('{'))
    else {
        return line == expected;
    };
    let has = |label: &str| line.split(['{', ',']).skip(1).any(|found| found.starts_with(label));
    line.split(['{', ' ']).next() == Some(name) && labels.split_terminator(',').all(has)
}

#[test]
fn metrics_keep_their_names_types_and_labels() {
    let home = tempfile::tempdir().unwrap();
    // The spam is dropped, so that the metric of dropped messages has samples.
    let _cluster = start(home.path(), &["cluster", "spam", "--headless", "--rpc", "--speed", "1x"]);
    wait_for(home.path(), &["status"], "n0");
    let address = with_client(home.path(), async |client| client.endpoint.address);
    let metrics = baseline("metrics.txt");
    let mut missing: Vec<_> = metrics.lines().collect();
    missing.retain(|line| {
        resident_memory("self").is_some() || !line.contains("process_resident_memory_bytes")
    });
    let deadline = Instant::now() + TIMEOUT;
    while !missing.is_empty() {
        assert!(Instant::now() < deadline, "these are gone: {missing:?}");
        std::thread::sleep(Duration::from_millis(100));
        let (mut stream, mut text) = (connect(&address), String::new());
        write!(stream, "GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")
            .unwrap();
        stream.read_to_string(&mut text).unwrap();
        missing.retain(|expected| !text.lines().any(|line| matches(line, expected)));
    }
}
