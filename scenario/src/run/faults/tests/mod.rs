use super::*;
use crate::limits::MAX_FAULTS;
use crate::preset::{TimedFault, TrafficRate};
use crate::run::backend::{LinkResolver, NodeAction};
use crate::state::control::{Answer, UndoTarget};
use crate::state::model::FaultKind;
use crate::values::LinkChange;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::Command;

mod announcements;
mod changes;
mod large_networks;
mod long_timelines;
mod own;
mod random;
mod undo;

const S: Duration = Duration::from_secs(1);
const MS: Duration = Duration::from_millis(1);

/// Shorthands for the requests of a user. Each returns the text of the receipt or of the refusal.
impl FaultScheduler {
    pub(crate) fn inject(
        &mut self,
        at: Duration,
        kind: Fault,
        duration: Option<Duration>,
    ) -> Result<String, String> {
        text_of(self.perform(at, &TimedFault { kind, duration }))
    }

    pub(crate) fn undo(&mut self, at: Duration, target: UndoTarget) -> Result<String, String> {
        text_of(self.undo_on_request(at, target))
    }

    /// Returns the log of the user's actions.
    pub(crate) fn manual_faults(&self) -> Vec<TimelineEntry> {
        self.manual.past().iter().filter_map(ManualEntry::fault).cloned().collect()
    }
}

fn text_of(answer: Answer) -> Result<String, String> {
    answer.map(|receipt| receipt.text).map_err(|refusal| refusal.to_string())
}

fn base() -> LinkConditions {
    LinkConditions { latency: 10 * MS, ..Default::default() }
}

/// Four nodes, each linked to each.
fn plan() -> Plan {
    let pairs =
        (0..4).flat_map(|from| (0..4).filter(move |to| *to != from).map(move |to| (from, to)));
    Plan { count: 4, links: pairs.map(|pair| (pair, base())).collect(), ..Plan::default() }
}

fn started(plan: &Plan) -> FaultScheduler {
    let mut scheduler = FaultScheduler::new(plan);
    scheduler.start();
    scheduler.actions.clear();
    scheduler
}

fn change(from: u32, to: u32, change: LinkChange) -> Fault {
    Fault::Link { from: nodes([from]), to: nodes([to]), one_way: true, change }
}

fn nodes(nodes: impl IntoIterator<Item = u32>) -> Selection {
    Selection::of_nodes(nodes)
}

fn shutdown(node: u32) -> BackendAction {
    BackendAction::Control(node, NodeAction::Command(Command::Shutdown))
}

/// Passes the link updates among these actions on, as a backend does.
fn follow_links(backend: &mut LinkResolver, actions: &[BackendAction]) {
    for action in actions {
        if let BackendAction::UpdateLinks(updates) = action {
            for update in updates {
                backend.apply(update);
            }
        }
    }
}

fn cuts(scheduler: &FaultScheduler) -> Vec<(u32, u32)> {
    scheduler.cut_links().iter().copied().collect()
}

fn pause(node: u32, paused: bool) -> BackendAction {
    BackendAction::Control(node, NodeAction::Pause(paused))
}

fn disk_full(node: u32, full: bool) -> BackendAction {
    BackendAction::Control(node, NodeAction::DiskFull(full))
}

fn skew(node: u32, millis: i64) -> BackendAction {
    BackendAction::Control(node, NodeAction::Command(Command::SkewClock { millis }))
}

fn latency(ms: u32) -> LinkChange {
    LinkChange { latency: Some(ms * MS), ..Default::default() }
}

fn loss(parts: u32) -> LinkChange {
    LinkChange { loss: Some(parts), ..Default::default() }
}

fn entry(at: u32, fault: Fault, duration: Option<u32>) -> TimelineEntry {
    TimelineEntry {
        at: at * S,
        fault: TimedFault { kind: fault, duration: duration.map(|duration| duration * S) },
    }
}

#[test]
fn links_are_set_before_nodes_start() {
    let mut plan = plan();
    plan.late.insert(3);
    let mut scheduler = FaultScheduler::new(&plan);
    scheduler.start();
    let actions = &scheduler.actions;
    let mut backend = LinkResolver::default();
    follow_links(&mut backend, &actions[..1]);
    assert_eq!(backend.conditions(0, 1), base());
    assert_eq!(
        actions[1..],
        [
            BackendAction::Control(0, NodeAction::Start),
            BackendAction::Control(1, NodeAction::Start),
            BackendAction::Control(2, NodeAction::Start)
        ]
    );
    assert!(scheduler.is_running(2) && !scheduler.is_running(3));
}

