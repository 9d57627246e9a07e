//! Drives real clusters through random sequences of commands, and compares them with a simple model
//! after each step.

use crate::common::background::{Background, output_of, run_in};
use crate::common::lab::{self, ACCOUNT, copy, json_of, up};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::ops::Range;
use std::path::Path;

const MOST_CLUSTERS: usize = 3;
const MOST_NODES: usize = 4;

/// What a cluster must have, on each of its nodes.
#[derive(Clone, Debug)]
struct Model {
    nodes: Vec<u32>,
    next_node: u32,
    height: u64,
    /// The coins of [`ACCOUNT`].
    balance: u64,
    /// The coins that the first node has accepted for it, and that are in no block yet.
    pending: u64,
}

struct Cluster {
    directory: String,
    model: Model,
    process: Option<Background>,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Start,
    Pay,
    Mine,
    Add,
    Remove,
    Stop,
    Kill,
    Copy,
    Resume,
}

struct Lab<'a> {
    home: &'a Path,
    clusters: Vec<Cluster>,
    rng: ChaCha8Rng,
}

impl Lab<'_> {
    /// The steps that a cluster can take now. Some are listed twice to make them likelier.
    fn possible_steps(&self, cluster: &Cluster) -> Vec<Step> {
        if cluster.process.is_none() {
            let mut steps = vec![Step::Resume, Step::Resume];
            if self.clusters.len() < MOST_CLUSTERS {
                steps.extend([Step::Copy, Step::Copy, Step::Start]);
            }
            return steps;
        }

        let mut steps = vec![Step::Pay, Step::Pay, Step::Mine, Step::Mine, Step::Stop, Step::Kill];
        if cluster.model.nodes.len() < MOST_NODES {
            steps.push(Step::Add);
        }
        if cluster.model.nodes.len() > 1 {
            steps.push(Step::Remove);
        }
        steps
    }

    fn take_random_step(&mut self) {
        let index = self.rng.random_range(0..self.clusters.len());
        let step = *self.possible_steps(&self.clusters[index]).choose(&mut self.rng).unwrap();

        let Self { home, clusters, rng } = self;
        let cluster = &mut clusters[index];
        // A test that fails shows what it has printed.
        println!("{step:?} at {}: {:?}", cluster.directory, cluster.model);
        match step {
            Step::Start => self.start(),
            Step::Copy => self.copy(index),
            Step::Pay => cluster.pay(home, rng.random_range(1..10)),
            Step::Mine => cluster.mine(home, rng),
            Step::Add => cluster.add(home),
            Step::Remove => cluster.remove(home, rng),
            Step::Stop => cluster.stop(home),
            Step::Kill => cluster.process = None,
            Step::Resume => cluster.process = Some(up(home, &cluster.directory, "")),
        }
    }

    fn start(&mut self) {
        let directory = format!("lab{}", self.clusters.len());
        let process = up(self.home, &directory, "lab.toml --set topology.kind=mesh");
        let model = Model { nodes: vec![0, 1, 2], next_node: 3, height: 0, balance: 0, pending: 0 };
        self.clusters.push(Cluster { directory, model, process: Some(process) });
    }

    fn copy(&mut self, original: usize) {
        let directory = format!("copy{}", self.clusters.len());
        let original = &self.clusters[original];
        copy(&self.home.join(&original.directory), &self.home.join(&directory));
        self.clusters.push(Cluster { directory, model: original.model.clone(), process: None });
    }
}

impl Cluster {
    fn pay(&mut self, home: &Path, coins: u64) {
        output_of(home, &format!("faucet {coins} --to {ACCOUNT} --node {}", self.directory));
        self.model.pending += coins;
    }

    fn mine(&mut self, home: &Path, rng: &mut ChaCha8Rng) {
        let model = &mut self.model;
        // Only the node that has accepted a payment is sure to have it.
        let miner =
            if model.pending > 0 { model.nodes[0] } else { *model.nodes.choose(rng).unwrap() };
        let blocks = rng.random_range(1..4);
        output_of(
            home,
            &format!("rpc mining_mine blocks={blocks} --node {}/n{miner}", self.directory),
        );

        model.height += blocks;
        model.balance += std::mem::take(&mut model.pending);
    }

    /// Links the new node to all others, so that any of them can be removed.
    fn add(&mut self, home: &Path) {
        let others: Vec<String> = self.model.nodes.iter().map(|node| format!("n{node}")).collect();
        self.fault(home, &format!("add=n{} to={}", self.model.next_node, others.join(",")));
        self.model.nodes.push(self.model.next_node);
        self.model.next_node += 1;
    }

    fn remove(&mut self, home: &Path, rng: &mut ChaCha8Rng) {
        let position = rng.random_range(0..self.model.nodes.len());
        // The node would take its pending payments with it.
        if position == 0 && self.model.pending > 0 {
            self.mine(home, rng);
            self.check(home);
        }
        let node = self.model.nodes.remove(position);
        self.fault(home, &format!("remove=n{node}"));
    }

    fn fault(&self, home: &Path, fault: &str) {
        output_of(home, &format!("rpc lab_fault 'fault={fault}' --node {}", self.directory));
    }

    fn stop(&mut self, home: &Path) {
        output_of(home, &format!("stop {}", self.directory));
        assert!(self.process.take().unwrap().0.wait().unwrap().success());

        for node in &self.model.nodes {
            let checked = output_of(home, &format!("store check {}/n{node}", self.directory));
            assert!(
                checked.ends_with(&format!("up to height {}\n", self.model.height)),
                "n{node}: {checked}"
            );
        }
    }

    /// Nothing is retried: once `status --wait` has returned, all has to be right.
    fn check(&self, home: &Path) {
        let Self { directory, model, .. } = self;
        if self.process.is_none() {
            let (code, _, errors) = run_in(home, &format!("balance {ACCOUNT} --node {directory}"));
            assert!(code == Some(1) && errors.contains("isn't running"), "{directory}: {errors}");
            return;
        }

        output_of(home, &format!("status {directory} --wait"));
        let listed = json_of(home, &format!("rpc node_list --node {directory}"));
        let listed = listed.as_array().unwrap().iter();
        let found: Vec<_> = listed
            .map(|node| (node["name"].as_str().unwrap().to_owned(), node["height"].as_u64()))
            .collect();
        let expected: Vec<_> =
            model.nodes.iter().map(|node| (format!("n{node}"), Some(model.height))).collect();
        assert_eq!(found, expected, "{directory}");

        for node in &model.nodes {
            let balance = output_of(home, &format!("balance {ACCOUNT} --node {directory}/n{node}"));
            assert_eq!(balance, format!("{}.00\n", model.balance), "{directory}/n{node}");
        }
    }
}

fn run_sequences(seeds: Range<u64>, steps: usize) {
    for seed in seeds {
        println!("seed {seed}");
        let home = lab::home();
        let mut lab =
            Lab { home: home.path(), clusters: Vec::new(), rng: ChaCha8Rng::seed_from_u64(seed) };
        lab.start();

        for _ in 0..steps {
            lab.take_random_step();
            for cluster in &lab.clusters {
                cluster.check(lab.home);
            }
        }
    }
}

#[test]
fn short_sequence_agrees_with_the_model() {
    run_sequences(0..1, 8);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn longer_sequences_agree_with_the_model() {
    run_sequences(0..3, 20);
}

#[test]
#[ignore = "takes several minutes"]
fn by_hand_a_hundred_sequences_agree_with_the_model() {
    run_sequences(3..103, 30);
}
