//! A preset. What is accepted can be written and read again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_scenario::Preset;

fuzz_target!(|data: &[u8]| {
    let Ok(text) = std::str::from_utf8(data) else { return };
    if let Ok(preset) = Preset::parse("fuzz", text) {
        let written = preset.to_toml();
        assert!(Preset::parse("fuzz", &written).is_ok(), "{written}");
    }
});
