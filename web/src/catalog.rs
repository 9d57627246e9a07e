//! What the page offers: presets and lessons.

use rumormill_scenario::preset::lessons;
use rumormill_scenario::{BUILT_IN, Preset};
use serde_json::json;
use wasm_bindgen::prelude::wasm_bindgen;

/// The built-in presets as JSON: name, title, description and text of each.
#[wasm_bindgen]
pub fn presets() -> String {
    let preset = |(name, text): &(&str, &str)| {
        let preset = Preset::parse(name, text).ok()?;
        Some(json!({ "name": name, "title": preset.title, "about": preset.about, "text": text }))
    };
    BUILT_IN.iter().filter_map(preset).collect::<serde_json::Value>().to_string()
}

/// The lessons as JSON: their texts, and preset, changes, seed and speed of the run to watch.
#[wasm_bindgen]
pub fn lessons() -> String {
    let lesson = |page| {
        let lesson = lessons::Lesson::parse(page)?;
        let watched = lesson.watched();
        let values = |option: &'static str| watched.windows(2).filter(move |pair| pair[0] == option).map(|pair| pair[1].clone());
        Some(json!({
            "title": lesson.title,
            "introduction": lessons::plain(lesson.introduction),
            "question": lessons::plain(lesson.question),
            "hint": lessons::plain(lesson.hint),
            "numbers": lesson.table(),
            "answer": lessons::plain(lesson.answer),
            "next": lessons::plain(lesson.next),
            "preset": watched.get(1),
            "changes": values("--set").collect::<Vec<_>>(),
            "seed": values("--seed").next(),
            "speed": lesson.speed,
        }))
    };
    lessons::ALL.iter().filter_map(lesson).collect::<serde_json::Value>().to_string()
}
