//! The certificate that binds a TLS key to a node id, and the verifier that both sides use.
//!
//! Each start creates a new key for the certificate, which signs nothing but TLS handshakes. The
//! node id signs that key, as it signs a Noise static key. It never signs a TLS transcript, which a
//! peer can influence. The proof is a URI among the certificate's alternative names, which every
//! TLS library can write and read. libp2p does the same with an extension
//! (<https://github.com/libp2p/specs/blob/master/tls/tls.md>).
//!
//! Name, dates, issuer and the certificate's own signature are not checked: the proof names the
//! node, and the handshake's signature shows that the peer holds the key.

use super::{PROOF, SecureError, prove, verify_proof};
use crate::chain::{KeyPair, NodeId};
use crate::net::limits::MAX_CERTIFICATE;
use rcgen::{CertificateParams, PublicKeyData, SanType};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, PeerIncompatible,
    SignatureScheme,
};

/// The domain tag that precedes a TLS key when the node signs it.
pub(super) const DOMAIN: &[u8] = b"rumormill/tls-key/1";
/// The scheme of the certificate's URI that carries the node's proof, which follows in hexadecimal.
const SCHEME: &str = "rumormill:";

/// The signature algorithms that certificates and handshakes may use: only Ed25519.
pub(super) const SIGNATURES: WebPkiSupportedAlgorithms = WebPkiSupportedAlgorithms {
    all: &[webpki::ring::ED25519],
    mapping: &[(SignatureScheme::ED25519, &[webpki::ring::ED25519])],
};

/// Creates a new TLS key, and a certificate that binds it to the node with these keys.
pub(super) fn generate(
    keys: &KeyPair,
) -> Result<(CertificateDer<'static>, PrivateKeyDer<'static>), SecureError> {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519)?;
    let certificate = issue(&key, &prove(keys, DOMAIN, &key.subject_public_key_info()))?;
    Ok((certificate, PrivatePkcs8KeyDer::from(key.serialize_der()).into()))
}

/// Creates a certificate for `key` with this proof.
pub(super) fn issue(
    key: &rcgen::KeyPair,
    proof: &[u8; PROOF],
) -> Result<CertificateDer<'static>, rcgen::Error> {
    let mut params = CertificateParams::default();
    params.subject_alt_names =
        vec![SanType::URI(format!("{SCHEME}{}", hex::encode(proof)).try_into()?)];
    Ok(params.self_signed(key)?.into())
}

/// Verifies the proof in a certificate, and returns the node id that owns the certificate's key.
pub(super) fn verify(certificate: &CertificateDer<'_>) -> Result<NodeId, Error> {
    if certificate.len() > MAX_CERTIFICATE {
        return Err(CertificateError::BadEncoding.into());
    }
    let parsed =
        webpki::EndEntityCert::try_from(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let mut proof = [0; PROOF];
    let digits = parsed.valid_uri_names().find_map(|uri| uri.strip_prefix(SCHEME));
    digits
        .and_then(|digits| hex::decode_to_slice(digits, &mut proof).ok())
        .ok_or(CertificateError::NotValidForName)?;
    let node = verify_proof(&proof, DOMAIN, &parsed.subject_public_key_info());
    Ok(node.ok_or(CertificateError::ApplicationVerificationFailure)?)
}

type SignatureResult = Result<HandshakeSignatureValid, Error>;

/// Verifies the certificates of both clients and servers.
#[derive(Debug)]
pub(super) struct Verifier;

impl Verifier {
    fn check(intermediates: &[CertificateDer<'_>], cert: &CertificateDer<'_>) -> Result<(), Error> {
        if intermediates.is_empty() {
            verify(cert).map(|_| ())
        } else {
            Err(CertificateError::UnknownIssuer.into())
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        cert: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Self::check(intermediates, cert).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> SignatureResult {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> SignatureResult {
        verify_tls13_signature(message, cert, dss, &SIGNATURES)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SIGNATURES.supported_schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        cert: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Self::check(intermediates, cert).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> SignatureResult {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> SignatureResult {
        verify_tls13_signature(message, cert, dss, &SIGNATURES)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        SIGNATURES.supported_schemes()
    }
}
