use super::client::Client;
use super::methods::documentation;
use super::*;
use crate::local::{AddressFile, read_line};
use crate::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::{NodeBuilder, NodeClient, open_files};
use rumormill_node::proto::{Command, Config, Event, Failure, SyncConfig};
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::RunInfo;
use rumormill_scenario::state::diagnosis::CatchUp;
use serde_json::{Value, json};
use std::assert_matches;
use std::time::Duration;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

mod clusters;
mod mining;
mod mistakes;
mod other_versions;
mod protocol;
mod searches;
mod sending;

const TIMEOUT: Duration = Duration::from_secs(60);

struct Server {
    node: Node,
    run: Arc<LiveRun>,
    rpc: RpcServer,
    directory: TempDir,
    token: String,
}

impl Server {
    async fn start() -> Self {
        Self::start_with(Config::default()).await
    }

    async fn start_with(config: Config) -> Self {
        Self::start_on(ChainSpec::lab(), config).await
    }

    async fn start_on(spec: ChainSpec, config: Config) -> Self {
        Self::start_by(Node::builder(ChainSpec { initial_difficulty: 10, ..spec }).config(config))
            .await
    }

    async fn start_by(builder: NodeBuilder) -> Self {
        open_files::raise(open_files::USUAL);
        let run = RunInfo {
            nodes: vec!["alice".to_owned()],
            start: system_time(),
            speed_percent: 100,
            ..RunInfo::default()
        };
        let run = LiveRun::start(run, RunClock::default(), true).unwrap();
        let builder = builder.listen(([127, 0, 0, 1], 0)).event_sink(0, run.sink());
        let node = builder.spawn().await.unwrap();
        let (nodes, directory) = (NodeClients::default(), tempfile::tempdir().unwrap());
        nodes.insert(0, NodeClient::clone(&node));
        let listen = ListenAddress { address: ([127, 0, 0, 1], 0).into(), any_port: true };
        let context = RpcContext {
            run: Arc::clone(&run),
            nodes,
            commands: None,
            set_log_level: None,
            is_readonly: false,
        };
        let rpc = RpcServer::start(
            listen.bind().unwrap(),
            node.address(),
            RpcDirectory::of_node(directory.path()),
            context,
        )
        .unwrap();
        let token = Endpoint::in_directory(directory.path()).unwrap().token.unwrap();
        Self { node, run, rpc, directory, token }
    }

    async fn client(&self) -> Client {
        Client::connect(self.directory.path().to_str(), None).await.unwrap()
    }

    /// Sends an HTTP request. Returns the status, and the body.
    async fn http(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> (u16, String) {
        let mut stream = TcpStream::connect(self.rpc.address()).await.unwrap();
        let host = self.rpc.address().to_string();
        let mut request = format!(
            "{method} {path} HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n",
            body.len()
        );
        if !headers.iter().any(|(name, _)| *name == "Host") {
            request += &format!("Host: {host}\r\n");
        }
        headers.iter().for_each(|(name, value)| request += &format!("{name}: {value}\r\n"));
        // A server that refuses a long body closes early. On macOS, both calls can then fail
        // although the answer arrives.
        let _ = stream
            .write_all(format!("{request}Content-Type: application/json\r\n\r\n{body}").as_bytes())
            .await;
        let mut answer = Vec::new();
        let _ = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut answer)).await.unwrap();
        let answer = String::from_utf8(answer).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
    }

    async fn post(&self, body: &str) -> Value {
        let (status, answer) = self.http("POST", "/", &[], body).await;
        assert_eq!(status, 200, "{answer}");
        serde_json::from_str(&answer).unwrap_or_else(|_| panic!("{answer}"))
    }

    async fn stop(self) {
        self.rpc.stop();
        self.node.stop().await.unwrap();
    }
}

