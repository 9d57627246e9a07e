//! The results of a study as a page without references to other files: the finding and its chart,
//! then the figures that changed.

use super::chart::{Baseline, Charts};
use super::design::{Study, THIS_VERSION};
use super::figure_style::{by_importance, describe, title};
use super::finding::Finding;
use super::summary::{FailedRun, Group, OTHER_METHOD, Origin, Summary};
use quick_xml::escape::escape;
use rumormill_scenario::report::NOTHING_CHECKED;
use std::fmt::Write;

const TEMPLATE: &str = include_str!("page.html");

/// The maximum number of failures that the page shows expanded. A longer list is collapsed, because
/// it would push the chart off the screen.
const MAX_OPEN_FAILURES: usize = 3;

/// A note below the first chart, whose overlapping error bars would otherwise seem to contradict
/// the finding.
const PAIRED: &str =
    "Settings are compared seed by seed, so an effect can be clear although its bars overlap.";

/// Renders the HTML report of a study.
pub(super) fn html(study: &Study, summary: &Summary, finding: &Finding) -> String {
    let Summary { groups, failures: failed, .. } = summary;
    let charts = finding.key.map(|key| Charts::new(study, groups, key, &finding.settings));
    let is_open = charts.is_none() || failed.len() <= MAX_OPEN_FAILURES;
    let title = escape(&study.base.title).into_owned();
    let parts = [
        ("{title}", title.clone()),
        ("{title}", title),
        ("{result}", result(finding) + &caveats(summary)),
        ("{failures}", failures(study, groups, failed, is_open)),
        ("{lead}", charts.as_ref().map(|charts| lead(charts, finding)).unwrap_or_default()),
        ("{about}", about(study, groups, &summary.origin)),
        (
            "{charts}",
            charts
                .as_ref()
                .map(|charts| other_figures(study, groups, charts, finding))
                .unwrap_or_default(),
        ),
        ("{table}", table(study, groups)),
        ("{hash}", study.fingerprint.to_string()),
        ("{preset}", escape(study.base.to_toml() + &study.base.draws.to_toml()).into_owned()),
    ];
    // Fill in the placeholders in order, each after the previous one, because an inserted text
    // could itself contain a later placeholder.
    let mut page = String::new();
    let mut rest = TEMPLATE;
    for (name, text) in parts {
        let (before, after) = rest.split_once(name).unwrap_or((rest, ""));
        page = page + before + &text;
        rest = after;
    }
    page + rest
}

fn result(finding: &Finding) -> String {
    let mut html = String::new();
    for (index, sentence) in finding.sentences.iter().enumerate() {
        let class = if index == 0 { "result" } else { "remark" };
        let _ = writeln!(html, "<p class=\"{class}\">{}</p>", escape(sentence));
    }
    html
}

/// Renders a paragraph for each reason why the results may not be what this code would give.
fn caveats(summary: &Summary) -> String {
    let mut html = String::new();
    if matches!(summary.origin, Origin::OtherBuild | Origin::OtherBehavior) {
        html += "<p><strong>The code has changed since these runs.</strong></p>";
    }
    if summary.has_other_method {
        let _ = write!(html, "<p><strong>{}</strong></p>", escape(OTHER_METHOD));
    }
    html
}

/// Renders the opening chart of a study's HTML report, which illustrates the first sentence of the
/// finding.
fn lead(charts: &Charts<'_>, finding: &Finding) -> String {
    let Some(figure) = finding.figure else { return String::new() };
    let chart = charts.section(figure, &finding.settings, Baseline::Zero);
    format!(
        "<div class=\"lead\">{chart}<p class=\"legend\">{}</p></div><p \
         class=\"about\">{PAIRED}</p>",
        charts.legend()
    )
}

