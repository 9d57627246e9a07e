use super::super::pause_control::{PauseControl, RunMode};
use super::*;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::{Instant, timeout};

fn keys(number: u8) -> KeyPair {
    KeyPair::from_seed([number; 32])
}

fn credentials(transport: Transport, number: u8) -> Credentials {
    Credentials::new(transport, &keys(number)).unwrap()
}

/// Returns two ends of a connection over Noise, through a pipe of this capacity.
pub(in crate::net) async fn noise_connection(
    capacity: usize,
) -> ((DuplexStream, Secured), (DuplexStream, Secured)) {
    let (mut left, mut right) = duplex(capacity);
    let (alice, bob) = (credentials(Transport::Noise, 1), credentials(Transport::Noise, 2));
    let (dialer, listener) = tokio::join!(
        secure(&mut left, &alice, Direction::Outbound),
        secure(&mut right, &bob, Direction::Inbound)
    );
    ((left, dialer.unwrap()), (right, listener.unwrap()))
}

/// Runs both sides of a handshake. Each closes its stream at the end.
async fn connect(
    dialer: Transport,
    listener: Transport,
) -> (Result<Secured, SecureError>, Result<Secured, SecureError>) {
    let (mut left, mut right) = duplex(10_000);
    let (alice, bob) = (credentials(dialer, 1), credentials(listener, 2));
    let dial = async {
        let secured = secure(&mut left, &alice, Direction::Outbound).await;
        drop(left);
        secured
    };
    let listen = async {
        let secured = secure(&mut right, &bob, Direction::Inbound).await;
        drop(right);
        secured
    };
    tokio::join!(dial, listen)
}

#[test]
fn transport_names_are_parsed_and_unknown_ones_rejected_with_a_list() {
    for transport in Transport::OVER_TCP {
        assert_eq!(transport.to_string().parse(), Ok(transport));
    }
    let error = "ssl".parse::<Transport>().unwrap_err().to_string();
    assert!(
        error.contains("\"ssl\"")
            && Transport::OVER_TCP.iter().all(|transport| error.contains(transport.name())),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn different_transports_are_reported_to_both_sides() {
    for dials in Transport::OVER_TCP {
        for listens in Transport::OVER_TCP {
            let began = Instant::now();
            let (dialer, listener) = connect(dials, listens).await;
            assert!(began.elapsed() < Duration::from_secs(1));
            if dials == listens {
                assert_eq!(
                    (dialer.unwrap().peer, listener.unwrap().peer),
                    (keys(2).node_id(), keys(1).node_id())
                );
                continue;
            }
            let is_reported = |error, theirs, ours| {
                matches!(
                    error,
                    Some(SecureError::Incompatible { theirs: a, ours: b })
                        if (a, b) == (theirs, ours)
                )
            };
            assert!(
                is_reported(dialer.err(), listens, dials)
                    && is_reported(listener.err(), dials, listens)
            );
        }
    }
}

/// The listener may refuse and close before the dialer has written anything.
#[tokio::test]
async fn refusal_is_read_even_if_writing_fails() {
    for transport in Transport::OVER_TCP {
        let (mut near, mut far) = duplex(10_000);
        far.write_all(&ConnectionRefusal::Full.bytes()).await.unwrap();
        drop(far);
        let secured = secure(&mut near, &credentials(transport, 1), Direction::Outbound).await;
        assert!(matches!(secured, Err(SecureError::Full)), "{transport}");
    }
}

/// Silent peers, and peers that send a byte now and then.
#[tokio::test(start_paused = true)]
async fn slow_handshake_times_out() {
    for transport in Transport::OVER_TCP {
        for direction in [Direction::Inbound, Direction::Outbound] {
            for sends in [false, true] {
                let begin: &[u8] = match (transport, direction) {
                    (Transport::Noise, Direction::Inbound) => &[0, 32],
                    (Transport::Noise, Direction::Outbound) => &[0, 192],
                    (Transport::Tls, _) => &[0x16, 3, 3, 1, 0],
                    (Transport::Plain, _) => b"rumormill/plain/1",
                    (Transport::Quic, _) => b"qu",
                };
                let (mut attacker, mut victim) = duplex(10_000);
                let began = Instant::now();
                let attack = async {
                    for byte in begin.iter().chain(&[9; 200]) {
                        if sends && attacker.write_all(&[*byte]).await.is_err() {
                            return;
                        }
                        sleep(Duration::from_millis(200)).await;
                    }
                };
                let credentials = credentials(transport, 2);
                let secured = tokio::select! {
                    secured = secure(&mut victim, &credentials, direction) => secured,
                    () = attack => unreachable!(),
                };
                assert!(
                    matches!(secured, Err(SecureError::TimedOut)),
                    "{transport}, {direction:?}, {sends}"
                );
                assert_eq!(began.elapsed(), HANDSHAKE_TIMEOUT);
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn incomplete_handshake_authenticates_no_node() {
    for transport in Transport::OVER_TCP {
        for length in [0, 1, 2, 10, 30, 40, 48] {
            let (mut left, mut middle) = duplex(10_000);
            let (mut forward, mut right) = duplex(10_000);
            let (alice, bob) = (credentials(transport, 1), credentials(transport, 2));
            let cut = async {
                let mut begin = vec![0; length];
                // Noise's first message is shorter than some of these lengths.
                let _ = timeout(HANDSHAKE_TIMEOUT / 2, middle.read_exact(&mut begin)).await;
                forward.write_all(&begin).await.unwrap();
                forward.shutdown().await.unwrap();
                sleep(HANDSHAKE_TIMEOUT).await;
            };
            let (_, listener, ()) = tokio::join!(
                secure(&mut left, &alice, Direction::Outbound),
                secure(&mut right, &bob, Direction::Inbound),
                cut
            );
            // Noise's first message is complete after 34 bytes, and the rest is not a valid third
            // message.
            let incomplete = matches!(listener, Err(SecureError::Io(_) | SecureError::Length(_)));
            assert!(incomplete, "{transport}, {length}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn pause_does_not_end_a_handshake() {
    for transport in Transport::OVER_TCP {
        for paused in [Direction::Inbound, Direction::Outbound] {
            let control = Arc::<PauseControl>::default();
            let deadline = control.deadline(HANDSHAKE_TIMEOUT);
            let (mut left, mut right) = duplex(10_000);
            let (alice, bob) = (credentials(transport, 1), credentials(transport, 2));
            let pause = async {
                control.set(RunMode::Paused);
                sleep(HANDSHAKE_TIMEOUT * 10).await;
                control.set(RunMode::Running);
            };
            let other =
                if paused == Direction::Inbound { Direction::Outbound } else { Direction::Inbound };
            let paused_side =
                control.while_running(secure_until(&mut left, &alice, paused, deadline.passed()));
            // The running side would time out.
            let other_side = secure_until(&mut right, &bob, other, std::future::pending());
            let (one, two, ()) = tokio::join!(paused_side, other_side, pause);
            assert!(one.is_ok() && two.is_ok(), "{transport}, {paused:?}");
        }
    }
}
