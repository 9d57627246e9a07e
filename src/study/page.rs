//! The results of a study as a page with curves, without references to other files.

use super::design::Study;
use super::figure_style::{Unit, by_importance, mean, title};
use super::summary::{FailedRun, Group};
use quick_xml::escape::escape;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::measure::Sample;
use rumormill_scenario::report::NOTHING_CHECKED;
use std::fmt::Write;

const TEMPLATE: &str = include_str!("page.html");

/// Most lines in a chart.
const MAX_LINES: usize = 12;

/// From this ratio of the largest value to the smallest one, the axis is logarithmic.
const LOGARITHMIC: f64 = 50.0;

/// Size of a chart, and of what surrounds its lines.
const WIDTH: f64 = 520.0;
const HEIGHT: f64 = 240.0;
const LEFT: f64 = 70.0;
const RIGHT: f64 = 24.0;
const TOP: f64 = 8.0;
const BOTTOM: f64 = 38.0;

/// Least distance between two labels of the horizontal axis.
const LABEL: f64 = 48.0;

/// The horizontal axis: the values of the first varied key.
struct Axis {
    name: String,
    labels: Vec<String>,
    /// From 0 (left) to 1.
    places: Vec<f64>,
}

impl Axis {
    fn new(study: &Study) -> Self {
        let Some(vary) = study.vary.first() else {
            return Self { name: "all runs".to_owned(), labels: vec![String::new()], places: vec![0.5] };
        };
        let (name, labels) = (vary.key.clone(), vary.values.clone());
        let even = || (0..labels.len()).map(|index| index as f64).collect();
        let mut numbers = vary.numbers.as_ref().map_or_else(even, |(_, numbers)| numbers.clone());
        let ends = |numbers: &[f64]| {
            numbers.iter().fold((f64::MAX, f64::MIN), |(low, high), number| (low.min(*number), high.max(*number)))
        };
        let (low, high) = ends(&numbers);
        let is_logarithmic = low > 0.0 && high / low >= LOGARITHMIC;
        if is_logarithmic {
            numbers.iter_mut().for_each(|number| *number = number.ln());
        }
        let (low, high) = ends(&numbers);
        let places = numbers.iter().map(|number| if high > low { (number - low) / (high - low) } else { 0.5 }).collect();
        Self { name: if is_logarithmic { name + " (logarithmic)" } else { name }, labels, places }
    }

    fn x(&self, index: usize) -> f64 {
        LEFT + 8.0 + self.places[index] * (WIDTH - LEFT - RIGHT - 8.0)
    }
}

/// `version` is that of the program that made the runs.
pub(super) fn html(study: &Study, groups: &[Group], failed: &[FailedRun], version: &str) -> String {
    let axis = Axis::new(study);
    // The first key changes last.
    let lines = study.settings.len() / axis.labels.len();
    let is_drawn = |figure: &usize| {
        let mut means =
            groups.iter().map(|group| group.figures[*figure]).filter(|sample| sample.count > 0).map(|sample| sample.mean);
        let first = means.next();
        means.any(|mean| Some(mean) != first)
    };
    let (events, figures): (Vec<_>, Vec<_>) = by_importance(&study.figures)
        .into_iter()
        .filter(is_drawn)
        .partition(|figure| study.figures[*figure].starts_with("events_"));
    let section = |figure: usize| {
        let column = &study.figures[figure];
        let line = |line: usize| groups.iter().skip(line).step_by(lines).map(|group| group.figures[figure]).collect();
        let lines: Vec<Vec<Sample>> = (0..lines.min(MAX_LINES)).map(line).collect();
        format!("<section><h2>{}</h2>{}</section>\n", escape(title(column)), chart(&axis, column, &lines))
    };
    let charts = |figures: Vec<usize>| figures.into_iter().map(section).collect::<String>();

    let title = escape(&study.base.title).into_owned();
    let parts = [
        ("{title}", title.clone()),
        ("{title}", title),
        ("{failures}", failures(study, groups, failed)),
        ("{about}", about(study, groups, version)),
        ("{legend}", legend(study, lines)),
        ("{charts}", charts(figures)),
        ("{events}", charts(events)),
        ("{table}", table(study, groups)),
        ("{preset}", escape(study.base.to_toml() + &study.base.draws.to_toml()).into_owned()),
    ];
    // A value could contain the name of a later part, so each is searched behind the last one.
    let (mut page, mut rest) = (String::new(), TEMPLATE);
    for (name, text) in parts {
        let (before, after) = rest.split_once(name).unwrap_or((rest, ""));
        page = page + before + &text;
        rest = after;
    }
    page + rest
}