/// Renders the charts of all figures except the one in the opening chart. Those of event counts,
/// and of figures that didn't clearly change, are collapsed.
fn other_figures(
    study: &Study,
    groups: &[Group],
    charts: &Charts<'_>,
    finding: &Finding,
) -> String {
    let mut changed = String::new();
    let mut events = String::new();
    let mut unsettled = String::new();
    let mut unclear = String::new();
    let mut same = Vec::new();
    for figure in by_importance(&study.figures) {
        let column = &study.figures[figure];
        if finding.figure == Some(figure) || !Group::have_cases(groups, figure) {
            continue;
        }
        if Group::agree(groups, figure) {
            same.push(title(column));
            continue;
        }
        let is_unsettled =
            groups.iter().any(|group| group.runs > 0 && !group.figures[figure].is_settled());
        let part = match finding.changed.contains(&figure) {
            true if column.starts_with("events_") => &mut events,
            true => &mut changed,
            false if is_unsettled => &mut unsettled,
            false => &mut unclear,
        };
        *part += &charts.section(figure, &[], Baseline::Fitted);
    }

    let mut html = String::new();
    if !changed.is_empty() {
        let _ = writeln!(
            html,
            "<h2 class=\"part\">Other figures that moved</h2><div class=\"grid\">{changed}</div>"
        );
    }
    if !unsettled.is_empty() {
        let _ = writeln!(
            html,
            "<details><summary>Figures with too many open or missing cases</summary><div \
             class=\"grid\">{unsettled}</div></details>"
        );
    }
    if !events.is_empty() {
        let _ = writeln!(
            html,
            "<details><summary>Events that moved</summary><div \
             class=\"grid\">{events}</div></details>"
        );
    }
    if !unclear.is_empty() || !same.is_empty() {
        let _ = write!(
            html,
            "<details><summary>Figures that didn't clearly move</summary><div \
             class=\"grid\">{unclear}</div>"
        );
        if !same.is_empty() {
            let _ = write!(html, "<p>The same with all settings: {}.</p>", escape(same.join("; ")));
        }
        html += "</details>";
    }
    html
}

/// Renders the failed, the pending and the unchecked runs as HTML, which goes above the charts. It
/// is empty if there are none.
fn failures(study: &Study, groups: &[Group], failed: &[FailedRun], is_open: bool) -> String {
    let runs: u64 = groups.iter().map(|group| group.runs).sum();
    let mut html = String::new();
    if let unchecked @ 1.. = groups.iter().map(|group| group.unchecked).sum::<u64>() {
        let _ = write!(
            html,
            "<p><strong>In {unchecked} of {runs} runs, {}.</strong></p>",
            escape(NOTHING_CHECKED)
        );
    }
    if let pending @ 1.. = groups.iter().map(Group::pending).sum::<u64>() {
        let _ = write!(
            html,
            "<p><strong>{pending} of {runs} runs were too short for a verdict, or not \
             judged.</strong></p>"
        );
    }
    if failed.is_empty() {
        return html;
    }

    let all: u64 = groups.iter().map(Group::failed).sum();
    let part = if all > failed.len() as u64 {
        format!("; these are the first {}", failed.len())
    } else {
        String::new()
    };
    let keys: String =
        study.vary.iter().map(|vary| format!("<th>{}</th>", escape(&vary.key))).collect();
    let open = if is_open { " open" } else { "" };
    let _ = write!(
        html,
        "<details class=\"failures\"{open}><summary>{all} of {runs} runs failed{part}</summary>"
    );
    let _ = write!(html, "<table><tr>{keys}<th>Seed</th><th>Failure</th></tr>");

    let mut failed: Vec<_> = failed.iter().collect();
    failed.sort_by_key(|failed| failed.run);
    for FailedRun { run, failure, drawn } in failed {
        let values = study.settings[study.setting(*run)].values.iter();
        let values: String = values.map(|value| format!("<td>{}</td>", escape(value))).collect();
        let drawn = if drawn.is_empty() {
            String::new()
        } else {
            format!("<br><small>{}</small>", escape(drawn))
        };
        let _ = writeln!(
            html,
            "<tr>{values}<td>{}</td><td>{}{drawn}</td></tr>",
            study.seed(*run),
            escape(failure)
        );
    }
    html + "</table></details>"
}

fn about(study: &Study, groups: &[Group], origin: &Origin) -> String {
    let version = if let Origin::OtherVersion(version) = origin { version } else { THIS_VERSION };
    let runs: u64 = groups.iter().map(|group| group.runs).sum();
    let skipped: String = study
        .skipped_expectations()
        .iter()
        .map(|sentence| format!("<br>{}", escape(sentence)))
        .collect();
    format!(
        "{runs} of {} runs of the preset {}, with the seeds {}. Figures are means with their 95% \
         confidence interval. Rumormill {}.{skipped}",
        study.len(),
        escape(&study.base.name),
        study.seeds,
        escape(version)
    )
}

