//! A teacher gives orders, and the members carry them out.

use super::TIMEOUT;
use crate::session::{LiveRun, RunClock};
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::proto::{Config, Mining};
use rumormill_scenario::class::{
    Aggregator, Class, Collector, Follower, Instruction, MemberKind, Members, Reporter,
};
use rumormill_scenario::preset::Fault;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::control::{ClassTopology, HostCommand, NodeRequest, RunRequest};
use rumormill_scenario::state::model::{LinkEnd, Snapshot};
use rumormill_scenario::state::{Record, RunEvent, RunInfo};
use rumormill_scenario::values::LinkChange;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::time::sleep;

/// All have blocks soon.
fn fast_chain() -> ChainSpec {
    ChainSpec { block_time_ms: 1_000, initial_difficulty: 4_000, ..ChainSpec::lab() }
}

struct Teacher {
    node: Node,
    run: Arc<LiveRun>,
    class: Class,
    members: Members,
}

impl Teacher {
    async fn start(topology: ClassTopology) -> Self {
        let info = RunInfo {
            nodes: vec!["dashboard".to_owned()],
            start: system_time(),
            ..RunInfo::default()
        };
        let start = info.start;
        let run = LiveRun::start(info, RunClock::default(), true).unwrap();
        let (sink, shown) = (run.sink(), Arc::clone(&run));
        let output = move |line| match line {
            Record::Event(event) => sink(event),
            Record::Control { at, control } => shown.control(at, control),
        };
        let (aggregator, members) = (Aggregator::new(output, 1, system_time), Members::default());
        let collector = Collector::new(aggregator, members.clone(), "dashboard".to_owned());
        let node = Node::builder(fast_chain())
            .listen(([127, 0, 0, 1], 0))
            .event_sink(0, run.sink())
            .protocol(collector);
        let class = Class::new(members.clone(), topology, start);
        Self { node: node.spawn().await.unwrap(), run, class, members }
    }

    async fn update(&mut self) -> Arc<Snapshot> {
        let snapshot = self.run.snapshot();
        for control in self.class.update(&snapshot, system_time()) {
            self.run.control(system_time(), control);
        }
        let places = self.class.ranking(&snapshot, &self.node).await.unwrap();
        self.run.control(system_time(), RunEvent::Ranking { places });
        snapshot
    }

    async fn wait(&mut self, what: &str, done: impl Fn(&Snapshot) -> bool) -> Arc<Snapshot> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let snapshot = self.update().await;
            if done(&snapshot) {
                return snapshot;
            }
            assert!(
                Instant::now() < deadline,
                "{what}: {:?} {:?}",
                member_links(&snapshot),
                snapshot.ranking
            );
            sleep(Duration::from_millis(200)).await;
        }
    }

    fn run(&mut self, command: &HostCommand) -> Result<String, String> {
        let answer = self.class.perform(command, &self.run.snapshot(), system_time()).unwrap();
        answer.map(|receipt| receipt.text).map_err(|refusal| refusal.to_string())
    }
}

/// Links between members by their names.
fn member_links(snapshot: &Snapshot) -> BTreeSet<String> {
    let name = |node: u32| snapshot.node_name(node).into_owned();
    let links = snapshot.links.iter().filter(|link| link.from > 0 && !link.cut);
    links
        .filter_map(|link| {
            if let LinkEnd::Node(to) = link.to {
                Some(format!("{}-{}", name(link.from), name(to)))
            } else {
                None
            }
        })
        .collect()
}

struct Student {
    /// It runs as long as this exists.
    node: Arc<Node>,
    run: Arc<LiveRun>,
}

impl Student {
    async fn join(name: &str, dashboard: SocketAddr) -> Self {
        Self::join_with(name, dashboard, |reporter| reporter).await
    }

