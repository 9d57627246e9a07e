//! The methods by namespace, and their description as an OpenRPC document.
//!
//! A method is defined by one call of [`Registry::add`]. The types of its parameters and its result
//! are described by their doc comments. `positions` says how to add a parameter to a released
//! method.

mod block_search;
pub(super) mod chain;
mod commands;
mod documentation;
mod error;
mod events;
mod fault_text;
mod lab;
mod mempool;
mod messages;
mod names;
pub(super) mod net;
pub(super) mod node;
mod nonces;
pub(super) mod overview;
mod parameters;
pub(super) mod payments;
mod positions;
pub(super) mod readiness;
mod sending;
mod short_ids;
mod turns;

#[cfg(test)]
pub(crate) use documentation::documentation;
pub(crate) use documentation::{summary, works_on};
pub(crate) use error::RpcError;
pub(crate) use events::SUBSCRIBE;
pub(super) use events::{Feed, UNSUBSCRIBE};
pub(crate) use parameters::parameter_names;
pub(super) use turns::Turns;

use super::RpcContext;
use super::limits::COMMAND_SENDERS;
use super::server::access::Access;
use names::find_node;
use positions::{AFTER_NODE, NODE};
use rumormill_node::net::NodeClient;
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use rumormill_scenario::values::toml_errors::nearest;
use rumormill_scenario::values::unwrap_descriptions;
use schemars::generate::{SchemaGenerator, SchemaSettings};
use schemars::{JsonSchema, Schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::Semaphore;
use turns::Turn;

/// Parameters of a method that has none.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NoParameters {}

/// One call of an RPC method, with its parsed parameters.
struct Call<P> {
    server: Arc<RpcContext>,
    /// The name of the node that the call is about. `None` means the first node.
    node: Option<String>,
    parameters: P,
    /// A command must pass its request to the node through [`Turn::hand_over`]. Otherwise, the
    /// connection's next command for that node waits for this one's answer.
    turn: Turn,
}

impl<P> Call<P> {
    /// Returns the latest snapshot of the node that the call is about.
    fn node(&self) -> Result<NodeSnapshot, RpcError> {
        let snapshot = self.server.run.snapshot();
        self.find_node(&snapshot).cloned()
    }

    fn find_node<'a>(&self, snapshot: &'a Snapshot) -> Result<&'a NodeSnapshot, RpcError> {
        named_or_first(snapshot, self.node.as_deref())
    }

    /// Returns a client for the node that the call is about, which must run on sockets in this
    /// process.
    fn client(&self) -> Result<NodeClient, RpcError> {
        let needs_sockets = "this method needs nodes on sockets in one process: start the cluster \
                             with --engine sockets, and without --processes";
        match self.any_client() {
            Ok(client) if client.is_simulated() => Err(RpcError::Unsupported(needs_sockets)),
            Err(RpcError::Unsupported(_)) => Err(RpcError::Unsupported(needs_sockets)),
            result => result,
        }
    }

    /// Returns a client for the node that the call is about, which must run in this process, but
    /// may be simulated.
    fn any_client(&self) -> Result<NodeClient, RpcError> {
        let nodes = &self.server.nodes;
        if nodes.is_empty() {
            return Err(RpcError::Unsupported(
                "this method needs all nodes in one process: omit --processes when you start the \
                 cluster",
            ));
        }

        // A single node can be found without the cost of a snapshot.
        if self.node.is_none() && !self.is_in_cluster() {
            return nodes.get(0).ok_or_else(RpcError::node_down);
        }
        let snapshot = snapshot_for_lookup(&self.server, self.node.as_deref());
        let node = self.find_node(&snapshot)?;
        nodes.get(node.index).ok_or_else(|| RpcError::NodeDown(node.stable_name().to_owned()))
    }
}

/// Returns the node that a call's `node` parameter names, or the first node if there is none.
fn named_or_first<'a>(
    snapshot: &'a Snapshot,
    name: Option<&str>,
) -> Result<&'a NodeSnapshot, RpcError> {
    match name {
        Some(name) => find_node(snapshot, name),
        None => snapshot.nodes.first().ok_or_else(RpcError::node_down),
    }
}

