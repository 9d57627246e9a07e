//! Builds the keys, the store and the configuration of a preset's nodes, the same for every
//! backend.

use super::adversary::double_spend::{self, Series};
use super::adversary::{self, ColluderIds, switch};
use super::genesis::{genesis_spec, plot_divisor};
use super::offline_mining::mine_chain;
use crate::limits::DETAILED_NODES;
use crate::preset::{AttackKind, NetworkProfile, Preset};
use rumormill_node::chain::{AccountId, ChainSpec, KeyPair, NodeId};
use rumormill_node::link::MILLION;
use rumormill_node::proto::{
    BehaviorWrapper, Config, DiscoveryConfig, Mining, NatTraversal, ProtocolFactories, RelayConfig,
    Situation, Timing,
};
use rumormill_node::store::{Batch, MemoryStore, Store, StoreError};
use rumormill_node::util::derived_seed;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The domain separator for deriving node keys, which keeps them apart from other hashes of the
/// same seed.
const KEY_DOMAIN: &[u8] = b"rumormill/cluster/key/1";

/// Derives the key pair of a node in a cluster with this seed.
pub fn node_keys(seed: u64, node: u32) -> KeyPair {
    let digest = Sha256::new()
        .chain_update(KEY_DOMAIN)
        .chain_update(seed.to_le_bytes())
        .chain_update(node.to_le_bytes());
    KeyPair::from_seed(digest.finalize().into())
}

/// Derives the seed of a node's random generator in a cluster with this seed.
pub(crate) fn node_seed(seed: u64, node: u32) -> u64 {
    derived_seed(seed, u64::from(node))
}

fn group_params(preset: &Preset) -> Vec<Arc<Map<String, Value>>> {
    let mut all = Vec::new();
    for group in &preset.nodes.groups {
        let mut params = preset.params.clone();
        params.extend(group.params.clone());
        all.push(Arc::new(params));
    }
    all
}

/// Builds the keys, stores and configurations of a preset's nodes, and of nodes that are added to
/// its run.
#[derive(Clone)]
pub struct NodeFactory {
    pub spec: Arc<ChainSpec>,
    /// How long before the run the preloaded chain begins.
    pub history: Duration,
    pub preset: Preset,
    /// The custom protocols that every node runs.
    pub protocols: ProtocolFactories,
    neighbors: Vec<Vec<u32>>,
    /// An upper bound of the round trip time of all links, without faults.
    longest_round_trip: Duration,
    plot_divisor: u64,
    keys: Vec<KeyPair>,
    /// The ids of all nodes, by index.
    pub ids: Arc<[NodeId]>,
    /// The sorted accounts of the selfish miners that each honest miner sides with in a tie.
    preferred_miners: BTreeMap<u32, Arc<[AccountId]>>,
    /// The parameters of custom protocols, which can be large, so the nodes share them.
    params: Arc<Map<String, Value>>,
    /// The parameters of custom protocols for each group of nodes: the preset's, with the group's
    /// own added.
    group_params: Vec<Arc<Map<String, Value>>>,
    /// The preloaded chain. Mined when the first node needs it; all stores share its blocks.
    preloaded: OnceLock<Batch>,
    #[cfg(feature = "testing")]
    adjustment: Option<Adjustment>,
}

#[cfg(feature = "testing")]
type Adjustment = Arc<dyn Fn(u32, &mut NodePlan) + Send + Sync>;

/// Everything that is needed to start one node: its configuration, keys, behavior and random seed.
pub struct NodePlan {
    pub config: Config,
    pub keys: KeyPair,
    /// The wrapper that adds custom protocols to the node, and makes it an adversary or able to
    /// become one.
    pub behavior: Option<BehaviorWrapper>,
    /// Whether the node writes its frames one byte at a time, as in a slow-loris attack.
    pub slow_writes: bool,
    pub seed: u64,
}

