//! JSON-RPC as other programs write it.

use super::*;
use crate::session::RunClock;
use futures_util::{SinkExt, StreamExt};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;

/// A request that is taken for a notification is executed without an answer, so clients would send payments again.
#[tokio::test(flavor = "multi_thread")]
async fn every_number_is_an_id() {
    let server = Server::start().await;
    let token = format!("Bearer {}", server.token);
    for id in ["-1", "1.0", "0.8414709848078965", "1e3", "18446744073709551616", "\"a\\u0062\"", "null"] {
        let body = format!("{{\"method\":\"mining_mine\",\"id\":{id},\"jsonrpc\":\"2.0\"}}");
        let (status, answer) = server.http("POST", "/", &[("Authorization", &token)], &body).await;
        assert!(status == 200 && answer.contains(&format!("\"id\":{id},\"result\":[")), "{id}: {status} {answer}");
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
        ("chain_tip", json!({ "node": 5 }), "node: "),
        ("chain_tipp", json!({}), "`chain_tip`"),
    ] {
        let (_, answer) = server.http("POST", "/", &[("Authorization", &token)], &request(method, &parameters)).await;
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
    let run = RunInfo { nodes: vec!["alice".to_owned()], start: system_time(), speed_percent: 100, ..RunInfo::default() };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let context = Context { run, nodes: NodeClients::default(), commands: None, set_log_level: None, is_readonly: false };
    let methods = methods::Methods::new(Arc::new(context));
    let document = methods.call(Access::Write, "rpc.discover", None).await.unwrap();
    let document: Value = serde_json::from_str(document.get()).unwrap();
    let mut checked = 0;
    for method in document["methods"].as_array().unwrap() {
        let name = method["name"].as_str().unwrap();
        let required = method["params"].as_array().unwrap().iter().any(|parameter| parameter["required"] == true);
        if required || name.starts_with("events_") {
            continue;
        }
        let result = methods.call(Access::Write, name, None).await;
        let needs_sockets = matches!(&result, Err(error) if error.to_string().contains("needs nodes on sockets"));
        assert_eq!(needs_sockets, method["x-sockets"] == true, "{name}: {result:?}");
        let needs_process = matches!(&result, Err(error) if error.to_string().contains("omit --processes"));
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
