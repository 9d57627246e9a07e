//! Networking: runs a node over TCP or QUIC, as the tokio driver of the state machine in
//! [`proto`](crate::proto).
//!
//! [`Node`] is the handle to a running node, and [`NodeBuilder`] starts it. The driver passes
//! inputs to the state machine and executes its outputs. It knows no rules of the protocol.
//!
//! | Module | Content |
//! |---|---|
//! | `node`, `builder` | the public interface |
//! | `driver`, `clock` | the node's task, and the tasks it spawns; its time |
//! | `listener`, `pending_inbound` | accepts connections; limits pending handshakes |
//! | `connector`, `shared_port` | the sockets; dials from the listening port |
//! | `stream` | the bytes of a connection |
//! | `secure`, `quic` | transports: Noise, TLS or plain over TCP, and QUIC |
//! | `websocket` | peers in web pages |
//! | `connection`, `connection_handle` | one task per connection; what it shares with the driver |
//! | `inbox` | the queue from the connections to the driver, with backpressure |
//! | `links` | link conditions: latency, loss, bandwidth |
//! | `tap` | captures the frames of connections |
//! | `pause_control` | pausing and killing a node |
//! | `workers`, `miner`, `store_thread` | threads for validation, mining and storage |
//! | `dns`, `port_mapping` | host names; port forwarding by UPnP |
//! | `open_files` | raises the limit on open files |
//! | [`limits`] | every limit with its reason |

mod builder;
mod clock;
#[doc(hidden)]
pub mod connection;
#[doc(hidden)]
pub mod connection_handle;
mod connector;
mod dns;
mod driver;
mod frame_memory;
#[doc(hidden)]
pub mod inbox;
#[doc(hidden)]
pub mod limits;
mod links;
mod listener;
mod miner;
mod node;
#[doc(hidden)]
pub mod open_files;
mod pause_control;
mod pending_inbound;
mod port_mapping;
#[cfg(feature = "quic")]
pub(crate) mod quic;
mod rejection;
#[doc(hidden)]
pub mod secure;
mod shared_port;
mod sockets;
mod source_address;
mod store_thread;
pub(crate) mod stream;
mod tap;
#[doc(hidden)]
pub mod websocket;
mod workers;

pub use builder::{NodeBuilder, StartError};
#[doc(hidden)]
pub use clock::{catch_up_with, node_time};
pub use dns::DnsResolver;
pub use node::Events;
#[doc(hidden)]
pub use node::SimulatedClients;
pub use node::{MiningError, Node, NodeClient, RequestError, StopError};
pub use port_mapping::{Upnp, UpnpError};
pub use secure::{SecureError, Transport, UnknownTransport};
#[doc(hidden)]
pub use sockets::bind_tcp;
pub use tap::SharedCapture;
pub use workers::Workers;
