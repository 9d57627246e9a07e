//! TLS 1.3 (RFC 8446), with certificates that prove both node ids.
//!
//! There are no resumed sessions, early data or tickets. The server name is the same for all nodes,
//! and the protocol (ALPN) is `rumormill/1`. The handshake reads one record at a time, so that it
//! consumes nothing of what follows.
//!
//! `close_notify` isn't sent, because frame lengths and `Goodbye` already reveal a truncated
//! stream.

use super::certificate::{self, Verifier};
use super::{ByteStream, Channel, SecureError, Secured, Transport, negotiation};
use crate::chain::{KeyPair, NodeId};
use crate::net::limits::{MAX_EMPTY_TLS_RECORDS, MAX_TLS_HANDSHAKE};
use crate::proto::Direction;
use bytes::{BufMut, BytesMut};
use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{self as ring_provider, kx_group};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::NoServerSessionStorage;
use rustls::{
    ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection, version::TLS13,
};
use std::io::{Read, Write};
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

const PROTOCOL: &[u8] = b"rumormill/1";
/// Maximum number of bytes of content in a record (RFC 8446, section 5.1).
const MAX_CONTENT: usize = 1 << 14;
/// Maximum number of bytes that encryption adds to a TLS record (RFC 8446, section 5.2).
const MAX_EXPANSION: usize = 256;

/// A node's TLS identity: its client and server configurations, which share one certificate.
pub struct Identity {
    pub(crate) client: Arc<ClientConfig>,
    pub(crate) server: Arc<ServerConfig>,
}

impl Identity {
    /// The placeholder server name that all nodes use. The certificate identifies the server, not
    /// its name.
    pub(crate) const SERVER_NAME: &str = "rumormill.invalid";

    /// Returns the id of the node that presented a certificate, which `Verifier` has already
    /// checked.
    pub(crate) fn owner(certificate: Option<&CertificateDer<'_>>) -> Result<NodeId, SecureError> {
        Ok(certificate::verify(certificate.ok_or(SecureError::Identity)?)?)
    }

    /// Creates a certificate for the node with these keys.
    pub fn new(keys: &KeyPair) -> Result<Self, SecureError> {
        let (certificate, key) = certificate::generate(keys)?;
        Self::with_certificate(certificate, key)
    }

    fn with_certificate(
        certificate: CertificateDer<'static>,
        key: PrivateKeyDer<'static>,
    ) -> Result<Self, SecureError> {
        let provider = Arc::new(provider());
        let verifier = Arc::new(Verifier);
        let mut client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::clone(&verifier) as _)
            .with_client_auth_cert(vec![certificate.clone()], key.clone_key())?;
        client.alpn_protocols = vec![PROTOCOL.to_vec()];
        client.resumption = Resumption::disabled();
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(verifier)
            .with_single_cert(vec![certificate], key)?;
        server.alpn_protocols = vec![PROTOCOL.to_vec()];
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Self { client: Arc::new(client), server: Arc::new(server) })
    }
}

/// Returns the TLS crypto provider, limited to X25519 and Ed25519, since no node uses other
/// algorithms.
#[allow(
    deprecated,
    reason = "ring lacks post-quantum key exchange, which protocol version 1 does not use"
)]
fn provider() -> CryptoProvider {
    CryptoProvider {
        kx_groups: vec![kx_group::X25519],
        signature_verification_algorithms: certificate::SIGNATURES,
        ..ring_provider::default_provider()
    }
}