#[test]
fn ending_a_link_fault_keeps_overlapping_ones() {
    let mut scheduler = started(&plan());
    scheduler.inject(S, change(0, 1, latency(100)), None).unwrap();
    scheduler.inject(S, change(0, 1, loss(200_000)), None).unwrap();
    let description = scheduler.inject(S, change(0, 1, latency(300)), None).unwrap();
    assert_eq!(description, "fault #3: latency 300ms n0 -> n1");
    let link = |scheduler: &FaultScheduler| scheduler.link(0, 1);
    assert_eq!(link(&scheduler), LinkConditions { latency: 300 * MS, loss: 200_000, ..base() });
    scheduler.undo(S, UndoTarget::Fault(Some(3))).unwrap();
    assert_eq!(link(&scheduler), LinkConditions { latency: 100 * MS, loss: 200_000, ..base() });
    scheduler.undo(S, UndoTarget::Fault(Some(1))).unwrap();
    assert_eq!(link(&scheduler), LinkConditions { loss: 200_000, ..base() });
    assert_eq!(
        scheduler.undo(S, UndoTarget::Fault(None)).unwrap(),
        "undid fault #2: loss 20% n0 -> n1"
    );
    assert_eq!(link(&scheduler), base());
    assert_eq!(
        scheduler.undo(S, UndoTarget::Fault(None)),
        Err("no fault is active: there is nothing to undo".into())
    );
    assert_eq!(
        scheduler.undo(S, UndoTarget::Fault(Some(2))),
        Err("fault #2 is not active: choose one from the list of faults".into())
    );
    assert_eq!(scheduler.link(1, 0), base());
}

#[test]
fn cut_outlasts_an_overlapping_partition() {
    let mut scheduler = started(&plan());
    let cut = LinkChange { cut: Some(true), ..Default::default() };
    scheduler.inject(S, change(0, 2, cut), None).unwrap();
    scheduler.inject(S, Fault::Partition { groups: vec![nodes([0, 1])] }, Some(5 * S)).unwrap();
    assert_eq!(cuts(&scheduler), [(0, 2), (0, 3), (1, 2), (1, 3)]);
    scheduler.advance(6 * S);
    assert_eq!(cuts(&scheduler), [(0, 2)]);
    assert_eq!(scheduler.messages, ["fault #2 ended: partition n0..n1 | rest"]);
}

#[test]
fn partition_separates_all_groups_and_the_rest() {
    let mut plan = plan();
    plan.timeline = vec![entry(2, Fault::Partition { groups: vec![nodes([0]), nodes([1])] }, None)];
    let mut scheduler = started(&plan);
    scheduler.advance(2 * S);
    assert_eq!(cuts(&scheduler), [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3)]);
}

#[test]
fn partition_applies_to_links_made_later() {
    let mut plan = plan();
    (plan.links, plan.others.listed) =
        plan.links.into_iter().partition(|((from, to), _)| from.abs_diff(*to) == 1);
    let mut scheduler = started(&plan);
    scheduler.inject(S, Fault::Partition { groups: vec![nodes([0])] }, None).unwrap();
    for (from, to) in [(0, 1), (0, 2), (0, 3), (3, 0)] {
        assert_eq!(scheduler.link(from, to), LinkConditions { cut: true, ..base() }, "{from} {to}");
    }
    assert_eq!(cuts(&scheduler), [(0, 1)], "pairs without a link are not listed");
    assert!(scheduler.inject(S, change(0, 2, loss(1)), None).is_err());
    assert!(scheduler.add_link(0, 2) && !scheduler.add_link(2, 0));
    assert_eq!(cuts(&scheduler), [(0, 1), (0, 2)]);
    assert!(scheduler.inject(S, change(0, 2, loss(1)), None).is_ok());
}

#[test]
fn timeline_faults_begin_and_end_on_time() {
    let mut plan = plan();
    plan.timeline = vec![
        entry(5, Fault::Pause(nodes([2])), Some(3)),
        entry(2, Fault::Kill(nodes([1])), Some(4)),
    ];
    let mut scheduler = started(&plan);
    let mut due = Vec::new();
    while let Some(at) = scheduler.next_due() {
        due.push(at);
        scheduler.advance(at);
    }
    assert_eq!(due, [2 * S, 5 * S, 6 * S, 8 * S]);
    assert_eq!(
        scheduler.actions,
        [
            BackendAction::Control(1, NodeAction::Kill),
            pause(2, true),
            BackendAction::Control(1, NodeAction::Start),
            pause(2, false)
        ]
    );
}