/// What is wrong with the runs, which comes before any curve; empty if nothing is.
fn failures(study: &Study, groups: &[Group], failed: &[FailedRun]) -> String {
    let runs: u64 = groups.iter().map(|group| group.runs).sum();
    let mut html = String::new();
    if let unchecked @ 1.. = groups.iter().map(|group| group.unchecked).sum::<u64>() {
        let _ = write!(html, "<p><strong>In {unchecked} of {runs} runs, {}.</strong></p>", escape(NOTHING_CHECKED));
    }
    if failed.is_empty() {
        return html;
    }

    let all: u64 = groups.iter().map(|group| group.missed + group.crashed).sum();
    let part = if all > failed.len() as u64 { format!("; these are the first {}", failed.len()) } else { String::new() };
    let keys: String = study.vary.iter().map(|vary| format!("<th>{}</th>", escape(&vary.key))).collect();
    let _ = write!(
        html,
        "<h2>{all} of {runs} runs failed{part}</h2><table class=\"failures\"><tr>{keys}<th>Seed</th><th>Failure</th></tr>"
    );

    let mut failed: Vec<_> = failed.iter().collect();
    failed.shared_sort_by_key(|failed| failed.run);
    for FailedRun { run, failure, drawn } in failed {
        let values = study.settings[study.setting(*run)].values.iter();
        let values: String = values.map(|value| format!("<td>{}</td>", escape(value))).collect();
        let drawn = if drawn.is_empty() { String::new() } else { format!("<br><small>{}</small>", escape(drawn)) };
        let _ = writeln!(html, "<tr>{values}<td>{}</td><td>{}{drawn}</td></tr>", study.seed(*run), escape(failure));
    }
    html + "</table>"
}

fn about(study: &Study, groups: &[Group], version: &str) -> String {
    let runs: u64 = groups.iter().map(|group| group.runs).sum();
    let skipped: String = study.skipped_expectations().iter().map(|sentence| format!("<br>{}", escape(sentence))).collect();
    format!(
        "{runs} of {} runs of the preset {} ({}), with the seeds {}. Curves show the mean, and bars its 95% confidence interval. \
         Rumormill {}.{skipped}",
        study.len(),
        escape(&study.base.name),
        study.hash,
        study.seeds,
        escape(version)
    )
}

/// The other keys of each line.
fn legend(study: &Study, lines: usize) -> String {
    if lines < 2 {
        return String::new();
    }
    let entry = |(line, setting): (usize, &super::design::Setting)| {
        let values = study.vary.iter().zip(&setting.values).skip(1).map(|(vary, value)| format!("{} = {value}", vary.key));
        let name = escape(values.collect::<Vec<_>>().join(", "));
        format!("<span><svg viewBox=\"0 0 28 8\">{}<polyline points=\"0,4 28,4\"/></g></svg>{name}</span> ", group(line))
    };
    let entries: String = study.settings.iter().take(lines.min(MAX_LINES)).enumerate().map(entry).collect();
    if lines > MAX_LINES { format!("{entries}and {} more, in the table only", lines - MAX_LINES) } else { entries }
}

/// The start of what belongs to a line.
fn group(line: usize) -> String {
    let class = if line < 6 { "" } else { " class=\"dashed\"" };
    format!("<g stroke=\"var(--c{})\"{class}>", line % 6)
}

/// A chart with a sample of each line at each place of the axis.
fn chart(axis: &Axis, column: &str, lines: &[Vec<Sample>]) -> String {
    let ends = |sample: &Sample| {
        let half = sample.confidence().unwrap_or_default();
        [sample.mean - half, sample.mean + half]
    };
    let measured = lines.iter().flatten().filter(|sample| sample.count > 0).flat_map(ends);
    let (low, high) = measured.fold((f64::MAX, f64::MIN), |(low, high), value| (low.min(value), high.max(value)));
    // Small differences between large values are visible.
    let low = if low > high / 2.0 { low } else { low.min(0.0) };
    let span = if high > low { high - low } else { 1.0 };
    let y = |value: f64| HEIGHT - BOTTOM - (value - low) / span * (HEIGHT - BOTTOM - TOP);

    let mut svg = format!("<svg viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\">");
    let (step, unit) = (tick_step(span), Unit::of(column, high));
    for tick in (0..=8).map(|index| ((low / step).ceil() + f64::from(index)) * step).filter(|tick| *tick <= low + span * 1.001) {
        let (left, right, y) = (LEFT, WIDTH - RIGHT + 8.0, y(tick));
        let _ = write!(svg, "<path class=\"axis\" d=\"M{left} {y:.1}H{right}\"/>");
        let _ = write!(svg, "<text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{}</text>", left - 6.0, y + 4.0, unit.tick(tick));
    }
    let mut free = f64::MIN;
    for (index, label) in axis.labels.iter().enumerate().filter(|(index, _)| axis.places[*index].is_finite()) {
        let x = axis.x(index);
        if x >= free {
            free = x + LABEL;
            let _ = write!(svg, "<text x=\"{x:.1}\" y=\"{}\" text-anchor=\"middle\">{}</text>", HEIGHT - 22.0, escape(label));
        }
    }
    let middle = (LEFT + WIDTH - RIGHT) / 2.0;
    let _ = write!(svg, "<text x=\"{middle}\" y=\"{}\" text-anchor=\"middle\">{}</text>", HEIGHT - 6.0, escape(&axis.name));
    for (number, samples) in lines.iter().enumerate() {
        let mut points: Vec<_> = samples.iter().enumerate().filter(|(_, sample)| sample.count > 0).collect();
        points.shared_sort_by(|(a, _), (b, _)| axis.places[*a].total_cmp(&axis.places[*b]));
        let way: Vec<_> = points.iter().map(|(index, sample)| format!("{:.1},{:.1}", axis.x(*index), y(sample.mean))).collect();
        let _ = write!(svg, "{}<polyline points=\"{}\"/>", group(number), way.join(" "));
        for (index, sample) in points {
            let (x, [from, to]) = (axis.x(index), ends(sample).map(y));
            let name = escape(format!("{}: {}", axis.labels[index], mean(column, sample)));
            let _ = write!(svg, "<path d=\"M{x:.1} {from:.1}V{to:.1}M{0:.1} {from:.1}h8M{0:.1} {to:.1}h8\"/>", x - 4.0);
            let (y, color) = (y(sample.mean), number % 6);
            let _ = write!(
                svg,
                "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3\" fill=\"var(--c{color})\"><title>{name}</title></circle>"
            );
        }
        svg += "</g>";
    }
    svg + "</svg>"
}

