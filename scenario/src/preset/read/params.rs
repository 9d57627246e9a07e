//! Reads a changed parameter as the type that the preset gives it.
//!
//! A shell removes quotation marks, so `--set params.version=1.10` looks like a number even if the
//! protocol expects a string.

use super::Draft;
use super::sources::Sources;
use crate::preset::Preset;
use crate::preset::check::{SpannedValue, items};
use crate::values::toml_errors::{Diagnostic, Diagnostics, number};
use serde_json::{Map, Value};
use toml::de::DeValue;

/// Converts each protocol parameter that `--set` has given another type back to the preset's type,
/// or warns if it can't.
pub(super) fn keep_types(preset: &mut Preset, draft: &Draft<'_>) {
    let Draft { sources, original: unchanged, document: changed, report, .. } = draft;
    let converter = Converter { sources, report };
    let common = unchanged.get("params");
    converter.table(&mut preset.params, changed.get("params"), &[common]);

    let mut unchanged_groups = items(unchanged.get("nodes"), "group");
    for (group, table) in preset.nodes.groups.iter_mut().zip(items(changed.get("nodes"), "group")) {
        let own = unchanged_groups.next().and_then(|table| table.get_ref().get("params"));
        converter.table(&mut group.params, table.get_ref().get("params"), &[own, common]);
    }
}

struct Converter<'a> {
    sources: &'a Sources<'a>,
    report: &'a Diagnostics,
}

impl Converter<'_> {
    /// Converts the protocol parameters in one table back to the types that they had before
    /// `--set`. A parameter's type comes from the first of the `originals` that has it.
    fn table(
        &self,
        params: &mut Map<String, Value>,
        written: Option<&SpannedValue<'_>>,
        originals: &[Option<&SpannedValue<'_>>],
    ) {
        for (name, value) in params {
            let original =
                originals.iter().flatten().find_map(|table| table.get_ref().get(name.as_str()));
            let written = written.and_then(|table| table.get_ref().get(name.as_str()));
            if let Some((original, written)) = original.zip(written) {
                self.value(name, value, written, original);
            }
        }
    }

    fn value(
        &self,
        name: &str,
        value: &mut Value,
        written: &SpannedValue<'_>,
        original: &SpannedValue<'_>,
    ) {
        if let (Value::Object(inner), DeValue::Table(_)) = (&mut *value, original.get_ref()) {
            return self.table(inner, Some(written), &[Some(original)]);
        }
        let wanted = type_name(original.get_ref());
        let found = type_name(written.get_ref());
        if wanted == found {
            return;
        }

        let converted = self.convert(written, original.get_ref());
        // A boolean gets a warning even if it was converted: `True` arrives as `true`, so the
        // string may have lost its spelling.
        if converted.is_none() || written.get_ref().is_bool() {
            let label = format!("the protocol gets {}", converted.as_ref().unwrap_or(value));
            let what =
                format!("the parameter `{name}` is {wanted} in the preset, but this is {found}");
            self.report.add(Diagnostic::new(written.span(), what).label(label).warning());
        }
        if let Some(converted) = converted {
            *value = converted;
        }
    }

    fn convert(&self, written: &SpannedValue<'_>, original: &DeValue<'_>) -> Option<Value> {
        let text = match written.get_ref() {
            DeValue::Array(_) | DeValue::Table(_) => return None,
            DeValue::String(text) => text,
            _ => self.sources.text(written.span())?,
        };
        match original {
            DeValue::String(_) => Some(text.into()),
            DeValue::Boolean(_) => text.to_lowercase().parse::<bool>().ok().map(Value::from),
            DeValue::Integer(_) => {
                // A float prints without decimals if it is whole, as 2.0 and 1e3 are.
                let digits = number(written.get_ref())
                    .map_or_else(|| text.to_owned(), |number| number.to_string());
                digits.parse::<i64>().ok().map(Value::from)
            }
            DeValue::Float(_) => {
                let number = number(written.get_ref()).or_else(|| text.parse().ok())?;
                number.is_finite().then(|| number.into())
            }
            _ => None,
        }
    }
}

fn type_name(value: &DeValue<'_>) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) => "an integer",
        DeValue::Float(_) => "a decimal number",
        DeValue::Boolean(_) => "a boolean",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "an array",
        DeValue::Table(_) => "a table",
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::{Preset, preset_change};
    use serde_json::json;

    fn changed(change: &str) -> Preset {
        let text = "seed = 1\ntopology.kind = 'line'\nnodes.count = 1\n\
                    nodes.group = [{ name = 'a', count = 2, params = { count = 'many' } }]\n\
                    params = { text = 'a', count = 1, rate = 0.5, flag = false, \
                    inner = { text = 'a' } }";
        Preset::parse_with("test", text, &["seed = 2".to_owned(), preset_change(change).unwrap()])
            .unwrap()
    }

    #[test]
    fn value_is_read_as_the_type_in_the_preset_or_gets_a_warning() {
        for (name, text, expected, warnings) in [
            ("text", "1.10", json!("1.10"), 0),
            ("text", "0x1f", json!("0x1f"), 0),
            ("text", "True", json!("true"), 1),
            ("count", "007", json!(7), 0),
            ("count", "1e3", json!(1000), 0),
            ("count", "2.5", json!(2.5), 1),
            ("rate", "1", json!(1.0), 0),
            ("rate", ".25", json!(0.25), 0),
            ("rate", "0,25", json!("0,25"), 1),
            ("flag", "FALSE", json!(false), 0),
            ("flag", "no", json!("no"), 1),
            ("inner", "{ text = 5 }", json!({ "text": "5" }), 0),
        ] {
            let preset = changed(&format!("params.{name}={text}"));
            assert_eq!(
                (&preset.params[name], preset.warnings.len()),
                (&expected, warnings),
                "{name}={text}"
            );
        }
    }

    #[test]
    fn group_has_its_own_types_and_else_the_common_ones() {
        let preset = changed("nodes.group.0.params={ count = 2, text = 3 }");
        assert_eq!(json!(preset.nodes.groups[0].params), json!({ "count": "2", "text": "3" }));
    }
}
