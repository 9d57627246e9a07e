//! What the page offers: presets and lessons.

use rumormill_scenario::Preset;
use rumormill_scenario::preset::{BUILT_IN, DEMOS, lessons};
use serde_json::json;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the built-in presets as JSON: the name, title, description and text of each, and whether
/// it is a demo.
#[wasm_bindgen]
pub fn presets() -> String {
    let preset = |&(name, text): &(&'static str, &'static str)| {
        let preset = Preset::parse(name, text).ok()?;
        Some(json!({
            "name": name,
            "title": preset.title,
            "about": preset.about,
            "text": text,
            "isDemo": DEMOS.contains(&(name, text)),
        }))
    };
    BUILT_IN.iter().filter_map(preset).collect::<serde_json::Value>().to_string()
}

/// Returns the lessons as JSON: the texts of each, and the preset, changes and seed of the run to
/// watch.
#[wasm_bindgen]
pub fn lessons() -> String {
    let lesson = |(number, page)| {
        let lesson = lessons::Lesson::parse(page)?;
        let watched = lesson.watched();
        let values = |option: &'static str| {
            watched.windows(2).filter(move |pair| pair[0] == option).map(|pair| pair[1].clone())
        };
        Some(json!({
            "number": number,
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
            "setting": lesson.setting_to_try(),
        }))
    };
    lessons::numbered().filter_map(lesson).collect::<serde_json::Value>().to_string()
}
