//! The Noise handshake, which proves both node ids.
//!
//! `Noise_XX_25519_AESGCM_SHA256` (<https://noiseprotocol.org/noise.html>) with the prologue
//! `rumormill/1`. The second and third messages carry the sender's Ed25519 key, which is its node
//! id, and its signature over the sender's Noise static key. A domain prefix separates that
//! signature from all others of the key. Noise static keys live as long as the process.
//!
//! Each handshake message and each record is `[u16 BE length][bytes]`. Each handshake message has
//! one valid length, so an unauthenticated peer cannot make a node allocate more.

use super::{
    ByteStream, Channel, PROOF, SecureError, Secured, Transport, negotiation, prove, verify_proof,
};
use crate::chain::KeyPair;
use crate::net::limits::{RECORD_HEADER, RECORD_TAG};
use crate::proto::Direction;
use snow::params::{CipherChoice, DHChoice, HashChoice};
use snow::resolvers::CryptoResolver;
#[cfg(not(feature = "tcp"))]
use snow::resolvers::DefaultResolver as Ciphers;
#[cfg(feature = "tcp")]
use snow::resolvers::RingResolver as Ciphers;
use snow::types::{Cipher, Dh, Hash, Random};
use snow::{Builder, HandshakeState};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use x25519_dalek::{PublicKey, StaticSecret};
use zeroize::Zeroizing;

const PATTERN: &str = "Noise_XX_25519_AESGCM_SHA256";
const PROLOGUE: &[u8] = b"rumormill/1";
/// The domain tag that precedes a Noise static key when the node signs it.
const DOMAIN: &[u8] = b"rumormill/noise-static/1";
/// Bytes of a public or secret key.
const KEY: usize = 32;
/// The sizes in bytes of the three Noise XX handshake messages: `e`; `e, ee, s, es` and a proof;
/// `s, se` and a proof.
const MESSAGES: [usize; 3] =
    [KEY, KEY + KEY + RECORD_TAG + PROOF + RECORD_TAG, KEY + RECORD_TAG + PROOF + RECORD_TAG];

/// A node's Noise key, and the proof that it belongs to the node id.
pub struct Identity {
    secret: Zeroizing<[u8; KEY]>,
    proof: [u8; PROOF],
}

impl Identity {
    /// Creates a random Noise key.
    pub(crate) fn generate(keys: &KeyPair) -> Result<Self, SecureError> {
        let mut secret = Zeroizing::new([0; KEY]);
        getrandom::fill(&mut *secret)?;
        Ok(Self::new(keys, secret))
    }

    fn new(keys: &KeyPair, secret: Zeroizing<[u8; KEY]>) -> Self {
        let public = PublicKey::from(&StaticSecret::from(*secret));
        Self { secret, proof: prove(keys, DOMAIN, public.as_bytes()) }
    }

    fn builder(&self) -> Result<Builder<'_>, snow::Error> {
        Builder::with_resolver(PATTERN.parse()?, Box::new(Resolver))
            .prologue(PROLOGUE)?
            .local_private_key(&*self.secret)
    }
}

pub(super) async fn handshake(
    stream: &mut impl ByteStream,
    identity: &Identity,
    direction: Direction,
) -> Result<Secured, SecureError> {
    exchange(stream, identity, direction, identity.builder()?).await
}

async fn exchange(
    stream: &mut impl ByteStream,
    identity: &Identity,
    direction: Direction,
    builder: Builder<'_>,
) -> Result<Secured, SecureError> {
    let is_dialer = direction == Direction::Outbound;
    let mut state = if is_dialer { builder.build_initiator() } else { builder.build_responder() }?;
    let mut peer = None;
    for (turn, length) in MESSAGES.into_iter().enumerate() {
        // The dialer sends the first and the last message. All but the first carry a proof.
        if is_dialer == (turn % 2 == 0) {
            let proof: &[u8] = if turn == 0 { &[] } else { &identity.proof };
            let message = write_message(&mut state, proof, length)?;
            // The header and the message go in one write, because a second write would wait for an
            // acknowledgment of the first.
            if turn == 0 {
                negotiation::write_first(stream, Transport::Noise, &message).await?;
            } else {
                stream.write_all(&message).await?;
                stream.flush().await?;
            }
        } else {
            let header = match turn {
                0 => negotiation::read_dialer(stream, Transport::Noise).await?,
                1 => negotiation::read_listener(stream, Transport::Noise).await?,
                _ => stream.read_u16().await?.to_be_bytes(),
            };
            let proof = read_message(stream, &mut state, header, length).await?;
            if turn > 0 {
                let key = state.get_remote_static().unwrap_or_default();
                peer = Some(verify_proof(&proof, DOMAIN, key).ok_or(SecureError::Identity)?);
            }
        }
    }
    let peer = peer.ok_or(SecureError::Identity)?;
    Ok(Secured { peer, channel: Channel::Noise(Box::new(state.into_transport_mode()?)) })
}