impl NodeFactory {
    /// Creates the factory for a preset's nodes. `start_ms` is when the run begins, in Unix
    /// milliseconds. Without it the run begins at a fixed time, as a simulation does.
    pub fn new(preset: &Preset, start_ms: Option<u64>) -> Self {
        let keys: Vec<_> =
            (0..preset.nodes.count).map(|node| node_keys(preset.seed, node)).collect();
        let ids: Arc<[NodeId]> = keys.iter().map(KeyPair::node_id).collect();
        let mut spec = genesis_spec(preset, &ids);
        let history = Duration::from_millis(spec.block_time_ms).saturating_mul(preset.chain.blocks);
        // The preloaded chain ends at the launch, so that the difficulty can adjust right away.
        if let Some(start) = start_ms {
            spec.genesis_time =
                start.saturating_sub(u64::try_from(history.as_millis()).unwrap_or(u64::MAX));
        }

        let mut neighbors = vec![Vec::new(); preset.nodes.count as usize];
        for (a, b) in preset.initial_links() {
            neighbors[a as usize].push(b);
            neighbors[b as usize].push(a);
        }

        Self {
            spec: Arc::new(spec),
            history,
            neighbors,
            longest_round_trip: preset.longest_round_trip(),
            plot_divisor: plot_divisor(preset),
            preferred_miners: preferred_miners(preset, &ids),
            keys,
            ids,
            params: Arc::new(preset.params.clone()),
            group_params: group_params(preset),
            preset: preset.clone(),
            protocols: ProtocolFactories::default(),
            preloaded: OnceLock::new(),
            #[cfg(feature = "testing")]
            adjustment: None,
        }
    }

    /// Lets a test change the plan of each node in ways that a preset can't.
    #[cfg(feature = "testing")]
    pub fn adjust(&mut self, adjustment: impl Fn(u32, &mut NodePlan) + Send + Sync + 'static) {
        self.adjustment = Some(Arc::new(adjustment));
    }

    /// Writes the preloaded chain to a node's new store, if the node starts with it.
    ///
    /// # Errors
    /// If the store cannot be written.
    pub(crate) fn preload(&self, node: u32, store: &mut dyn Store) -> Result<(), StoreError> {
        if !self.preset.chain.nodes.contains(node) {
            return Ok(());
        }
        let preloaded = self.preloaded.get_or_init(|| {
            mine_chain(&self.spec, self.preset.chain.blocks, &self.earlier_miners())
        });
        if preloaded.blocks.is_empty() { Ok(()) } else { store.commit(preloaded) }
    }

    /// Returns the accounts that are credited with the preloaded chain: the miners, except for
    /// newcomers, which join later and have to download it.
    fn earlier_miners(&self) -> Vec<AccountId> {
        let nodes = &self.preset.nodes;
        let mut veterans = Vec::new();
        let mut miners = Vec::new();
        for (node, id) in (0..).zip(&*self.ids) {
            if nodes.starts.contains(node) || self.preset.chain.nodes.contains(node) {
                veterans.push(id.account());
                if nodes.mining.as_ref().is_none_or(|mining| mining.nodes.contains(node)) {
                    miners.push(id.account());
                }
            }
        }

        // If all miners are newcomers, the other nodes are credited, because somebody has to have
        // mined the chain.
        if miners.is_empty() { veterans } else { miners }
    }

    /// Creates a node's store in memory, with the preloaded chain if the node starts with it.
    pub fn store(&self, node: u32) -> MemoryStore {
        let mut store = MemoryStore::new();
        // The result is ignored, because a memory store cannot fail.
        let _ = self.preload(node, &mut store);
        store
    }

    /// Returns the id of the node with this index, even if it was added during the run.
    pub fn id(&self, node: u32) -> NodeId {
        self.ids
            .get(node as usize)
            .copied()
            .unwrap_or_else(|| node_keys(self.preset.seed, node).node_id())
    }

    /// Returns the nodes that the topology links to `node`.
    pub(crate) fn neighbors(&self, node: u32) -> &[u32] {
        self.neighbors.get(node as usize).map_or(&[], Vec::as_slice)
    }

    /// Returns what is needed to start the node with this index, which will dial the `bootstrap`
    /// addresses.
    pub fn node(&self, node: u32, bootstrap: Vec<SocketAddr>) -> NodePlan {
        let attack = self.preset.attack(node);
        let seed = node_seed(self.preset.seed, node);
        let keys = self
            .keys
            .get(node as usize)
            .cloned()
            .unwrap_or_else(|| node_keys(self.preset.seed, node));
        let wrapper = match attack {
            None => switch::wrapper(keys.clone(), seed),
            Some(AttackKind::DoubleSpend { attempt, attempts, pause }) => {
                let series = Series {
                    attempt: attempt.for_node(self.id(attempt.victim)),
                    count: *attempts,
                    pause: *pause,
                };
                double_spend::wrapper(keys.clone(), series)
            }
            Some(attack) => adversary::wrapper(
                attack.clone(),
                seed,
                self.colluders(attack),
                Arc::clone(&self.ids),
            ),
        };
        #[cfg_attr(not(feature = "testing"), expect(unused_mut))]
        let mut plan = NodePlan {
            config: self.config(node, bootstrap),
            keys,
            behavior: self.protocols.behavior(Some(wrapper)),
            slow_writes: attack == Some(&AttackKind::SlowLoris),
            seed,
        };
        #[cfg(feature = "testing")]
        if let Some(adjust) = &self.adjustment {
            adjust(node, &mut plan);
        }
        plan
    }