fn request(method: &str, params: &Value) -> String {
    json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }).to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_documented_method_exists_and_checks_its_parameters() {
    let server = Server::start().await;
    let client = server.client().await;
    let document: Value = client.call("rpc.discover", json!({})).await.unwrap();
    let methods = document["methods"].as_array().unwrap();
    assert!(methods.len() > 35, "{}", methods.len());
    for method in methods {
        let name = method["name"].as_str().unwrap();
        assert!(method["description"].as_str().is_some_and(|text| text.ends_with('.')), "{name}");
        for parameter in method["params"].as_array().unwrap() {
            assert!(parameter["description"].is_string(), "{name}: {parameter}");
        }
        if name.starts_with("events_") {
            continue;
        }
        let unknown = server.post(&request(name, &json!({ "no_such_parameter": 1 }))).await;
        let code = unknown["error"]["code"].as_i64();
        assert!(
            code == Some(if method["x-token"] == true { -32_001 } else { -32_602 })
                || name == "rpc.discover",
            "{unknown}"
        );
    }
    server.stop().await;
}

/// The server is given a wrong parameter after the example, so that it reads the example and calls
/// nothing.
#[tokio::test(flavor = "multi_thread")]
async fn examples_are_valid_parameters() {
    let server = Server::start().await;
    let client = server.client().await;
    let document = document();
    for method in document["methods"].as_array().unwrap() {
        let name = method["name"].as_str().unwrap();
        let mut parameters = json!({});
        for parameter in method["params"].as_array().unwrap() {
            if let Some(example) = parameter["schema"]["examples"].get(0) {
                parameters[parameter["name"].as_str().unwrap()] = example.clone();
            }
        }
        if parameters == json!({}) || name.starts_with("events_") {
            continue;
        }

        parameters["wrong"] = true.into();
        let error = client.call::<Value>(name, parameters).await.unwrap_err().to_string();
        assert!(error.contains("unknown parameter `wrong`"), "{name}: {error}");
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_is_controlled_at_run_time() {
    let server = Server::start().await;
    let client = server.client().await;
    let mined: Vec<String> = client.call("mining_mine", json!({ "blocks": 3 })).await.unwrap();
    let tip: Value = client.call("chain_tip", json!({})).await.unwrap();
    assert_eq!(
        (mined.len(), &tip["height"], tip["id"].as_str()),
        (3, &json!(3), mined.last().map(String::as_str))
    );
    let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
    assert_eq!((status.name.as_str(), status.height, status.mining), ("alice", 3, None));
    assert_eq!(status.balance, 3 * 5_000);

    let reorg: String = client.call("lab_reorg", json!({ "depth": 2 })).await.unwrap();
    assert!(reorg.starts_with("replaced 2 blocks"), "{reorg}");
    let forks: Value = client.call("chain_forks", json!({})).await.unwrap();
    assert_eq!(
        (&forks[0]["state"], &forks[1]["state"], &forks[1]["length"]),
        (&json!("main"), &json!("valid"), &json!(2))
    );
    let old: Value = client.call("chain_block", json!({ "block": mined[2] })).await.unwrap();
    assert_eq!(old["on_main_chain"], false);
    let replaced: Value = client.call("chain_block", json!({ "block": 1 })).await.unwrap();
    assert_eq!(
        (&replaced["header"]["id"], &replaced["on_main_chain"]),
        (&json!(mined[0]), &json!(true))
    );

    let again: String = client.call("lab_reorg", json!({ "depth": 1 })).await.unwrap();
    assert!(again.starts_with("replaced 1 block;"), "{again}");

    server.node.command(rumormill_node::proto::Command::Finalize(mined[0].parse().unwrap()));
    let height = server.node.tip().await.unwrap().height;
    let error = client.call::<String>("lab_reorg", json!({ "depth": height })).await.unwrap_err();
    assert!(error.to_string().contains("block 1 is final"), "{error}");

    let started: bool =
        client.call("mining_start", json!({ "hashes_per_second": 1 })).await.unwrap();
    let mining: Value = client.call("mining_status", json!({})).await.unwrap();
    assert_eq!((started, &mining["hashes_per_second"]), (true, &json!(1)));
    client.call::<bool>("mining_stop", json!({})).await.unwrap();
    let mining: Value = client.call("mining_status", json!({})).await.unwrap();
    assert_eq!(mining["hashes_per_second"], Value::Null);
    for (method, phase) in [("sync_pause", "paused"), ("sync_resume", "idle")] {
        client.call::<bool>(method, json!({})).await.unwrap();
        let sync: Value = client.call("sync_status", json!({})).await.unwrap();
        assert_eq!(sync["phase"], phase);
    }
    for (address, error) in [
        ("127.0.0.1", "host:port"),
        ("abc@127.0.0.1:80", "64 hexadecimal"),
        ("127.0.0.1:0", "out of range"),
    ] {
        let rejected = client.call::<bool>("net_connect", json!({ "address": address })).await;
        let message = rejected.unwrap_err().to_string();
        assert!(message.contains(error), "{message}");
    }
    let address = format!("{}@localhost:{}", "ab".repeat(32), server.rpc.address().port());
    assert!(client.call::<bool>("net_connect", json!({ "address": address })).await.unwrap());
    let other = format!("127.0.0.2:{}", server.rpc.address().port());
    client.call::<bool>("net_connect", json!({ "address": other })).await.unwrap();
    for address in [address, other] {
        assert!(client.call::<bool>("net_forget", json!({ "address": address })).await.unwrap());
        let again = client.call::<bool>("net_forget", json!({ "address": address })).await;
        let text = again.unwrap_err().to_string();
        assert!(text.contains("not in the address book"), "{text}");
    }
    for (method, parameters) in [
        ("node_pay", json!({ "to": "ab".repeat(32), "amount": 0 })),
        ("mining_start", json!({ "hashes_per_second": 99_999_999_999_u64 })),
        ("node_set_log_level", json!({ "level": "loud" })),
    ] {
        assert!(client.call::<Value>(method, parameters).await.is_err(), "{method}");
    }
    let unsupported = client.call::<Value>("lab_kill", json!({})).await;
    let message = unsupported.unwrap_err().to_string();
    assert!(message.contains("single node"), "{message}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_on_request_raise_the_difficulty_only_if_wanted() {
    let server = Server::start_on(
        ChainSpec { block_time_ms: 60_000, ..ChainSpec::lab() },
        Config::default(),
    )
    .await;
    let client = server.client().await;
    let mine = |parameters| client.call::<Vec<String>>("mining_mine", parameters);
    assert_eq!(mine(json!({ "blocks": 2 })).await.unwrap().len(), 2);
    let refused = mine(json!({ "blocks": 50 })).await;
    let reason = "50 blocks at once would raise the difficulty";
    let message = refused.unwrap_err().to_string();
    assert!(message.contains(reason), "{message}");
    let tip: Value = client.call("chain_tip", json!({})).await.unwrap();
    assert_eq!(tip["height"], 2, "none of them is mined");
    assert_eq!(mine(json!({ "blocks": 50, "raise_difficulty": true })).await.unwrap().len(), 50);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn history_skips_missing_blocks() {
    let sync = SyncConfig { keep_blocks: Some(2), ..SyncConfig::default() };
    let server = Server::start_with(Config { sync, ..Config::default() }).await;
    let client = server.client().await;
    client
        .call::<Vec<String>>("mining_mine", json!({ "blocks": 20, "raise_difficulty": true }))
        .await
        .unwrap();
    let history: Value = client
        .call("chain_history", json!({ "account": server.node.id().account() }))
        .await
        .unwrap();
    assert_eq!((history["entries"].as_array().unwrap().len(), &history["next"]), (2, &Value::Null));
    server.stop().await;
}

#[test]
fn token_file_is_read_as_windows_saves_it() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("token");
    let utf16: Vec<u8> =
        "\u{feff}0123456789abcdef\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let files: [&[u8]; 3] = [b"\xef\xbb\xbf0123456789abcdef\r\n", &utf16, b"\n0123456789abcdef"];
    for bytes in files {
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(read_line(&path).unwrap(), "0123456789abcdef");
    }
    std::fs::write(&path, "\n").unwrap();
    assert!(read_line(&path).is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_need_the_token() {
    let server = Server::start().await;
    let change = request("mining_stop", &json!([]));
    assert_eq!(server.post(&change).await["error"]["code"], -32_001);
    let token = format!("Bearer {}", server.token);
    let (_, answer) = server.http("POST", "/", &[("Authorization", &token)], &change).await;
    assert!(answer.contains("\"result\":true"), "{answer}");
    let (status, answer) =
        server.http("POST", "/", &[("Authorization", "Bearer wrong")], &change).await;
    assert!(status == 401 && answer.contains("rpc-token"), "{status} {answer}");
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn notifications_are_executed_without_an_answer() {
    let server = Server::start().await;
    let token = format!("Bearer {}", server.token);
    let mine = json!({ "jsonrpc": "2.0", "method": "mining_mine" });
    for (body, height) in [(mine.to_string(), 1), (json!([mine, mine]).to_string(), 3)] {
        let answer = server.http("POST", "/", &[("Authorization", &token)], &body).await;
        assert_eq!(answer, (204, String::new()));
        assert_eq!(
            server.post(&request("chain_tip", &json!({}))).await["result"]["height"],
            height
        );
    }
    let mixed = json!([mine, { "jsonrpc": "2.0", "id": 7, "method": "node_list" }]).to_string();
    let (_, answer) = server.http("POST", "/", &[("Authorization", &token)], &mixed).await;
    let answer: Value = serde_json::from_str(&answer).unwrap();
    assert_eq!((answer.as_array().unwrap().len(), &answer[0]["id"]), (1, &json!(7)));
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn subscription_over_http_names_the_websocket() {
    let server = Server::start().await;
    let error = server.post(&request("events_subscribe", &json!({}))).await["error"].clone();
    assert!(
        error["code"] == -32_004 && error["message"].as_str().unwrap().contains("WebSocket"),
        "{error}"
    );
    server.stop().await;
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
async fn token_that_others_could_read_is_replaced() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().unwrap();
    let token = |server| RpcDirectory::of_node(directory.path()).publish(server, None).unwrap();
    let first = token(([127, 0, 0, 1], 1).into());
    assert_eq!(token(([127, 0, 0, 1], 2).into()), first);
    let file = directory.path().join("rpc-token");
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).unwrap();
    assert_ne!(token(([127, 0, 0, 1], 3).into()), first);
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_is_found_by_its_port_wherever_its_directory_is() {
    let server = Server::start().await;
    let port = server.node.address().unwrap().port().to_string();
    let client = Client::connect(Some(&port), None).await.unwrap();
    assert_eq!(client.endpoint.address, server.rpc.address().to_string());
    assert_eq!(
        (client.endpoint.token.as_ref(), client.endpoint.name()),
        (Some(&server.token), port)
    );
    server.stop().await;
}

/// One that starts must not take another one for dead.
#[test]
fn servers_that_start_together_are_all_found() {
    let publish = |port: u16| {
        let mut directory = RpcDirectory::temporary();
        directory.publish(([127, 0, 0, 1], port).into(), None).map(|_| directory)
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (1..=64).map(|port| scope.spawn(move || publish(port))).collect();
        let directories: Vec<_> =
            threads.into_iter().map(|thread| thread.join().unwrap().unwrap()).collect();
        let found: Vec<_> = AddressFile::listed().into_iter().map(|file| file.endpoint).collect();
        for port in 1..=directories.len() {
            assert!(
                found.iter().any(|endpoint| endpoint.address == format!("127.0.0.1:{port}")),
                "{port}: {found:?}"
            );
        }
    });
}

/// As those of containers with a common home directory can have.
#[test]
fn servers_with_equal_process_ids_and_ports_keep_their_files() {
    let [first, second] = [(), ()].map(|()| {
        let mut directory = RpcDirectory::temporary();
        directory.publish(([127, 0, 0, 1], 80).into(), None).unwrap();
        directory
    });
    drop(first);
    assert!(second.token_file().unwrap().exists());
}

/// With DNS rebinding, a page can send requests under its own host name.
#[tokio::test(flavor = "multi_thread")]
async fn other_hosts_and_origins_need_the_token() {
    let server = Server::start().await;
    let (read, own) = (request("chain_tip", &json!([])), server.rpc.address().to_string());
    let token = format!("Bearer {}", server.token);
    for (header, value, allowed) in [
        ("Host", "attacker.example", false),
        ("Host", "localhost", true),
        ("Origin", "http://attacker.example", false),
        ("Origin", "http://localhost:3000", false),
        ("Origin", "null", false),
        ("Origin", &format!("http://{own}"), true),
    ] {
        let (status, _) = server.http("POST", "/", &[(header, value)], &read).await;
        assert_eq!(status, if allowed { 200 } else { 403 }, "{header}: {value}");
        let (status, _) =
            server.http("POST", "/", &[(header, value), ("Authorization", &token)], &read).await;
        assert_eq!(status, 200, "{header}: {value} with the token");
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn malformed_and_excessive_requests_are_errors() {
    let server = Server::start().await;
    for (body, code) in [
        ("{", -32_700),
        ("", -32_700),
        (&"[".repeat(100_000), -32_700),
        (
            &format!(
                "{{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"chain_tip\",\"params\":{}{}}}",
                "[".repeat(500),
                "]".repeat(500)
            ),
            -32_602,
        ),
        ("{\"jsonrpc\":\"2.0\",\"id\":1}", -32_600),
        (&request("no_such_method", &json!([])), -32_601),
        (&request("chain_block", &json!([true])), -32_602),
        (&request("chain_block", &json!([1, "alice", 3])), -32_602),
        (&request("chain_account", &json!({ "account": "xyz" })), -32_602),
        (&request("chain_tip", &json!({ "node": "nobody" })), -32_602),
    ] {
        let (_, answer) = server.http("POST", "/", &[], body).await;
        let found =
            serde_json::from_str::<Value>(&answer).map(|answer| answer["error"]["code"].as_i64());
        assert_matches!(&found, Ok(Some(found)) if *found == code, "{:.80}: {answer}", body);
    }
    let batch = vec![request("chain_tip", &json!([])); 101].join(",");
    let (_, answer) = server.http("POST", "/", &[], &format!("[{batch}]")).await;
    assert!(answer.contains("error") && answer.len() < 1_000, "{answer}");
    let (status, _) = server.http("POST", "/", &[], &" ".repeat(2 << 20)).await;
    assert_eq!(status, 413);
    let batch = server
        .post(&format!(
            "[{},{}]",
            request("chain_tip", &json!([])),
            request("node_list", &json!([]))
        ))
        .await;
    assert_eq!(batch.as_array().map(Vec::len), Some(2));
    let notification = json!({ "jsonrpc": "2.0", "method": "chain_tip" }).to_string();
    assert_eq!(
        server.http("POST", "/", &[], &notification).await.1,
        "",
        "a notification has no answer"
    );
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn half_open_connections_do_not_block_others() {
    let server = Server::start().await;
    let mut open = Vec::new();
    for _ in 0..200 {
        let mut stream = TcpStream::connect(server.rpc.address()).await.unwrap();
        stream.write_all(b"POST / HTTP/1.1\r\nContent-Length: 100\r\n").await.unwrap();
        open.push(stream);
    }
    assert_eq!(server.http("GET", "/health", &[], "").await, (200, "ok\n".to_owned()));
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn subscription_is_a_recording() {
    let server = Server::start().await;
    let client = server.client().await;
    let mut events = client.events().await.unwrap();
    let mut lines = Vec::new();
    server.node.command(Command::MineBlock);
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    while !lines.iter().any(|line: &String| line.contains("\"block-mined\"")) {
        let line = tokio::time::timeout_at(deadline, events.next()).await.unwrap().unwrap();
        lines.push(line.get().to_owned());
    }
    assert_eq!(RunInfo::read(lines[0].as_bytes()).unwrap().nodes, ["alice"]);
    assert!(lines[1].contains("\"started\""), "{}", lines[1]);
    server.stop().await;
    // The subscription ends with the node.
    let end = async { while events.next().await.is_ok() {} };
    tokio::time::timeout(TIMEOUT, end).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn subscriptions_are_filtered_and_limited() {
    let server = Server::start().await;
    let client = server.client().await;
    let filter = json!({ "events": ["block-mined"], "state": false });
    let mut blocks = client.subscribe(filter).await.unwrap();
    let mined: Vec<String> = client.call("mining_mine", json!({})).await.unwrap();
    let line = tokio::time::timeout(TIMEOUT, blocks.next()).await.unwrap().unwrap();
    assert!(line.get().contains(&mined[0]), "{line}");
    let unknown = client.subscribe(json!({ "nodes": ["bob"] })).await;
    assert!(
        matches!(&unknown, Err(error) if error.to_string().contains("bob")),
        "{:?}",
        unknown.err()
    );
    let unknown = client.subscribe(json!({ "events": ["block-mind"] })).await;
    assert!(
        matches!(&unknown, Err(error) if error.to_string().contains("`block-mined`")),
        "{:?}",
        unknown.err()
    );
    let mut open = vec![blocks];
    while let Ok(subscription) = client.events().await {
        open.push(subscription);
        assert!(open.len() <= limits::SUBSCRIPTIONS, "no subscription is refused");
    }
    assert_eq!(open.len(), limits::SUBSCRIPTIONS);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_subscriber_is_dropped_with_a_reason() {
    let server = Server::start().await;
    let mut stream = TcpStream::connect(server.rpc.address()).await.unwrap();
    let upgrade = "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: \
                   websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: \
                   dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
    stream.write_all(upgrade.as_bytes()).await.unwrap();
    let subscribe = request("events_subscribe", &json!([]));
    // A text frame with a mask of zeros.
    let frame = [&[0x81, 0x80 | subscribe.len() as u8, 0, 0, 0, 0], subscribe.as_bytes()].concat();
    stream.write_all(&frame).await.unwrap();
    read_until(&mut stream, "\"rumormill\":\"recording\"").await;
    let (run, node, text) = (Arc::clone(&server.run), 0, "x".repeat(10_000));
    // More than all buffers on the way can hold.
    for _ in 0..6 {
        for _ in 0..2_000 {
            let event = Event::Warning { text: text.clone() };
            run.sink()(rumormill_node::proto::NodeEvent { at: system_time(), node, event });
        }
        // Processes all events.
        run.snapshot();
        // The other clients do not notice.
        assert_eq!(server.http("GET", "/health", &[], "").await.0, 200);
    }
    read_until(&mut stream, "subscribe to fewer events").await;
    server.stop().await;
}

/// Reads until a text arrives.
async fn read_until(stream: &mut TcpStream, text: &str) {
    let (mut received, mut buffer) = (Vec::new(), vec![0; 1 << 20]);
    while !String::from_utf8_lossy(&received).contains(text) {
        let count = tokio::time::timeout(TIMEOUT, stream.read(&mut buffer)).await.unwrap().unwrap();
        assert!(count > 0, "closed without {text:?}");
        received.drain(..received.len().saturating_sub(1_000));
        received.extend_from_slice(&buffer[..count]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_have_a_type_and_no_names_of_peers() {
    let server = Server::start().await;
    let (status, text) = server.http("GET", "/metrics", &[], "").await;
    assert_eq!(status, 200);
    for line in text.lines().filter(|line| line.starts_with("rumormill_")) {
        let name = line.split(['{', ' ']).next().unwrap();
        assert!(text.contains(&format!("# TYPE {name} ")), "{name}");
    }
    assert!(text.contains("rumormill_up{node=\"alice\"} 1\n"), "{text}");
    server.stop().await;
}

/// Waits until `/ready` gives this status, and returns its text.
async fn readiness(server: &Server, expected: u16) -> String {
    let answers = async {
        loop {
            match server.http("GET", "/ready", &[], "").await {
                (status, text) if status == expected => return text,
                _ => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    };
    tokio::time::timeout(TIMEOUT, answers)
        .await
        .unwrap_or_else(|_| panic!("/ready does not answer with {expected}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn first_node_is_ready_until_it_loses_its_peers() {
    let server = Server::start().await;
    readiness(&server, 200).await;
    let client = server.client().await;
    let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
    assert!(status.healthy && status.peers == 0, "{status:?}");
    assert_eq!(status.sync.status, "alone");
    assert_eq!(client.node_readiness().await.unwrap()[0].catch_up, CatchUp::First);
    let second = Server::start_with(Config {
        bootstrap: vec![server.node.address().unwrap()],
        ..Config::default()
    })
    .await;
    readiness(&second, 200).await;
    second.stop().await;
    assert_eq!(readiness(&server, 503).await, "alice has no peers\n");
    assert_eq!(client.node_readiness().await.unwrap()[0].catch_up, CatchUp::Alone);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_that_does_not_reach_its_peers_is_not_ready() {
    // Bound, but nobody answers there.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = Server::start_with(Config {
        bootstrap: vec![silent.local_addr().unwrap()],
        ..Config::default()
    })
    .await;
    let mut events = server.node.events();
    for _ in 0..2 {
        let stats =
            async { while !matches!(events.next().await.unwrap(), Event::TrafficStats { .. }) {} };
        tokio::time::timeout(TIMEOUT, stats).await.expect("the node reports no traffic");
        assert_eq!(
            server.http("GET", "/ready", &[], "").await,
            (503, "alice has no peers\n".to_owned())
        );
    }
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_are_visible_until_they_are_over() {
    let server = Server::start().await;
    let client = server.client().await;
    readiness(&server, 200).await;
    let report = |part: &'static str, error: Option<&str>| {
        server.node.command(Command::Report { part: part.into(), error: error.map(str::to_owned) });
    };
    report(Failure::STORE, Some("blocks not stored: 74; the disk is full"));
    report(Failure::MINING, Some("entry 7 is damaged. Make a new plot"));
    assert_eq!(readiness(&server, 503).await, "alice: blocks not stored: 74; the disk is full\n");
    let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
    assert!(!status.healthy, "{status:?}");
    assert!(
        status.problems.contains(&"alice: entry 7 is damaged. Make a new plot".to_owned()),
        "{:?}",
        status.problems
    );
    let metrics = async || server.http("GET", "/metrics", &[], "").await.1;
    let text = metrics().await;
    for line in [
        "rumormill_failures{node=\"alice\",part=\"mining\"} 1\n",
        "rumormill_failures{node=\"alice\",part=\"store\"} 1\n",
        "rumormill_warnings_total{node=\"alice\"} 2\n",
        "rumormill_problems{severity=\"warning\"} 2\n",
    ] {
        assert!(text.contains(line), "{text}");
    }
    // It does not prevent the node from serving the chain.
    report(Failure::STORE, None);
    readiness(&server, 200).await;
    report(Failure::MINING, None);
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    while metrics().await.contains("rumormill_failures{") {
        assert!(tokio::time::Instant::now() < deadline, "the metrics still have a failure");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
    assert!(
        status.healthy
            && status.problems.iter().any(|problem| problem.contains("resolved: entry 7")),
        "{status:?}"
    );
    assert!(!status.problems.concat().contains("Make a new plot"), "{status:?}");
    server.stop().await;
}

/// `UPDATE_DOCS=1 cargo test --lib rpc_reference` updates it.
#[tokio::test(flavor = "multi_thread")]
async fn rpc_reference_is_up_to_date() {
    const START: &str = "<!-- generated -->\n\n";
    let server = Server::start().await;
    let document: Value = server.client().await.call("rpc.discover", json!({})).await.unwrap();
    server.stop().await;
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/rpc.md");
    let text = std::fs::read_to_string(path).unwrap();
    let (introduction, reference) = text.split_once(START).unwrap();
    let expected = documentation(&document);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(path, format!("{introduction}{START}{expected}")).unwrap();
    } else {
        assert!(reference == expected, "run `UPDATE_DOCS=1 cargo test --lib rpc_reference`");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn server_leaves_its_port_to_a_node_that_needs_it() {
    let server = Server::start().await;
    let endpoint = || Endpoint::in_directory(server.directory.path()).unwrap();
    let (before, port) = (endpoint(), server.rpc.address().port());
    assert!(!request_move(&before).await, "the user chose the port");
    server.rpc.set_wanted_port(port, true);
    let without_token = Endpoint { token: None, ..before.clone() };
    assert!(!request_move(&without_token).await);
    assert!(request_move(&before).await);
    let listener = tokio::net::TcpListener::bind(&before.address).await.unwrap();
    let moved = endpoint().address;
    assert_ne!(moved, before.address);
    let problem =
        format!("alice: the RPC server is on {moved}, because another program uses port {port}");
    let client = server.client().await;
    let status = async {
        loop {
            let status: NodeStatus = client.call("node_status", json!({})).await.unwrap();
            if status.problems.contains(&problem) {
                return status;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let status = tokio::time::timeout(TIMEOUT, status).await.expect("the new port is no problem");
    assert!(status.healthy, "{status:?}");
    drop(listener);
    server.stop().await;
}

#[test]
fn token_remains_when_a_server_moves() {
    // Without a data directory, its files are in a new place then.
    let mut directory = RpcDirectory::temporary();
    let [first, second] =
        [1, 2].map(|port| directory.publish(([127, 0, 0, 1], port).into(), None).unwrap());
    assert_eq!(first, second);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_server_of_a_node_is_taken_for_one() {
    let server = Server::start().await;
    assert!(is_server(server.rpc.address()).await);
    assert!(!is_server(server.node.address().unwrap()).await);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn captured_messages_need_the_token() {
    let server = Server::start().await;
    let answer = server.post(&request("net_messages", &json!({}))).await;
    assert_eq!(answer["error"]["code"], -32_001);
    server.stop().await;
}
