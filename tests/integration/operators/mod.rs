//! Running nodes: starting, finding, watching, calling and stopping them.

mod after_absence;
mod killed_sync;
mod lookup;
mod payments;
mod remote;
mod rpc_requests;
mod scripting;
mod sockets;
mod stop;
mod stopped_nodes;
mod waiting;