#[test]
fn actions_do_not_depend_on_the_size_of_time_steps() {
    let mut plan = Plan {
        seed: 3,
        traffic: TrafficRate { transactions_per_second: 5.0, ..TrafficRate::default() },
        ..plan()
    };
    plan.timeline =
        vec![entry(1, Fault::Kill(nodes([1])), Some(1)), entry(3, change(0, 1, loss(5)), Some(2))];
    let (mut small_steps, mut one_step) = (started(&plan), started(&plan));
    while let Some(at) = small_steps.next_due().filter(|at| *at <= 10 * S) {
        small_steps.advance(at);
    }
    one_step.advance(10 * S);
    assert!(small_steps.actions.len() > 20);
    assert_eq!(small_steps.actions, one_step.actions);
}

#[test]
fn restart_ends_the_kill_of_a_node() {
    let mut scheduler = started(&plan());
    scheduler.inject(S, Fault::Kill(nodes([1, 2])), Some(10 * S)).unwrap();
    assert_eq!(
        scheduler.inject(S, Fault::Kill(nodes([1])), None),
        Err("n1 is down already: restart it first".into())
    );
    scheduler.inject(2 * S, Fault::Restart(nodes([1])), None).unwrap();
    assert_eq!(
        scheduler.actions,
        [
            BackendAction::Control(1, NodeAction::Kill),
            BackendAction::Control(2, NodeAction::Kill),
            BackendAction::Control(1, NodeAction::Start)
        ]
    );
    assert_eq!(scheduler.faults().len(), 1, "n2 is still down");
    scheduler.inject(3 * S, Fault::Restart(nodes([2])), None).unwrap();
    assert!(scheduler.faults().is_empty());
    scheduler.actions.clear();
    scheduler.inject(4 * S, Fault::Restart(nodes([2])), None).unwrap();
    assert_eq!(
        scheduler.actions,
        [BackendAction::Control(2, NodeAction::Kill), BackendAction::Control(2, NodeAction::Start)],
        "a running node is killed first"
    );
    scheduler.advance(20 * S);
    assert_eq!(scheduler.actions.len(), 2, "the kill has ended already");
}

#[test]
fn node_that_joined_for_a_time_shuts_down() {
    let mut plan = plan();
    plan.late.insert(3);
    plan.timeline = vec![
        entry(1, Fault::Join(nodes([3])), Some(2)),
        entry(5, Fault::Leave(nodes([0])), Some(1)),
    ];
    let mut scheduler = started(&plan);
    scheduler.advance(10 * S);
    assert_eq!(
        scheduler.actions,
        [
            BackendAction::Control(3, NodeAction::Start),
            shutdown(3),
            shutdown(0),
            BackendAction::Control(0, NodeAction::Start)
        ]
    );
}

#[test]
fn restarted_node_keeps_its_active_faults() {
    let mut scheduler = started(&plan());
    scheduler.inject(S, Fault::ClockSkew { nodes: nodes([1]), millis: -90_000 }, None).unwrap();
    scheduler.inject(S, Fault::Pause(nodes([1])), None).unwrap();
    scheduler.inject(S, Fault::DiskFull(nodes([1])), Some(S)).unwrap();
    scheduler.actions.clear();
    scheduler.inject(S, Fault::Restart(nodes([1])), None).unwrap();
    assert_eq!(
        scheduler.actions,
        [
            BackendAction::Control(1, NodeAction::Kill),
            BackendAction::Control(1, NodeAction::Start),
            pause(1, true),
            skew(1, -90_000)
        ]
    );
    scheduler.actions.clear();
    scheduler.inject(2 * S, Fault::HEAL, None).unwrap();
    assert_eq!(scheduler.actions, [disk_full(1, false), pause(1, false), skew(1, 0)]);
}

