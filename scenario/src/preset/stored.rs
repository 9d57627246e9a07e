//! Reads the preset that a cluster has stored, which an earlier release may have written.
//!
//! Releases up to 0.1.7 accepted months and years in a duration. They stored the values of keys in
//! days or less, but kept the claims of the timeline as the user had written them. They also
//! accepted inputs that a run doesn't use, such as a `--set` that is overridden everywhere.

use super::read::{Sources, read};
use super::{Preset, PresetError, stem};
use crate::values::{exact, parse_duration};
use toml::{Table, Value};

/// The keys of a timeline entry that hold claims.
const CLAIM_KEYS: [&str; 2] = ["if", "what_if"];

impl Preset {
    /// Like [`Preset::parse_with`], for a text that [`Preset::to_toml`] of any release has written.
    pub fn parse_stored(name: &str, text: &str, changes: &[String]) -> Result<Self, PresetError> {
        let parse = |text: &str| read(name, &Sources::new(name, text, changes).resumed());
        parse(text).or_else(|error| {
            let respelled = with_claims_in_days(text);
            respelled.and_then(|text| parse(&text).ok()).ok_or(error)
        })
    }

    /// Like [`Preset::find_with`], for a command that resumes a stored cluster. It may repeat the
    /// command that created the cluster, so inputs that go unused aren't refused.
    #[doc(hidden)]
    pub fn find_to_resume(name: &str, changes: &[String]) -> Result<Self, PresetError> {
        let text = Self::text(name)?;
        read(&stem(name), &Sources::new(name, &text, changes).resumed())
    }
}

/// Rewrites the months and years in a preset's claims as days. Returns `None` if the text has no
/// timeline.
fn with_claims_in_days(text: &str) -> Option<String> {
    let mut preset: Table = text.parse().ok()?;
    for entry in preset.get_mut("timeline")?.as_array_mut()? {
        for key in CLAIM_KEYS {
            let Some(Value::Array(claims)) = entry.get_mut(key) else { continue };
            for claim in claims {
                *claim = claim_in_days(claim.as_str()?).into();
            }
        }
    }
    Some(preset.to_string())
}

fn claim_in_days(claim: &str) -> String {
    let mut respelled = claim.to_owned();
    for side in claim.split(['<', '>', '=', '!']).map(str::trim) {
        if parse_duration(side).is_none()
            && let Ok(duration) = humantime::parse_duration(side)
        {
            respelled = respelled.replacen(side, &exact::duration(duration), 1);
        }
    }
    respelled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stored_claim_can_have_years() {
        let text = "seed = 1\nduration = '1m'\nnodes.count = 2\ntopology.kind = 'line'\n\
                    timeline = [{ at = '5s', if = ['block_p95 < 1y', 'down = 0'], note = 'Hi' }]";
        assert!(Preset::parse("mine", text).is_err());

        let stored = Preset::parse_stored("mine", text, &[]).unwrap();
        assert_eq!(stored.scenes().next().unwrap().claims, ["block_p95 < 365days 6h", "down = 0"]);
    }
}
