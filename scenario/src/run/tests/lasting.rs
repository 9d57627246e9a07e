//! Changes of links and mining last, whether a key, RPC or the timeline has made them.

use super::save::{send, wait_until};
use super::*;
use crate::run::saved_network::SavedNetwork;
use crate::state::control::NodeRequest;
use rumormill_node::proto::{Command, Mining};

/// What a simulation of [`quiet`] leaves behind.
struct Remains {
    network: SavedNetwork,
    events: Vec<NodeEvent>,
}

impl Remains {
    /// The hashes per second that a node has at the end; `None` if it doesn't mine.
    fn hash_rate(&self, node: u32) -> Option<u64> {
        let mut rate = None;
        for event in self.events.iter().filter(|event| event.node == node) {
            match event.event {
                Event::Started { mining, .. } => rate = mining,
                Event::MiningChanged { tries_per_second } => rate = tries_per_second,
                _ => {}
            }
        }
        rate
    }

    fn added_links(&self) -> Vec<(u32, u32)> {
        self.network.added_links.iter().copied().collect()
    }
}

fn act(earlier: Option<SavedNetwork>, act: impl FnOnce(&mut ScenarioRunner<'_>)) -> Remains {
    let preset = Preset::parse("small", &quiet()).unwrap();
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let (sender, events) = channel();
    let sink: EventSink = Arc::new(move |event| drop(sender.send(event)));
    let settings = RunSettings { duration: None, speed: Speed::FULL, ..RunSettings::default() };
    let mut runner = Scenario::new(&mut backend, &Plan::new(&preset))
        .settings(settings)
        .sink(sink)
        .into_runner();
    let (store, networks) = channel();
    runner.keep_network(earlier, move |network| {
        store.send(network.clone()).map_err(|error| error.to_string())
    });

    runner.start();
    act(&mut runner);
    wait_until(&mut runner, 2);
    Remains {
        network: networks.try_iter().last().unwrap_or_default(),
        events: events.try_iter().collect(),
    }
}

fn inject(runner: &mut ScenarioRunner<'_>, fault: Fault) {
    runner.handle_command(HostCommand::inject(fault, None).into());
}

fn change_mining(runner: &mut ScenarioRunner<'_>) {
    send(runner, 0, Command::Mine(None));
    send(runner, 2, Command::Mine(Some(Mining { tries_per_second: 300 })));
}

#[test]
fn mining_by_rpc_outlasts_the_run() {
    let resumed = act(Some(act(None, change_mining).network), |_| {});
    assert_eq!([0, 1, 2].map(|node| resumed.hash_rate(node)), [None, Some(100), Some(300)]);
}

#[test]
fn mining_by_rpc_outlasts_a_restart() {
    let remains = act(None, |runner| {
        inject(runner, Fault::HashPower { share: 400_000, node: 0 });
        change_mining(runner);
        inject(runner, Fault::Restart(Selection::All));
    });
    assert_eq!([0, 1, 2].map(|node| remains.hash_rate(node)), [None, Some(100), Some(300)]);
}

#[test]
fn share_of_hash_power_counts_the_rates_from_rpc() {
    let remains = act(None, |runner| {
        change_mining(runner);
        inject(runner, Fault::HashPower { share: 500_000, node: 3 });
    });
    assert_eq!(remains.hash_rate(3), Some(400));
}

#[test]
fn connection_on_request_is_a_link_until_it_is_forgotten() {
    let connect = |runner: &mut ScenarioRunner<'_>| {
        runner.handle_command(
            HostCommand::Node(0, NodeRequest::Connect { address: "n2".into() }).into(),
        );
        inject(runner, Fault::Connect { from: 1, to: 3 });
    };
    assert_eq!(act(None, connect).added_links(), [(0, 2), (1, 3)]);

    let forgotten = act(None, |runner| {
        connect(runner);
        wait_until(runner, 1);
        runner.handle_command(
            HostCommand::Node(0, NodeRequest::Forget { address: "n2".into() }).into(),
        );
        send(runner, 1, Command::Forget(runner.cluster.backend.address(3).unwrap()));
    });
    assert_eq!(forgotten.added_links(), []);
}

#[test]
fn removed_link_comes_back_only_as_it_is_made_again() {
    let remains = act(None, |runner| {
        send(runner, 0, Command::Connect(runner.cluster.backend.address(2).unwrap()));
        wait_until(runner, 1);
        inject(runner, Fault::Unlink { from: 0, to: 2 });
        inject(runner, Fault::Connect { from: 2, to: 0 });
    });
    assert_eq!(remains.added_links(), [(2, 0)]);
}
