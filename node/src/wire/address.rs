//! Addresses of nodes, as reported by peers and as signed by the nodes themselves.

use crate::chain::{BlockId, ChainId, KeyPair, NodeId, Signature};
use std::fmt;
use std::net::{IpAddr, SocketAddr};

/// An IP address in its encoded form: IPv6, or IPv4 mapped into it.
pub fn mapped(ip: IpAddr) -> [u8; 16] {
    match ip {
        IpAddr::V4(v4) => v4.to_ipv6_mapped().octets(),
        IpAddr::V6(v6) => v6.octets(),
    }
}

/// The socket address of an encoded IP address and a port.
pub(crate) fn unmapped(ip: [u8; 16], port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::from(ip).to_canonical(), port)
}

/// An address that a peer reports. Not authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct PeerAddress {
    /// IPv6, or IPv4 mapped into it.
    pub ip: [u8; 16],
    /// TCP port.
    pub port: u16,
    /// The node expected there.
    pub node: NodeId,
    /// Seconds since the node was last seen.
    pub age: u32,
}

impl PeerAddress {
    /// Encodes a socket address.
    pub fn new(address: SocketAddr, node: NodeId, age: u32) -> Self {
        Self { ip: mapped(address.ip()), port: address.port(), node, age }
    }

    /// The socket address. Mapped IPv4 addresses become IPv4 again.
    pub fn socket(&self) -> SocketAddr {
        unmapped(self.ip, self.port)
    }
}

/// Where and when to dial a node behind a router, which dials the receiver at the same moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Introduction {
    /// The node.
    pub node: NodeId,
    /// The IP address that its connection with the sender comes from: IPv6, or IPv4 mapped into it.
    pub ip: [u8; 16],
    /// The port that this connection comes from.
    pub port: u16,
    /// Whether that is the port on which the node listens. It only explains a failure.
    pub keeps_port: bool,
    /// Whether the receiver has the role of the dialer in the handshakes.
    pub initiator: bool,
    /// Milliseconds until the receiver dials.
    pub delay: u16,
}

impl Introduction {
    /// The socket address. Mapped IPv4 addresses become IPv4 again.
    pub fn socket(&self) -> SocketAddr {
        unmapped(self.ip, self.port)
    }
}

/// Starts the signed bytes, so that no other signature of the same key is valid for a record.
const DOMAIN: &[u8] = b"rumormill/node-record/1";

/// A node's address, signed by the node: what Kademlia lookups return. Like the signed records of
/// Ethereum (EIP-778), in another format.
#[derive(Clone, Copy, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct NodeRecord {
    /// The node, which is also the signer.
    pub node: NodeId,
    /// IPv6, or IPv4 mapped into it.
    pub ip: [u8; 16],
    /// TCP port.
    pub port: u16,
    /// Unix time of the signature in seconds. Of two records of a node, the one with the higher
    /// number is valid.
    pub sequence: u64,
    /// Covers the other fields, and the chain that the node is on.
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

    /// Whether the node signed this record for this chain.
    pub fn verify(&self, chain: ChainId, genesis: &BlockId) -> bool {
        self.signature.verify(&self.node.account(), &self.signed_bytes(chain, genesis))
    }

    /// The socket address. Mapped IPv4 addresses become IPv4 again.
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