/// Returns a snapshot that is recent enough to find a node's index and id by this name.
fn snapshot_for_lookup(server: &RpcContext, name: Option<&str>) -> Arc<Snapshot> {
    let roster = server.run.roster();
    // The roster may be from before the node began to listen, and then lacks its address.
    if named_or_first(&roster, name).is_ok() { roster } else { server.run.snapshot() }
}

/// Collects the RPC methods and their OpenRPC descriptions.
struct Registry {
    entries: BTreeMap<&'static str, RegisteredMethod>,
    schemas: SchemaGenerator,
    methods: Vec<Value>,
}

/// An RPC method's handler, with the access level and the parameter names that calls are checked
/// against.
struct RegisteredMethod {
    access: Access,
    /// Whether the method is a command for one node, and so needs a [`Turn`].
    needs_turn: bool,
    /// The names of the method's parameters, in positional order.
    names: Vec<String>,
    /// The method's handler, or `None` if the method needs a WebSocket.
    method: Option<Method>,
}

/// The handler of an RPC method. It takes the server's context, the name of the node, the
/// parameters and the call's turn.
type Method =
    Arc<dyn Fn(Arc<RpcContext>, Option<String>, Value, Turn) -> MethodFuture + Send + Sync>;
type MethodFuture = Pin<Box<dyn Future<Output = Result<Box<RawValue>, RpcError>> + Send>>;

impl Registry {
    fn new(schemas: SchemaGenerator) -> Self {
        Self { entries: BTreeMap::new(), schemas, methods: Vec::new() }
    }

    fn add<P, R, F>(
        &mut self,
        name: &'static str,
        access: Access,
        description: &str,
        method: fn(Call<P>) -> F,
    ) where
        P: DeserializeOwned + JsonSchema + Send + 'static,
        R: Serialize + JsonSchema,
        F: Future<Output = Result<R, RpcError>> + Send + 'static,
    {
        let names = self.describe::<P, R>(name, access, description);
        let described = self.methods.last().cloned().unwrap_or_default();
        let method = move |server, node, given, turn| -> MethodFuture {
            let parameters = parameters::convert(&described, &given, |given| P::deserialize(given));
            Box::pin(async move {
                let result = method(Call { server, node, parameters: parameters?, turn }).await?;
                to_raw_value(&result).map_err(|error| RpcError::Rejected(error.to_string()))
            })
        };
        let method: Option<Method> = Some(Arc::new(method));
        self.entries.insert(name, RegisteredMethod { access, needs_turn: false, names, method });
    }

    /// Registers a method that calls [`Call::client`], and documents that it needs nodes on sockets
    /// in this process.
    fn add_direct<P, R, F>(
        &mut self,
        name: &'static str,
        access: Access,
        description: &str,
        method: fn(Call<P>) -> F,
    ) where
        P: DeserializeOwned + JsonSchema + Send + 'static,
        R: Serialize + JsonSchema,
        F: Future<Output = Result<R, RpcError>> + Send + 'static,
    {
        self.add(name, access, description, method);
        self.mark_last(documentation::SOCKETS);
        self.require_turn_if_command(name);
    }

    /// Registers a method that calls [`Call::any_client`], and documents that it needs the nodes in
    /// this process.
    fn add_in_process<P, R, F>(
        &mut self,
        name: &'static str,
        access: Access,
        description: &str,
        method: fn(Call<P>) -> F,
    ) where
        P: DeserializeOwned + JsonSchema + Send + 'static,
        R: Serialize + JsonSchema,
        F: Future<Output = Result<R, RpcError>> + Send + 'static,
    {
        self.add(name, access, description, method);
        self.mark_last(documentation::IN_PROCESS);
        self.require_turn_if_command(name);
    }

    fn require_turn_if_command(&mut self, name: &str) {
        if let Some(entry) = self.entries.get_mut(name) {
            entry.needs_turn = entry.access == Access::Write;
        }
    }