    async fn join_with(name: &str, dashboard: SocketAddr, adapt: fn(Reporter) -> Reporter) -> Self {
        let info =
            RunInfo { nodes: vec![name.to_owned()], start: system_time(), ..RunInfo::default() };
        let run = LiveRun::start(info, RunClock::default(), true).unwrap();
        let (sender, mut instructions) = mpsc::unbounded_channel();
        let reporter =
            Reporter::new(run.clone(), dashboard.to_string().parse().ok(), move |instruction| {
                drop(sender.send(instruction))
            });
        let mining = Some(Mining { tries_per_second: 2_000 });
        let node = Node::builder(fast_chain())
            .config(Config { mining, ..Config::default() })
            .listen(([127, 0, 0, 1], 0))
            .bootstrap([dashboard])
            .event_sink(0, run.sink())
            .protocol(adapt(reporter));
        let node = Arc::new(node.spawn().await.unwrap());
        let (followed, shown, mut follower) =
            (Arc::downgrade(&node), Arc::clone(&run), Follower::new(mining));
        tokio::spawn(async move {
            while let Some(instruction) = instructions.recv().await
                && let Some(node) = followed.upgrade()
            {
                match instruction {
                    Instruction::Show(control) => shown.control(system_time(), control),
                    Instruction::Follow { dashboard, orders } => {
                        follower.follow(&node, dashboard, *orders)
                    }
                }
            }
        });
        Self { node, run }
    }

