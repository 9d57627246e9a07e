//! RPC requests that have arrived are carried out in their order, whatever their client does next.

use crate::common::TIMEOUT;
use crate::common::background::{Background, output_of, result_when, start_in};
use crate::common::lab::{self, ACCOUNT, json_of};
use serde_json::{Value, json};
use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::time::Instant;
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

/// A number of requests that is well above the limit for one connection.
const MANY: u64 = 3 * rumormill::rpc::limits::REQUESTS as u64;

/// Starts a node in the directory `lab`, whose account has coins.
fn start_node(home: &Path) -> Background {
    let node = start_in(home, "node 0 --data-dir lab --rpc-port 0 --no-mine");
    result_when(home, "mining_mine blocks=5 --node lab", Value::is_array);
    node
}

/// Opens a TCP connection to the server in the directory `lab`. Returns it with the token.
fn dial(home: &Path) -> (TcpStream, String) {
    let read = |name| fs::read_to_string(home.join("lab").join(name)).unwrap().trim().to_owned();
    let stream = TcpStream::connect(read("rpc-address").trim_start_matches("http://")).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.set_nodelay(true).unwrap();
    (stream, read("rpc-token"))
}

struct Socket(WebSocket<TcpStream>);

impl Socket {
    fn open(home: &Path) -> Self {
        let (stream, token) = dial(home);
        Self(tungstenite::client(format!("ws://localhost/?token={token}"), stream).unwrap().0)
    }

    /// Sends messages in a single write, so that they arrive together.
    fn send(&mut self, messages: &[Value]) {
        for message in messages {
            self.0.write(Message::text(message.to_string())).unwrap();
        }
        self.0.flush().unwrap();
    }

    fn receive(&mut self) -> Value {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            if let Message::Text(text) = self.0.read().unwrap() {
                return serde_json::from_str(&text).unwrap();
            }
            assert!(Instant::now() < deadline, "only pings arrive");
        }
    }

    /// Receives the next answer, which must be a success, and returns its id.
    fn next_success(&mut self) -> Value {
        let answer = self.receive();
        assert!(answer.get("result").is_some(), "{answer}");
        answer["id"].clone()
    }
}

/// Returns a request whose id is the name of its method.
fn request(method: &str, params: Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": method, "method": method, "params": params })
}

/// Returns a request for the payment that should get this nonce, which its amount reveals. Every
/// other payment names its recipient by a short id, which the server must look up first.
fn payment(nonce: u64) -> Value {
    let to = if nonce % 2 == 1 { &ACCOUNT[..8] } else { ACCOUNT };
    request("node_pay", json!({ "to": to, "amount": nonce + 1 }))
}

/// Waits until the node has made `count` payments, and checks that it made them in order.
fn expect_payments(home: &Path, count: u64) {
    result_when(home, "mempool_status --node lab", |mempool| mempool["transactions"] == count);
    for transfer in json_of(home, "rpc mempool_transactions --node lab").as_array().unwrap() {
        assert_eq!(transfer["amount"], transfer["nonce"].as_u64().unwrap() + 1, "{transfer}");
    }
}

/// Runs a client from start to end while the node stands still, so that the client has left before
/// the node reads its first request.
#[cfg(unix)]
fn while_frozen(node: &Background, client: impl FnOnce()) {
    use rustix::process::{Pid, Signal, kill_process};

    node.freeze();
    client();
    kill_process(Pid::from_child(&node.0), Signal::CONT).unwrap();
}

#[test]
#[cfg(unix)]
fn commands_are_carried_out_after_their_websocket_has_closed() {
    let home = lab::home();
    let home = home.path();
    let node = start_node(home);

    let mut socket = Socket::open(home);
    while_frozen(&node, move || {
        let mut notification = payment(1);
        notification.as_object_mut().unwrap().remove("id");
        socket.send(&[payment(0), notification, json!([payment(2), payment(3)]), payment(4)]);
        socket.0.close(None).unwrap();
    });
    expect_payments(home, 5);

    let mut socket = Socket::open(home);
    while_frozen(&node, move || {
        socket.send(&[request("mining_mine", json!({ "blocks": 3 }))]);
    });
    result_when(home, "chain_tip --node lab", |tip| tip["height"] == 8);
}

