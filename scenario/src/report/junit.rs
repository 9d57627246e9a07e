//! The expectations of a run as JUnit XML, for continuous integration.

use super::{NOTHING_CHECKED, Report};
use crate::state::model::{ExpectationLine, Verdict};
use std::time::Duration;

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

impl Report<'_> {
    /// Returns a JUnit XML file with one test suite: a case for each expectation, and one for the
    /// nodes' agreement if that decides the verdict.
    pub fn junit(&self) -> String {
        format!("{DECLARATION}{}", self.junit_suite(&self.preset.name))
    }

    /// Returns the run as a JUnit `testsuite` element with this name, to be combined with others by
    /// [`junit_of_suites`].
    pub fn junit_suite(&self, name: &str) -> String {
        let outcome = self.outcome;
        let name = escape_xml(name);
        let lines = self.junit_lines();
        let count = |verdict| lines.iter().filter(|line| line.verdict == verdict).count();
        let tests = lines.len();
        let failures = count(Verdict::Missed);
        let skipped = count(Verdict::Pending) + count(Verdict::Ungraded);
        let time = outcome.elapsed.as_secs_f64();

        let mut properties = property("seed", &self.preset.seed.to_string())
            + &property("engine", self.preset.engine.into_str());
        if let Some(hash) = outcome.trace_hash {
            properties += &property("trace", &hash.to_string());
        }
        if let drawn @ [_, ..] = self.preset.draws.drawn() {
            properties += &property("drawn", &drawn.join(", "));
        }

        // The duration of a test case is the run time at which its expectation was decided.
        let times = outcome
            .decided
            .iter()
            .map(|at| at.unwrap_or(outcome.elapsed))
            .chain(std::iter::repeat(outcome.elapsed));
        let cases: String = lines
            .iter()
            .zip(times)
            .map(|(line, time)| self.junit_case(&name, line, time))
            .collect();
        format!(
            "<testsuite name=\"{name}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"0\" \
             skipped=\"{skipped}\" time=\"{time:.3}\">\n  <properties>\n{properties}  \
             </properties>\n{cases}</testsuite>\n"
        )
    }

    /// Returns a line for each test case: the expectations, the nodes' agreement if that decides
    /// the verdict, the skipped expectations, and the pending entries of the timeline.
    fn junit_lines(&self) -> Vec<ExpectationLine> {
        let outcome = self.outcome;
        let mut lines = outcome.lines.clone();
        let failed_by_disagreement = outcome.has_failed() && outcome.count(Verdict::Missed) == 0;
        if lines.is_empty() || failed_by_disagreement {
            lines.push(ExpectationLine::new(
                "the nodes agree at the end",
                outcome.verdict(),
                outcome.tips.describe(&self.plan.names),
            ));
        }

        // If the run has checked nothing, its cases count as skipped and not as passed.
        if self.has_checked_nothing() {
            for line in lines.iter_mut().filter(|line| line.verdict == Verdict::Met) {
                line.verdict = Verdict::Pending;
                NOTHING_CHECKED.clone_into(&mut line.measured);
            }
        }

        lines.extend(self.preset.skipped_expectations.iter().map(|text| skipped_line(text)));
        lines.extend(outcome.pending_entries.iter().map(|entries| {
            ExpectationLine::new(
                "the rest of the timeline takes place",
                Verdict::Pending,
                entries.clone(),
            )
        }));
        lines
    }

    /// Returns the JUnit `testcase` element for one expectation. `suite` must be escaped already.
    fn junit_case(&self, suite: &str, line: &ExpectationLine, time: Duration) -> String {
        let text = escape_xml(&line.text);
        let measured = escape_xml(&line.measured);
        let error = self.facts.verdicts.error().filter(|error| error.text == line.measured);
        let result = match line.verdict {
            Verdict::Missed if let Some(error) = error => {
                format!("<failure message=\"{measured}\">{}</failure>", escape_xml(&error.details))
            }
            Verdict::Met => format!("<system-out>{measured}</system-out>"),
            Verdict::Missed => format!("<failure message=\"{measured}\"/>"),
            Verdict::Pending | Verdict::Ungraded if self.outcome.is_waived => {
                format!("<skipped message=\"not judged: {measured}\"/>")
            }
            Verdict::Pending | Verdict::Ungraded => {
                format!("<skipped message=\"not decided: {measured}\"/>")
            }
        };
        let time = time.as_secs_f64();
        format!(
            "  <testcase classname=\"rumormill.{suite}\" name=\"{text}\" \
             time=\"{time:.3}\">{result}</testcase>\n"
        )
    }
}

/// Combines several `testsuite` elements into one JUnit XML file.
pub fn junit_of_suites(suites: &[String]) -> String {
    format!("{DECLARATION}<testsuites>\n{}</testsuites>\n", suites.concat())
}

/// Returns the JUnit `testsuite` element for a run that has no result, for this `reason`. In
/// JUnit's terms that is an error, not a failure.
pub fn junit_suite_without_result(name: &str, reason: &str) -> String {
    let name = escape_xml(name);
    let reason = escape_xml(reason);
    format!(
        "<testsuite name=\"{name}\" tests=\"1\" failures=\"0\" errors=\"1\" skipped=\"0\" \
         time=\"0.000\">\n  <testcase classname=\"rumormill.{name}\" name=\"the run has a \
         result\" time=\"0.000\"><error message=\"{reason}\"/></testcase>\n</testsuite>\n"
    )
}

fn property(key: &str, value: &str) -> String {
    format!("    <property name=\"{key}\" value=\"{}\"/>\n", escape_xml(value))
}

fn skipped_line(text: &str) -> ExpectationLine {
    ExpectationLine::new(text, Verdict::Pending, "it does not fit the changed values")
}

/// Escapes text for XML 1.0. Characters that XML does not allow at all become question marks.
fn escape_xml(text: &str) -> String {
    let is_forbidden = |c: char| {
        (c.is_control() && !matches!(c, '\n' | '\t' | '\r')) || matches!(c, '\u{fffe}' | '\u{ffff}')
    };
    // Line feeds and tabs are escaped too, because a parser would read them as spaces in an
    // attribute.
    quick_xml::escape::escape(text.replace(is_forbidden, "?"))
        .replace('\n', "&#10;")
        .replace('\t', "&#9;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_fits_into_an_attribute() {
        assert_eq!(
            escape_xml("<a b='\"'>&\r\n\t\0\u{ffff}ä"),
            "&lt;a b=&apos;&quot;&apos;&gt;&amp;&#13;&#10;&#9;??ä"
        );
    }
}
