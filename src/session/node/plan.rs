//! Turns a node's settings into a plan, without any I/O. The later steps read only the plan.

use super::failures::ComponentFailure;
use super::practice::PracticePlan;
use crate::config::values::{ChainName, PeerAddress};
use crate::config::{Configuration, NetworkName, NodeSettings, chain_spec};
use crate::rpc::ListenAddress;
use crate::session::{SessionPlan, invitation};
use clap::ValueEnum;
use rumormill_node::chain::{ChainSpec, NodeId, SealKind};
use rumormill_node::net::Transport;
use rumormill_node::proto::{Config, Failure, Time};
use rumormill_scenario::state::control::Host;
use rumormill_scenario::state::model::Viewpoint;
use rumormill_scenario::state::{RunInfo, RunKind, agent_with_name, default_name, diagnosis};
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

const WITHOUT_UPNP: &str = "--upnp: this program was built without UPnP, so others can dial the \
                            node only if the port is forwarded. Build it with `cargo build \
                            --release --features upnp`";

pub(super) enum NodeKind {
    /// A node on its own, whose settings choose its chain.
    Standalone,
    /// A node that joins a local cluster with `--cluster`, and takes its chain and transport from
    /// there.
    InCluster(invitation::Cluster),
}

pub(super) struct StartPlan<'a> {
    /// The name that the user has given the node, if any.
    pub name: Option<String>,
    pub network: Network,
    pub location: Location,
    pub plot: Plot,
    /// The configuration of the state machine. [`super::start`] adds what depends on the node's key
    /// and plot.
    pub config: Config,
    pub miner_threads: NonZeroUsize,
    /// The address on which the user wants the node to listen for peers.
    pub listen: SocketAddr,
    pub rpc: Option<ListenAddress>,
    pub uses_upnp: bool,
    /// Whether the node is on a lab network, where it may misbehave. On a public one, that would
    /// bother strangers, and get the node banned for days.
    is_in_lab: bool,
    /// The address of the teacher's dashboard, if the node joins a class.
    pub class: Option<PeerAddress>,
    pub session: SessionPlan<'a>,
    /// The settings that can't take effect, which are reported as component failures.
    pub failures: Vec<ComponentFailure>,
    /// A notice about a limitation of this system that the user should know, but can do nothing
    /// about.
    pub notice: Option<&'static str>,
}

/// The network that a node joins: its chain and transport, and the other nodes that are known in
/// advance.
pub(super) struct Network {
    pub spec: Arc<ChainSpec>,
    pub realm: Option<String>,
    /// Whether the cluster's directory has no origin; see `Description::lacks_origin`.
    pub lacks_origin: bool,
    pub transport: Transport,
    /// The value of `--chain`, or `None` for a cluster's chain, which has no name.
    pub chain_name: Option<String>,
    /// The value of `--network`, if there is one.
    pub name: Option<String>,
    /// The ids and names of the nodes that are known in advance.
    pub members: Vec<(NodeId, String)>,
    /// The address of a cluster node to dial first, if the node joins a cluster.
    pub entry: Option<SocketAddr>,
    /// Whether to suggest `--cluster` when the node dials a local cluster.
    pub suggests_joining: bool,
}

