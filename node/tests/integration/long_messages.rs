//! A program learns when its message is too long to be sent.

use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::{NodeClient, RequestError};
use rumormill_node::proto::{Command, Delivery};
use rumormill_node::wire::limits::{MAX_DATA, MAX_TEXT};

#[tokio::test]
async fn message_that_is_too_long_is_an_error() {
    let node = Node::builder(ChainSpec::lab()).spawn().await.unwrap();
    let longest_name = "a".repeat(MAX_TEXT);
    let long_name = "a".repeat(MAX_TEXT + 1);
    assert_eq!(node.publish(&longest_name, &longest_name, vec![0; MAX_DATA]), Ok(()));

    for (protocol, kind, bytes, error) in [
        ("chat", "line", MAX_DATA + 1, too_long("data", MAX_DATA)),
        ("chat", long_name.as_str(), 1, too_long("kind", MAX_TEXT)),
        (long_name.as_str(), "line", 1, too_long("protocol name", MAX_TEXT)),
    ] {
        let data = vec![0; bytes];
        assert_eq!(node.publish(protocol, kind, data.clone()), Err(error.clone()));

        let delivery = Delivery::new(node.id(), protocol, kind, data.clone());
        assert_eq!(node.deliver(delivery).await, Err(error.clone()));

        let send =
            Command::Send { to: node.id(), protocol: protocol.into(), kind: kind.into(), data };
        assert_eq!(node.execute(send).await, Err(error));
    }

    let client = NodeClient::clone(&node);
    node.stop().await.unwrap();
    assert_eq!(client.publish("chat", "line", "hello"), Err(RequestError::Stopped));
}

fn too_long(part: &'static str, limit: usize) -> RequestError {
    RequestError::TooLong { part, bytes: limit + 1, limit }
}
