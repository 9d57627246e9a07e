//! A problem as it is found, before it is grouped with others.

use crate::state::model::{Problem, ProblemKind, Severity, Subject};

/// The most characters of a headline. The dashboard then shows it whole in 80 columns, with its symbol and a key hint.
pub(super) const HEADLINE: usize = 68;

/// What there is room for in one line.
#[derive(Clone, Debug)]
pub(super) struct Headline {
    /// It starts with the cause, and any list of names comes last.
    pub cause: String,
    /// A sentence about what to do, or none.
    pub advice: String,
}

impl Headline {
    pub(super) fn new(cause: String, advice: &str) -> Self {
        Self { cause, advice: advice.to_owned() }
    }

    /// For a text that starts with its cause anyway.
    pub(super) fn of_text(text: &str) -> Self {
        let (cause, advice) = text.split_once(". ").unwrap_or((text, ""));
        Self::new(cause.to_owned(), advice)
    }
}

pub(super) struct Symptom {
    pub problem: Problem,
    /// `None` if the first sentence of the text will do.
    pub headline: Option<Headline>,
}

impl Symptom {
    pub(super) fn headline(&mut self, cause: String, advice: &str) {
        self.headline = Some(Headline::new(cause, advice));
    }
}

pub(super) fn report(
    problems: &mut Vec<Symptom>,
    kind: ProblemKind,
    severity: Severity,
    subject: Subject,
    text: String,
) -> &mut Symptom {
    report_with_keys(problems, kind, severity, subject, text, "")
}

pub(super) fn report_with_keys<'a>(
    problems: &'a mut Vec<Symptom>,
    kind: ProblemKind,
    severity: Severity,
    subject: Subject,
    text: String,
    keys: &str,
) -> &'a mut Symptom {
    let position = problems.len();
    let problem = Problem { kind, severity, text, keys: keys.to_owned(), subject };
    problems.push(Symptom { problem, headline: None });
    &mut problems[position]
}
