//! Which of its own rumors a node offers to a peer that connects.

use super::*;
use crate::proto::chat::{OFFER_TIME, OFFERED};
use crate::proto::limits::PUBLICATIONS;

fn node(address_scope: AddressScope, bootstrap: Vec<SocketAddr>) -> TestNode {
    TestNode::new(Config {
        address_scope,
        bootstrap,
        timing: Timing::PUBLIC,
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    })
}

fn lab_node() -> TestNode {
    node(AddressScope::Any, Vec::new())
}

fn say(test: &mut TestNode, text: &str) {
    test.handle(Input::Command(chat::command(text)));
    test.wait(SECOND);
}

fn publish_other(test: &mut TestNode) {
    test.handle(Input::Command(Command::Publish {
        topic: "chat".into(),
        kind: "text".into(),
        data: "other".into(),
    }));
}

/// Peer `n` dials in, and says that it listens on port 8080.
fn join(test: &mut TestNode, n: u8) {
    test.sent.clear();
    test.connect(n);
    let hello = Hello { capabilities: Capabilities::PEER, port: 8080, ..test.hello(n, 0, 0) };
    test.receive(n.into(), Message::Handshake { hello });
}

fn leave(test: &mut TestNode, n: u8) {
    test.handle(Input::Disconnected {
        connection: connection(n.into()),
        reason: DisconnectReason::ClosedByPeer,
    });
    test.wait(SECOND);
}

/// Peer `n` connects, fetches all that it is offered, and leaves. Returns the texts.
fn visit(test: &mut TestNode, n: u8) -> Vec<String> {
    join(test, n);
    for message in test.take_sent(n.into()) {
        if let Message::AnnouncePublished { ids } = &*message {
            test.receive(n.into(), Message::GetPublished { ids: ids.clone() });
        }
    }

    let mut texts = Vec::new();
    for message in test.take_sent(n.into()) {
        if let Message::Publish { data, .. } = &*message {
            texts.push(String::from_utf8(data.to_vec()).unwrap());
        }
    }
    leave(test, n);
    texts
}

#[test]
fn only_own_rumors_are_offered() {
    let mut test = lab_node();
    join(&mut test, 1);
    let topic = chat::TOPIC.to_owned();
    let kind = chat::KIND.to_owned();
    test.receive(
        1,
        Message::Publish { origin: test.node.id(), nonce: 0, topic, kind, data: "forged".into() },
    );
    say(&mut test, "first");
    publish_other(&mut test);
    say(&mut test, "second");

    assert_eq!(visit(&mut test, 2), ["first", "second"]);
}

#[test]
fn oldest_rumor_beyond_the_limit_is_not_offered() {
    let mut test = lab_node();
    let texts: Vec<String> = (0..=OFFERED).map(|number| format!("line {number}")).collect();
    for text in &texts {
        say(&mut test, text);
    }
    assert_eq!(visit(&mut test, 1), texts[1..]);
}

#[test]
fn rumor_is_offered_for_five_minutes() {
    let mut test = lab_node();
    say(&mut test, "hello");
    test.wait(OFFER_TIME - SECOND);

    assert_eq!(visit(&mut test, 1), ["hello"]);
    assert_eq!(visit(&mut test, 1), [""; 0]);
}

#[test]
fn other_messages_do_not_displace_a_rumor() {
    let mut test = lab_node();
    say(&mut test, "hello");
    for _ in 0..=PUBLICATIONS {
        publish_other(&mut test);
    }
    assert_eq!(visit(&mut test, 1), ["hello"]);
}

#[test]
fn public_node_offers_a_rumor_only_to_peers_that_it_had_met_or_was_given() {
    let [friend, given, stranger] = [1, 2, 3];
    let mut test = node(AddressScope::Routable, vec![SocketAddr::from(([127, 0, 0, given], 8080))]);
    visit(&mut test, friend);
    say(&mut test, "hello");

    assert_eq!(visit(&mut test, friend), ["hello"]);
    assert_eq!(visit(&mut test, given), ["hello"]);
    assert_eq!(visit(&mut test, stranger), [""; 0]);

    say(&mut test, "now we have met");
    assert_eq!(visit(&mut test, stranger), ["now we have met"]);
}