    fn mark_last(&mut self, extension: &str) {
        if let Some(description) = self.methods.last_mut() {
            description[extension] = true.into();
        }
    }

    /// Adds the `node` parameter to the example of the method that was registered last. This suits
    /// methods that nobody would call without choosing a node.
    fn show_node_in_example(&mut self) {
        if let Some(node) =
            self.methods.last_mut().and_then(|method| method["params"].as_array_mut()?.last_mut())
        {
            node["schema"]["examples"] = json!(["n2"]);
        }
    }

    /// Adds the description of a method. Returns the names of its parameters in order.
    fn describe<P: JsonSchema, R: JsonSchema>(
        &mut self,
        name: &str,
        access: Access,
        description: &str,
    ) -> Vec<String> {
        let (parameters, result) =
            (P::json_schema(&mut self.schemas), self.schemas.subschema_for::<R>());
        self.describe_schemas(name, access, description, &parameters, &result)
    }

    /// Does the work of [`Self::describe`], without being compiled once for each method.
    fn describe_schemas(
        &mut self,
        name: &str,
        access: Access,
        description: &str,
        schema: &Schema,
        result: &Schema,
    ) -> Vec<String> {
        let required =
            schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
        let properties =
            schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
        let mut names: Vec<String> = properties.keys().cloned().collect();
        let node_position = properties
            .values()
            .position(|schema| schema[AFTER_NODE] == true)
            .unwrap_or(names.len());

        let mut parameters: Vec<Value> = Vec::new();
        for (name, mut schema) in properties {
            let text = schema.as_object_mut().and_then(|schema| schema.remove("description"));
            let required = required.contains(&Value::from(&*name));
            parameters.push(json!({
                "name": name,
                "description": text,
                "required": required,
                "schema": schema,
            }));
        }

        // The other methods all take `node`, although it isn't a field of their parameter types.
        if name != "rpc.discover" {
            let text =
                "Which node of a cluster, by its name, id or address. Defaults to the first.";
            let node = json!({
                "name": NODE,
                "description": text,
                "required": false,
                "schema": { "type": "string" },
            });
            parameters.insert(node_position, node);
            names.insert(node_position, NODE.to_owned());
        }

        // OpenRPC lists required parameters first. If that differs from their order in an array,
        // the document offers them only by name. The server still reads arrays in the order of
        // `names`.
        let is_optional = |parameter: &Value| parameter["required"] != true;
        let structure = if parameters.is_sorted_by_key(is_optional) { "either" } else { "by-name" };
        parameters.sort_by_key(is_optional);

        let mut method = json!({
            "name": name,
            "description": description,
            "paramStructure": structure,
            "params": parameters,
            "result": { "name": "result", "schema": result },
        });
        if access != Access::Read {
            method["x-token"] = true.into();
        }
        self.methods.push(method);
        names
    }

    fn document(&mut self) -> Value {
        let mut document = json!({
            "openrpc": "1.3.2",
            "info": {
                "title": "Rumormill",
                "version": env!("CARGO_PKG_VERSION"),
                "license": { "name": "MIT OR Apache-2.0" },
            },
            "methods": self.methods,
            "components": { "schemas": self.schemas.take_definitions(true) },
        });
        unwrap_descriptions(&mut document);
        document
    }
}

/// The RPC methods that a server offers, which it calls by name.
pub struct Methods {
    server: Arc<RpcContext>,
    entries: BTreeMap<&'static str, RegisteredMethod>,
    /// The description of the method that subscribes to events.
    subscribe: Value,
    /// The permits that keep the number of connections with commands within [`COMMAND_SENDERS`].
    command_senders: Arc<Semaphore>,
}

