//! The teacher's commands, with their answers and the orders that follow from them.

use super::*;
use crate::state::control::{HostCommand, NodeRequest, UndoTarget};
use crate::state::model::{NodeMining, NodeSnapshot};
use crate::values::LinkChange;

const START: Time = Time(1_000_000);
const ANNA: u32 = 1;
const BEN: u32 = 2;
const CARA: u32 = 3;
const DAVE: u32 = 4;

fn id(node: u32) -> NodeId {
    NodeId([node as u8 + 1; 32])
}

/// A class whose members mine, and carry out orders.
fn class(names: &[&str]) -> (Class, Snapshot) {
    let members = Members::default();
    members.reserve(id(DASHBOARD), names[0]);
    for (node, name) in (0..).zip(names).skip(1) {
        members.join(id(node), name);
        members.set_kind(&id(node), MemberKind::Follower);
    }
    let node = |(index, name): (u32, &&str)| NodeSnapshot {
        index,
        id: id(index).to_string(),
        name: (*name).to_owned(),
        mining: Some(NodeMining { tries_per_second: 2_000, difficulty: 1 }),
        ..NodeSnapshot::default()
    };
    let snapshot = Snapshot { nodes: (0..).zip(names).map(node).collect(), ..Snapshot::default() };
    (Class::new(members, ClassTopology::Free, START), snapshot)
}

#[test]
fn ban_that_is_given_again_begins_again() {
    let (mut class, snapshot) = class(&["dashboard", "anna", "ben"]);
    let mut orders_at = |second, ban: Option<u64>| {
        let now = START + Duration::from_secs(second);
        if let Some(duration) = ban.map(Duration::from_secs) {
            let ban = HostCommand::Node(
                1,
                NodeRequest::Ban {
                    id: id(2).to_string(),
                    name: "ben".to_owned(),
                    duration: Some(duration),
                },
            );
            class.perform(&ban, &snapshot, now).unwrap().unwrap();
        }
        class.update(&snapshot, now);
        // As the member gets them.
        serde_json::from_str::<Orders>(
            &serde_json::to_string(&class.members.orders(&id(1))).unwrap(),
        )
        .unwrap()
    };
    let mut before = Orders::default();
    for (second, ban) in
        [(0, Some(30)), (10, None), (20, Some(30)), (40, None), (45, Some(300)), (50, Some(10))]
    {
        let orders = orders_at(second, ban);
        let expected = Vec::from_iter(ban.map(|seconds| (id(2), Duration::from_secs(seconds))));
        assert_eq!(orders.new_bans(&before).collect::<Vec<_>>(), expected, "at {second} s");
        assert!(orders.banned.contains_key(&id(2)), "at {second} s");
        before = orders;
    }
    assert_eq!(orders_at(60, None), Orders::default(), "the last ban replaced the longer one");
}

#[test]
fn sentences_about_faults_name_the_members() {
    let (mut class, snapshot) = class(&["dashboard", "anna", "ben"]);
    let pause = HostCommand::inject(Fault::Pause(2.into()), Some(Duration::from_secs(5)));
    assert_eq!(
        class.perform(&pause, &snapshot, START).and_then(Result::ok).map(|receipt| receipt.text),
        Some("fault #1: pause ben for 5s".to_owned())
    );
    assert_eq!(
        class
            .perform(&HostCommand::Undo(UndoTarget::Pause(1)), &snapshot, START)
            .and_then(Result::err)
            .map(|refusal| refusal.to_string()),
        Some("anna is not paused".to_owned())
    );
    let mut texts = Vec::new();
    for event in [0, 5]
        .into_iter()
        .flat_map(|second| class.update(&snapshot, START + Duration::from_secs(second)))
    {
        match event {
            RunEvent::Faults { faults } => texts.extend(faults.into_iter().map(|fault| fault.text)),
            RunEvent::Timeline { lines } => texts.extend(lines.into_iter().map(|line| line.text)),
            RunEvent::Log { text, .. } => texts.push(text),
            _ => {}
        }
    }
    assert_eq!(
        texts,
        [
            "You paused ben",
            "pause ben",
            "pause ben for 5s, manual",
            "ben is back",
            "fault #1 ended: pause ben"
        ]
    );
}

/// A class in which anna and ben are of the given kind, and cara and dave follow orders.
fn mixed_class(kind: MemberKind) -> (Class, Snapshot) {
    let (class, snapshot) = class(&["dashboard", "anna", "ben", "cara", "dave"]);
    class.members.set_kind(&id(ANNA), kind);
    class.members.set_kind(&id(BEN), kind);
    (class, snapshot)
}

fn answer(class: &mut Class, snapshot: &Snapshot, command: HostCommand) -> Result<String, String> {
    let answer = class.perform(&command, snapshot, START).unwrap();
    answer.map(|receipt| receipt.text).map_err(|refusal| refusal.to_string())
}

fn topology(topology: ClassTopology) -> HostCommand {
    HostCommand::Run(RunRequest::Topology(topology))
}

fn inject(fault: Fault) -> HostCommand {
    HostCommand::inject(fault, Some(Duration::from_secs(5)))
}

