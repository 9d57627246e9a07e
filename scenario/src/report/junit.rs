//! The expectations of a run as JUnit XML, for continuous integration.

use super::Report;
use crate::state::model::{ExpectationLine, Verdict};
use std::time::Duration;

impl Report<'_> {
    /// A test suite with a case for each expectation, and one for the nodes' agreement if that decides.
    pub fn junit(&self) -> String {
        let outcome = self.outcome;
        let agreement = ExpectationLine {
            text: "the nodes agree at the end".to_owned(),
            verdict: self.outcome.verdict(),
            measured: outcome.tips.to_string(),
        };
        let is_missed = outcome.count(Verdict::Missed) == 0 && outcome.has_failed();
        let agreement = Some(agreement).filter(|_| is_missed || outcome.lines.is_empty());
        let left_out: Vec<_> = self.preset.skipped_expectations.iter().map(|text| skipped_line(text)).collect();
        let lines: Vec<_> = outcome.lines.iter().chain(&agreement).chain(&left_out).collect();
        let count = |verdict| lines.iter().filter(|line| line.verdict == verdict).count();
        let (tests, failures, skipped) = (lines.len(), count(Verdict::Missed), count(Verdict::Pending));
        let name = escape_xml(&self.preset.name);
        let time = outcome.elapsed.as_secs_f64();
        // An expectation takes as long as its verdict.
        let times = outcome.decided.iter().map(|at| at.unwrap_or(outcome.elapsed)).chain(std::iter::repeat(outcome.elapsed));
        let trace = outcome.trace_hash.map(|hash| ("trace", hash.to_string()));
        let properties = [("seed", self.preset.seed.to_string()), ("engine", self.preset.engine.into_str().to_owned())];
        let property =
            |(key, value): (&str, String)| format!("    <property name=\"{key}\" value=\"{}\"/>\n", escape_xml(&value));
        let properties: String = properties.into_iter().chain(trace).map(property).collect();
        let case = |(line, time): (&ExpectationLine, Duration)| {
            let time = time.as_secs_f64();
            let (text, measured) = (escape_xml(&line.text), escape_xml(&line.measured));
            let error = self.facts.verdicts.error().filter(|error| error.text == line.measured);
            let result = match line.verdict {
                Verdict::Missed if let Some(error) = error => {
                    format!("<failure message=\"{measured}\">{}</failure>", escape_xml(&error.details))
                }
                Verdict::Met => format!("<system-out>{measured}</system-out>"),
                Verdict::Missed => format!("<failure message=\"{measured}\"/>"),
                Verdict::Pending | Verdict::Ungraded => format!("<skipped message=\"not decided: {measured}\"/>"),
            };
            format!("  <testcase classname=\"rumormill.{name}\" name=\"{text}\" time=\"{time:.3}\">{result}</testcase>\n")
        };
        let cases: String = lines.iter().copied().zip(times).map(case).collect();
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <testsuite name=\"{name}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"0\" skipped=\"{skipped}\" time=\"{time:.3}\">\n  \
             <properties>\n{properties}  </properties>\n{cases}</testsuite>\n"
        )
    }
}

fn skipped_line(text: &str) -> ExpectationLine {
    ExpectationLine {
        text: text.to_owned(),
        verdict: Verdict::Pending,
        measured: "it does not fit the changed values".to_owned(),
    }
}

/// Escapes text for XML 1.0. Characters that XML does not allow at all become question marks.
fn escape_xml(text: &str) -> String {
    let is_forbidden = |c: char| (c.is_control() && !matches!(c, '\n' | '\t' | '\r')) || matches!(c, '\u{fffe}' | '\u{ffff}');
    // In an attribute, a parser would read line feeds and tabs as spaces.
    quick_xml::escape::escape(text.replace(is_forbidden, "?")).replace('\n', "&#10;").replace('\t', "&#9;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_fits_into_an_attribute() {
        assert_eq!(escape_xml("<a b='\"'>&\r\n\t\0\u{ffff}ä"), "&lt;a b=&apos;&quot;&apos;&gt;&amp;&#13;&#10;&#9;??ä");
    }
}