#[test]
fn paused_node_is_resumed() {
    let mut scheduler = started(&plan());
    assert_eq!(
        scheduler.inject(S, Fault::Pause(nodes([2])), Some(30 * S)).unwrap(),
        "fault #1: pause n2 for 30s"
    );
    assert_eq!(scheduler.undo(4 * S, UndoTarget::Pause(2)).unwrap(), "undid fault #1: pause n2");
    assert_eq!(scheduler.actions, [pause(2, true), pause(2, false)]);
    let undo = Fault::Undo { fault: Box::new(Fault::Pause(nodes([2]))), number: None };
    assert_eq!(
        scheduler.manual_faults(),
        [entry(1, Fault::Pause(nodes([2])), Some(30)), entry(4, undo, None)]
    );
    assert_eq!(scheduler.undo(5 * S, UndoTarget::Pause(2)).unwrap_err(), "n2 is not paused");
}

#[test]
fn pause_of_the_scenario_ends_only_with_its_fault() {
    let mut plan = plan();
    plan.timeline = vec![entry(1, Fault::Pause(Selection::All), Some(9))];
    let mut scheduler = started(&plan);
    scheduler.inject(Duration::ZERO, Fault::Pause(nodes([3])), None).unwrap();
    scheduler.advance(S);
    assert_eq!(
        scheduler.undo(2 * S, UndoTarget::Pause(2)).unwrap_err(),
        "n2 is paused by fault #2 of the scenario: undo that one"
    );
    assert_eq!(scheduler.manual_faults().len(), 1);
    assert_eq!(scheduler.undo(2 * S, UndoTarget::Pause(3)).unwrap(), "undid fault #1: pause n3");
}

#[test]
fn manual_faults_repeat_from_a_timeline() {
    let mut manual = started(&plan());
    manual.inject(S, change(0, 1, latency(50)), Some(10 * S)).unwrap();
    manual.inject(2 * S, Fault::Kill(nodes([3])), None).unwrap();
    manual.undo(5 * S, UndoTarget::Fault(Some(2))).unwrap();
    manual.inject(6 * S, Fault::Partition { groups: vec![nodes([0, 1])] }, None).unwrap();
    manual.inject(9 * S, Fault::HEAL, None).unwrap();

    let mut again = started(&Plan { timeline: manual.manual_faults(), ..plan() });
    again.advance(20 * S);
    assert_eq!(manual.actions, again.actions);
    let lines: Vec<_> = manual.timeline_lines(20 * S).into_iter().map(|line| line.text).collect();
    assert_eq!(
        lines,
        [
            "latency 50ms n0 -> n1 for 10s, manual",
            "kill n3, manual",
            "undo: kill n3, manual",
            "partition n0..n1 | rest, manual",
            "undo all faults, manual"
        ]
    );
}

#[test]
fn fault_without_effect_is_rejected() {
    let mut plan = plan();
    plan.links.retain(|(from, to), _| from.abs_diff(*to) == 1);
    let mut scheduler = started(&plan);
    let no_link = scheduler.inject(S, change(0, 2, loss(1)), None).unwrap_err();
    assert_eq!(no_link.to_string(), "no link goes from n0 to n2: choose two nodes that are linked");
    assert_eq!(
        scheduler.inject(S, Fault::Kill(nodes([9])), None),
        Err("there is no n9: choose another node".into())
    );
    assert!(scheduler.actions.is_empty() && scheduler.manual_faults().is_empty());
    for _ in 0..MAX_FAULTS {
        scheduler.inject(S, change(0, 1, loss(1)), None).unwrap();
    }
    let error = scheduler.inject(S, change(0, 1, loss(1)), None).unwrap_err();
    assert_eq!(error, format!("{MAX_FAULTS} faults are active already: undo some first"));
}

#[test]
fn values_beyond_the_limits_of_presets_are_capped() {
    let mut scheduler = started(&plan());
    let description = scheduler.inject(S, change(0, 1, latency(120_000)), Some(5 * S)).unwrap();
    assert_eq!(description, "fault #1: latency 1m n0 -> n1 for 5s (latency is at most 1m)");
    assert_eq!(scheduler.link(0, 1), LinkConditions { latency: 60 * S, ..base() });
    let description =
        scheduler.inject(S, change(0, 1, LinkChange::bandwidth(1)), Some(Duration::MAX)).unwrap();
    assert!(
        description.ends_with("(bandwidth is at least 125 B/s, duration is at most 7days)"),
        "{description}"
    );
    let description = scheduler
        .inject(S, Fault::ClockSkew { nodes: nodes([1]), millis: i64::MIN }, None)
        .unwrap();
    assert_eq!(description, "fault #3: clock of n1 1day behind (clock skew is at most 1day)");
}