/// The first answer resets the connection, so every later write fails. Other systems then discard
/// what the server hasn't read yet.
#[test]
#[cfg(target_os = "linux")]
fn backlog_is_carried_out_although_its_answers_cannot_be_written() {
    use std::io::Write;

    let home = lab::home();
    let home = home.path();
    let node = start_node(home);

    let mut socket = Socket::open(home);
    while_frozen(&node, move || {
        for nonce in 0..MANY {
            socket.0.write(Message::Ping(Default::default())).unwrap();
            socket.0.write(Message::text(payment(nonce).to_string())).unwrap();
        }
        socket.0.flush().unwrap();
    });
    expect_payments(home, MANY);

    let (mut stream, token) = dial(home);
    while_frozen(&node, move || {
        for nonce in MANY..MANY + 5 {
            let body = payment(nonce).to_string();
            let post = format!(
                "POST /?token={token} HTTP/1.1\r\nHost: localhost\r\nContent-Type: \
                 application/json\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
            stream.write_all(post.as_bytes()).unwrap();
        }
    });
    expect_payments(home, MANY + 5);
}

#[test]
fn commands_reach_a_node_in_their_order() {
    let home = lab::home();
    let home = home.path();
    let _node = start_node(home);

    let mut socket = Socket::open(home);
    socket.send(&(0..MANY).map(payment).collect::<Vec<_>>());
    expect_payments(home, MANY);
}

#[test]
fn mining_ends_up_as_the_last_command_says() {
    for is_cluster in [false, true] {
        let home = lab::home();
        let home = home.path();
        let _server = if is_cluster { lab::up(home, "lab", "lab.toml") } else { start_node(home) };
        let mut socket = Socket::open(home);

        // Each round has its own rate, so that no earlier status can pass for its result.
        for rate in 1..=10 {
            socket.send(&[
                request("mining_start", json!({ "hashes_per_second": rate })),
                request("mining_stop", json!({})),
                request("mining_start", json!({ "resume": true })),
            ]);
            for _ in 0..3 {
                socket.next_success();
            }
            result_when(home, "mining_status --node lab", |mining| {
                mining["hashes_per_second"] == rate
            });
        }
    }
}

#[test]
fn no_command_waits_for_an_earlier_answer() {
    let home = lab::home();
    let home = home.path();
    let _cluster = lab::up(home, "lab", "lab.toml");
    let mut socket = Socket::open(home);
    let stuck = request("mining_stop", json!({ "node": "n2" }));
    let undo = request("lab_undo", json!({}));

    output_of(home, "rpc lab_fault fault=pause=n2 --node lab");
    socket.send(&[stuck.clone(), request("sync_resume", json!({ "node": "n0" }))]);
    assert_eq!(socket.next_success(), "sync_resume");

    // The frozen peer never sends its receipt.
    let delivery = json!({ "node": "n1", "peers": ["n2"], "data": "hello", "timeout": 50 });
    socket.send(&[request("net_deliver", delivery), request("sync_resume", json!(["n1"]))]);
    assert_eq!(socket.next_success(), "sync_resume");

    // Only the batch's second element lets its first one finish.
    let mut socket = Socket::open(home);
    socket.send(&[json!([stuck, undo])]);
    let answers = socket.receive();
    assert_eq!(answers[0]["result"], true, "{answers}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn commands_that_clients_leave_behind_are_limited_and_lock_nobody_out() {
    let home = lab::home();
    let home = home.path();
    let _cluster = lab::up(home, "lab", "lab.toml");
    output_of(home, "rpc lab_fault fault=pause=n2 --node lab");

    // The paused node leaves the first command waiting. The second one shows whether the
    // connection's commands are accepted.
    let is_refused = || {
        let mut socket = Socket::open(home);
        socket
            .send(&[request("sync_resume", json!(["n2"])), request("sync_resume", json!(["n0"]))]);
        socket.receive()["error"]["code"] == -32_003
    };
    let limit = 2 * rumormill::rpc::limits::CONNECTIONS;
    assert_eq!((0..=limit).position(|_| is_refused()), Some(limit));

    output_of(home, "rpc lab_undo --node lab");
    result_when(home, "sync_resume --node lab", |result| result == true);
}

#[test]
fn queries_in_a_batch_see_the_commands_before_them() {
    let home = lab::home();
    let home = home.path();
    let _node = start_node(home);

    let mut socket = Socket::open(home);
    let tip = request("chain_tip", json!({}));
    socket.send(&[json!([tip, request("mining_mine", json!({ "blocks": 2 })), tip])]);
    let answers = socket.receive();
    assert_eq!(answers[0]["result"]["height"], 5);
    assert_eq!(answers[2]["result"]["height"], 7);
}

#[test]
fn arrays_and_scalar_params_are_invalid_requests() {
    let home = lab::home();
    let home = home.path();
    let _node = start_node(home);
    let mut socket = Socket::open(home);

    for element in [json!(["2.0", 1, "mining_mine", []]), json!([1]), json!([]), json!(1)] {
        socket.send(&[json!([element])]);
        let answers = socket.receive();
        assert_eq!(answers[0]["error"]["code"], -32_600, "{answers}");
        assert_eq!(answers[0]["id"], Value::Null, "{answers}");
    }
    for params in [json!(1), json!("n0"), json!(true)] {
        socket.send(&[request("chain_tip", params)]);
        let answer = socket.receive();
        assert_eq!(answer["error"]["code"], -32_600, "{answer}");
        assert_eq!(answer["id"], "chain_tip", "{answer}");
    }

    // Many clients write `null` for a method without parameters.
    socket.send(&[request("chain_tip", Value::Null)]);
    assert_eq!(socket.receive()["result"]["height"], 5);
}

#[test]
fn message_with_a_name_that_is_too_long_is_refused() {
    let home = lab::home();
    let home = home.path();
    let _cluster = lab::up(home, "lab", "lab.toml");
    let mut socket = Socket::open(home);
    let long = "a".repeat(rumormill_node::wire::limits::MAX_TEXT + 1);

    for method in ["net_publish", "net_broadcast", "net_send", "net_deliver"] {
        for name in ["protocol", "kind"] {
            let mut params = json!({ "protocol": "chat", "kind": "line", "data": "hello" });
            params[name] = json!(long);
            if method == "net_send" {
                params["peer"] = json!("n1");
            }
            socket.send(&[request(method, params)]);
            let answer = socket.receive();
            assert_eq!(answer["error"]["code"], -32_602, "{name}: {answer}");
        }
    }
}