fn table(study: &Study, groups: &[Group]) -> String {
    let row = |tag: &str, cells: Vec<String>| {
        let cells: String =
            cells.iter().map(|cell| format!("<{tag}>{}</{tag}>", escape(cell))).collect();
        format!("<tr>{cells}</tr>\n")
    };
    let keys = study.vary.iter().map(|vary| vary.key.clone());
    let figures = by_importance(&study.figures);
    let names = ["Runs", "Met"]
        .map(str::to_owned)
        .into_iter()
        .chain(figures.iter().map(|figure| title(&study.figures[*figure])));
    let head = row("th", keys.chain(names).collect());
    let rows = study.settings.iter().zip(groups).filter(|(_, group)| group.runs > 0).map(
        |(setting, group)| {
            let counts = [group.runs, group.met].map(|count| count.to_string());
            let means = figures
                .iter()
                .map(|figure| describe(&study.figures[*figure], &group.figures[*figure]));
            row("td", setting.values.iter().cloned().chain(counts).chain(means).collect())
        },
    );
    format!("<table>{head}{}</table>", rows.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::study::estimate::Reading;
    use crate::study::summary::tests::{groups, groups_of_readings, study};

    fn page(study: &Study, groups: &[Group]) -> String {
        let summary = Summary {
            groups: groups.to_vec(),
            origin: Origin::ThisCode,
            has_other_method: false,
            is_done: Vec::new(),
            others: 0,
            failures: Vec::new(),
        };
        html(study, &summary, &Finding::new(study, groups))
    }

    #[test]
    fn incomplete_point_is_hollow_and_says_what_it_covers() {
        let study = study(&["links.latency=10ms,1s"]);
        let arrived = Reading::Time { value: 4e5, completed: Some(1.0), is_lower_bound: false };
        let overdue = Reading::Time { value: 4e5, completed: Some(0.05), is_lower_bound: true };
        let times = ("blocks_p95_us", vec![vec![arrived; 2], vec![overdue; 2]]);

        let page = page(&study, &groups_of_readings(&study, &[times]));
        assert_eq!(page.matches("fill=\"var(--page)\"").count(), 1, "{page}");
        assert!(page.contains("Incomplete at 1s: ≥400 ms (5% completed)."), "{page}");
        assert!(page.contains("<td>≥400 ms (5% completed)</td>"), "{page}");
    }

    #[test]
    fn study_is_drawn_with_its_intervals() {
        let mut study = study(&["links.latency=10ms,1s", "nodes.mining.block_time=2s,4s,8s"]);
        let unique: std::collections::BTreeSet<_> = study.columns.iter().collect();
        assert_eq!(unique.len(), study.columns.len(), "{:?}", study.columns);
        study.base.title = "{table}</title><script>".to_owned();
        let stale =
            [0.0, 1.0, 2.0, 30.0, 40.0, 50.0].map(|more| vec![1.0 + more, 2.0 + more, 3.0 + more]);
        let page = page(&study, &groups(&study, &[("stale", stale.to_vec())]));
        // A line for each block time, with two points.
        assert_eq!(
            (page.matches("<section>").count(), page.matches("<circle").count()),
            (1, 6),
            "{page}"
        );
        assert_eq!(page.matches("<polyline").count(), 3 + 3, "chart and legend");
        assert!(
            page.contains("links.latency (logarithmic)")
                && page.contains("nodes.mining.block_time = 8s"),
            "{page}"
        );
        assert!(page.contains("<title>10ms: 2.0 ±2.5</title>"), "{page}");
        assert!(
            !page.contains("<script")
                && page.contains("<h1>{table}&lt;/title&gt;&lt;script&gt;</h1>"),
            "{page}"
        );
    }

    #[test]
    fn page_opens_with_the_result_and_folds_what_did_not_move() {
        let mut study = study(&["links.latency=10ms,1s"]);
        study.settings[1].values[0] = "<script>".to_owned();
        let figures = [
            ("blocks_p95_us", vec![vec![1e4; 3], vec![1e6; 3]]),
            ("stale_rate", vec![vec![0.01, 0.02, 0.03], vec![0.21, 0.22, 0.24]]),
            ("bytes_sent", vec![vec![100.0, 200.0, 300.0], vec![300.0, 250.0, 100.0]]),
            ("duplicates", vec![vec![7.0; 3]; 2]),
        ];
        let page = page(&study, &groups(&study, &figures));
        let parts = [
            "from 10ms to &lt;script&gt; increased the stale rate from 2% to 22.3%.",
            "<h2>Stale rate",
            "class=\"named\">22.3%",
            "<h2>Block propagation",
            "<details>",
            "<h2>Bytes sent",
            "The same with all settings: Duplicates.",
            "</details>",
        ];
        assert!(parts.map(|part| page.find(part).expect(part)).is_sorted(), "{page}");
        assert!(!page.contains("<script"), "{page}");
    }

    #[test]
    fn skipped_expectations_are_listed_with_their_settings() {
        let study =
            Study::new("eclipse", &[], &["duration=299s,300s".parse().unwrap()], None).unwrap();
        let text = about(&study, &[], &Origin::ThisCode);
        assert!(text.contains("Skipped for duration=299s: "), "{text}");
    }
}
