//! The links between the nodes. A link with a delay goes through a proxy on loopback, which also
//! counts its bytes, and limits them to the sender's uplink.

use crate::Result;
use crate::uplink::{TURN_BYTES, Uplink};
use rumormill_node::testing::gossip::Link;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tokio::io::{self, AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

const READ_BUFFER: usize = 16 << 10;
/// How long before its last bytes have left a proxy reads the next ones. That keeps the uplink full
/// despite the granularity of timers.
const READ_AHEAD: Duration = Duration::from_millis(3);

pub struct Network {
    pub nodes: usize,
    /// The links between the nodes. A node only dials nodes with a lower index.
    pub links: Vec<Link>,
    /// Each node's upload rate in bytes per second, if it is limited.
    pub upload_rate: Option<u64>,
    uplinks: Vec<Arc<Uplink>>,
    proxies: Vec<(Link, JoinHandle<()>)>,
    bytes: Arc<AtomicUsize>,
}

impl Network {
    pub fn new(nodes: usize, links: Vec<Link>) -> Self {
        Self {
            nodes,
            links,
            upload_rate: None,
            uplinks: Vec::new(),
            proxies: Vec::new(),
            bytes: Arc::default(),
        }
    }

    pub fn with_uplinks(self, upload_rate: Option<u64>) -> Self {
        let uplinks = (0..self.nodes).filter_map(|_| Some(Arc::new(Uplink::new(upload_rate?))));
        Self { upload_rate, uplinks: uplinks.collect(), ..self }
    }

    pub fn degree(&self, node: usize) -> usize {
        self.links.iter().filter(|link| link.has_end(node)).count()
    }

    /// Returns how many bytes have crossed the delayed links, including encryption but not TCP
    /// headers.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    /// Returns the addresses that a node has to dial, given those on which the earlier nodes
    /// listen. Starts a proxy for each link with a delay.
    pub async fn addresses_for(
        &mut self,
        dialer: usize,
        listening: &[SocketAddr],
    ) -> Result<Vec<SocketAddr>> {
        let mut addresses = Vec::new();
        for link in self.links.iter().filter(|link| link.dialer == dialer) {
            let target = listening[link.listener];
            if link.delay.is_zero() {
                addresses.push(target);
                continue;
            }

            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
            addresses.push(listener.local_addr()?);
            let paths = [link.dialer, link.listener].map(|sender| Path {
                uplink: self.uplinks.get(sender).cloned(),
                delay: link.delay,
                bytes: Arc::clone(&self.bytes),
            });
            self.proxies.push((*link, tokio::spawn(proxy(listener, target, paths))));
        }
        Ok(addresses)
    }

    /// Closes the delayed links of a node for good, which is all that its peers see of a killed
    /// process.
    pub fn kill(&mut self, node: usize) {
        self.links.retain(|link| !link.has_end(node));
        for (_, proxy) in self.proxies.iter().filter(|(link, _)| link.has_end(node)) {
            proxy.abort();
        }
    }
}

/// One direction of a link.
struct Path {
    uplink: Option<Arc<Uplink>>,
    delay: Duration,
    bytes: Arc<AtomicUsize>,
}

/// Serves one link. The first of its `paths` starts at the dialer.
async fn proxy(listener: TcpListener, target: SocketAddr, paths: [Path; 2]) {
    while let Ok((dialer, _)) = listener.accept().await {
        // A connection that fails shows as slow or missed messages.
        let _ = connect(dialer, target, &paths).await;
    }
}

async fn connect(mut dialer: TcpStream, target: SocketAddr, paths: &[Path; 2]) -> io::Result<()> {
    let mut listener = TcpStream::connect(target).await?;
    dialer.set_nodelay(true)?;
    listener.set_nodelay(true)?;

    let (from_dialer, to_dialer) = dialer.split();
    let (from_listener, to_listener) = listener.split();
    tokio::select! {
        result = forward(from_dialer, to_listener, &paths[0]) => result,
        result = forward(from_listener, to_dialer, &paths[1]) => result,
    }
}

/// Copies bytes from one socket to another after a delay. Reading goes on while data waits, so the
/// delay doesn't limit the throughput.
async fn forward(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, path: &Path) -> io::Result<()> {
    let (queue, mut queued) = unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; if path.uplink.is_some() { TURN_BYTES } else { READ_BUFFER }];
        loop {
            let count = from.read(&mut buffer).await?;
            path.bytes.fetch_add(count, Relaxed);
            let left = path.uplink.as_ref().map_or_else(Instant::now, |uplink| uplink.send(count));
            if count == 0 || queue.send((left + path.delay, buffer[..count].to_vec())).is_err() {
                return io::Result::Ok(());
            }
            if left > Instant::now() + READ_AHEAD {
                sleep_until(left - READ_AHEAD).await;
            }
        }
    };
    let write = async {
        while let Some((due, data)) = queued.recv().await {
            sleep_until(due).await;
            to.write_all(&data).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
