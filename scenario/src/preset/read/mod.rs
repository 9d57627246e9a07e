//! Reads a [`Preset`] from its text and the arguments of `--set`, in four stages:
//!
//! 1. [`merge`](fn@merge) puts the values of `--set` into the document of the file.
//! 2. [`draw`](fn@draw) picks a value from each list in `[draw]`, and merges it in the same way.
//! 3. [`fit`](fn@fit) checks the document. Where it conflicts with `--set`, a built-in preset gives
//!    way.
//! 4. [`unused`] refuses the inputs that the run wouldn't use, such as an overridden `--set`.
//!
//! Each key and value keeps its place in the [`Sources`]. The stages use it to tell the user's
//! values from the preset's, and [`blame`](fn@blame) to say whose mistake it is.

mod blame;
mod draw;
mod fit;
mod full_keys;
mod merge;
mod params;
mod sources;
mod unused;

pub(super) use sources::{ARGUMENTS, Sources};

use super::{Draws, Preset, PresetError};
use crate::values::toml_errors::{Diagnostic, Diagnostics};
use blame::blame;
use draw::{DrawMode, draw};
use fit::fit;
use merge::merge;
use toml::de::DeTable;
use unused::{GivenValue, check_groups, check_network_file, given_values, overridden_arguments};

/// Reads a preset with the values that its own seed draws.
pub(super) fn read(name: &str, sources: &Sources<'_>) -> Result<Preset, PresetError> {
    let preset = read_with(sources, DrawMode::OfOwnSeed)?;

    // Check the other values in `[draw]` too, so that a wrong one isn't found only by the seed that
    // draws it. Changed presets are spared this, because a sweep reads thousands of them.
    if sources.changes.is_empty() && preset.draws.file.is_some() {
        for position in draw::positions_to_check(merge(sources)) {
            read_with(sources, DrawMode::At(position))?;
        }
    }
    Ok(Preset { name: name.to_owned(), ..preset })
}

impl Preset {
    /// Returns a copy of the preset with another seed, and with the values that this seed picks
    /// from `[draw]`.
    ///
    /// # Errors
    /// If the drawn values don't fit together.
    pub fn with_seed(&self, seed: u64) -> Result<Self, PresetError> {
        let Some(file) = &self.draws.file else { return Ok(Self { seed, ..self.clone() }) };
        let drawn = read_with(
            &Sources::new(&file.name, &file.text, &self.changes),
            DrawMode::OfSeed(seed),
        )?;
        Ok(Self {
            name: self.name.clone(),
            seed,
            engine: self.engine,
            transport: self.transport,
            ..drawn
        })
    }
}

fn read_with(sources: &Sources<'_>, mode: DrawMode) -> Result<Preset, PresetError> {
    run_stages(sources, mode).map_err(|mistakes| blame(sources, mode, mistakes))
}

/// Merges, draws and checks a preset. Returns it without its name, or all mistakes.
fn run_stages(sources: &Sources<'_>, mode: DrawMode) -> Result<Preset, Diagnostics> {
    let mut draft = merge(sources);
    let given = given_values(&draft);
    let draws = draw(&mut draft, mode);
    let preset = fit(&mut draft);

    // After a mistake, the preset may lack the table that would have used an input.
    if let Some(preset) = &preset
        && !sources.is_resumed
        && draft.report.errors().is_empty()
    {
        check_groups(&draft, preset);
        check_network_file(&draft, preset);
        if matches!(mode, DrawMode::OfOwnSeed) {
            draft.report.add_all(overridden_in_all_draws(&given, &draft, preset));
        }
    }
    draft.finish(preset, draws)
}

/// Returns a mistake for each argument of `--set` that is overridden in this preset, and also with
/// the values that other seeds draw.
fn overridden_in_all_draws(
    given: &[GivenValue],
    draft: &Draft<'_>,
    preset: &Preset,
) -> Vec<Diagnostic> {
    let mut mistakes = overridden_arguments(given, draft, preset);
    if mistakes.is_empty() {
        return mistakes;
    }

    for position in draw::positions_to_check(merge(draft.sources)) {
        let mut other = merge(draft.sources);
        draw(&mut other, DrawMode::At(position));
        if let Some(preset) = fit(&mut other) {
            let of_other = overridden_arguments(given, &other, &preset);
            mistakes.retain(|mistake| of_other.iter().any(|same| same.span == mistake.span));
        }
    }
    mistakes
}

/// A preset's TOML document while it is being merged, drawn and checked. No stage stops at a
/// mistake, so that all mistakes are reported at once.
struct Draft<'t> {
    sources: &'t Sources<'t>,
    /// The TOML document before any changes. Unless the preset is built in, it has only the tables
    /// with protocol parameters.
    original: DeTable<'t>,
    /// The syntax errors in the preset's file.
    syntax_errors: Vec<toml::de::Error>,
    /// The TOML document with the changes that have been applied so far.
    document: DeTable<'t>,
    report: Diagnostics,
}

impl Draft<'_> {
    /// Completes the checked preset with its changes, warnings and drawn values, or returns all
    /// mistakes.
    fn finish(mut self, mut preset: Option<Preset>, draws: Draws) -> Result<Preset, Diagnostics> {
        if let Some(preset) = &mut preset {
            params::keep_types(preset, &self);
        }
        // This comes last, because it removes the mistakes that may follow from a syntax error.
        self.report.add_syntax(self.sources.file, &self.syntax_errors);

        let mut warnings = self.sources.render(self.report.split_warnings());
        match preset {
            Some(mut preset) if self.report.is_empty() => {
                warnings.append(&mut preset.warnings);
                Ok(Preset { changes: self.sources.changes.to_vec(), warnings, draws, ..preset })
            }
            _ => Err(self.report),
        }
    }
}
