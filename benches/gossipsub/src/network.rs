//! The links between the nodes. A link with a delay goes through a proxy on loopback, which also
//! counts its bytes.

use crate::Result;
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

pub struct Network {
    pub nodes: usize,
    /// The links between the nodes. A node only dials nodes with a lower index.
    pub links: Vec<Link>,
    proxies: Vec<(Link, JoinHandle<()>)>,
    bytes: Arc<AtomicUsize>,
}

impl Network {
    pub fn new(nodes: usize, links: Vec<Link>) -> Self {
        Self { nodes, links, proxies: Vec::new(), bytes: Arc::default() }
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
            self.proxies.push((
                *link,
                tokio::spawn(proxy(listener, target, link.delay, Arc::clone(&self.bytes))),
            ));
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

async fn proxy(
    listener: TcpListener,
    target: SocketAddr,
    delay: Duration,
    bytes: Arc<AtomicUsize>,
) {
    while let Ok((dialer, _)) = listener.accept().await {
        // A connection that fails shows as slow or missed messages.
        let _ = connect(dialer, target, delay, &bytes).await;
    }
}

async fn connect(
    mut dialer: TcpStream,
    target: SocketAddr,
    delay: Duration,
    bytes: &AtomicUsize,
) -> io::Result<()> {
    let mut listener = TcpStream::connect(target).await?;
    dialer.set_nodelay(true)?;
    listener.set_nodelay(true)?;

    let (from_dialer, to_dialer) = dialer.split();
    let (from_listener, to_listener) = listener.split();
    tokio::select! {
        result = forward(from_dialer, to_listener, delay, bytes) => result,
        result = forward(from_listener, to_dialer, delay, bytes) => result,
    }
}

/// Copies bytes from one socket to another after a delay. Reading goes on while data waits, so the
/// delay doesn't limit the throughput.
async fn forward(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    delay: Duration,
    bytes: &AtomicUsize,
) -> io::Result<()> {
    let (queue, mut queued) = unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; READ_BUFFER];
        loop {
            let count = from.read(&mut buffer).await?;
            bytes.fetch_add(count, Relaxed);
            if count == 0 || queue.send((Instant::now() + delay, buffer[..count].to_vec())).is_err()
            {
                return io::Result::Ok(());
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
