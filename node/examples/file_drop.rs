// Sends a file to another node, which checks it. After a disconnect, the transfer continues where
// it was. In two terminals:
//
//     cargo run --release --example file_drop -- receive 9000 inbox
//     cargo run --release --example file_drop -- send film.mp4 127.0.0.1:9000

use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Event, Protocol, ProtocolContext};
use sha2::{Digest, Sha256};
use std::error::Error;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// How many bytes of the file fit in one message, after the 8-byte offset.
const PART: usize = rumormill_node::wire::limits::MAX_DATA - 8;
/// The send window: how many parts of the file may be unconfirmed at a time.
const WINDOW: usize = 32;

/// Returns the SHA-256 hash of a file.
fn hash(path: &Path) -> io::Result<[u8; 32]> {
    let (mut file, mut hasher, mut buffer) = (File::open(path)?, Sha256::new(), vec![0; 1 << 20]);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hasher.finalize().into()),
            count => hasher.update(&buffer[..count]),
        }
    }
}

/// The sending protocol, which offers a file to its peer and sends the parts that the peer does not
/// have.
struct Sender {
    file: File,
    size: u64,
    /// The payload of the `offer` message: the file's hash, size and name.
    offer: Vec<u8>,
    next: u64,
    unconfirmed: usize,
    receiver: Option<NodeId>,
}

impl Sender {
    fn new(path: &Path) -> io::Result<Self> {
        let (file, name) =
            (File::open(path)?, path.file_name().unwrap_or_default().to_string_lossy());
        let size = file.metadata()?.len();
        let offer = [&hash(path)?[..], &size.to_le_bytes(), name.as_bytes()].concat();
        Ok(Self { file, size, offer, next: 0, unconfirmed: 0, receiver: None })
    }

    fn send_parts(&mut self, cx: &mut ProtocolContext<'_>, to: NodeId) -> io::Result<()> {
        while self.unconfirmed < WINDOW && self.next < self.size {
            let mut part = self.next.to_le_bytes().to_vec();
            self.file.seek(SeekFrom::Start(self.next))?;
            self.next += (&self.file).take(PART as u64).read_to_end(&mut part)? as u64;
            cx.deliver(to, "part", part);
            self.unconfirmed += 1;
        }
        Ok(())
    }
}

impl Protocol for Sender {
    fn name(&self) -> &'static str {
        "file-drop"
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        cx.send(peer, "offer", self.offer.clone());
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        match (kind, data.first_chunk()) {
            // How much of the file the peer has.
            ("have", Some(offset)) => {
                (self.next, self.unconfirmed, self.receiver) =
                    (u64::from_le_bytes(*offset), 0, Some(from));
                if let Err(error) = self.send_parts(cx, from) {
                    cx.report(format!("cannot read the file: {error}"));
                }
            }
            ("done", _) => cx.report("done"),
            ("wrong", _) => cx.report("the file changed on the way"),
            ("exists", _) => cx.report("the receiver has another file with this name"),
            _ => {}
        }
    }

    fn on_delivery(&mut self, cx: &mut ProtocolContext<'_>, _: u64, _: bool) {
        self.unconfirmed = self.unconfirmed.saturating_sub(1);
        let Some(receiver) = self.receiver else { return };
        print!("\r{} %", self.next * 100 / self.size.max(1));
        let _ = io::stdout().flush();
        if let Err(error) = self.send_parts(cx, receiver) {
            cx.report(format!("cannot read the file: {error}"));
        }
    }
}

/// The receiving protocol, which writes offered files to a directory.
struct Receiver {
    directory: PathBuf,
    /// The file that is being received: its name, size and hash.
    current: Option<(PathBuf, u64, [u8; 32])>,
}

impl Receiver {
    /// Handles an offer or a part of a file, and returns the kind and payload of the reply, if any.
    fn handle(&mut self, kind: &str, data: &[u8]) -> io::Result<Option<(&'static str, Vec<u8>)>> {
        if let ("offer", Some((hash, rest))) = (kind, data.split_first_chunk())
            && let Some((size, name)) = rest.split_first_chunk()
            // Keep only the file name, so that the sender can't write to another directory.
            && let Some(name) = Path::new(&*String::from_utf8_lossy(name)).file_name()
        {
            self.current = Some((self.directory.join(name), u64::from_le_bytes(*size), *hash));
        }
        let Some((path, size, expected)) = &self.current else { return Ok(None) };
        if path.exists() {
            return Ok(Some((
                if hash(path)? == *expected { "done" } else { "exists" },
                Vec::new(),
            )));
        }
        let part = path.with_added_extension("part");
        let mut file = OpenOptions::new().create(true).append(true).open(&part)?;
        let mut length = file.metadata()?.len();
        if let ("part", Some((offset, bytes))) = (kind, data.split_first_chunk()) {
            if u64::from_le_bytes(*offset) != length {
                return Ok(None);
            }
            file.write_all(bytes)?;
            length += bytes.len() as u64;
        }
        if length < *size {
            return Ok((kind == "offer").then(|| ("have", length.to_le_bytes().to_vec())));
        }
        // Hashing blocks the node. A program for large files would do it on another thread.
        if hash(&part)? != *expected {
            std::fs::remove_file(&part)?;
            return Ok(Some(("wrong", Vec::new())));
        }
        std::fs::rename(&part, path)?;
        println!("received {}", path.display());
        self.current = None;
        Ok(Some(("done", Vec::new())))
    }
}

impl Protocol for Receiver {
    fn name(&self) -> &'static str {
        "file-drop"
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        match self.handle(kind, data) {
            Ok(Some((kind, data))) => drop(cx.send(from, kind, data)),
            Ok(None) => {}
            Err(error) => eprintln!("cannot write the file: {error}"),
        }
    }
}

/// Starts a node that receives files. Returns its address.
async fn receive(port: u16, directory: PathBuf) -> Result<(SocketAddr, Node), Box<dyn Error>> {
    let receiver = Receiver { directory, current: None };
    let node = Node::builder(ChainSpec::lab())
        .listen(([127, 0, 0, 1], port))
        .protocol(receiver)
        .spawn()
        .await?;
    Ok((node.address().ok_or("the node does not listen")?, node))
}

/// Sends a file, and returns when the receiver has checked it.
async fn send(file: &Path, to: SocketAddr) -> Result<(), Box<dyn Error>> {
    let node = Node::builder(ChainSpec::lab())
        .bootstrap([to])
        .protocol(Sender::new(file)?)
        .spawn()
        .await?;
    let mut events = node.events();
    let result = loop {
        match events.next().await {
            Some(Event::Custom { text, .. }) if text == "done" => break Ok(()),
            Some(Event::Custom { text, .. }) => break Err(text.into()),
            Some(Event::DialFailed { address, reason, .. }) => {
                eprintln!("no receiver at {address}: {reason}; trying again")
            }
            Some(_) => {}
            None => break Err("the node has stopped".into()),
        }
    };
    node.stop().await?;
    result
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["receive", port, directory] => {
            let (address, _node) = receive(port.parse()?, directory.into()).await?;
            println!("waiting for files at {address}");
            std::future::pending().await
        }
        ["send", file, address] => {
            send(file.as_ref(), address.parse()?).await?;
            println!("\nsent");
            Ok(())
        }
        _ => Err("usage: file_drop receive PORT DIRECTORY, or file_drop send FILE ADDRESS".into()),
    }
}
