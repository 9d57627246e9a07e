//! Random settings within the limits of the schema, for tests.

use crate::preset::format::schema::names;
use crate::values::units::Unit;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

/// The preset keys that get no random value, because one would only make a test run slower or be
/// rejected.
const OMITTED: [&str; 4] = ["count", "blocks", "starts", "cut"];

/// Returns a random subset of the keys of a table in the schema, with random values, as lines of
/// TOML.
pub fn random_table(table: &Value, rng: &mut ChaCha8Rng) -> String {
    let keys = table["properties"]
        .as_object()
        .unwrap()
        .iter()
        .filter(|(key, _)| !OMITTED.contains(&key.as_str()));
    let chosen: Vec<_> = keys.filter(|_| rng.random_range(0..3) == 0).collect();
    let line = |(key, schema): (&String, &Value)| {
        Some(format!("{key} = {}\n", random_value(schema, rng)?))
    };
    chosen.into_iter().filter_map(line).collect()
}

fn random_value(schema: &Value, rng: &mut ChaCha8Rng) -> Option<String> {
    if let Some(names) = names(schema) {
        return names.choose(rng).map(|name| format!("{name:?}"));
    }
    let unit = Unit::of(schema);
    match (unit, schema["type"].as_str()) {
        (Some(Unit::Nodes | Unit::Node), _) | (None, Some("array" | "object" | "string")) => {
            return None;
        }
        (None, Some("boolean")) => return Some(rng.random::<bool>().to_string()),
        _ => {}
    }

    let least = schema["minimum"].as_f64().unwrap_or(0.0);
    let most = schema["maximum"].as_f64().unwrap_or(1e9);
    let magnitude = match rng.random_range(0..6) {
        0 => least,
        1 => most,
        // The distribution is log-uniform, so that small and large numbers are equally frequent.
        _ => (most / least.max(1e-3)).powf(rng.random()) * least.max(1e-3),
    };
    Some(match unit {
        Some(unit) => format!("{:?}", unit.magnitude_text(magnitude.clamp(least, most))),
        None if schema["type"] == "integer" => format!("{}", magnitude.clamp(least, most) as u64),
        None => json!(magnitude).to_string(),
    })
}

#[cfg(test)]
mod tests {
    //! No combination of settings that is accepted ends a run with a panic.

    use super::*;
    use crate::preset::{Plan, Preset, SHARED_TABLES, schema};
    use crate::run::{Backend, FaultScheduler, NodeFactory, SimulationBackend};
    use rand::SeedableRng;
    use std::panic::AssertUnwindSafe;
    use std::time::Duration;

    /// The last node joins late, because only then it requests headers.
    fn random_preset(seed: u64) -> String {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let properties = &schema()["properties"];
        let mut text = format!(
            "title = \"Random\"\nabout = \"\"\nseed = {seed}\nengine = \"simulation\"\nduration = \
             \"40s\"\ntopology = {{ kind = \"ring\" }}\ntraffic = {{ transactions_per_second = 3 \
             }}\ntimeline = [{{ at = \"10s\", fault = {{ join = \"n4\" }} }}]\n[nodes]\ncount = \
             5\nstarts = \"n0..n3\"\nmining = {{ nodes = \"n0..n2\", block_time = \"2s\", \
             tries_per_second = 20 }}\n"
        );
        text.push_str(&random_table(&properties["nodes"], &mut rng));
        for table in SHARED_TABLES.into_iter().chain(["chain", "links"]) {
            text.push_str(&format!("[{table}]\n{}", random_table(&properties[table], &mut rng)));
        }
        text
    }

    #[test]
    fn accepted_settings_never_panic() {
        let seeds =
            std::env::var("SETTINGS").ok().and_then(|count| count.parse().ok()).unwrap_or(40);
        let mut runs = 0;
        for seed in 0..seeds {
            let text = random_preset(seed);
            let Ok(preset) = Preset::parse("random", &text) else { continue };
            let result = std::panic::catch_unwind(AssertUnwindSafe(|| {
                let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
                let mut faults = FaultScheduler::new(&Plan::new(&preset));
                faults.start();
                let end = Duration::from_secs(40);
                while backend.elapsed() < end {
                    for action in std::mem::take(&mut faults.actions) {
                        backend.apply(&action).unwrap();
                    }
                    let next = faults.next_due().unwrap_or(end).min(end);
                    backend.run_until(next, &mut || true);
                    faults.advance(next);
                }
            }));
            assert!(result.is_ok(), "this preset panics:\n{text}");
            runs += 1;
        }
        assert!(runs > seeds / 4, "only {runs} of {seeds} presets are accepted");
    }
}
