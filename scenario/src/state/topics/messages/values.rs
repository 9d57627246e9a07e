//! The values that the custom protocols of a node have set.

use super::sequence::SequenceFold;
use crate::state::model::{NodeSnapshot, NodeValues, ProtocolValue};
use crate::state::topics::context::Context;
use rumormill_node::proto::Event;
use rumormill_node::proto::limits::PROTOCOL_VALUES;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Values(NodeValues);

impl Values {
    /// Updates a node's protocol values from an event, and shows each new value in the sequence
    /// diagram.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        sequence: &mut SequenceFold,
    ) {
        match event {
            Event::Started { .. } => self.0.clear(),
            // Check the value again, because recordings and members of a class can report anything.
            Event::Value { name, value }
                if value.check(name).is_ok() && self.has_room_for(name) =>
            {
                let shown = match value {
                    ProtocolValue::Text(text) => {
                        ProtocolValue::Text(sanitize(&context.names.replace_ids(text)))
                    }
                    number => number.clone(),
                };
                sequence.set_value(
                    context.at.output(),
                    &context.names.node(context.node),
                    name,
                    shown.clone(),
                );
                self.0.insert(name.clone(), shown);
            }
            _ => {}
        }
    }

    fn has_room_for(&self, name: &str) -> bool {
        self.0.len() < PROTOCOL_VALUES || self.0.contains_key(name)
    }

    /// Clears the protocol values of a node that has stopped, and returns them.
    pub(crate) fn stop(&mut self) -> NodeValues {
        std::mem::take(&mut self.0)
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.values.clone_from(&self.0);
    }
}