impl Methods {
    pub fn new(server: Arc<RpcContext>) -> Self {
        let (mut entries, document) = methods();
        let mut described = document["methods"].as_array().into_iter().flatten();
        let subscribe =
            described.find(|method| method["name"] == SUBSCRIBE).cloned().unwrap_or_default();
        let discover = move |_, _, _, _| -> MethodFuture {
            let document =
                to_raw_value(&document).map_err(|error| RpcError::Rejected(error.to_string()));
            Box::pin(std::future::ready(document))
        };
        let discover = RegisteredMethod {
            access: Access::Read,
            needs_turn: false,
            names: Vec::new(),
            method: Some(Arc::new(discover)),
        };
        entries.insert("rpc.discover", discover);
        let command_senders = Arc::new(Semaphore::new(COMMAND_SENDERS));
        Self { server, entries, subscribe, command_senders }
    }

    fn entry(&self, name: &str) -> Result<&RegisteredMethod, RpcError> {
        self.entries.get(name).ok_or_else(|| {
            let names: Vec<&str> = self.entries.keys().copied().collect();
            let similar = similar_method(name, &names);
            let hint = similar.map_or_else(
                || "rpc.discover lists them".to_owned(),
                |name| format!("did you mean `{name}`?"),
            );
            RpcError::UnknownMethod(format!("Method not found: {hint}"))
        })
    }

    /// Returns whether the method with this name changes something.
    pub(super) fn is_command(&self, name: &str) -> bool {
        self.entries.get(name).is_some_and(|entry| entry.access == Access::Write)
    }

    /// Calls a method with the JSON of its parameters. `turns` are those of the connection.
    pub(super) async fn call(
        &self,
        access: Access,
        turns: &Turns,
        name: &str,
        params: Option<&str>,
    ) -> Result<Box<RawValue>, RpcError> {
        let entry = self.entry(name)?;
        if !access.allows(entry.access) {
            return Err(RpcError::NoToken);
        }
        if entry.access == Access::Write && self.server.is_readonly {
            return Err(RpcError::ReadOnly);
        }
        let (node, parameters) = parameters::parse(name, params, &entry.names)?;
        let method =
            entry.method.as_ref().ok_or(RpcError::Unsupported("this method needs a WebSocket"))?;

        let turn = if entry.needs_turn {
            turns.take(self.node_index(node.as_deref()), &self.command_senders).await?
        } else {
            Turn::default()
        };
        method(Arc::clone(&self.server), node, parameters, turn).await
    }

    /// Returns the index of the node that a call is about. An unknown name gets an index that no
    /// node has, and is left for the method to report.
    fn node_index(&self, name: Option<&str>) -> u32 {
        // A single node can be found without the cost of a snapshot.
        if self.server.commands.is_none() {
            return 0;
        }
        let snapshot = snapshot_for_lookup(&self.server, name);
        named_or_first(&snapshot, name).map_or(u32::MAX, |node| node.index)
    }
}

/// The OpenRPC document of this version.
pub(crate) fn document() -> Value {
    methods().1
}

/// Registers all RPC methods, and returns them with the OpenRPC document that describes them.
fn methods() -> (BTreeMap<&'static str, RegisteredMethod>, Value) {
    let settings = SchemaSettings::draft07()
        .with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut registry = Registry::new(settings.into_generator());
    node::add(&mut registry);
    overview::add(&mut registry);
    readiness::add(&mut registry);
    net::add(&mut registry);
    sending::add(&mut registry);
    messages::add(&mut registry);
    chain::add(&mut registry);
    mempool::add(&mut registry);
    payments::add(&mut registry);
    lab::add(&mut registry);
    events::add(&mut registry);
    registry.describe::<NoParameters, Map<String, Value>>(
        "rpc.discover",
        Access::Read,
        "Describes all methods and types in an OpenRPC document.",
    );
    let document = registry.document();
    (registry.entries, document)
}

/// Returns the method that the user probably means: one whose name ends with `guess`, or one that's
/// spelled almost the same.
pub(crate) fn similar_method<'a>(guess: &str, names: &[&'a str]) -> Option<&'a str> {
    let completed = names
        .iter()
        .copied()
        .find(|name| name.split_once('_').is_some_and(|(_, word)| word == guess));
    completed.or_else(|| nearest(guess, names.iter().copied()))
}
