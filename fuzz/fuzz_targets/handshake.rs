//! The first bytes of a connection, from both sides and for each transport.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_node::chain::KeyPair;
use rumormill_node::net::Transport;
use rumormill_node::net::secure::{Credentials, secure};
use rumormill_node::proto::Direction;
use std::sync::LazyLock;
use tokio::io::AsyncWriteExt;
use tokio::runtime::{Builder, Runtime};

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_time().build().unwrap());
static CREDENTIALS: LazyLock<[Credentials; 3]> = LazyLock::new(|| {
    Transport::OVER_TCP
        .map(|transport| Credentials::new(transport, &KeyPair::from_seed([1; 32])).unwrap())
});

fuzz_target!(|data: &[u8]| {
    let Some((control, bytes)) = data.split_first() else { return };
    let direction = if control & 1 == 0 { Direction::Inbound } else { Direction::Outbound };
    let credentials = &CREDENTIALS[usize::from(control >> 1) % 3];
    RUNTIME.block_on(async {
        let (mut own, mut peer) = tokio::io::duplex(1 << 16);
        let _ = peer.write_all(bytes).await;
        let _ = peer.shutdown().await;
        assert!(secure(&mut own, credentials, direction).await.is_err(), "the peer has no key");
    });
});
