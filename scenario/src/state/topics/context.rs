//! The context that every topic gets along with an event.

use super::names::Names;
use super::time::RunTime;
use rumormill_node::chain::NodeId;

pub(crate) struct Context<'a> {
    pub at: RunTime,
    /// The index of the node that reports the event.
    pub node: u32,
    /// The id of the node that reports the event, or zero until it has started.
    pub id: NodeId,
    pub names: &'a Names,
}