/// A round number that fits four to eight times into an axis of this length.
fn tick_step(span: f64) -> f64 {
    let power = 10_f64.powf((span / 4.0).log10().floor());
    [5.0, 2.0, 1.0].into_iter().map(|factor| factor * power).find(|step| *step <= span / 4.0).unwrap_or(power)
}

fn table(study: &Study, groups: &[Group]) -> String {
    let row = |tag: &str, cells: Vec<String>| {
        let cells: String = cells.iter().map(|cell| format!("<{tag}>{}</{tag}>", escape(cell))).collect();
        format!("<tr>{cells}</tr>\n")
    };
    let keys = study.vary.iter().map(|vary| vary.key.clone());
    let figures = by_importance(&study.figures);
    let names = ["Runs", "Met"].map(str::to_owned).into_iter().chain(figures.iter().map(|figure| title(&study.figures[*figure])));
    let head = row("th", keys.chain(names).collect());
    let rows = study.settings.iter().zip(groups).filter(|(_, group)| group.runs > 0).map(|(setting, group)| {
        let counts = [group.runs, group.met].map(|count| count.to_string());
        let means = figures.iter().map(|figure| mean(&study.figures[*figure], &group.figures[*figure]));
        row("td", setting.values.iter().cloned().chain(counts).chain(means).collect())
    });
    format!("<table>{head}{}</table>", rows.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_numbers() {
        for (span, expected) in [(1.0, 0.2), (10.0, 2.0), (99.0, 20.0), (8.0, 2.0), (21.0, 5.0), (4.0, 1.0)] {
            assert!((tick_step(span) - expected).abs() < 1e-9, "{span}: {}", tick_step(span));
        }
    }

    #[test]
    fn study_is_drawn_with_its_intervals() {
        let vary = ["links.latency=10ms,1s", "nodes.mining.block_time=2s,4s,8s"].map(|text| text.parse().unwrap());
        let mut study = Study::new("mesh-16", &[], &vary, "1..3".parse().ok()).unwrap();
        let unique: std::collections::BTreeSet<_> = study.columns.iter().collect();
        assert_eq!(unique.len(), study.columns.len(), "{:?}", study.columns);
        study.base.title = "{table}</title><script>".to_owned();
        let empty = Group { figures: vec![Sample::default(); study.figures.len()], ..Group::default() };
        let mut groups = vec![empty; 6];
        let figure = study.figures.iter().position(|name| name == "stale").unwrap();
        for (index, group) in groups.iter_mut().enumerate() {
            group.runs = 3;
            [1.0, 2.0, 3.0].into_iter().for_each(|value| group.figures[figure].add(value + index as f64));
        }
        let page = html(&study, &groups, &[], "0.1.0");
        // A line for each block time, with two points.
        assert_eq!((page.matches("<section>").count(), page.matches("<circle").count()), (1, 6), "{page}");
        assert_eq!(page.matches("<polyline").count(), 3 + 3, "chart and legend");
        assert!(page.contains("links.latency (logarithmic)") && page.contains("nodes.mining.block_time = 8s"), "{page}");
        assert!(page.contains("<title>10ms: 2.0 ±2.5</title>"), "{page}");
        assert!(!page.contains("<script") && page.contains("<h1>{table}&lt;/title&gt;&lt;script&gt;</h1>"), "{page}");
    }

    #[test]
    fn skipped_expectations_are_listed_with_their_settings() {
        let study = Study::new("eclipse", &[], &["duration=299s,300s".parse().unwrap()], None).unwrap();
        let text = about(&study, &[], "0.1.0");
        assert!(text.contains("Skipped for duration=299s: "), "{text}");
    }
}