/// Where a node keeps its key and its chain.
#[derive(Debug)]
pub(super) enum Location {
    Memory,
    Directory(PathBuf),
    /// The given directory if its data is compatible with the cluster that the node joins, and
    /// otherwise memory.
    Guest(PathBuf),
    /// The first free one of the default directories for this network and port.
    Default {
        network: Option<NetworkName>,
        port: u16,
    },
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Plot {
    /// No plot, because the chain needs no proofs of space.
    Unused,
    Given(PathBuf),
    /// The plot in the data directory, or else a small one in memory.
    Default,
}

impl<'a> StartPlan<'a> {
    pub(super) fn new(
        configuration: &Configuration,
        kind: NodeKind,
        session: SessionPlan<'a>,
    ) -> Self {
        let settings = &configuration.settings;
        let (network, location) = match kind {
            NodeKind::Standalone => (Network::named_by(settings), Location::of(settings)),
            NodeKind::InCluster(cluster) => {
                (Network::of_cluster(cluster), Location::of_guest(settings))
            }
        };

        let rpc = settings.rpc_address();
        // A node with a data directory keeps a journal there, which is read from the run's state.
        let keeps_journal = !matches!(location, Location::Memory);
        let has_state_readers = rpc.is_some()
            || settings.join.is_some()
            || keeps_journal
            || session.falls_back_to_log();

        Self {
            name: settings.name.as_ref().map(|name| name.0.clone()),
            config: protocol_config(configuration, &network),
            network,
            location,
            plot: Plot::of(settings),
            miner_threads: NonZeroUsize::new(settings.miner_threads.0 as usize)
                .unwrap_or(NonZeroUsize::MIN),
            listen: settings.listen_address(),
            rpc,
            uses_upnp: settings.upnp && cfg!(feature = "upnp"),
            is_in_lab: settings.is_in_lab(),
            class: settings.join.clone(),
            session: SessionPlan { has_state_readers, survives_lost_lines: true, ..session },
            failures: failures(configuration),
            notice: notice(settings),
        }
    }

    /// Returns whether the node should capture the messages on its links, because a dashboard or an
    /// RPC client can ask for them.
    pub(super) const fn captures_messages(&self) -> bool {
        self.session.has_dashboard() || self.rpc.is_some()
    }

    /// Returns the name of the node with this id on its dashboard and in its protocols.
    pub(super) fn name_for(&self, id: &NodeId) -> String {
        self.name.clone().unwrap_or_else(|| default_name(id))
    }

    /// Returns the name of the node with this id in its log.
    pub(super) fn log_name_for(&self, id: &NodeId) -> String {
        self.name.clone().unwrap_or_else(|| id.short())
    }

    pub(super) fn host(&self) -> Host {
        let joined = if self.class.is_some() {
            Some(Viewpoint::Class)
        } else {
            self.network.entry.map(|_| Viewpoint::Cluster)
        };
        let has_proof_of_work = self.network.spec.seal == SealKind::Work;
        Host { has_proof_of_work, is_public: !self.is_in_lab, joined, ..Host::single_node() }
    }

    pub(super) fn practice(&self) -> PracticePlan {
        PracticePlan {
            spec: Arc::clone(&self.network.spec),
            transport: self.network.transport,
            max_inbound: self.config.max_inbound,
            is_pruned: self.config.sync.keep_blocks.is_some(),
        }
    }

    pub(super) fn run_info(&self, id: &NodeId, start: Time) -> RunInfo {
        RunInfo {
            title: self.name_for(id),
            start,
            speed_percent: 100,
            nodes: vec![self.name_for(id)],
            kind: RunKind::Node,
            has_streams: !self.network.spec.more_streams.is_empty(),
            transport: Some(self.network.transport.name().to_owned()),
            chain: self.network.chain_name.clone(),
            network: self.network.name.clone(),
            ..RunInfo::default()
        }
    }
}

impl Network {
    fn named_by(settings: &NodeSettings) -> Self {
        Self {
            spec: chain_spec(settings.chain, settings.network.as_ref()).into(),
            realm: None,
            lacks_origin: false,
            transport: settings.transport,
            chain_name: settings.chain.to_possible_value().map(|chain| chain.get_name().to_owned()),
            name: settings.network.as_ref().map(ToString::to_string),
            members: Vec::new(),
            entry: None,
            suggests_joining: true,
        }
    }