    /// Returns the ids of all nodes with this attack.
    fn colluders(&self, attack: &AttackKind) -> ColluderIds {
        let ids =
            (0..).zip(&*self.ids).filter(|(node, _)| self.preset.attack(*node) == Some(attack));
        Arc::new(ids.map(|(_, id)| *id).collect())
    }

    /// Returns what a node's custom protocols are told about their run: its name, the members and
    /// the parameters. The members are the preset's nodes, without any that are added later.
    fn situation(&self, node: u32) -> Situation {
        let situation =
            Situation::new(self.preset.node_name(node), Arc::clone(&self.ids), Map::new());
        situation.with_shared_params(Arc::clone(self.params_of(node)))
    }

    fn params_of(&self, node: u32) -> &Arc<Map<String, Value>> {
        let group = self.preset.nodes.groups.iter().position(|group| group.nodes().contains(&node));
        group.and_then(|group| self.group_params.get(group)).unwrap_or(&self.params)
    }

    fn config(&self, node: u32, bootstrap: Vec<SocketAddr>) -> Config {
        let defaults = Config::default();
        let degree = self.neighbors(node).len();
        let settings = self.preset.settings(node);
        let is_adversary = self.preset.attack(node).is_some();
        let exchange = settings.peer_exchange.unwrap_or(false);
        let kademlia = settings.kademlia.unwrap_or(false);
        let timing = if settings.profile == Some(NetworkProfile::Public) {
            Timing::PUBLIC
        } else {
            Timing::LAB
        };
        // Timeouts allow three round trips, because a lost packet costs another one and a half.
        let timeout = self.longest_round_trip.saturating_mul(3);

        let mut config = Config {
            bootstrap,
            mining: self.preset.hash_rate(node).map(|tries_per_second| Mining { tries_per_second }),
            // Every link of the topology needs a slot, unless the preset sets other limits.
            max_outbound: settings
                .max_outbound
                .map_or(defaults.max_outbound.max(degree), |limit| limit as usize),
            max_inbound: settings
                .max_inbound
                .map_or(defaults.max_inbound.max(degree), |limit| limit as usize),
            min_peers: if exchange || kademlia { defaults.min_peers.max(degree) } else { degree },
            timing: Timing {
                handshake: timing.handshake.max(timeout),
                pong: timing.pong.max(timeout),
                // Nodes send no periodic reports, because the runner reads the counters that
                // somebody needs.
                report: (Duration::ZERO, Duration::ZERO),
                ..timing
            },
            relay: RelayConfig {
                // Adversaries relay whole blocks, because their attacks change those.
                compact_blocks: !is_adversary,
                // An adversary's fan-out is fixed, because its attack decides who gets a block, and
                // when.
                fan_out: is_adversary.then_some(RelayConfig::DEFAULT_FAN_OUT),
                ..defaults.relay
            },
            preferred_miners: self.preferred_miners.get(&node).map(Arc::clone).unwrap_or_default(),
            // Without discovery, nodes connect only along the topology's links.
            discovery: DiscoveryConfig { exchange, kademlia, ..DiscoveryConfig::FIXED },
            traversal: match (self.preset.nodes.have_routers(), settings.hole_punching) {
                (false, _) => NatTraversal::Off,
                (true, Some(false)) => NatTraversal::Checks,
                (true, _) => NatTraversal::Punching,
            },
            // An adversary's counts would be wrong, because its attack changes what is sent after
            // the node has counted it.
            reports_peer_messages: self.preset.nodes.count <= DETAILED_NODES && !is_adversary,
            plot_divisor: self.plot_divisor,
            situation: (!self.protocols.is_empty()).then(|| Arc::new(self.situation(node))),
            ..defaults
        };

        let mut tuning = self.preset.tuning();
        tuning.sync.mode = settings.sync.or(tuning.sync.mode);
        tuning.relay.bandwidth = settings.bandwidth.or(tuning.relay.bandwidth);
        tuning.apply(&mut config);
        config
    }
}

