//! The descriptions in JSON schemas, which schemars takes from doc comments.

use serde_json::Value;

/// Joins the lines of each paragraph in all descriptions of a schema.
///
/// schemars keeps the line breaks of a doc comment. They only reflect the width of the source
/// file, and would break up the text in help pages, tables and editors.
pub fn unwrap_descriptions(schema: &mut Value) {
    match schema {
        Value::Array(items) => {
            for item in items {
                unwrap_descriptions(item);
            }
        }
        Value::Object(object) => {
            for (key, value) in object {
                match value {
                    Value::String(text) if key == "description" => *text = join_lines(text),
                    _ => unwrap_descriptions(value),
                }
            }
        }
        _ => {}
    }
}

fn join_lines(text: &str) -> String {
    let paragraphs: Vec<_> = text.split("\n\n").map(|lines| lines.replace('\n', " ")).collect();
    paragraphs.join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_descriptions_lose_their_line_breaks_and_paragraphs_stay() {
        let schema_with = |text: &str| {
            let key_named_description = json!({ "description": text, "default": "a\nb" });
            json!({ "oneOf": [{ "properties": { "description": key_named_description } }] })
        };

        let mut schema = schema_with("One\ntwo.\n\nThree\nfour.");
        unwrap_descriptions(&mut schema);

        assert_eq!(schema, schema_with("One two.\n\nThree four."));
    }
}
