//! A network in CSV, GraphML or GML. What is accepted can be written and read again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_scenario::topology::formats::Network;

fuzz_target!(|data: &[u8]| {
    let Ok(text) = std::str::from_utf8(data) else { return };
    if let Ok(network) = Network::parse("fuzz", text) {
        for written in [network.to_csv(), network.to_graphml()] {
            assert!(Network::parse("fuzz", &written).is_ok(), "{written}");
        }
    }
});