/// Returns the honest miners that build on the blocks of selfish pools when two branches are
/// equally long, each with the accounts of these pools. A pool gets as many followers as make up
/// its configured share of the honest hash power.
fn preferred_miners(preset: &Preset, ids: &[NodeId]) -> BTreeMap<u32, Arc<[AccountId]>> {
    let honest: Vec<_> = (0..preset.nodes.count)
        .filter(|node| preset.attack(*node).is_none())
        .filter_map(|node| Some((node, preset.hash_rate(node)?)))
        .collect();
    let attacks: Vec<_> =
        preset.adversaries.iter().map(|adversaries| &adversaries.attack).collect();

    let mut preferred = BTreeMap::<u32, Arc<[AccountId]>>::new();
    for (position, attack) in attacks.iter().enumerate() {
        let AttackKind::SelfishMining { followers: Some(share), .. } = attack else { continue };
        // All adversaries with the same attack form one pool.
        if attacks[..position].contains(attack) {
            continue;
        }
        let members = (0..).zip(ids).filter(|(node, _)| preset.attack(*node) == Some(attack));
        let pool: BTreeSet<_> = members.map(|(_, id)| id.account()).collect();
        let pool: Arc<[AccountId]> = pool.into_iter().collect();

        for node in followers(&honest, *share) {
            let accounts = preferred.entry(node).or_insert_with(|| Arc::clone(&pool));
            let follows_other_pool = !Arc::ptr_eq(accounts, &pool);
            if follows_other_pool {
                let both: BTreeSet<_> = accounts.iter().chain(&*pool).copied().collect();
                *accounts = both.into_iter().collect();
            }
        }
    }
    preferred
}