#[test]
fn link_lines_contain_both_directions() {
    let mut scheduler = started(&Plan {
        links: [((0, 1), base()), ((1, 0), LinkConditions::default())].into(),
        ..plan()
    });
    scheduler.inject(S, change(1, 0, loss(9)), None).unwrap();
    let lines = scheduler.link_lines();
    assert_eq!((lines[0].from, lines[0].to), (0, 1));
    assert_eq!((lines[0].there.latency, lines[0].back.loss), (10 * MS, 9));
}

#[test]
fn link_lines_contain_every_condition() {
    let every = LinkConditions {
        latency: MS,
        jitter: 2 * MS,
        loss: 3,
        bandwidth: Some(4),
        reorder: 5,
        duplicate: 6,
        corrupt: 7,
        cut: true,
    };
    let scheduler = started(&Plan { links: [((0, 1), every), ((1, 0), base())].into(), ..plan() });
    let shown = serde_json::to_value(scheduler.link_lines()[0].there).unwrap();
    assert_eq!(shown, serde_json::to_value(every).unwrap());
}

#[test]
fn dashboard_gets_kind_and_nodes_of_a_fault() {
    let mut scheduler = started(&plan());
    scheduler.inject(S, Fault::Pause(nodes([1, 2])), Some(9 * S)).unwrap();
    scheduler
        .inject(2 * S, change(0, 1, LinkChange { cut: Some(true), ..Default::default() }), None)
        .unwrap();
    scheduler.inject(3 * S, Fault::DiskFull(nodes([3])), None).unwrap();
    scheduler.inject(3 * S, change(0, 1, LinkChange::loss(9)), None).unwrap();
    let faults = scheduler.faults();
    let kinds = [FaultKind::Pause, FaultKind::Cut, FaultKind::Other, FaultKind::Loss];
    assert_eq!(faults.iter().map(|fault| fault.kind).collect::<Vec<_>>(), kinds);
    let pause = &faults[0];
    assert_eq!((&pause.nodes[..], pause.text.as_str()), (&[1, 2][..], "pause n1..n2"));
    assert_eq!((pause.number, pause.since, pause.until), (1, S, Some(10 * S)));
}

#[test]
fn history_has_the_real_time_of_each_fault() {
    let mut plan = plan();
    plan.timeline = vec![
        entry(2, Fault::Kill(nodes([1])), Some(10)),
        entry(3, change(0, 2, latency(100)), Some(4)),
    ];
    let mut scheduler = started(&plan);
    scheduler.advance(4 * S);
    scheduler.inject(5 * S, Fault::Pause(nodes([0])), None).unwrap();
    scheduler.inject(6 * S, Fault::Restart(nodes([1])), None).unwrap();
    scheduler.advance(8 * S);
    let history = scheduler
        .history()
        .iter()
        .map(|fault| (fault.number, &*fault.text, fault.at, fault.end, fault.is_manual));
    let expected = [
        (Some(1), "kill n1", 2 * S, Some(6 * S), false),
        (Some(2), "latency 100ms n0 -> n2", 3 * S, Some(7 * S), false),
        (Some(3), "pause n0", 5 * S, None, true),
        (None, "restart n1", 6 * S, Some(6 * S), true),
    ];
    assert_eq!(history.collect::<Vec<_>>(), expected);
}

#[test]
fn excerpt_of_a_long_timeline_counts_what_it_leaves_out() {
    let mut plan = plan();
    plan.timeline =
        (1..=100).map(|second| entry(second, Fault::Pause(nodes([2])), Some(1))).collect();
    let scheduler = started(&plan);
    let excerpt = |second: u32| {
        let lines = scheduler.timeline_excerpt(second * S, 2);
        lines.into_iter().map(|line| (line.at.as_secs(), line.more, line.done)).collect::<Vec<_>>()
    };
    assert_eq!(excerpt(0), [(1, 0, false), (2, 0, false), (3, 97, false)]);
    assert_eq!(excerpt(40), [(1, 38, true), (40, 0, true), (41, 0, false), (42, 58, false)]);
    assert_eq!(excerpt(200), [(1, 97, true), (99, 0, true), (100, 0, true)]);
    assert_eq!(scheduler.timeline_excerpt(40 * S, 2)[0].text, "earlier faults: 39");
    assert_eq!(scheduler.timeline_lines(40 * S).len(), 100);
}