pub(super) async fn handshake(
    stream: &mut impl ByteStream,
    identity: &Identity,
    direction: Direction,
) -> Result<Secured, SecureError> {
    // The peer's first two bytes, which the negotiation reads ahead of the first record.
    let mut first = Vec::new();
    let mut connection = match direction {
        Direction::Outbound => {
            let name =
                ServerName::try_from(Identity::SERVER_NAME).map_err(std::io::Error::other)?;
            Connection::from(ClientConnection::new(Arc::clone(&identity.client), name)?)
        }
        Direction::Inbound => {
            first.extend(negotiation::read_dialer(stream, Transport::Tls).await?);
            Connection::from(ServerConnection::new(Arc::clone(&identity.server))?)
        }
    };
    connection.set_buffer_limit(None);
    if direction == Direction::Outbound {
        let mut hello = Vec::new();
        connection.write_tls(&mut hello)?;
        negotiation::write_first(stream, Transport::Tls, &hello).await?;
        first.extend(negotiation::read_listener(stream, Transport::Tls).await?);
    }

    let mut left = MAX_TLS_HANDSHAKE;
    while connection.is_handshaking() {
        let record = read_record(stream, &std::mem::take(&mut first), &mut left).await?;
        let processed = process(&mut connection, &record);
        // Flush even after an error, so that the peer gets the alert.
        let flushed = flush(stream, &mut connection).await;
        processed.and(flushed)?;
    }
    let peer = peer_id(&connection)?;
    Ok(Secured { peer, channel: Channel::Tls(Box::new(Session { connection, empty_records: 0 })) })
}

fn peer_id(connection: &Connection) -> Result<NodeId, SecureError> {
    if connection.alpn_protocol() != Some(PROTOCOL) {
        return Err(rustls::Error::NoApplicationProtocol.into());
    }
    Identity::owner(connection.peer_certificates().and_then(|certificates| certificates.first()))
}

/// Reads one TLS handshake record. `first` holds its first two bytes if they were already read, and
/// `left` is what remains of the [`MAX_TLS_HANDSHAKE`] byte budget.
async fn read_record(
    stream: &mut (impl AsyncRead + Unpin),
    first: &[u8],
    left: &mut usize,
) -> Result<Vec<u8>, SecureError> {
    let mut header = [0; Session::HEADER];
    AsyncReadExt::chain(first, &mut *stream).read_exact(&mut header).await?;
    let length = Session::record_len(&header)?.unwrap_or_default();
    *left = left.checked_sub(length).ok_or(SecureError::Length(length))?;
    let mut record = header.to_vec();
    record.resize(length, 0);
    stream.read_exact(record.get_mut(Session::HEADER..).unwrap_or_default()).await?;
    Ok(record)
}

async fn flush<S: AsyncWrite + Unpin>(
    stream: &mut S,
    connection: &mut Connection,
) -> Result<(), SecureError> {
    let mut bytes = Vec::new();
    while connection.wants_write() {
        connection.write_tls(&mut bytes)?;
    }
    if !bytes.is_empty() {
        stream.write_all(&bytes).await?;
        stream.flush().await?;
    }
    Ok(())
}

/// Processes a record, and returns how many bytes of content can be read.
fn process(connection: &mut Connection, mut record: &[u8]) -> Result<usize, SecureError> {
    // `read_tls` returns 0 once the peer has closed the session, which ends the loop.
    while !record.is_empty() && connection.read_tls(&mut record)? > 0 {}
    Ok(connection.process_new_packets()?.plaintext_bytes_to_read())
}

/// An established TLS connection.
pub struct Session {
    connection: Connection,
    /// The number of consecutive records without content, such as key updates.
    empty_records: usize,
}

impl Session {
    /// Bytes of a record's header: type, version, length.
    pub const HEADER: usize = 5;

    /// Returns the length of the record that begins `bytes`, or `None` if its header is incomplete.
    pub(super) fn record_len(bytes: &[u8]) -> Result<Option<usize>, SecureError> {
        let Some([kind, version, _, high, low]) = bytes.first_chunk::<{ Self::HEADER }>() else {
            return Ok(None);
        };
        // The record types 20 to 23 are change cipher spec, alert, handshake and application data.
        if !(20..=23).contains(kind) || *version != 3 {
            return Err(SecureError::UnknownProtocol(*kind, *version));
        }
        match usize::from(u16::from_be_bytes([*high, *low])) {
            0 => Err(SecureError::EmptyRecord),
            length if length > MAX_CONTENT + MAX_EXPANSION => Err(SecureError::Length(length)),
            length => Ok(Some(Self::HEADER + length)),
        }
    }

