//! The RPC server next to a bare HTTP server: requests per second, events for many subscribers, and
//! metrics of a large cluster.
//!
//!     cargo bench --bench rpc

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rumormill::rpc::client::Client;
use rumormill::rpc::{ListenAddress, RpcContext, RpcDirectory, RpcServer};
use rumormill::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::{BlockId, ChainSpec};
use rumormill_node::net::NodeClient;
use rumormill_node::proto::{Event, NodeEvent};
use rumormill_scenario::run::{
    NodeAction, NodeClients, NodeFactory, SimulationBackend, system_time,
};
use rumormill_scenario::state::RunInfo;
use rumormill_scenario::{Backend, Preset};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

const ROUNDS: usize = 5;
const SUBSCRIBERS: usize = 500;
const EVENTS: usize = 20;

/// Sends requests over four connections for one second, and returns how many were answered.
async fn requests(address: SocketAddr, method: &str) -> usize {
    let body = format!("{{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"{method}\",\"params\":[]}}");
    let request = format!(
        "POST / HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/json\r\nContent-Length: \
         {}\r\n\r\n{body}",
        body.len()
    );
    let end = Instant::now() + Duration::from_secs(1);
    let connections = (0..4).map(|_| {
        let request = request.clone();
        tokio::spawn(async move {
            let mut stream = BufReader::new(TcpStream::connect(address).await.unwrap());
            let mut count = 0;
            while Instant::now() < end {
                stream.write_all(request.as_bytes()).await.unwrap();
                read_response(&mut stream).await;
                count += 1;
            }
            count
        })
    });
    let mut count = 0;
    for connection in connections.collect::<Vec<_>>() {
        count += connection.await.unwrap();
    }
    count
}

async fn read_response(stream: &mut BufReader<TcpStream>) -> String {
    let (mut length, mut line) = (0, String::new());
    while line != "\r\n" {
        line.clear();
        stream.read_line(&mut line).await.unwrap();
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().unwrap();
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.unwrap();
    String::from_utf8(body).unwrap()
}

fn serve(
    run: std::sync::Arc<LiveRun>,
    nodes: NodeClients,
    directory: &std::path::Path,
) -> RpcServer {
    let listen = ListenAddress { address: ([127, 0, 0, 1], 0).into(), any_port: true };
    let context =
        RpcContext { run, nodes, commands: None, set_log_level: None, is_readonly: false };
    RpcServer::start(listen.bind().unwrap(), None, RpcDirectory::of_node(directory), context)
        .unwrap()
}

fn run(names: u32) -> std::sync::Arc<LiveRun> {
    let nodes = (0..names).map(|index| format!("n{index}")).collect();
    let run = RunInfo { nodes, start: system_time(), speed_percent: 100, ..RunInfo::default() };
    LiveRun::start(run, RunClock::default(), true).unwrap()
}

/// Runs a bare HTTP server that answers every request with the same body.
async fn serve_bare(listener: TcpListener, answer: Bytes) {
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        stream.set_nodelay(true).unwrap();
        let answer = answer.clone();
        let respond = service_fn(move |request: Request<Incoming>| {
            let answer = answer.clone();
            async move {
                request.into_body().collect().await?;
                Ok::<_, hyper::Error>(Response::new(Full::new(answer)))
            }
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), respond));
    }
}

async fn compare_requests() {
    let (run, directory, nodes) = (run(1), tempfile::tempdir().unwrap(), NodeClients::default());
    let node = Node::builder(ChainSpec::lab()).event_sink(0, run.sink()).spawn().await.unwrap();
    nodes.insert(0, NodeClient::clone(&node));
    let server = serve(run, nodes, directory.path());
    let mut stream = BufReader::new(TcpStream::connect(server.address()).await.unwrap());
    let body = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"chain_tip\"}";
    let request = format!(
        "POST / HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\nContent-Length: \
         {}\r\n\r\n{body}",
        server.address(),
        body.len()
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let answer: serde_json::Value =
        serde_json::from_str(&read_response(&mut stream).await).unwrap();

    // The baseline is a server that does nothing but return the same answer.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let bare_address = listener.local_addr().unwrap();
    let bare = tokio::spawn(serve_bare(listener, answer.to_string().into()));
    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let (bare, own) = (
            requests(bare_address, "chain_tip").await,
            requests(server.address(), "chain_tip").await,
        );
        println!("requests per second: {own}, bare server {bare}");
        ratios.push(own as f64 / bare as f64);
    }
    ratios.sort_by(f64::total_cmp);
    println!("requests: {:.2} of the bare server (median)", ratios[ROUNDS / 2]);
    bare.abort();
    server.stop();
    node.stop().await.unwrap();
}

async fn notify_subscribers() {
    let (run, directory) = (run(1), tempfile::tempdir().unwrap());
    let server = serve(run.clone(), NodeClients::default(), directory.path());
    let (sender, mut arrivals) = tokio::sync::mpsc::unbounded_channel();
    for _ in 0..SUBSCRIBERS {
        let client = Client::connect(directory.path().to_str(), None).await.unwrap();
        let (mut events, sender) = (client.events().await.unwrap(), sender.clone());
        tokio::spawn(async move {
            let _client = client;
            while let Ok(line) = events.next().await {
                if line.get().contains("block-mined") {
                    let _ = sender.send(Instant::now());
                }
            }
        });
    }
    let mut times = Vec::new();
    for height in 0..EVENTS as u64 {
        let id = BlockId([height as u8; 32]);
        let event = Event::BlockMined {
            id,
            parent: id,
            height,
            transactions: 0,
            size: 300,
            difficulty: 100,
            reward: 5_000,
            stream: 0,
            header: None,
        };
        let sent = Instant::now();
        run.sink()(NodeEvent { at: system_time(), node: 0, event });
        for _ in 0..SUBSCRIBERS {
            times.push(arrivals.recv().await.unwrap() - sent);
        }
    }
    times.sort_unstable();
    println!(
        "an event reaches {SUBSCRIBERS} subscribers: median {:?}, p99 {:?}",
        times[times.len() / 2],
        times[times.len() * 99 / 100]
    );
    server.stop();
}

async fn scrape_metrics() {
    const NODES: u32 = 100;
    let (run, directory) = (run(NODES), tempfile::tempdir().unwrap());
    let server = serve(run.clone(), NodeClients::default(), directory.path());
    let preset = Preset::find_with("small-world-50", &[format!("nodes.count = {NODES}")]).unwrap();
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    backend.set_events(run.sink());
    (0..NODES).for_each(|node| backend.control(node, NodeAction::Start).unwrap());
    let mut times = Vec::new();
    for second in 1..=40 {
        backend.run_until(Duration::from_secs(second), &mut || true);
        let mut stream = BufReader::new(TcpStream::connect(server.address()).await.unwrap());
        let start = Instant::now();
        stream
            .write_all(
                format!("GET /metrics HTTP/1.1\r\nHost: {}\r\n\r\n", server.address()).as_bytes(),
            )
            .await
            .unwrap();
        let text = read_response(&mut stream).await;
        times.push(start.elapsed());
        assert!(text.contains("node=\"n99\""));
    }
    times.sort_unstable();
    println!(
        "metrics of {NODES} nodes: median {:?}, highest {:?}",
        times[times.len() / 2],
        times[times.len() - 1]
    );
    server.stop();
}

#[tokio::main]
async fn main() {
    compare_requests().await;
    notify_subscribers().await;
    scrape_metrics().await;
}