/// Picks miners whose hash rates add up to about `share` of the total, in parts per million.
/// `miners` has the index and hash rate of each.
fn followers(miners: &[(u32, u64)], share: u32) -> Vec<u32> {
    let total: u64 = miners.iter().map(|(_, rate)| rate).sum();
    let wanted = u128::from(total) * u128::from(share) / u128::from(MILLION);

    let mut followers = Vec::new();
    let mut sum = 0;
    for &(node, rate) in miners {
        // A miner is taken if at least half of it fits, which rounds to the nearest node.
        if sum + u128::from(rate) / 2 < wanted {
            sum += u128::from(rate);
            followers.push(node);
        }
    }
    followers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::ALLOCATION;
    use crate::run::{Backend, NodeAction, SimulationBackend};
    use rumormill_node::chain::Ledger;
    use rumormill_node::store::{MemoryStore, Store};

    #[test]
    fn genesis_depends_on_the_seed_only() {
        let genesis = |seed| {
            NodeFactory::new(&Preset { seed, ..Preset::find("hello").unwrap() }, Some(5))
                .spec
                .genesis_id()
        };
        assert_eq!(genesis(1), genesis(1));
        assert_ne!(genesis(1), genesis(2));
        assert_ne!(node_seed(1, 0), node_seed(1, 1));
    }

    #[test]
    fn chain_has_the_preset_block_time_and_an_account_per_node() {
        let preset = Preset { seed: 42, ..Preset::find("ring-8").unwrap() };
        let spec = NodeFactory::new(&preset, Some(5)).spec;
        // Eight miners with 2,000 tries per second, and a block every 4 s. 3,879 ms are 32/33 of 4
        // s.
        assert_eq!(
            (spec.block_time_ms, spec.initial_difficulty, spec.genesis_time),
            (3_879, 64_000, 5)
        );
        let (_, state) = spec.genesis();
        for node in 0..8 {
            assert_eq!(state.get(&node_keys(42, node).account_id()).unwrap().balance, ALLOCATION);
        }
        assert!(spec.allocation.is_sorted_by_key(|(account, _)| *account));
    }

    #[test]
    fn preloaded_chain_is_valid() {
        let spec = Arc::new(ChainSpec { initial_difficulty: 4, ..ChainSpec::lab() });
        let batch = mine_chain(&spec, 60, &[AccountId([1; 32]), AccountId([2; 32])]);
        let mut store = MemoryStore::new();
        store.commit(&batch).unwrap();
        let stored = store.load().unwrap().unwrap();
        let ledger = Ledger::restore(spec.clone(), stored).unwrap();
        assert_eq!(ledger.tip().height, 60);
        assert_eq!(
            ledger.header(&ledger.tip().id).unwrap().time,
            spec.genesis_time + 60 * spec.block_time_ms
        );
    }

    /// The number of blocks in the first minute of 20 runs with two miners.
    fn blocks_of_first_minutes(mining: &str, rest: &str) -> u64 {
        let text = format!(
            "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \"simulation\"\n[topology]\nkind = \
             \"mesh\"\n[nodes]\ncount = 2\nmining = {{ nodes = \"all\", block_time = \"5s\", \
             tries_per_second = 60, {mining} }}\n{rest}"
        );
        let text = if rest.contains("[[nodes.group]]") {
            text.replace("count = 2\n", "count = 1\n")
        } else {
            text
        };
        let parsed = Preset::parse("modes", &text).unwrap_or_else(|error| panic!("{error}"));
        let height = |seed| {
            let mut backend =
                SimulationBackend::new(&NodeFactory::new(&Preset { seed, ..parsed.clone() }, None));
            (0..parsed.nodes.count)
                .filter(|node| parsed.nodes.starts.contains(*node))
                .for_each(|node| backend.control(node, NodeAction::Start).unwrap());
            assert!(backend.run_until(Duration::from_secs(60), &mut || true));
            backend.simulation().node(0).unwrap().ledger().tip().height
        };
        (1..=20).map(height).sum()
    }

    #[test]
    fn first_blocks_have_the_right_difficulty_in_every_mode() {
        let group = "[[nodes.group]]\nname = \"g\"\ncount = 1\n";
        let streams = |seal| {
            format!(
                "[[chain.stream]]\nseal = \"{seal}\"\nblock_time = \"5s\"\nmax_transactions = \
                 0\nreward = 0"
            )
        };
        let modes = [
            ("seal = \"work\"", String::new(), 240),
            ("seal = \"space\"", String::new(), 240),
            ("seal = \"clock\"", String::new(), 240),
            ("seal = \"work\"", "[chain]\nconstant_difficulty = true".to_owned(), 240),
            ("seal = \"work\"", format!("{group}hash_power = \"90%\""), 240),
            // It joins after the first minute, so only the other node's hash power counts.
            ("seal = \"work\"", format!("{group}joins = \"5m\""), 240),
            ("seal = \"work\"", streams("work"), 480),
            ("seal = \"space\"", streams("clock"), 480),
        ];
        for (mining, rest, expected) in modes {
            let blocks = blocks_of_first_minutes(mining, &rest);
            assert!(
                blocks.abs_diff(expected) < expected / 5,
                "{blocks} blocks instead of {expected}: {mining} {rest}"
            );
        }
    }

    /// The nodes that the preloaded chain of a preset credits.
    fn credited_nodes(preset: &Preset) -> Vec<u32> {
        let factory = NodeFactory::new(preset, None);
        factory.store(0);
        let blocks = &factory.preloaded.get().unwrap().blocks;
        (0..preset.nodes.count)
            .filter(|node| blocks.iter().any(|it| it.header.miner == factory.id(*node).account()))
            .collect()
    }

    #[test]
    fn newcomer_has_mined_none_of_the_chain_that_it_downloads() {
        let mut preset = Preset::find("handshake").unwrap();
        assert_eq!(credited_nodes(&preset), [0, 1]);

        preset.chain.nodes = crate::values::Selection::All;
        assert_eq!(
            credited_nodes(&preset),
            [0, 1, 2],
            "a node that brings the chain along may have mined it"
        );
    }

    #[test]
    fn chain_is_preloaded_even_if_all_miners_are_newcomers() {
        let text = "title = 'T'\nabout = 'A'\nseed = 1\nengine = 'simulation'\ntopology.kind = \
                    'mesh'\nchain = { blocks = 4, nodes = 'n0' }\nnodes = { count = 1, mining = { \
                    nodes = 'n1', block_time = '1s', tries_per_second = 4 }, group = [{ name = \
                    'late', count = 1, joins = '5s' }] }";
        assert_eq!(credited_nodes(&Preset::parse("late", text).unwrap()), [0]);
    }
}