    /// Encrypts `plain` and appends the records to `out`. An answer to a key update may precede
    /// them.
    pub(super) fn seal(&mut self, plain: &[u8], out: &mut BytesMut) -> Result<(), SecureError> {
        self.connection.writer().write_all(plain)?;
        while self.connection.wants_write() {
            self.connection.write_tls(&mut out.writer())?;
        }
        Ok(())
    }

    pub(super) fn open(&mut self, record: &[u8], plain: &mut BytesMut) -> Result<(), SecureError> {
        let length = process(&mut self.connection, record)?;
        plain.resize(length, 0);
        self.connection.reader().read_exact(plain)?;
        self.empty_records = if length > 0 { 0 } else { self.empty_records + 1 };
        if self.empty_records > MAX_EMPTY_TLS_RECORDS {
            Err(SecureError::EmptyRecord)
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{PROOF, prove};
    use super::*;
    use crate::net::limits::{MAX_RECORD_PLAIN, RECORD_TAG};
    use proptest::collection::vec;
    use proptest::prelude::*;
    use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
    use rustls::sign::{CertifiedKey, Signer, SigningKey};
    use rustls::{
        AlertDescription, CertificateError, Error, PeerMisbehaved, SignatureAlgorithm,
        SignatureScheme,
    };
    use tokio::io::{DuplexStream, duplex};

    fn keys(number: u8) -> KeyPair {
        KeyPair::from_seed([number; 32])
    }

    fn identity(number: u8) -> Identity {
        Identity::new(&keys(number)).unwrap()
    }

    /// Runs both sides. The streams are kept, so that alerts arrive.
    async fn connect(
        alice: &Identity,
        bob: &Identity,
    ) -> (Result<Secured, SecureError>, Result<Secured, SecureError>, [DuplexStream; 2]) {
        let (mut left, mut right) = duplex(10_000);
        let one = async {
            let secured = handshake(&mut left, alice, Direction::Outbound).await;
            left.shutdown().await.unwrap();
            secured
        };
        let two = async {
            let secured = handshake(&mut right, bob, Direction::Inbound).await;
            right.shutdown().await.unwrap();
            secured
        };
        let (one, two) = tokio::join!(one, two);
        (one, two, [left, right])
    }

    fn channels() -> (Channel, Channel) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (one, two, _) = runtime.block_on(connect(&identity(1), &identity(2)));
        (one.unwrap().channel, two.unwrap().channel)
    }

    fn sealed(channel: &mut Channel, plain: &[u8]) -> BytesMut {
        let mut out = BytesMut::new();
        channel.seal(plain, &mut out).unwrap();
        out
    }

    /// Opens all complete records, and returns their content.
    fn open(channel: &mut Channel, mut bytes: &[u8]) -> Result<Vec<u8>, SecureError> {
        let (mut all, mut plain) = (Vec::new(), BytesMut::new());
        while let Some(length) = channel.next(bytes)? {
            let (record, rest) = bytes.split_at(length);
            channel.open(record, &mut plain)?;
            all.extend_from_slice(&plain);
            bytes = rest;
        }
        Ok(all)
    }

    fn is_certificate_error(error: &SecureError) -> bool {
        matches!(error, SecureError::Tls(Error::InvalidCertificate(_)))
    }

    #[tokio::test]
    async fn both_node_ids_are_authenticated() {
        let (one, two, _) = connect(&identity(1), &identity(2)).await;
        assert_eq!((one.unwrap().peer, two.unwrap().peer), (keys(2).node_id(), keys(1).node_id()));
    }

    /// Proves that `key` belongs to node `number`.
    fn proof(number: u8, key: &rcgen::KeyPair) -> [u8; PROOF] {
        prove(
            &keys(number),
            certificate::DOMAIN,
            &rcgen::PublicKeyData::subject_public_key_info(key),
        )
    }

    fn issue(key: &rcgen::KeyPair, proof: &[u8; PROOF]) -> CertificateDer<'static> {
        certificate::issue(key, proof).unwrap()
    }