    /// The names of its peers on its own dashboard.
    fn peers(&self) -> BTreeSet<String> {
        self.run.snapshot().nodes[0].peers.iter().map(|peer| peer.name.clone()).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn class_has_names_a_topology_and_a_ranking() {
    let mut teacher = Teacher::start(ClassTopology::Ring).await;
    let address = teacher.node.address().unwrap();
    let mut students = Vec::new();
    for (count, name) in (1..).zip(["anna", "ben", "cara", "dave", "Anna"]) {
        students.push(Student::join(name, address).await);
        teacher
            .wait("a member joins", |snapshot| {
                snapshot.ranking.as_ref().is_some_and(|places| places.len() == count)
            })
            .await;
    }
    let ring = ["anna-ben", "ben-cara", "cara-dave", "dave-Anna-2", "anna-Anna-2"]
        .map(str::to_owned)
        .into();
    teacher.wait("a ring", |snapshot| member_links(snapshot) == ring).await;
    let deadline = Instant::now() + TIMEOUT;
    while students[0].peers() != ["dashboard", "ben", "Anna-2"].map(str::to_owned).into() {
        assert!(Instant::now() < deadline, "{:?}", students[0].peers());
        teacher.update().await;
        sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(students[4].run.snapshot().nodes[0].name, "Anna-2");
    let snapshot = teacher
        .wait("a block", |snapshot| snapshot.ranking.iter().flatten().any(|place| place.blocks > 1))
        .await;
    let places = snapshot.ranking.as_ref().unwrap();
    assert!(
        places[0].place == 1
            && places[0].balance > 0
            && places.is_sorted_by_key(|place| place.place),
        "{places:?}"
    );

    assert!(teacher.run(&HostCommand::Run(RunRequest::Topology(ClassTopology::Star))).is_ok());
    let star = ["anna-ben", "anna-cara", "anna-dave", "anna-Anna-2"].map(str::to_owned).into();
    teacher.wait("a star", |snapshot| member_links(snapshot) == star).await;
}

/// It takes no orders, so the others are not linked with it.
#[tokio::test(flavor = "multi_thread")]
async fn member_with_an_older_version_takes_part_through_the_dashboard() {
    let mut teacher = Teacher::start(ClassTopology::Line).await;
    let address = teacher.node.address().unwrap();
    let old = Student::join("old", address).await;
    teacher
        .wait("it joins", |snapshot| snapshot.nodes.len() == 2 && !snapshot.nodes[1].id.is_empty())
        .await;
    teacher.members.set_kind(&old.node.id(), MemberKind::OlderVersion);
    let mut others = Vec::new();
    // The line has the order in which they join.
    for (count, name) in (3..).zip(["anna", "ben", "cara"]) {
        others.push(Student::join(name, address).await);
        teacher.wait("a member joins", |snapshot| snapshot.nodes.len() == count).await;
    }
    let is_complete = |snapshot: &Snapshot| {
        let tips: BTreeSet<_> = snapshot.nodes.iter().map(|node| &node.tip).collect();
        let mined = snapshot.ranking.iter().flatten().filter(|place| place.blocks > 0).count();
        member_links(snapshot) == ["anna-ben", "ben-cara"].map(str::to_owned).into()
            && tips.len() == 1
            && mined == 4
    };
    teacher.wait("one chain with blocks of all", is_complete).await;
    drop(others);
}

#[tokio::test(flavor = "multi_thread")]
async fn teacher_is_told_that_a_member_is_in_a_browser() {
    let mut teacher = Teacher::start(ClassTopology::Free).await;
    let address = teacher.node.address().unwrap();
    let _page = Student::join_with("anna", address, Reporter::without_orders).await;
    teacher
        .wait("it joins", |snapshot| snapshot.nodes.len() == 2 && !snapshot.nodes[1].id.is_empty())
        .await;

    assert_eq!(
        teacher.run(&HostCommand::Run(RunRequest::Topology(ClassTopology::Line))).unwrap_err(),
        "nobody can be linked: anna is in a browser, which takes no orders"
    );
}

/// A class of anna, ben and cara, who are linked, and cara's index.
async fn class_of_three() -> (Teacher, [Student; 3], u32) {
    let mut teacher = Teacher::start(ClassTopology::Free).await;
    let address = teacher.node.address().unwrap();
    let students = [
        Student::join("anna", address).await,
        Student::join("ben", address).await,
        Student::join("cara", address).await,
    ];
    let snapshot =
        teacher.wait("all are linked", |snapshot| member_links(snapshot).len() == 3).await;
    let cara = snapshot.nodes.iter().find(|node| node.name == "cara").unwrap().index;
    (teacher, students, cara)
}

fn inject(fault: Fault, seconds: u64) -> HostCommand {
    HostCommand::inject(fault, Some(Duration::from_secs(seconds)))
}

#[tokio::test(flavor = "multi_thread")]
async fn partition_of_a_class_ends() {
    let (mut teacher, _students, cara) = class_of_three().await;
    let deadline = Instant::now() + TIMEOUT;
    loop {
        assert!(Instant::now() < deadline, "no partition has led to two branches");
        let text = teacher.run(&inject(Fault::separate([cara]), 6)).unwrap();
        assert!(text.contains("partition cara | rest"), "{text}");
        teacher.wait("a partition", |snapshot| !snapshot.faults.is_empty()).await;
        // It may end before both sides have found a block.
        let is_over = |snapshot: &Snapshot| snapshot.fork().is_some() || snapshot.faults.is_empty();
        if teacher.wait("two branches", is_over).await.fork().is_some() {
            break;
        }
    }
    teacher.wait("the partition ends", |snapshot| snapshot.faults.is_empty()).await;
    let is_agreed = |snapshot: &Snapshot| {
        let tips: BTreeSet<_> = snapshot.nodes.iter().map(|node| &node.tip).collect();
        tips.len() == 1 && member_links(snapshot).len() == 3
    };
    teacher.wait("all agree again", is_agreed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn members_carry_out_faults_and_bans() {
    let (mut teacher, students, cara) = class_of_three().await;
    let error = teacher.run(&inject(Fault::Kill(cara.into()), 5)).unwrap_err();
    assert!(error.contains("other machines"), "{error}");
    teacher.run(&inject(Fault::Pause(cara.into()), 5)).unwrap();
    teacher
        .run(&inject(Fault::link(cara, None, LinkChange::latency(Duration::from_millis(300))), 60))
        .unwrap();
    teacher.wait("a pause", |snapshot| snapshot.node(cara).unwrap().mining.is_none()).await;
    let is_slow = |snapshot: &Snapshot| {
        snapshot.links.iter().any(|link| link.rtt.is_some_and(|rtt| rtt.as_millis() >= 500))
    };
    teacher.wait("latency", is_slow).await;
    teacher
        .wait("mining continues", |snapshot| snapshot.node(cara).unwrap().mining.is_some())
        .await;

    let id = students[1].node.id().to_string();
    let ban = |seconds| {
        HostCommand::Node(
            cara,
            NodeRequest::Ban {
                id: id.clone(),
                name: "ben".to_owned(),
                duration: Some(Duration::from_secs(seconds)),
            },
        )
    };
    assert_eq!(teacher.run(&ban(30)).unwrap(), "cara bans ben for 30s");
    let snapshot =
        teacher.wait("a ban", |snapshot| !snapshot.node(cara).unwrap().bans.is_empty()).await;
    let left = snapshot.node(cara).unwrap().bans[0].until.saturating_sub(snapshot.clock.elapsed);
    assert!(left <= Duration::from_secs(30), "{left:?}");
    teacher.run(&ban(600)).unwrap();
    let is_extended = |snapshot: &Snapshot| {
        snapshot
            .node(cara)
            .unwrap()
            .bans
            .iter()
            .any(|ban| ban.until > snapshot.clock.elapsed + Duration::from_secs(60))
    };
    teacher.wait("a longer ban", is_extended).await;
}
