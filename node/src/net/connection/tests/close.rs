//! What happens to unsent data when a TCP connection closes.

use super::*;
use std::io::ErrorKind;
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a socket whose peer has not read yet, the peer, and how many bytes the system's buffers
/// took.
async fn filled() -> (TcpStream, TcpStream, usize) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    // With the default of macOS, the peer would have room for all that the first write takes.
    let peer = TcpSocket::new_v4().unwrap();
    peer.set_recv_buffer_size(32 << 10).unwrap();
    let peer = peer.connect(listener.local_addr().unwrap()).await.unwrap();
    let (mut socket, _) = listener.accept().await.unwrap();
    let mut written = 0;
    let bytes = vec![7; 1 << 20];
    while let Poll::Ready(count) =
        poll_fn(|cx| Poll::Ready(Pin::new(&mut socket).poll_write(cx, &bytes))).await
    {
        written += count.unwrap();
    }
    (socket, peer, written)
}

/// Runs a connection on the socket until it ends.
async fn close(socket: TcpStream, reason: DisconnectReason, stalled: Duration) {
    let (inbox, _receiver) = inbox();
    let handle = ConnectionHandle::default();
    handle.close(CloseReason::Abrupt(reason));
    let connection = Connection {
        id: ConnectionId(7),
        direction: Direction::Inbound,
        channel: Channel::Plain,
        socket,
        handle: Arc::new(handle),
        inbox,
        pending_slot: None,
        timing: Timing { stalled, ..Timing::LAB },
        largest_block: block_payload(10_000),
    };
    connection.run().await;
}

/// Returns how many bytes the peer reads, and how the stream ends.
async fn read_to_end(mut peer: TcpStream) -> (usize, io::Result<usize>) {
    let mut bytes = Vec::new();
    let ended =
        timeout(TIMEOUT, peer.read_to_end(&mut bytes)).await.expect("the connection stays open");
    (bytes.len(), ended)
}

#[tokio::test]
async fn unread_connection_is_reset() {
    let (socket, peer, written) = filled().await;
    close(socket, DisconnectReason::NotReading, TIMEOUT).await;
    let (read, ended) = read_to_end(peer).await;
    assert_eq!(ended.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert!(read < written, "all {written} bytes arrived");
}

#[tokio::test]
async fn orderly_close_delivers_the_send_buffer() {
    let (socket, peer, written) = filled().await;
    close(socket, DisconnectReason::UserRequest, TIMEOUT).await;
    let (read, ended) = read_to_end(peer).await;
    assert_eq!((read, ended.unwrap()), (written, written));
}

#[tokio::test]
async fn orderly_close_becomes_a_reset_when_the_peer_never_reads() {
    if !std::path::Path::new("/proc/net/tcp").exists() {
        println!("skipped part: only /proc lists the sockets");
        return;
    }
    let (socket, peer, written) = filled().await;
    let ends =
        [peer.peer_addr(), peer.local_addr()].map(|end| format!(":{:04X}", end.unwrap().port()));
    close(socket, DisconnectReason::UserRequest, Duration::from_millis(100)).await;
    let released = async {
        // The columns after the number are the local and the remote address.
        let is_ours = |line: &str| {
            line.split_whitespace().skip(1).zip(&ends).all(|(address, end)| address.ends_with(end))
        };
        while std::fs::read_to_string("/proc/net/tcp").unwrap().lines().any(is_ours) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(TIMEOUT, released).await.expect("the system still holds the send buffer");
    let (read, ended) = read_to_end(peer).await;
    assert_eq!(ended.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert!(read < written, "all {written} bytes arrived");
}
