//! Addresses of nodes, as reported by peers and as signed by the nodes themselves.

use crate::chain::{BlockId, ChainId, KeyPair, NodeId, Signature};
use std::fmt;
use std::net::{IpAddr, SocketAddr};

/// Encodes an IP address as 16 bytes for the wire: IPv6 as it is, and IPv4 mapped into IPv6.
pub fn mapped(ip: IpAddr) -> [u8; 16] {
    match ip {
        IpAddr::V4(v4) => v4.to_ipv6_mapped().octets(),
        IpAddr::V6(v6) => v6.octets(),
    }
}

/// Decodes a 16-byte IP address and a port into a socket address. Mapped IPv4 addresses become IPv4
/// again.
pub(crate) fn unmapped(ip: [u8; 16], port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::from(ip).to_canonical(), port)
}

/// A node's address as a peer reports it, which is not authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct PeerAddress {
    /// The node's IP address: IPv6, or IPv4 mapped into IPv6.
    pub ip: [u8; 16],
    /// The TCP port on which the node listens.
    pub port: u16,
    /// The id of the node that is expected at this address.
    pub node: NodeId,
    /// Seconds since the node was last seen.
    pub age: u32,
}

impl PeerAddress {
    /// Creates the wire form of a node's socket address. `age` is the seconds since it was last
    /// seen.
    pub fn new(address: SocketAddr, node: NodeId, age: u32) -> Self {
        Self { ip: mapped(address.ip()), port: address.port(), node, age }
    }

    /// Returns the socket address. Mapped IPv4 addresses become IPv4 again.
    pub fn socket(&self) -> SocketAddr {
        unmapped(self.ip, self.port)
    }
}

/// Instructions for hole punching: where and when to dial a node behind a router, which dials the
/// receiver at the same moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Introduction {
    /// The id of the node to dial.
    pub node: NodeId,
    /// The introduced node's IP address as the introducer sees it: IPv6, or IPv4 mapped into IPv6.
    pub ip: [u8; 16],
    /// The source port of the introduced node's connection with the introducer.
    pub port: u16,
    /// Whether the introduced node's source port is also the one it listens on. It is only used to
    /// explain a failure.
    pub keeps_port: bool,
    /// Whether the receiver of the introduction has the role of the dialer in the handshakes.
    pub initiator: bool,
    /// How many milliseconds the receiver of the introduction waits before it dials.
    pub delay: u16,
}

impl Introduction {
    /// Returns the socket address to dial. Mapped IPv4 addresses become IPv4 again.
    pub fn socket(&self) -> SocketAddr {
        unmapped(self.ip, self.port)
    }
}

/// The domain separation prefix of a node record's signed bytes, so that no other signature by the
/// same key is valid for a record.
const DOMAIN: &[u8] = b"rumormill/node-record/1";

/// A node's address, signed by the node: what Kademlia lookups return. Like the signed records of
/// Ethereum (EIP-778), in another format.
#[derive(Clone, Copy, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct NodeRecord {
    /// The id of the node that the record describes, which is also its signer.
    pub node: NodeId,
    /// The node's IP address: IPv6, or IPv4 mapped into IPv6.
    pub ip: [u8; 16],
    /// The TCP port on which the node listens.
    pub port: u16,
    /// Unix time of the signature in seconds. Of two records of a node, the one with the higher
    /// number is valid.
    pub sequence: u64,
    /// The node's signature over the record's other fields and the chain that it is on.
    pub signature: Signature,
}

impl NodeRecord {
    /// Signs a record for the node of `keys`.
    pub fn sign(
        keys: &KeyPair,
        chain: ChainId,
        genesis: &BlockId,
        address: SocketAddr,
        sequence: u64,
    ) -> Self {
        let (node, ip, port) = (keys.node_id(), mapped(address.ip()), address.port());
        let mut record = Self { node, ip, port, sequence, signature: Signature([0; 64]) };
        record.signature = keys.sign(&record.signed_bytes(chain, genesis));
        record
    }

    /// Returns whether the record's node signed it for this chain.
    pub fn verify(&self, chain: ChainId, genesis: &BlockId) -> bool {
        self.signature.verify(&self.node.account(), &self.signed_bytes(chain, genesis))
    }

    /// Returns the socket address. Mapped IPv4 addresses become IPv4 again.
    pub fn socket(&self) -> SocketAddr {
        unmapped(self.ip, self.port)
    }

    fn signed_bytes(&self, chain: ChainId, genesis: &BlockId) -> Vec<u8> {
        let mut bytes = DOMAIN.to_vec();
        bytes.extend_from_slice(&chain.0.to_le_bytes());
        bytes.extend_from_slice(&genesis.0);
        bytes.extend_from_slice(&self.node.0);
        bytes.extend_from_slice(&self.ip);
        bytes.extend_from_slice(&self.port.to_le_bytes());
        bytes.extend_from_slice(&self.sequence.to_le_bytes());
        bytes
    }
}

impl fmt::Debug for NodeRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeRecord({} at {}, {})", self.node.short(), self.socket(), self.sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GENESIS: BlockId = BlockId([7; 32]);

    fn record() -> NodeRecord {
        NodeRecord::sign(
            &KeyPair::from_seed([1; 32]),
            ChainId(1),
            &GENESIS,
            "1.2.3.4:8080".parse().unwrap(),
            1_000,
        )
    }

    #[test]
    fn record_is_valid_on_its_own_chain_only() {
        assert!(record().verify(ChainId(1), &GENESIS));
        assert!(!record().verify(ChainId(2), &GENESIS));
        assert!(!record().verify(ChainId(1), &BlockId([8; 32])));
    }

    #[test]
    fn signature_covers_every_field() {
        let changes: [fn(&mut NodeRecord); 5] = [
            |record| record.node = KeyPair::from_seed([2; 32]).node_id(),
            |record| record.ip[15] ^= 1,
            |record| record.port += 1,
            |record| record.sequence += 1,
            |record| record.signature.0[0] ^= 1,
        ];
        for change in changes {
            let mut record = record();
            change(&mut record);
            assert!(!record.verify(ChainId(1), &GENESIS), "{record:?}");
        }
    }

    /// Other implementations must sign the same bytes.
    #[test]
    fn signed_bytes_do_not_change() {
        let mut expected = b"rumormill/node-record/1".to_vec();
        expected.extend([1, 0, 0, 0]);
        expected.extend([7; 32]);
        expected.extend(record().node.0);
        expected.extend([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 1, 2, 3, 4]);
        expected.extend([0x90, 0x1f]);
        expected.extend([0xe8, 3, 0, 0, 0, 0, 0, 0]);
        assert_eq!(record().signed_bytes(ChainId(1), &GENESIS), expected);
    }
}
