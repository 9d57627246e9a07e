use super::run_directory::PREFIX;
use super::*;
use crate::preset::Misconduct;
use crate::run::backend::NodeAction;
use rumormill_node::chain::{ChainId, KeyPair, Transfer};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Event, Time};
use rumormill_node::store::DataDirectory;
use std::fs;
use std::time::Duration;

#[test]
fn messages_survive_encoding_and_decoding() {
    let latency = Duration::from_micros(1_500);
    let conditions =
        LinkConditions { latency, bandwidth: Some(9), cut: true, ..LinkConditions::default() };
    let keys = KeyPair::from_seed([1; 32]);
    let (peer, account) = (keys.node_id(), keys.account_id());
    let transfer = Transfer {
        chain: ChainId(1),
        from: account,
        to: account,
        amount: u64::MAX,
        fee: 2,
        nonce: 3,
    };
    let commands = [
        Command::Transfer { to: account, amount: 1, fee: 2 },
        Command::Submit(Box::new(transfer.sign(&keys))),
        Command::Connect(SocketAddr::from(([127, 0, 0, 1], 1))),
        Command::Ban { peer, time: Some(latency) },
        Command::SkewClock { millis: i64::MIN },
        Command::Pardon(peer),
        Command::Shutdown,
    ];
    let mut requests = vec![
        NodeAction::SetLink { to: 1, conditions },
        NodeAction::Pause(true),
        NodeAction::DiskFull(false),
        NodeAction::Misbehave(Some(Misconduct::Spam)),
    ];
    requests.extend(commands.map(NodeAction::Command));
    let text: Vec<u8> = requests.iter().flat_map(|request| to_line(request).unwrap()).collect();
    let mut decoded = Vec::new();
    let (mut reader, mut bytes) = (text.as_slice(), Vec::new());
    while read_line(&mut reader, &mut bytes).unwrap() {
        decoded.push(serde_json::from_slice::<NodeAction>(&bytes).unwrap());
    }
    assert_eq!(decoded, requests);

    let event =
        NodeEvent { at: Time(5), node: 3, event: Event::Warning { text: "a\nb".to_owned() } };
    let response = Response::Event(Cow::Owned(event));
    assert_eq!(
        serde_json::from_slice::<Response<'_>>(&to_line(&response).unwrap()).unwrap(),
        response
    );
}

#[test]
fn long_and_incomplete_lines_are_rejected() {
    let mut bytes = Vec::new();
    let mut endless = io::BufReader::new(io::repeat(b'x'));
    let error = read_line(&mut endless, &mut bytes).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidData);
    assert!(bytes.len() <= MAX_CHANNEL_LINE);
    let mut incomplete: &[u8] = b"{}\n{\"pau";
    assert!(read_line(&mut incomplete, &mut bytes).unwrap() && bytes == b"{}");
    assert!(!read_line(&mut incomplete, &mut bytes).unwrap());
    assert!(to_line(&"x".repeat(MAX_CHANNEL_LINE)).is_err());
}

#[test]
fn only_abandoned_directories_are_removed() {
    let parent = tempfile::tempdir().unwrap();
    let abandoned = parent.path().join(format!("{PREFIX}1-2"));
    drop(DataDirectory::open(&abandoned).unwrap());
    fs::write(abandoned.join("chain"), "x").unwrap();
    let incomplete = parent.path().join(format!("{PREFIX}3-4"));
    fs::create_dir(&incomplete).unwrap();
    let other_program = parent.path().join("other-program");
    drop(DataDirectory::open(&other_program).unwrap());
    let (one, other) = (
        RunDirectory::create(parent.path()).unwrap(),
        RunDirectory::create(parent.path()).unwrap(),
    );
    assert_eq!(one.remove_abandoned(), [abandoned.as_path()]);
    assert!(
        !abandoned.exists() && incomplete.exists() && other_program.exists() && other.path.exists()
    );
    let path = other.path.clone();
    fs::write(path.join("n0"), "x").unwrap();
    drop(other);
    assert!(!path.exists() && one.path.exists());
}
