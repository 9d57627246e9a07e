//! JSON-RPC as other programs write it.

use super::*;
use crate::session::RunClock;
use futures_util::{SinkExt, StreamExt};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

/// A request that is taken for a notification is executed without an answer, so clients would send
/// payments again.
#[tokio::test(flavor = "multi_thread")]
async fn every_number_is_an_id() {
    let server = Server::start().await;
    let token = format!("Bearer {}", server.token);
    for id in
        ["-1", "1.0", "0.8414709848078965", "1e3", "18446744073709551616", "\"a\\u0062\"", "null"]
    {
        let body = format!("{{\"method\":\"mining_mine\",\"id\":{id},\"jsonrpc\":\"2.0\"}}");
        let (status, answer) = server.http("POST", "/", &[("Authorization", &token)], &body).await;
        assert!(
            status == 200 && answer.contains(&format!("\"id\":{id},\"result\":[")),
            "{id}: {status} {answer}"
        );
    }
    for id in ["true", "[1]", "{}"] {
        let body = format!("{{\"jsonrpc\":\"2.0\",\"id\":{id},\"method\":\"mining_mine\"}}");
        let (_, answer) = server.http("POST", "/", &[("Authorization", &token)], &body).await;
        assert!(answer.contains("-32600") && answer.contains("\"id\":null"), "{answer}");
    }
    assert_eq!(server.post(&request("chain_tip", &json!([]))).await["result"]["height"], 7);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_parameter() {
    let server = Server::start().await;
    let token = format!("Bearer {}", server.token);
    for (method, parameters, name) in [
        ("mining_mine", json!({ "blocks": "two" }), "`blocks`"),
        ("node_pay", json!({ "to": "ab".repeat(32), "amount": -5 }), "`amount`"),
        ("node_pay", json!({ "to": 7, "amount": 5, "fee": 1 }), "`to`"),
        ("node_pay", json!({ "to": "ab".repeat(32) }), "`amount`"),
        ("lab_link", json!({ "from": "alice", "change": { "latency_ms": "x" } }), "`change`"),
        ("chain_tip", json!({ "node": 5 }), "`node`"),
        ("chain_tipp", json!({}), "`chain_tip`"),
    ] {
        let (_, answer) = server
            .http("POST", "/", &[("Authorization", &token)], &request(method, &parameters))
            .await;
        let answer: Value = serde_json::from_str(&answer).unwrap();
        assert!(answer["error"]["message"].as_str().unwrap().contains(name), "{method}: {answer}");
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_and_tokens_are_accepted_as_http_defines_them() {
    let server = Server::start().await;
    let change = request("mining_stop", &json!([]));
    let encoded: String = server.token.bytes().map(|byte| format!("%{byte:02X}")).collect();
    for (path, headers) in [
        ("/".to_owned(), vec![("Authorization", format!("bearer {}", server.token))]),
        (format!("/?token={encoded}"), vec![]),
        (format!("/?token={}", server.token), vec![]),
    ] {
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let (_, answer) = server.http("POST", &path, &headers, &change).await;
        assert!(answer.contains("\"result\":true"), "{path} {answer}");
    }
    assert_eq!(server.http("HEAD", "/health", &[], "").await, (200, String::new()));
    assert_eq!(server.http("GET", "/", &[], "").await.0, 405);
    server.stop().await;
}

/// Otherwise idle connections could take all files of the process.
#[tokio::test(flavor = "multi_thread")]
async fn new_connection_replaces_the_one_that_is_idle_for_longest() {
    let connections = Arc::new(server::connections::Connections::new(3));
    let first = connections.add().unwrap();
    let second = connections.add().unwrap();
    let third = connections.add().unwrap();
    let busy = first.busy();
    let fourth = connections.add().unwrap();
    tokio::time::timeout(TIMEOUT, second.closed()).await.unwrap();
    drop(busy);
    let (_first, _third, _fourth) = (first.busy(), third.busy(), fourth.busy());
    assert!(connections.add().is_none(), "all are in use");
}

/// A cluster in a simulation has no nodes that could be asked directly.
#[tokio::test(flavor = "multi_thread")]
async fn methods_that_need_sockets_are_marked() {
    let run = RunInfo {
        nodes: vec!["alice".to_owned()],
        start: system_time(),
        speed_percent: 100,
        ..RunInfo::default()
    };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let context = RpcContext {
        run,
        nodes: NodeClients::default(),
        commands: None,
        set_log_level: None,
        is_readonly: false,
    };
    let methods = methods::Methods::new(Arc::new(context));
    let turns = methods::Turns::default();
    let document = methods.call(Access::Write, &turns, "rpc.discover", None).await.unwrap();
    let document: Value = serde_json::from_str(document.get()).unwrap();
    let mut checked = 0;
    for method in document["methods"].as_array().unwrap() {
        let name = method["name"].as_str().unwrap();
        let required = method["params"]
            .as_array()
            .unwrap()
            .iter()
            .any(|parameter| parameter["required"] == true);
        if required || name.starts_with("events_") {
            continue;
        }
        let result = methods.call(Access::Write, &turns, name, None).await;
        let needs_sockets =
            matches!(&result, Err(error) if error.to_string().contains("needs nodes on sockets"));
        assert_eq!(needs_sockets, method["x-sockets"] == true, "{name}: {result:?}");
        let needs_process =
            matches!(&result, Err(error) if error.to_string().contains("omit --processes"));
        assert_eq!(needs_process, method["x-in-process"] == true, "{name}: {result:?}");
        checked += 1;
    }
    assert!(checked > 15, "{checked}");
}

#[tokio::test(flavor = "multi_thread")]
async fn websocket_outlives_a_request_that_is_too_long() {
    let server = Server::start().await;
    let stream = TcpStream::connect(server.rpc.address()).await.unwrap();
    let (mut socket, _) = client_async("ws://localhost", stream).await.unwrap();
    let mut answer = async |request: String| {
        socket.send(Message::text(request)).await.unwrap();
        tokio::time::timeout(TIMEOUT, socket.next()).await.unwrap().unwrap().unwrap().to_string()
    };
    let padded = |bytes: usize| request("chain_tip", &json!([])) + &" ".repeat(bytes);
    assert!(answer(padded(limits::REQUEST_BYTES)).await.contains("more than 1048576 bytes"));
    assert!(answer(padded(0)).await.contains("\"result\""));
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn websocket_ends_with_a_closing_frame() {
    let server = Server::start().await;
    let connect = async || {
        client_async("ws://localhost", TcpStream::connect(server.rpc.address()).await.unwrap())
            .await
            .unwrap()
            .0
    };
    let (mut leaving, mut staying) = (connect().await, connect().await);
    let closing = |code| Message::Close(Some(CloseFrame { code, reason: "".into() }));
    leaving.send(closing(CloseCode::Normal)).await.unwrap();
    assert_eq!(leaving.next().await.unwrap().unwrap(), closing(CloseCode::Normal));
    server.stop().await;
    assert_eq!(staying.next().await.unwrap().unwrap(), closing(CloseCode::Away));
}

#[tokio::test(flavor = "multi_thread")]
async fn offer_of_another_protocol_is_ignored() {
    let server = Server::start().await;
    let headers = [
        ("Connection", "Upgrade, HTTP2-Settings"),
        ("Upgrade", "h2c"),
        ("HTTP2-Settings", "AAMAAABk"),
    ];
    let (status, answer) =
        server.http("POST", "/", &headers, &request("chain_tip", &json!([]))).await;
    assert!(status == 200 && answer.contains("\"result\""), "{status} {answer}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_have_the_headers_that_http_and_browsers_need() {
    let server = Server::start().await;
    let page = "Origin: http://example.org\r\n";
    for (start, headers, expected) in [
        ("GET /", "", "allow: post, options"),
        ("POST /", "Content-Type: text/plain\r\n", "accept: application/json"),
        ("POST /?token=wrong", "", "www-authenticate: bearer"),
        ("POST /?token=wrong", page, "access-control-allow-origin: http://example.org"),
        ("OPTIONS /", page, "access-control-allow-methods: post"),
        (
            "GET /",
            "Upgrade: websocket\r\nSec-WebSocket-Version: 8\r\n",
            "sec-websocket-version: 13",
        ),
    ] {
        let (mut stream, mut answer) =
            (TcpStream::connect(server.rpc.address()).await.unwrap(), String::new());
        let request =
            format!("{start} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{headers}\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        stream.read_to_string(&mut answer).await.unwrap();
        assert!(answer.to_lowercase().contains(expected), "{request}{answer}");
    }
    server.stop().await;
}

/// A value of the type that a schema describes.
fn sample(schema: &Value, document: &Value) -> Value {
    if let Some(other) = schema["$ref"].as_str().and_then(|pointer| document.pointer(&pointer[1..]))
    {
        return sample(other, document);
    }
    if let Some(first) = ["anyOf", "oneOf", "allOf"].iter().find_map(|key| schema[key].get(0)) {
        return sample(first, document);
    }
    let known = schema.get("const").or(schema["enum"].get(0)).cloned();
    known.unwrap_or_else(|| match schema["type"].get(0).unwrap_or(&schema["type"]).as_str() {
        Some("integer" | "number") => json!(1),
        Some("boolean") => json!(true),
        Some("array") => json!([]),
        Some("object") => json!({}),
        _ => json!(""),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn every_method_takes_its_parameters_as_the_document_describes_them() {
    let server = Server::start().await;
    let document: Value = server.client().await.call("rpc.discover", json!({})).await.unwrap();
    let stream = TcpStream::connect(server.rpc.address()).await.unwrap();
    let (mut socket, _) =
        client_async(format!("ws://localhost/?token={}", server.token), stream).await.unwrap();
    let mut error_of = async |method: &str, params: Value| {
        socket.send(Message::text(request(method, &params))).await.unwrap();
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        loop {
            let message = tokio::time::timeout_at(deadline, socket.next())
                .await
                .expect("the request gets no answer");
            let answer: Value =
                serde_json::from_slice(&message.unwrap().unwrap().into_data()).unwrap_or_default();
            if answer.get("id").is_some() {
                return answer["error"]["message"].as_str().unwrap_or_default().to_owned();
            }
        }
    };
    for method in document["methods"].as_array().unwrap() {
        let (name, parameters) =
            (method["name"].as_str().unwrap(), method["params"].as_array().unwrap());
        let names: Vec<_> =
            parameters.iter().map(|parameter| parameter["name"].as_str().unwrap()).collect();
        // No node has the empty name, so nothing changes. One value after the other has a wrong
        // type, which the error has to name.
        let samples: Vec<_> =
            parameters.iter().map(|parameter| sample(&parameter["schema"], &document)).collect();
        for wrong in (0..names.len()).map(Some).chain([None]) {
            let mut values = samples.clone();
            wrong.into_iter().for_each(|position| values[position] = json!([[]]));
            let by_name = error_of(name, names.iter().copied().zip(values.clone()).collect()).await;
            let is_misread =
                ["but found", "invalid type", "hundredths", "` is missing", "unknown parameter"]
                    .iter()
                    .any(|words| by_name.contains(words));
            assert!(wrong.is_some() || !is_misread, "{name}: {by_name}");
            if method["paramStructure"] == "either" {
                assert_eq!(error_of(name, values.into()).await, by_name, "{name}, {wrong:?}");
            }
        }
    }
    server.stop().await;
}
