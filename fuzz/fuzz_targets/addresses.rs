//! A saved address book, and a node that starts with it. No limit of the state machine may be
//! exceeded.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_node::chain::{ChainSpec, KeyPair, Ledger};
use rumormill_node::proto::{Config, Input, NodeBehavior, State, Time};
use rumormill_node::store::AddressFile;
use std::sync::Arc;

fuzz_target!(|data: &[u8]| {
    let directory = tempfile::tempdir_in("/dev/shm").unwrap();
    std::fs::write(directory.path().join("addresses.json"), data).unwrap();
    let (Some(saved), _) = AddressFile::in_directory(directory.path()).load() else { return };
    let spec = Arc::new(ChainSpec::lab());
    let mut now = Time::from_millis(spec.genesis_time + 1_000_000);
    let mut state =
        State::new(Config::default(), KeyPair::from_seed([1; 32]), Ledger::new(spec), 1, now);
    state.restore_addresses(&saved, now);
    state.start(now, &mut Vec::new());
    for _ in 0..20 {
        assert_eq!(state.exceeded_limit(), None);
        now = now.max(state.next_deadline());
        state.handle(now, Input::Deadline, &mut Vec::new());
    }
});
