//! Sends the commands of RPC methods: straight to a single node, or to the runner of a cluster.
//!
//! The runner logs each command at the moment at which it passes it on, so that a saved run repeats
//! it. The few methods that bypass the runner tell it what a saved run lacks.

use super::{Call, RpcError, snapshot_for_lookup};
use futures_util::FutureExt;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Command;
use rumormill_scenario::run::{CommandRequest, Courier};
use rumormill_scenario::state::control::{Answer, HostCommand, Refusal};
use tokio::sync::oneshot;

/// The callback to which a cluster's runner gives its answer.
type Reply = Box<dyn FnOnce(Answer) + Send + Sync>;

impl<P> Call<P> {
    pub(super) fn is_in_cluster(&self) -> bool {
        self.server.commands.is_some()
    }

    /// Checks that the caller may decide how the node mines, which a student in a class may not.
    pub(super) fn check_controls_mining(&self) -> Result<(), RpcError> {
        if self.server.run.snapshot().host.is_class_member() {
            return Err(Refusal::MINING_IN_CLASS.into());
        }
        Ok(())
    }

    /// Has the cluster carry out a command. Returns what it did, in words.
    pub(super) async fn run(&self, command: HostCommand) -> Result<String, RpcError> {
        let answer = self.ask(|reply| CommandRequest::answering(command, reply)).await?;
        Ok(answer?.text)
    }

    /// Has the node carry out a command, and waits until it has.
    pub(super) async fn execute(&self, command: Command) -> Result<(), RpcError> {
        let client = self.any_client()?;
        if !self.is_in_cluster() {
            return Ok(self.turn.hand_over(client.execute(command)).await?);
        }

        let node = self.node_index()?;
        let answer = self.ask(|reply| CommandRequest::for_node(node, command, None, reply)).await?;
        self.confirm(node, answer).await
    }

    /// Has the cluster carry out a command that changes the node, and waits until the node has
    /// heard of it.
    pub(super) async fn change_node(&self, command: HostCommand) -> Result<(), RpcError> {
        let node = self.node_index()?;
        let answer = self.ask(|reply| CommandRequest::answering(command, reply)).await?;
        self.confirm(node, answer).await
    }

    /// Sends the node a command that prepares another, without waiting and without ending the turn.
    pub(super) fn prepare(&self, command: Command) -> Result<(), RpcError> {
        let client = self.any_client()?;
        match &self.server.commands {
            Some(run) => run(CommandRequest::for_node(self.node_index()?, command, None, drop)),
            None => client.command(command),
        }
        Ok(())
    }

    /// Has the node make a payment, a message or a block, and returns its id. `send` makes the
    /// request that `command` describes.
    pub(super) async fn create<F>(
        &self,
        command: Command,
        send: impl FnOnce(NodeClient) -> F + Send + 'static,
    ) -> Result<String, RpcError>
    where
        F: Future<Output = Result<String, RpcError>> + Send + 'static,
    {
        let describe =
            |node, courier, reply| CommandRequest::for_node(node, command, Some(courier), reply);
        self.create_by(describe, send).await
    }

    /// Has the node make a payment, a message or a block, and returns its id. In a cluster, the
    /// runner gets what `describe` returns for the node's index, with `send` as its courier.
    pub(super) async fn create_by<F>(
        &self,
        describe: impl FnOnce(u32, Courier, Reply) -> CommandRequest,
        send: impl FnOnce(NodeClient) -> F + Send + 'static,
    ) -> Result<String, RpcError>
    where
        F: Future<Output = Result<String, RpcError>> + Send + 'static,
    {
        if !self.is_in_cluster() {
            return self.turn.hand_over(send(self.any_client()?)).await;
        }

        // The client is chosen late, because an earlier command may restart the node.
        let node = self.node_index()?;
        let nodes = self.server.nodes.clone();
        let request = async move { send(nodes.get(node).ok_or_else(RpcError::node_down)?).await };
        let request = request.boxed().shared();

        let courier = request.clone().map(|result| match result {
            Ok(_) | Err(RpcError::Unstored(_)) => Ok(()),
            Err(refusal) => Err(refusal.to_string()),
        });
        let answer = self.ask(|reply| describe(node, Box::pin(courier), reply)).await?;

        // If the runner itself has refused, the request hasn't started, and must not start now.
        if let Err(refusal) = answer
            && request.peek().is_none()
        {
            self.await_node(node).await?;
            return Err(refusal.into());
        }
        request.await
    }

    /// Tells the cluster, if there is one, of a change that no preset can express, so that `:save`
    /// names it.
    pub(super) fn omit(&self, what: &'static str) {
        if let Some(run) = &self.server.commands {
            run(CommandRequest::omitted(what));
        }
    }

    /// Queues a request for the cluster's runner, ends the turn, and waits for the answer.
    async fn ask(&self, request: impl FnOnce(Reply) -> CommandRequest) -> Result<Answer, RpcError> {
        let Some(run) = &self.server.commands else {
            return Err(RpcError::Unsupported("this is a single node: use `rumormill cluster`"));
        };

        let (sender, answer) = oneshot::channel();
        let queued = self.turn.queue_at_runner();
        run(request(Box::new(move |answer| {
            drop(queued);
            // Sending the answer fails if the client has left, which is harmless.
            let _ = sender.send(answer);
        })));

        let answer = self.turn.hand_over(answer).await;
        answer.map_err(|_| RpcError::Rejected("the run has ended".to_owned()))
    }

    /// Waits until a node has handled the command that the runner has answered. A command that had
    /// nothing to change succeeds, as it does on a single node.
    async fn confirm(&self, node: u32, answer: Answer) -> Result<(), RpcError> {
        self.await_node(node).await?;
        match answer {
            Ok(_) | Err(Refusal::Needless(_)) => Ok(()),
            Err(refusal) => Err(refusal.into()),
        }
    }

    /// Waits until a node has handled what it was sent so far. Fails if the node is down.
    async fn await_node(&self, node: u32) -> Result<(), RpcError> {
        let client = self.server.nodes.get(node).ok_or_else(RpcError::node_down)?;
        Ok(client.query(|_| ()).await?)
    }

    fn node_index(&self) -> Result<u32, RpcError> {
        let snapshot = snapshot_for_lookup(&self.server, self.node.as_deref());
        Ok(self.find_node(&snapshot)?.index)
    }
}
