//! What a web page sends over a WebSocket, and its HTTP request before that.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_node::net::websocket::WebSocket;
use std::sync::LazyLock;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::{Builder, Runtime};

const REQUEST: &[u8] = b"GET / HTTP/1.1\r\n\
    Upgrade: websocket\r\n\
    Sec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Key: 0\r\n\r\n";

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().build().unwrap());

fuzz_target!(|data: &[u8]| {
    let Some((control, bytes)) = data.split_first() else { return };
    RUNTIME.block_on(async {
        let (own, mut peer) = tokio::io::duplex(1 << 20);
        if control & 1 == 0 {
            let _ = peer.write_all(REQUEST).await;
        }
        let _ = peer.write_all(bytes).await;
        let _ = peer.shutdown().await;
        let Ok(mut socket) = WebSocket::accept(own, &[]).await else { return };
        let mut received = Vec::new();
        let _ = socket.read_to_end(&mut received).await;
        assert!(received.len() <= bytes.len(), "no frame is shorter than its content");
        let _ = socket.write_all(&received).await;
        let _ = socket.shutdown().await;
    });
});
