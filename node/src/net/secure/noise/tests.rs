use super::super::tests::noise_connection;
use super::*;
use crate::testing::vectors::{unhex, vector};
use crate::wire::{Frame, FrameReader, Message, encode};
use bytes::BytesMut;
use proptest::collection::vec;
use proptest::prelude::*;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use tokio::io::{AsyncWrite, DuplexStream, ReadBuf, duplex};

fn identity(number: u8) -> Identity {
    Identity::new(&KeyPair::from_seed([number; 32]), Zeroizing::new([number + 100; 32]))
}

fn block_on<F: Future>(future: F) -> F::Output {
    tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap()
        .block_on(future)
}

fn channels() -> (Channel, Channel) {
    let ((_, one), (_, two)) = block_on(noise_connection(1_000));
    (one.channel, two.channel)
}

fn seal(channel: &mut Channel, plain: &[u8]) -> BytesMut {
    let mut out = BytesMut::new();
    channel.seal(plain, &mut out).unwrap();
    out
}

/// Records what is written to the stream.
struct Recorded(DuplexStream, Arc<Mutex<Vec<u8>>>);

impl AsyncRead for Recorded {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

impl AsyncWrite for Recorded {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.1.lock().unwrap().extend_from_slice(buf);
        Pin::new(&mut self.0).poll_write(cx, buf)
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

/// Performs the handshake of the test vectors. Returns each side's channel and what it wrote.
async fn vector_handshake() -> [(Channel, Vec<u8>); 2] {
    let (left, right) = duplex(1_000);
    let logs = [Arc::<Mutex<Vec<u8>>>::default(), Arc::default()];
    let (mut left, mut right) =
        (Recorded(left, Arc::clone(&logs[0])), Recorded(right, Arc::clone(&logs[1])));
    let (alice, bob) = (identity(1), identity(2));
    let ephemeral = [vector("noise ephemeral key a"), vector("noise ephemeral key b")];
    let builder = |identity, key| {
        Identity::builder(identity).unwrap().fixed_ephemeral_key_for_testing_only(key)
    };
    let (one, two) = tokio::join!(
        exchange(&mut left, &alice, Direction::Outbound, builder(&alice, &ephemeral[0])),
        exchange(&mut right, &bob, Direction::Inbound, builder(&bob, &ephemeral[1]))
    );
    let [one, two] = [one.unwrap(), two.unwrap()];
    assert_eq!(
        [one.peer.0[..].to_vec(), two.peer.0[..].to_vec()],
        [bob.proof[..KEY].to_vec(), alice.proof[..KEY].to_vec()]
    );
    let written = logs.map(|log| log.lock().unwrap().clone());
    let [written_one, written_two] = written;
    [(one.channel, written_one), (two.channel, written_two)]
}

#[tokio::test]
async fn handshake_has_the_bytes_of_version_1() {
    let [(mut one, initiator), (mut two, responder)] = vector_handshake().await;
    assert_eq!(initiator, [vector("noise message 1"), vector("noise message 3")].concat());
    assert_eq!(responder, vector("noise message 2"));
    assert_eq!(seal(&mut one, &vector("Ping")), vector("noise first record of a, the frame Ping"));
    assert_eq!(seal(&mut two, &vector("Pong")), vector("noise first record of b, the frame Pong"));
}

/// Runs both sides of a handshake. Each closes its stream at the end.
async fn connect(
    alice: Identity,
    bob: Identity,
) -> (Result<Secured, SecureError>, Result<Secured, SecureError>) {
    let (mut left, mut right) = duplex(1_000);
    let dial = async {
        let secured = handshake(&mut left, &alice, Direction::Outbound).await;
        drop(left);
        secured
    };
    let listen = async {
        let secured = handshake(&mut right, &bob, Direction::Inbound).await;
        drop(right);
        secured
    };
    tokio::join!(dial, listen)
}

#[tokio::test]
async fn wrong_signature_is_rejected_by_both_sides() {
    let altered = || {
        let mut identity = identity(1);
        identity.proof[PROOF - 40] ^= 1;
        identity
    };
    assert!(matches!(connect(altered(), identity(2)).await.1, Err(SecureError::Identity)));
    assert!(matches!(connect(identity(2), altered()).await.0, Err(SecureError::Identity)));
}

/// The proof was recorded in a handshake with another node. It signs that node's Noise key.
#[tokio::test]
async fn copied_proof_is_rejected() {
    let attacker = Identity { proof: identity(1).proof, ..identity(3) };
    assert!(matches!(connect(attacker, identity(2)).await.1, Err(SecureError::Identity)));
}

#[tokio::test]
async fn replayed_handshake_fails() {
    let [(_, recorded), _] = vector_handshake().await;
    let (mut attacker, mut victim) = duplex(1_000);
    attacker.write_all(&recorded).await.unwrap();
    let secured = handshake(&mut victim, &identity(2), Direction::Inbound).await;
    assert!(matches!(secured, Err(SecureError::Noise(snow::Error::Decrypt))));
}

#[tokio::test]
async fn other_protocol_is_rejected_by_its_first_bytes() {
    let (mut client, mut server) = duplex(1_000);
    client.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
    let secured = handshake(&mut server, &identity(2), Direction::Inbound).await;
    assert!(matches!(secured, Err(SecureError::UnknownProtocol(b'G', b'E'))));
}

/// The points of low order on Curve25519, and some of their other encodings
/// (<https://cr.yp.to/ecdh.html#validate>).
const LOW_ORDER: [&str; 7] = [
    "0000000000000000000000000000000000000000000000000000000000000000",
    "0100000000000000000000000000000000000000000000000000000000000000",
    "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
    "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
    "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
    "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
];

#[tokio::test]
async fn low_order_points_are_rejected() {
    for point in LOW_ORDER {
        let (mut attacker, mut victim) = duplex(1_000);
        attacker.write_all(&[&[0, 32][..], &unhex(point)].concat()).await.unwrap();
        let secured = handshake(&mut victim, &identity(2), Direction::Inbound).await;
        assert!(matches!(secured, Err(SecureError::Noise(snow::Error::Dh))), "{point}");
    }
}

/// RFC 7748, section 6.1.
#[test]
fn x25519_matches_its_test_vector() {
    let (mut alice, mut bob) = (X25519::default(), X25519::default());
    alice.set(&unhex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a"));
    bob.set(&unhex("5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb"));
    assert_eq!(
        alice.pubkey(),
        unhex("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a")
    );
    assert_eq!(
        bob.pubkey(),
        unhex("de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f")
    );
    let (mut left, mut right) = ([0; 32], [1; 32]);
    alice.dh(bob.pubkey(), &mut left).unwrap();
    bob.dh(alice.pubkey(), &mut right).unwrap();
    assert_eq!(left[..], unhex("4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742"));
    assert_eq!(left, right);
}

#[test]
fn flipped_bit_is_rejected() {
    let plain = b"a frame";
    for bit in 0..(plain.len() + RECORD_TAG) * 8 {
        let (mut sender, mut receiver) = channels();
        let mut bytes = seal(&mut sender, plain);
        bytes[RECORD_HEADER + bit / 8] ^= 1 << (bit % 8);
        assert!(receiver.open(&bytes, &mut BytesMut::new()).is_err());
    }
}

#[test]
fn repeated_reordered_or_empty_records_are_rejected() {
    let (mut sender, mut receiver) = channels();
    let (first, second) = (seal(&mut sender, b"first"), seal(&mut sender, b"second"));
    let mut plain = BytesMut::new();
    assert!(receiver.open(&second, &mut plain).is_err());
    let (mut sender, mut receiver) = channels();
    let record = seal(&mut sender, b"first");
    receiver.open(&record, &mut plain).unwrap();
    assert_eq!(plain[..], *b"first");
    assert!(receiver.open(&record, &mut plain).is_err());
    assert!(receiver.open(&first, &mut plain).is_err(), "a record of another connection");
    assert!(matches!(receiver.next(&seal(&mut sender, b"")), Err(SecureError::EmptyRecord)));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Frames may begin and end anywhere in records, and records may arrive in any pieces.
    #[test]
    fn frames_cross_records(
        sizes in vec(0usize..300, 1..20),
        cuts in vec(1usize..500, 1..40),
        pieces in vec(1usize..700, 1..40),
    ) {
        let frames: Vec<_> = sizes
            .iter()
            .map(|size| {
                let ids = vec![crate::chain::TxId([*size as u8; 32]); *size];
                encode(&Message::Announce { ids })
            })
            .collect();
        let stream = frames.concat();
        let (mut sender, mut receiver) = channels();
        let mut sealed = Vec::new();
        let mut rest = &stream[..];
        for cut in cuts.iter().cycle() {
            if rest.is_empty() {
                break;
            }
            let (plain, after) = rest.split_at((*cut).min(rest.len()));
            sealed.extend(seal(&mut sender, plain));
            rest = after;
        }

        let mut reader = FrameReader::default();
        reader.set_established();
        let (mut arrived, mut plain, mut payloads) = (Vec::new(), BytesMut::new(), Vec::new());
        let mut rest = &sealed[..];
        for piece in pieces.iter().cycle() {
            if rest.is_empty() {
                break;
            }
            let (bytes, after) = rest.split_at((*piece).min(rest.len()));
            arrived.extend_from_slice(bytes);
            rest = after;
            while let Some(length) = receiver.next(&arrived).unwrap() {
                receiver.open(&arrived[..length], &mut plain).unwrap();
                arrived.drain(..length);
                let mut input = &plain[..];
                while let Some(frame) = reader.next(&mut input).unwrap() {
                    let Frame::Known { payload, .. } = frame else { panic!("an unknown frame") };
                    payloads.push(payload.to_vec());
                }
            }
        }
        prop_assert_eq!(payloads.len(), frames.len());
        for (payload, frame) in payloads.iter().zip(&frames) {
            prop_assert_eq!(&payload[..], &frame[5..]);
        }
    }
}
