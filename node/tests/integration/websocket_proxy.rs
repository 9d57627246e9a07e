//! Forwards a TCP connection as a WebSocket, as a page in a browser would open it.

use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const REQUEST: &str = "GET / HTTP/1.1\r\n\
    Host: localhost\r\n\
    Origin: http://localhost:8000\r\n\
    Upgrade: websocket\r\n\
    Connection: Upgrade\r\n\
    Sec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
const MASK: [u8; 4] = [1, 2, 3, 4];

/// Forwards the first connection to the returned address.
pub(crate) async fn start(target: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (node, _) = listener.accept().await.unwrap();
        let mut peer = TcpStream::connect(target).await.unwrap();
        peer.write_all(REQUEST.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        while !answer.ends_with(b"\r\n\r\n") {
            answer.push(peer.read_u8().await.unwrap());
        }
        assert!(answer.starts_with(b"HTTP/1.1 101 "));
        let (mut from_node, mut to_node) = node.into_split();
        let (mut from_peer, mut to_peer) = peer.into_split();
        // Each direction ends with its connection.
        tokio::spawn(async move {
            let mut content = vec![0; 60_000];
            while let Ok(length @ 1..) = from_node.read(&mut content).await {
                let mut frame = vec![0x82, 0x80 | 126];
                frame.extend((length as u16).to_be_bytes());
                frame.extend(MASK);
                frame.extend(
                    content[..length]
                        .iter()
                        .zip(MASK.iter().cycle())
                        .map(|(byte, mask)| byte ^ mask),
                );
                if to_peer.write_all(&frame).await.is_err() {
                    return;
                }
            }
        });
        while let Ok(0x82) = from_peer.read_u8().await {
            let length = match from_peer.read_u8().await.unwrap() {
                126 => u64::from(from_peer.read_u16().await.unwrap()),
                127 => from_peer.read_u64().await.unwrap(),
                length => u64::from(length),
            };
            if tokio::io::copy(&mut (&mut from_peer).take(length), &mut to_node).await.is_err() {
                return;
            }
        }
    });
    address
}