fn ban(by: u32, peer: u32) -> HostCommand {
    let id = id(peer).to_string();
    HostCommand::Node(by, NodeRequest::Ban { id, name: "ben".to_owned(), duration: None })
}

fn unban_ben(by: u32) -> HostCommand {
    HostCommand::Node(by, NodeRequest::Unban { id: id(BEN).to_string(), name: "ben".to_owned() })
}

#[test]
fn class_of_browsers_refuses_each_order_with_the_real_reason() {
    let (mut class, snapshot) = class(&["dashboard", "anna", "ben"]);
    class.members.set_kind(&id(ANNA), MemberKind::Browser);
    class.members.set_kind(&id(BEN), MemberKind::Browser);

    let disconnect = NodeRequest::Disconnect { id: id(BEN).to_string(), name: "ben".to_owned() };
    let all_links = Fault::Link {
        change: LinkChange::cut(),
        from: Selection::All,
        to: Selection::All,
        one_way: false,
    };
    let commands = [
        topology(ClassTopology::Line),
        inject(Fault::Pause(ANNA.into())),
        inject(Fault::Pause(Selection::All)),
        inject(Fault::separate([ANNA])),
        inject(Fault::link(ANNA, None, LinkChange::cut())),
        inject(all_links),
        ban(ANNA, BEN),
        HostCommand::Node(ANNA, disconnect),
    ];
    for command in commands {
        let context = format!("{command:?}");
        let refusal = answer(&mut class, &snapshot, command).expect_err(&context);
        assert!(refusal.contains("in a browser"), "{context}: {refusal}");
    }

    assert_eq!(class.topology, ClassTopology::Free);
    assert_eq!(class.next_undo(), None);
    assert!(class.bans.is_empty());
}

#[test]
fn topology_says_whom_it_leaves_out() {
    let (mut class, snapshot) = mixed_class(MemberKind::OlderVersion);
    assert_eq!(
        answer(&mut class, &snapshot, topology(ClassTopology::Line)).unwrap(),
        "topology line only for cara and dave: anna and ben are on an older version, which takes \
         no orders"
    );
    assert_eq!(
        answer(&mut class, &snapshot, topology(ClassTopology::Line)).unwrap_err(),
        "the topology is line already"
    );
}

#[test]
fn topology_can_be_chosen_before_members_join() {
    let (mut class, snapshot) = class(&["dashboard"]);
    assert_eq!(
        answer(&mut class, &snapshot, topology(ClassTopology::Star)).unwrap(),
        "topology star applies once two members can be linked"
    );
    assert_eq!(class.topology, ClassTopology::Star);
}

#[test]
fn pause_applies_only_to_miners_that_take_orders() {
    let (mut class, mut snapshot) = mixed_class(MemberKind::Browser);
    snapshot.nodes[DAVE as usize].mining = None;
    assert_eq!(
        answer(&mut class, &snapshot, inject(Fault::Pause(Selection::All))).unwrap(),
        "fault #1: pause cara for 5s, but anna and ben are in a browser, which takes no orders; \
         dave is not mining"
    );
    class.update(&snapshot, START);
    assert_eq!(class.paused, [CARA].into());
}

#[test]
fn partition_separates_only_members_that_take_orders() {
    let (mut class, snapshot) = mixed_class(MemberKind::Browser);
    let text = "fault #1: partition cara | rest for 5s, but anna and ben are in a browser, which \
                takes no orders";
    assert_eq!(
        class.perform(&inject(Fault::separate([ANNA, CARA])), &snapshot, START),
        Some(Ok(Receipt::plain(text)))
    );
}

#[test]
fn commands_without_an_effect_are_refused() {
    let (mut class, snapshot) = class(&["dashboard", "anna", "ben", "cara"]);
    class.members.leave(&id(CARA));
    for (command, reason) in [
        (inject(Fault::separate([ANNA, BEN])), "no member is left on the other side"),
        (inject(Fault::Pause(DASHBOARD.into())), "dashboard is not in the class"),
        (inject(Fault::Pause(CARA.into())), "cara is not connected"),
        (ban(CARA, BEN), "cara is not connected"),
        (ban(BEN, BEN), "a member can only ban another member"),
        (unban_ben(ANNA), "anna has not banned ben"),
    ] {
        assert_eq!(answer(&mut class, &snapshot, command), Err(reason.to_owned()));
    }
}

#[test]
fn ban_of_the_whole_class_cannot_end_for_one_member() {
    let (mut class, snapshot) = class(&["dashboard", "anna", "ben"]);
    answer(&mut class, &snapshot, ban(ANNA, BEN)).unwrap();
    assert_eq!(class.perform(&ban(DASHBOARD, BEN), &snapshot, START), None);
    assert_eq!(
        answer(&mut class, &snapshot, unban_ben(ANNA)).unwrap_err(),
        "the whole class bans ben: end that ban on dashboard"
    );

    assert_eq!(class.perform(&unban_ben(DASHBOARD), &snapshot, START), None);
    assert_eq!(answer(&mut class, &snapshot, unban_ben(ANNA)).unwrap(), "anna unbans ben");
}