/// Builds the next handshake message, which is `length` bytes long, and returns it with its length
/// prefix.
fn write_message(
    state: &mut HandshakeState,
    proof: &[u8],
    length: usize,
) -> Result<Vec<u8>, SecureError> {
    // snow needs room for a tag, even if the message has none.
    let mut message = vec![0; length + RECORD_TAG];
    let written = state.write_message(proof, &mut message)?;
    debug_assert_eq!(written, length);
    Ok([&(written as u16).to_be_bytes()[..], &message[..length]].concat())
}

/// Reads the message after `header`, and returns its payload.
async fn read_message(
    stream: &mut (impl AsyncRead + Unpin),
    state: &mut HandshakeState,
    header: [u8; RECORD_HEADER],
    length: usize,
) -> Result<[u8; PROOF], SecureError> {
    let announced = usize::from(u16::from_be_bytes(header));
    if announced != length {
        return Err(SecureError::Length(announced));
    }
    let mut message = vec![0; length];
    stream.read_exact(&mut message).await?;
    let mut payload = vec![0; length.max(PROOF)];
    state.read_message(&message, &mut payload)?;
    payload.first_chunk().copied().ok_or(SecureError::Identity)
}

/// Supplies snow with its cryptographic primitives. Cipher and hash come from ring, or in a browser
/// from snow. X25519 comes from neither: ring has no static keys, and snow's own accepts low-order
/// points.
struct Resolver;

/// The randomness of the system, or of the browser.
struct SystemRandom;

impl Random for SystemRandom {
    fn try_fill_bytes(&mut self, dest: &mut [u8]) -> Result<(), snow::Error> {
        getrandom::fill(dest).map_err(|_| snow::Error::Rng)
    }
}

impl CryptoResolver for Resolver {
    fn resolve_rng(&self) -> Option<Box<dyn Random>> {
        Some(Box::new(SystemRandom))
    }

    fn resolve_dh(&self, choice: &DHChoice) -> Option<Box<dyn Dh>> {
        matches!(choice, DHChoice::Curve25519).then(|| Box::new(X25519::default()) as Box<dyn Dh>)
    }

    fn resolve_hash(&self, choice: &HashChoice) -> Option<Box<dyn Hash>> {
        Ciphers.resolve_hash(choice)
    }

    fn resolve_cipher(&self, choice: &CipherChoice) -> Option<Box<dyn Cipher>> {
        Ciphers.resolve_cipher(choice)
    }
}

/// X25519 (RFC 7748).
#[derive(Default)]
struct X25519 {
    secret: Zeroizing<[u8; KEY]>,
    public: [u8; KEY],
}

impl Dh for X25519 {
    fn name(&self) -> &'static str {
        "25519"
    }

    fn pub_len(&self) -> usize {
        KEY
    }

    fn priv_len(&self) -> usize {
        KEY
    }

    fn set(&mut self, privkey: &[u8]) {
        // snow has checked the length.
        if let Some(secret) = privkey.first_chunk() {
            *self.secret = *secret;
            self.public = PublicKey::from(&StaticSecret::from(*self.secret)).to_bytes();
        }
    }

    fn generate(&mut self, rng: &mut dyn Random) -> Result<(), snow::Error> {
        let mut secret = Zeroizing::new([0; KEY]);
        rng.try_fill_bytes(&mut *secret)?;
        self.set(&*secret);
        Ok(())
    }

    fn pubkey(&self) -> &[u8] {
        &self.public
    }

    fn privkey(&self) -> &[u8] {
        &*self.secret
    }

    /// Computes the Diffie-Hellman shared secret. Rejects low-order points, with which it is always
    /// zero (RFC 7748, section 6.1).
    fn dh(&self, pubkey: &[u8], out: &mut [u8]) -> Result<(), snow::Error> {
        let theirs: [u8; KEY] = *pubkey.first_chunk().ok_or(snow::Error::Dh)?;
        let shared = StaticSecret::from(*self.secret).diffie_hellman(&PublicKey::from(theirs));
        if !shared.was_contributory() {
            return Err(snow::Error::Dh);
        }
        out.get_mut(..KEY).ok_or(snow::Error::Dh)?.copy_from_slice(shared.as_bytes());
        Ok(())
    }
}

#[cfg(test)]
mod tests;