    fn private_key(key: &rcgen::KeyPair) -> PrivateKeyDer<'static> {
        PrivatePkcs8KeyDer::from(key.serialize_der()).into()
    }

    /// Creates an identity whose proof is changed by `change`.
    fn altered(number: u8, change: impl FnOnce(&mut [u8; PROOF])) -> Identity {
        let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
        let mut proof = proof(number, &key);
        change(&mut proof);
        let certificate = issue(&key, &proof);
        Identity::with_certificate(certificate, private_key(&key)).unwrap()
    }

    #[tokio::test]
    async fn wrong_proof_is_rejected_by_both_sides() {
        assert!(
            connect(&altered(1, |_| ()), &identity(2)).await.1.is_ok(),
            "an unchanged proof is valid"
        );
        for from_dialer in [true, false] {
            let other_node = altered(1, |proof| proof[..32].copy_from_slice(&keys(9).node_id().0));
            let wrong_signature = altered(1, |proof| proof[32 + 7] ^= 1);
            for altered in [other_node, wrong_signature] {
                let honest = identity(2);
                let (error, other) = if from_dialer {
                    let (one, two, _) = connect(&altered, &honest).await;
                    (two.err().unwrap(), one)
                } else {
                    let (one, two, _) = connect(&honest, &altered).await;
                    (one.err().unwrap(), two)
                };
                assert!(is_certificate_error(&error), "{error}");
                if !from_dialer {
                    // The listener still waits for the dialer's certificate, and receives the
                    // alert.
                    assert!(matches!(other, Err(SecureError::Tls(Error::AlertReceived(_)))));
                }
            }
        }
    }

    /// The certificate was recorded in a handshake with the victim. Its proof is valid, but the
    /// attacker lacks its key.
    #[tokio::test]
    async fn copied_certificate_is_rejected() {
        let (copied, _) = certificate::generate(&keys(1)).unwrap();
        // rustls refuses to pair this key with the certificate, so the test uses a resolver.
        let attacker = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
        let signing =
            rustls::crypto::ring::sign::any_supported_type(&private_key(&attacker)).unwrap();
        let with_copied_certificate = presenting(copied, signing);
        let check = |error: SecureError| {
            let expected = matches!(
                error,
                SecureError::Tls(Error::InvalidCertificate(CertificateError::BadSignature))
            );
            assert!(expected, "{error}");
        };
        check(connect(&with_copied_certificate, &identity(2)).await.1.err().unwrap());
        check(connect(&identity(2), &with_copied_certificate).await.0.err().unwrap());
    }

    /// The key signs with a scheme that the peer did not offer. Its proof is valid.
    #[tokio::test]
    async fn signature_scheme_that_was_not_offered_is_rejected() {
        let own = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let certificate = issue(&own, &proof(1, &own));
        assert_eq!(
            certificate::verify(&certificate),
            Ok(keys(1).node_id()),
            "only the scheme is wrong"
        );
        let signing = rustls::crypto::ring::sign::any_supported_type(&private_key(&own)).unwrap();
        let wrong_scheme = presenting(certificate, Arc::new(FixedScheme(signing)));
        let check = |error: SecureError| {
            let expected = matches!(
                error,
                SecureError::Tls(Error::PeerMisbehaved(
                    PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme
                ))
            );
            assert!(expected, "{error}");
        };
        check(connect(&wrong_scheme, &identity(2)).await.1.err().unwrap());
        check(connect(&identity(2), &wrong_scheme).await.0.err().unwrap());
    }

    /// Ignores the schemes that the peer offers.
    #[derive(Debug)]
    struct FixedScheme(Arc<dyn SigningKey>);

    impl SigningKey for FixedScheme {
        fn choose_scheme(&self, _: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
            self.0.choose_scheme(&[SignatureScheme::ECDSA_NISTP256_SHA256])
        }
        fn algorithm(&self) -> SignatureAlgorithm {
            self.0.algorithm()
        }
    }

    /// Creates an identity that presents this certificate and signs with this key, even if they do
    /// not match.
    fn presenting(certificate: CertificateDer<'static>, key: Arc<dyn SigningKey>) -> Identity {
        let resolver =
            Arc::new(FixedCertificate(Arc::new(CertifiedKey::new(vec![certificate], key))));
        let mut identity = identity(3);
        let (mut client, mut server) = ((*identity.client).clone(), (*identity.server).clone());
        client.client_auth_cert_resolver = Arc::clone(&resolver) as _;
        server.cert_resolver = resolver;
        (identity.client, identity.server) = (Arc::new(client), Arc::new(server));
        identity
    }

    #[derive(Debug)]
    struct FixedCertificate(Arc<CertifiedKey>);

    impl rustls::client::ResolvesClientCert for FixedCertificate {
        fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
            Some(Arc::clone(&self.0))
        }
        fn has_certs(&self) -> bool {
            true
        }
    }

    impl rustls::server::ResolvesServerCert for FixedCertificate {
        fn resolve(&self, _: rustls::server::ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
            Some(Arc::clone(&self.0))
        }
    }

    #[tokio::test]
    async fn missing_certificate_or_other_protocol_is_rejected() {
        let bob = identity(2);
        let mut anonymous = identity(1);
        let mut client = ClientConfig::builder_with_provider(Arc::new(provider()))
            .with_protocol_versions(&[&TLS13])
            .unwrap()
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Verifier))
            .with_no_client_auth();
        client.alpn_protocols = vec![PROTOCOL.to_vec()];
        anonymous.client = Arc::new(client);
        assert!(matches!(
            connect(&anonymous, &bob).await.1,
            Err(SecureError::Tls(Error::NoCertificatesPresented))
        ));

        for protocols in [vec![b"h2".to_vec()], vec![]] {
            let mut other = identity(1);
            let mut client = (*other.client).clone();
            client.alpn_protocols = protocols;
            other.client = Arc::new(client);
            let (one, two, _) = connect(&other, &bob).await;
            assert!(matches!(two, Err(SecureError::Tls(Error::NoApplicationProtocol))));
            let expected = matches!(
                one,
                Err(SecureError::Tls(
                    Error::AlertReceived(AlertDescription::NoApplicationProtocol)
                        | Error::NoApplicationProtocol
                ))
            );
            assert!(expected);
        }
    }

    #[test]
    fn invalid_certificates_are_rejected() {
        let (whole, _) = certificate::generate(&keys(1)).unwrap();
        assert_eq!(certificate::verify(&whole), Ok(keys(1).node_id()));
        for length in 0..whole.len() {
            assert!(
                certificate::verify(&CertificateDer::from(&whole[..length])).is_err(),
                "{length}"
            );
        }
        let long = [&whole[..], &[0; crate::net::limits::MAX_CERTIFICATE]].concat();
        assert!(certificate::verify(&CertificateDer::from(long)).is_err());
        let bare = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
        assert!(certificate::verify(bare.cert.der()).is_err());
    }

    #[test]
    fn content_of_any_length_is_transferred_both_ways() {
        let (mut one, mut two) = channels();
        for length in [1, 5, 16_383, 16_384, 16_385, 40_000, MAX_RECORD_PLAIN] {
            let plain: Vec<u8> = (0..length).map(|at| at as u8).collect();
            let bytes = sealed(&mut one, &plain);
            assert!(open(&mut two, &bytes).unwrap() == plain, "{length}");
            let bytes = sealed(&mut two, &plain);
            assert!(open(&mut one, &bytes).unwrap() == plain, "{length}");
        }
    }

    #[test]
    fn flipped_bit_is_rejected() {
        let plain = b"a frame";
        for bit in (0..(plain.len() + 1 + RECORD_TAG) * 8).step_by(5) {
            let (mut sender, mut receiver) = channels();
            let mut bytes = sealed(&mut sender, plain);
            bytes[Session::HEADER + bit / 8] ^= 1 << (bit % 8);
            assert!(matches!(open(&mut receiver, &bytes), Err(SecureError::Tls(_))), "{bit}");
        }
    }

    #[test]
    fn repeated_reordered_or_too_long_records_are_rejected() {
        let (mut sender, mut receiver) = channels();
        let (first, second) = (sealed(&mut sender, b"first"), sealed(&mut sender, b"second"));
        assert!(open(&mut receiver, &second).is_err());
        let (mut sender, mut receiver) = channels();
        let record = sealed(&mut sender, b"first");
        assert_eq!(open(&mut receiver, &record).unwrap(), b"first");
        assert!(open(&mut receiver, &record).is_err());
        let (_, receiver) = channels();
        assert!(matches!(receiver.next(&[23, 3, 3, 0xff, 0xff]), Err(SecureError::Length(0xffff))));
        assert!(matches!(receiver.next(&[23, 3, 3, 0, 0]), Err(SecureError::EmptyRecord)));
        assert!(matches!(receiver.next(&[7, 3, 3, 0, 9]), Err(SecureError::UnknownProtocol(7, 3))));
        assert_eq!(receiver.next(&first[..first.len() - 1]).unwrap(), None);
        assert_eq!(receiver.next(&first[..4]).unwrap(), None);
    }

    #[test]
    fn key_updates_are_answered_up_to_a_limit() {
        let (mut one, mut two) = channels();
        let update = |channel: &mut Channel| {
            let Channel::Tls(session) = channel else { panic!("no TLS") };
            session.connection.refresh_traffic_keys().unwrap();
        };
        update(&mut one);
        let bytes = sealed(&mut one, b"new keys");
        assert_eq!(open(&mut two, &bytes).unwrap(), b"new keys");
        // The answer precedes the next content, within the same buffer.
        let bytes = sealed(&mut two, b"and back");
        assert_eq!(open(&mut one, &bytes).unwrap(), b"and back");
        let mut opened = Ok(Vec::new());
        for _ in 0..MAX_EMPTY_TLS_RECORDS + 2 {
            update(&mut one);
            // The update is sent with the next content, even if that is empty.
            let bytes = sealed(&mut one, b"");
            assert!(!bytes.is_empty());
            opened = open(&mut two, &bytes);
            if opened.is_err() {
                break;
            }
        }
        assert!(matches!(opened, Err(SecureError::EmptyRecord)));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn random_bytes_are_rejected(kind in 20u8..24, random in vec(any::<u8>(), 1..2_000)) {
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            let mut bytes = vec![0x16, 3, 1];
            bytes.extend((random.len() as u16).to_be_bytes());
            bytes.extend(&random);
            let secured = runtime.block_on(async {
                let (mut near, mut far) = duplex(5_000);
                far.write_all(&bytes).await.unwrap();
                far.shutdown().await.unwrap();
                handshake(&mut near, &identity(2), Direction::Inbound).await
            });
            prop_assert!(secured.is_err());
            bytes[0] = kind;
            // The bytes may form a warning alert, but never content.
            let (_, mut receiver) = channels();
            let opened = open(&mut receiver, &bytes);
            prop_assert!(opened.is_err() || opened.is_ok_and(|content| content.is_empty()));
        }
    }
}
