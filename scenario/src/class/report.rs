//! The report of a class: a cluster's report plus the names and the ranking, as far as the members
//! report the data.

use super::MAX_MEMBERS;
use super::teacher::names;
use crate::measure::{ExpectationChecker, Outcome};
use crate::preset::Plan;
use crate::report::{RankedMember, RunReport};
use crate::state::model::{Snapshot, Standing};
use crate::state::{Record, RunEvent};
use crate::values::format::coins;
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_node::util::lock;
use std::sync::Mutex;

/// The most blocks by which a class member can plausibly be ahead of the dashboard's node, for
/// example after a network partition. Higher blocks are assumed to be made up, and aren't counted.
const MAX_BLOCKS_AHEAD: u64 = 1_000;

struct Measures {
    checker: ExpectationChecker,
    /// The height of the chain on the dashboard's own node.
    height: u64,
}

/// Collects the events of a class's members, and builds the report at the end of the class.
pub struct ClassReport {
    start: Time,
    state: Mutex<Measures>,
}

impl ClassReport {
    pub fn new(start: Time) -> Self {
        let plan = Plan { count: MAX_MEMBERS as u32 + 1, ..Plan::default() };
        Self {
            start,
            state: Mutex::new(Measures {
                checker: ExpectationChecker::new(&plan, start),
                height: 0,
            }),
        }
    }

    /// Adds a class member's event to the class report. The dashboard's own node only supplies the
    /// height against which the members' blocks are checked.
    pub fn add(&self, line: &Record) {
        let Measures { checker, height: tip } = &mut *lock(&self.state);
        match line {
            Record::Event(NodeEvent {
                node: 0, event: Event::TipChanged { height, .. }, ..
            }) => *tip = *height,
            Record::Event(NodeEvent { node: 0, .. }) => {}
            Record::Event(NodeEvent { event: Event::BlockMined { height, .. }, .. })
                if *height > tip.saturating_add(MAX_BLOCKS_AHEAD) => {}
            Record::Event(event) => checker.on_event(event),
            Record::Control {
                at,
                control: RunEvent::Down { node, .. } | RunEvent::Silent { node, .. },
            } => checker.on_node_down(at.since(self.start), *node),
            Record::Control { .. } => {}
        }
    }

    /// Adds a sample of the class's current state to the report's charts.
    pub fn sample(&self, now: Time) {
        lock(&self.state).checker.sample(now.since(self.start));
    }

    /// Builds the final report of the class from its `last` snapshot and the events collected so
    /// far.
    pub fn data(&self, last: &Snapshot, now: Time) -> RunReport {
        let checker = &lock(&self.state).checker;
        let places = last.ranking.as_deref().unwrap_or_default();
        let plan = Plan { count: places.len() as u32, ..Plan::default() };
        let outcome = Outcome {
            elapsed: now.since(self.start),
            has_verdict: false,
            is_complete: false,
            is_waived: false,
            lines: Vec::new(),
            decided: Vec::new(),
            pending_entries: None,
            skipped_nodes: None,
            tips: checker.facts().tips(),
            min_height: 1,
            trace_hash: None,
        };
        let mined: u64 = places.iter().map(|standing| standing.blocks).sum();
        let member = |standing: &Standing| RankedMember {
            place: standing.place,
            name: last.node_name(standing.node).into_owned(),
            blocks: standing.blocks,
            share: (mined > 0).then(|| standing.blocks as f64 / mined as f64),
            coins: coins(standing.balance),
        };
        RunReport {
            preset: "class".to_owned(),
            title: "Class".to_owned(),
            standing: outcome.tips.named(&names(last)),
            // The table of miners stays empty: it would show what the members claim, and the
            // ranking replaces it.
            miners: Vec::new(),
            heights: last.nodes.iter().map(|node| node.height).collect(),
            ranking: Some(places.iter().map(member).collect()),
            names: Some(last.nodes.iter().map(|node| node.name.clone()).collect()),
            ..RunReport::measured(&plan, &outcome, checker.facts())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::NodeSnapshot;
    use rumormill_node::chain::BlockId;
    use serde_json::json;
    use std::time::Duration;

    const START: Time = Time(1_800_000_000_000_000);

    fn at(seconds: u64) -> Time {
        START + Duration::from_secs(seconds)
    }

    /// The member mines a block, which the dashboard's node and the other member get a second
    /// later.
    fn mined(report: &ClassReport, miner: u32, height: u64) {
        let id = BlockId([height as u8; 32]);
        let event = |at, node, event| report.add(&Record::Event(NodeEvent { at, node, event }));
        let parent = BlockId([height as u8 - 1; 32]);
        event(
            at(height * 10),
            miner,
            Event::BlockMined {
                id,
                parent,
                height,
                transactions: 0,
                size: 170,
                difficulty: 1,
                reward: 5_000,
                stream: 0,
                header: None,
            },
        );
        for (node, time) in
            [(miner, height * 10), (3 - miner, height * 10 + 1), (0, height * 10 + 1)]
        {
            event(at(time), node, Event::TipChanged { id, height, balance: 0, transactions: 0 });
        }
    }

    #[test]
    fn report_of_a_class_names_its_members_and_ignores_invented_blocks() {
        let report = ClassReport::new(START);
        (1..=3).for_each(|height| mined(&report, 1, height));
        mined(&report, 2, 4);
        let invented = Event::BlockMined {
            id: BlockId([9; 32]),
            parent: BlockId([8; 32]),
            height: 1_000_000,
            transactions: 0,
            size: 170,
            difficulty: 1,
            reward: 5_000,
            stream: 0,
            header: None,
        };
        report.add(&Record::Event(NodeEvent { at: at(50), node: 2, event: invented }));
        report.sample(at(55));
        let member = |index: u32, name: &str| NodeSnapshot {
            index,
            name: name.to_owned(),
            height: 4,
            ..NodeSnapshot::default()
        };
        let place = |place, node, blocks| Standing { place, node, blocks, balance: blocks * 5_000 };
        let last = Snapshot {
            nodes: vec![member(0, "dashboard"), member(1, "=anna"), member(2, "ben")],
            ranking: Some([place(1, 1, 3), place(2, 2, 1)].into()),
            ..Snapshot::default()
        };
        let json = json!(report.data(&last, at(60)));
        assert_eq!(
            json["ranking"][0],
            json!({ "place": 1, "name": "=anna", "blocks": 3, "share": 0.75, "coins": "150.00" })
        );
        assert_eq!(
            (&json["names"], &json["heights"]),
            (&json!(["dashboard", "=anna", "ben"]), &json!([4, 4, 4]))
        );
        assert_eq!(
            (&json["figures"]["blocks"]["count"], &json["elapsed_us"]),
            (&json!(4), &json!(60_000_000))
        );
        assert_eq!(
            (&json["preset"], &json["title"], &json["engine"]),
            (&json!("class"), &json!("Class"), &json!("sockets"))
        );
        assert!(
            json["seed"].is_null()
                && json["preset_file"].is_null()
                && json["miners"].as_array().unwrap().is_empty()
        );
    }
}
