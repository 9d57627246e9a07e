//! The hashes that tie the rows of a sweep to the preset and the code that they come from.
//!
//! A row's `preset_hash` has the form `PRESET-PROGRAMS+NETWORK`. The second part is there if the
//! sweep has protocol programs, and the third if `--vary` names the network file. A row's `build`
//! identifies the code that is compiled into the program.

use crate::error::CliError;
use crate::own_path::own_path;
use crate::protocol_program::Protocols;
use rumormill_node::chain::Hash256;
use rumormill_scenario::Preset;
use rumormill_scenario::report::{preset_hash, preset_hash_of_0_1_0};
use sha2::{Digest, Sha256};
use std::fmt;

/// The hashes of a study's inputs. Displayed, it's the `preset_hash` of the study's rows.
pub(super) struct Fingerprint {
    preset: String,
    /// The preset's hash as version 0.1.0 computed it.
    preset_of_0_1_0: String,
    /// The preset's hash as versions up to 0.1.6 computed it.
    preset_before_0_1_7: String,
    /// The hash of the protocol programs, if there are any.
    programs: Option<String>,
    /// The programs' hash as versions up to 0.1.7 computed it.
    programs_before_0_2_0: Option<String>,
    /// The hash of Rumormill's source code, or of the executable if that contains Rust protocols,
    /// whose source code is unknown here.
    pub build: String,
}

impl Fingerprint {
    pub(super) fn new(preset: &Preset) -> Self {
        let earlier = Preset { relay: preset.relay.as_stored_before_0_1_7(), ..preset.clone() };
        Self {
            preset: hash_with_draws(preset),
            preset_of_0_1_0: preset_hash_of_0_1_0(&earlier),
            preset_before_0_1_7: hash_with_draws(&earlier),
            programs: None,
            programs_before_0_2_0: None,
            build: env!("SOURCE_HASH").to_owned(),
        }
    }

    pub(super) fn add_protocols(&mut self, protocols: &Protocols) -> Result<(), CliError> {
        self.programs = protocols.hash();
        self.programs_before_0_2_0 = protocols.hash_before_0_2_0();

        if protocols.has_compiled() {
            let executable = own_path().and_then(std::fs::read).map_err(|error| {
                CliError::Runtime(format!(
                    "cannot read this program's executable, whose hash identifies its protocols \
                     in the results: {error}"
                ))
            })?;
            self.build = sha256(executable);
        }
        Ok(())
    }

    /// Returns whether the `preset_hash` in a row that `version` wrote is that of the same preset.
    pub(super) fn has_same_preset(&self, cell: &str, version: &str) -> bool {
        let expected = match version {
            "0.1.0" => &self.preset_of_0_1_0,
            "0.1.1" | "0.1.2" | "0.1.3" | "0.1.4" | "0.1.5" | "0.1.6" => &self.preset_before_0_1_7,
            _ => &self.preset,
        };
        cell.split(['-', '+']).next() == Some(expected)
    }

    /// Returns whether the `preset_hash` in a row is that of the same protocol programs.
    pub(super) fn has_same_programs(&self, cell: &str) -> bool {
        let without_network = cell.split_once('+').map_or(cell, |(rest, _)| rest);
        let programs = without_network.split_once('-').map(|(_, programs)| programs);
        programs == self.programs.as_deref() || programs == self.programs_before_0_2_0.as_deref()
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.programs {
            Some(programs) => write!(formatter, "{}-{programs}", self.preset),
            None => formatter.write_str(&self.preset),
        }
    }
}

/// Returns the hash of a preset, including the lists from which each seed draws random values.
fn hash_with_draws(preset: &Preset) -> String {
    let hash = preset_hash(preset);
    match &*preset.draws.to_toml() {
        "" => hash,
        lists => sha256(hash + lists),
    }
}

fn sha256(bytes: impl AsRef<[u8]>) -> String {
    Hash256(Sha256::digest(bytes).into()).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::proto::{Protocol, ProtocolFactories};

    struct Silent;

    impl Protocol for Silent {
        fn name(&self) -> &'static str {
            "silent"
        }
    }

    #[test]
    fn build_with_a_rust_protocol_is_identified_by_its_executable() {
        let mut fingerprint = Fingerprint::new(&Preset::find_with("hello", &[]).unwrap());
        let protocols = Protocols::of(ProtocolFactories::default().with(|| Silent));
        fingerprint.add_protocols(&protocols).unwrap();

        assert_eq!(fingerprint.build, sha256(std::fs::read(own_path().unwrap()).unwrap()));
    }
}