    fn of_cluster(cluster: invitation::Cluster) -> Self {
        Self {
            spec: cluster.spec,
            realm: cluster.realm,
            lacks_origin: cluster.lacks_origin,
            transport: cluster.transport,
            chain_name: None,
            name: None,
            members: cluster.names,
            entry: Some(cluster.address),
            suggests_joining: false,
        }
    }
}

impl Location {
    pub(super) fn of(settings: &NodeSettings) -> Self {
        if settings.ephemeral {
            return Self::Memory;
        }
        match &settings.data_dir {
            Some(path) => Self::Directory(path.into()),
            None => Self::Default { network: settings.network.clone(), port: settings.port },
        }
    }

    fn of_guest(settings: &NodeSettings) -> Self {
        match Self::of(settings) {
            Self::Directory(path) => Self::Guest(path),
            // A guest doesn't use the default directories, which are for the named chains.
            _ => Self::Memory,
        }
    }
}

impl Plot {
    fn of(settings: &NodeSettings) -> Self {
        if settings.chain != ChainName::Space {
            return Self::Unused;
        }
        match &settings.plot {
            Some(path) => Self::Given(path.into()),
            None => Self::Default,
        }
    }
}

fn protocol_config(configuration: &Configuration, network: &Network) -> Config {
    let mut config = configuration.protocol();
    config.bootstrap.extend(network.entry);
    config.realm.clone_from(&network.realm);
    if let Some(name) = &configuration.settings.name {
        config.agent = agent_with_name(&config.agent, &name.0);
    }

    // The node doesn't report its counters by itself: `serve` reads those that somebody needs.
    config.timing.report = (Duration::ZERO, Duration::ZERO);
    config.reports_transfers = true;
    config.reports_peer_messages = true;
    config
}

fn failures(configuration: &Configuration) -> Vec<ComponentFailure> {
    let settings = &configuration.settings;
    let mut failures = Vec::new();
    if let Some(error) = configuration.warning() {
        failures.push(ComponentFailure { part: diagnosis::CONFIGURATION, error });
    }
    if settings.upnp && !cfg!(feature = "upnp") {
        failures
            .push(ComponentFailure { part: Failure::PORT_MAPPING, error: WITHOUT_UPNP.to_owned() });
    }
    failures
}

fn notice(settings: &NodeSettings) -> Option<&'static str> {
    let cannot_punch = cfg!(windows) && settings.hole_punching && !settings.listen.is_loopback();
    cannot_punch.then_some(
        "there is no hole punching on Windows: behind a router, this node has only the peers that \
         it can dial",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConfigArguments;
    use crate::session::display::DisplayArguments;
    use clap::{Args, Command, FromArgMatches};
    use rumormill_node::chain::KeyPair;
    use rumormill_scenario::state::Format;
    use rumormill_scenario::state::control::Capability;
    use std::path::Path;

    /// Checks the plan of `rumormill node` with these arguments, on a terminal unless they say
    /// otherwise.
    fn check_plan(kind: NodeKind, arguments: &str, check: impl FnOnce(&StartPlan<'_>)) {
        let command =
            DisplayArguments::augment_args(ConfigArguments::augment_args(Command::new("node")));
        let matches = command.no_binary_name(true).get_matches_from(arguments.split(' '));
        let config = ConfigArguments::from_arg_matches(&matches).unwrap();
        let configuration =
            Configuration::load(config, &matches, std::iter::empty(), |_, _| None).unwrap();

        let display = DisplayArguments::from_arg_matches(&matches).unwrap();
        let format = matches.get_flag("headless").then_some(Format::Plain);
        check(&StartPlan::new(
            &configuration,
            kind,
            SessionPlan { format, ..SessionPlan::new(&display, None) },
        ));
    }

    fn address(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    #[test]
    fn node_dials_its_peer_and_uses_the_directory_of_its_port() {
        check_plan(NodeKind::Standalone, "8081 127.0.0.1:8080", |plan| {
            assert_eq!(plan.listen, address(8081));
            assert_eq!(plan.config.bootstrap, [address(8080)]);
            assert!(
                matches!(plan.location, Location::Default { network: None, port: 8081 }),
                "{:?}",
                plan.location
            );
            assert_eq!(plan.plot, Plot::Unused);
            assert!(plan.failures.is_empty());
        });
    }

    fn cluster(spec: Arc<ChainSpec>, member: (NodeId, String)) -> invitation::Cluster {
        invitation::Cluster {
            spec,
            realm: None,
            lacks_origin: false,
            address: address(9000),
            transport: Transport::Plain,
            names: vec![member],
        }
    }

    #[test]
    fn practice_peers_are_only_for_a_lab_node_on_its_own() {
        check_plan(NodeKind::Standalone, "8081 8080", |plan| {
            assert!(plan.host().can(Capability::PracticePeers))
        });

        let guest = NodeKind::InCluster(cluster(
            Arc::new(ChainSpec::lab()),
            (NodeId::default(), "n0".to_owned()),
        ));
        let refusals = [
            (NodeKind::Standalone, "--join 127.0.0.1:7000", "not in a class"),
            (guest, "8081", "not as a cluster's guest"),
            (NodeKind::Standalone, "--profile public", "--profile public"),
            (NodeKind::Standalone, "--chain space", "proof of work"),
            (NodeKind::Standalone, "--chain clock", "proof of work"),
        ];
        for (kind, arguments, reason) in refusals {
            check_plan(kind, arguments, |plan| {
                let refusal =
                    plan.host().require(Capability::PracticePeers).unwrap_err().to_string();
                assert!(refusal.contains(reason), "{arguments}: {refusal}");
            });
        }
    }

    #[test]
    fn cluster_overrides_the_chain_and_the_transport() {
        let member = (KeyPair::from_seed([1; 32]).node_id(), "n0".to_owned());
        let spec = Arc::new(ChainName::Space.spec());
        let cluster = cluster(Arc::clone(&spec), member.clone());

        check_plan(
            NodeKind::InCluster(cluster),
            "8081 8080 --network monday --data-dir mine",
            |plan| {
                assert!(Arc::ptr_eq(&plan.network.spec, &spec));
                assert!(
                    matches!(&plan.location, Location::Guest(path) if path.ends_with("mine")),
                    "{:?}",
                    plan.location
                );
                assert_eq!(plan.config.bootstrap, [address(8080), address(9000)]);

                let info = plan.run_info(&member.0, Time(0));
                assert_eq!(info.transport.as_deref(), Some("plain"));
                assert_eq!((info.chain, info.network), (None, None));
                assert_eq!(plan.network.members, [member]);
            },
        );
    }

    #[test]
    fn state_is_kept_only_if_something_reads_it() {
        let cases = [
            ("--headless --ephemeral --no-rpc", false),
            ("--ephemeral --no-rpc", true),
            ("--headless --no-rpc", true),
            ("--headless --ephemeral --rpc-port 9081", true),
            ("--headless --ephemeral --no-rpc --join 127.0.0.1:7000", true),
        ];
        for (arguments, has_state) in cases {
            check_plan(NodeKind::Standalone, arguments, |plan| {
                assert_eq!(plan.session.has_state(), has_state, "{arguments}")
            });
        }
    }

    #[test]
    fn plot_is_used_only_on_a_chain_of_space() {
        check_plan(NodeKind::Standalone, "--chain space", |plan| {
            assert_eq!(plan.plot, Plot::Default)
        });
        check_plan(NodeKind::Standalone, "--chain space --plot big", |plan| {
            assert!(
                matches!(&plan.plot, Plot::Given(path) if path.ends_with(Path::new("big"))),
                "{:?}",
                plan.plot
            );
        });
    }

    #[test]
    fn doubtful_settings_become_a_failure_of_the_configuration() {
        check_plan(NodeKind::Standalone, "8081 8080 8079 --max-outbound 1", |plan| {
            let [failure] = &plan.failures[..] else { panic!("{:?}", plan.failures) };
            assert_eq!(failure.part, diagnosis::CONFIGURATION);
            assert!(failure.error.contains("Raise it to 2"), "{failure:?}");
        });
    }
}
