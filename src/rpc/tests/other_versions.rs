//! What the client says about nodes of other versions.

use crate::rpc::client::{Client, greet};
use crate::rpc::{Endpoint, RpcError};
use futures_util::{SinkExt, StreamExt};
use rumormill_scenario::state::diagnosis::CatchUp;
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// Connects to a server of this version that answers as [`answer`] says.
async fn client_of(version: &'static str) -> Client {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
        while let Some(Ok(message)) = socket.next().await {
            if let Ok(request) = serde_json::from_slice(&message.into_data()) {
                socket.send(answer(&request, version).to_string().into()).await.unwrap();
            }
        }
    });
    greet(Endpoint { address, ..Endpoint::default() }).await.unwrap().client.unwrap()
}

/// Answers like a node whose status lacks fields, and that lacks the parameters of `mining_start`,
/// and most methods.
fn answer(request: &Value, version: &str) -> Value {
    let result = |result: Value| json!({ "id": request["id"], "result": result });
    let error =
        |code: i32| json!({ "id": request["id"], "error": { "code": code, "message": "refused" } });

    match request["method"].as_str().unwrap() {
        "rpc.discover" => result(json!({ "info": { "version": version } })),
        "node_status" => result(json!({ "name": "alice" })),
        "mining_stop" => result(json!(true)),
        "mining_start" => error(RpcError::INVALID_PARAMETERS),
        _ => error(RpcError::UNKNOWN_METHOD),
    }
}

#[tokio::test]
async fn older_node_is_told_to_upgrade_only_for_what_it_lacks() {
    const TOO_OLD: &str =
        "the node runs version 0.1.10, which is too old for this command: upgrade it";
    let client = client_of("0.1.10").await;

    assert_eq!(client.node_readiness().await.unwrap_err().to_string(), TOO_OLD);
    assert_eq!(client.node_status().await.unwrap_err().to_string(), TOO_OLD);
    assert_eq!(client.node_status_with_json().await.unwrap_err().to_string(), TOO_OLD);

    let refusal = client.resume_mining().await.unwrap_err().to_string();
    assert!(refusal.starts_with("refused. The node runs version 0.1.10"), "{refusal}");

    client.mining_stop().await.unwrap();
}

#[tokio::test]
async fn version_is_not_blamed_unless_it_is_older() {
    for version in [env!("CARGO_PKG_VERSION"), "100.0.0", "0.0.1\u{1b}[2J"] {
        let client = client_of(version).await;

        assert_eq!(client.node_readiness().await.unwrap_err().to_string(), "refused");
        assert_eq!(client.resume_mining().await.unwrap_err().to_string(), "refused");

        let error = client.node_status().await.unwrap_err().to_string();
        assert!(error.starts_with("the node gave an invalid answer"), "{error}");
    }
}

#[test]
fn judgment_of_a_later_version_is_not_taken_for_success() {
    assert_eq!(serde_json::from_str::<CatchUp>(r#""rewinding""#).unwrap(), CatchUp::Incomplete);
}
