//! Draws a figure of a study as an SVG chart: its mean and confidence interval over the values of
//! one key.
//!
//! A *figure* is one measured quantity, and a *setting* is one combination of the varied values. A
//! *line* joins the settings that differ only in the key on the horizontal axis, and a *place* is
//! the position of a setting along its line. The *named* settings are those that the page's finding
//! mentions.

use super::design::Study;
use super::figure_style::{Unit, describe, is_share, number, title};
use super::summary::Group;
use quick_xml::escape::escape;
use rumormill_scenario::measure::Sample;
use std::fmt::Write;
use std::ops::Range;

/// The maximum number of lines in a chart.
const MAX_LINES: usize = 12;

/// The number of distinct line colors in a chart. Further lines are dashed.
const COLORS: usize = 6;

/// The ratio of the largest value to the smallest one from which the horizontal axis is
/// logarithmic.
const LOGARITHMIC_RATIO: f64 = 50.0;

/// The width of a chart, in SVG units.
const WIDTH: f64 = 520.0;
/// The height of a chart, in SVG units.
const HEIGHT: f64 = 270.0;
/// The margin to the left of a chart's plot area, in SVG units.
const LEFT: f64 = 76.0;
/// The margin to the right of a chart's plot area, in SVG units.
const RIGHT: f64 = 16.0;
/// The margin above a chart's plot area, in SVG units.
const TOP: f64 = 20.0;
/// The margin below a chart's plot area, in SVG units.
const BOTTOM: f64 = 56.0;

/// Distance of the outer points from the ends of the axis.
const INSET: f64 = 12.0;

/// The width of a character in SVG units, as on a phone, where text is largest in relation to the
/// chart.
const CHARACTER_WIDTH: f64 = 9.0;
/// The height of a row of text in a chart, in SVG units.
const ROW_HEIGHT: f64 = 16.0;

/// Longest label of the horizontal axis, in characters.
const MAX_LABEL: usize = 24;

/// The layout that all charts of a page share: the horizontal axis, and the lines to draw.
pub(super) struct Charts<'a> {
    study: &'a Study,
    groups: &'a [Group],
    /// The index of the varied key on the horizontal axis.
    key: usize,
    /// The [lines](Study::lines) that are drawn, each as a list of setting indices.
    lines: Vec<Vec<usize>>,
    /// The number of lines that are not drawn, because a chart has no room for them.
    left_out: usize,
    /// The horizontal position of each point of a line.
    xs: Vec<f64>,
    is_logarithmic: bool,
}

impl<'a> Charts<'a> {
    /// Lays out the charts with `key` on the horizontal axis. The line with the `named` settings is
    /// always among those drawn.
    pub(super) fn new(study: &'a Study, groups: &'a [Group], key: usize, named: &[usize]) -> Self {
        let mut lines = study.lines(key);
        let named_line =
            lines.iter().position(|line| named.iter().any(|setting| line.contains(setting)));
        if let Some(line) = named_line
            && line >= MAX_LINES
        {
            lines.swap(MAX_LINES - 1, line);
        }
        let left_out = lines.len().saturating_sub(MAX_LINES);
        lines.truncate(MAX_LINES);

        // Numbers are placed to scale, and words at equal distances.
        let vary = &study.vary[key];
        let order = vary.order();
        let mut is_logarithmic = false;
        let fractions: Vec<f64> = match &vary.numbers {
            Some((_, numbers)) => {
                let low = numbers[order[0]];
                let high = numbers[order[order.len() - 1]];
                is_logarithmic = low > 0.0 && high / low >= LOGARITHMIC_RATIO;
                order
                    .iter()
                    .map(|position| fraction_of_axis(numbers[*position], low, high, is_logarithmic))
                    .collect()
            }
            None => {
                order.iter().map(|position| (*position as f64 + 0.5) / order.len() as f64).collect()
            }
        };

        let axis_length = WIDTH - LEFT - RIGHT - 2.0 * INSET;
        let xs = fractions.iter().map(|fraction| LEFT + INSET + fraction * axis_length).collect();
        Self { study, groups, key, lines, left_out, xs, is_logarithmic }
    }

    /// Returns the legend as HTML, which labels each line with the values of the other keys.
    pub(super) fn legend(&self) -> String {
        let mut html = String::new();
        if self.lines.len() < 2 {
            return html;
        }
        for (index, line) in self.lines.iter().enumerate() {
            let name = escape(self.study.other_values(self.key, line[0]));
            let start = line_start(index);
            let _ = write!(
                html,
                "<span><svg viewBox=\"0 0 28 8\">{start}<polyline points=\"0,4 \
                 28,4\"/></g></svg>{name}</span> "
            );
        }
        if self.left_out > 0 {
            let _ = write!(html, "and {} more, in the table only", self.left_out);
        }
        html
    }

    /// Renders a figure's chart and its title as HTML. The points of the `named` settings are
    /// labeled with their means.
    pub(super) fn section(&self, figure: usize, named: &[usize], baseline: Baseline) -> String {
        let column = &self.study.figures[figure];
        let title = escape(title(column));
        let scale = self.scale(figure, baseline);
        let mut svg =
            format!("<svg viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\" aria-label=\"{title}\">");
        scale.draw(&mut svg, column);
        self.draw_axis(&mut svg, named);
        for index in 0..self.lines.len() {
            self.draw_line(&mut svg, index, figure, &scale);
        }
        self.draw_means(&mut svg, figure, named, &scale);
        format!("<section><h2>{title}</h2>{svg}</svg>{}</section>\n", self.caption(figure))
    }

    /// Returns a paragraph that says how much of a figure each hollow or missing point covers. It's
    /// empty if there is no such point.
    fn caption(&self, figure: usize) -> String {
        let mut entries = Vec::new();
        for &setting in self.lines.iter().flatten() {
            let estimate = &self.groups[setting].figures[figure];
            if !estimate.is_partial() {
                continue;
            }

            let value = self.value(setting);
            let text = describe(&self.study.figures[figure], estimate);
            entries.push(match &*self.study.other_values(self.key, setting) {
                "" => format!("{value}: {text}"),
                others => format!("{value}, {others}: {text}"),
            });
        }

        if entries.is_empty() {
            return String::new();
        }
        format!("<p class=\"about\">Incomplete at {}.</p>", escape(entries.join("; ")))
    }

    /// Chooses a vertical axis that covers the confidence intervals of a figure, as far as their
    /// values are possible.
    fn scale(&self, figure: usize, baseline: Baseline) -> Scale {
        // Only the values of a protocol can be negative.
        let is_signed = self.groups.iter().any(|group| group.has_negative(figure));
        let lowest_possible = if is_signed { f64::MIN } else { 0.0 };
        let highest_possible = if is_share(&self.study.figures[figure]) { 1.0 } else { f64::MAX };

        let mut low = f64::MAX;
        let mut high = f64::MIN;
        for setting in self.lines.iter().flatten() {
            if let Some(sample) = self.groups[*setting].figures[figure].sample() {
                let [from, to] = interval(sample);
                low = low.min(from.max(lowest_possible));
                high = high.max(to.min(highest_possible).max(sample.mean));
            }
        }

        let is_near_zero = low <= high / 2.0;
        let has_no_range = low >= high;
        if baseline == Baseline::Zero || is_near_zero || has_no_range {
            low = low.min(0.0);
        }
        Scale { low, high: if high > low { high } else { low + 1.0 } }
    }

    /// Draws the horizontal axis: as many of the key's values as fit, and its name.
    fn draw_axis(&self, svg: &mut String, named: &[usize]) {
        let vary = &self.study.vary[self.key];

        // Labels get room in this order: the named settings, both ends of the axis, and the rest.
        let mut places: Vec<_> =
            named.iter().filter_map(|setting| self.place_of(*setting)).collect();
        places.extend([0, self.xs.len() - 1]);
        places.extend(0..self.xs.len());

        // Words get a second row, because a reader can infer a number that is left out, but not a
        // word.
        let row_count = if vary.numbers.is_some() { 1 } else { 2 };
        let mut taken_by_row = vec![Vec::<Range<f64>>::new(); row_count];
        let mut is_drawn = vec![false; self.xs.len()];
        for place in places {
            if is_drawn[place] {
                continue;
            }

            let label = shorten(self.value(self.lines[0][place]));
            let extent = extent(self.xs[place], &label, 0.0);
            let free_row = taken_by_row.iter().position(|taken| {
                taken.iter().all(|other| other.end <= extent.start || extent.end <= other.start)
            });
            let Some(row) = free_row else { continue };

            let y = HEIGHT - BOTTOM + 2.0 + ROW_HEIGHT * (row + 1) as f64;
            draw_text(svg, "", &extent, y, &label);
            taken_by_row[row].push(extent);
            is_drawn[place] = true;
        }

        let name =
            format!("{}{}", vary.key, if self.is_logarithmic { " (logarithmic)" } else { "" });
        draw_text(svg, "", &(LEFT..WIDTH - RIGHT), HEIGHT - 5.0, &name);
    }

    /// Draws a line: a point and an error bar for each of its settings that has the figure. The
    /// point is hollow if it covers only some of the runs or cases.
    fn draw_line(&self, svg: &mut String, index: usize, figure: usize, scale: &Scale) {
        let mut points = String::new();
        *svg += &line_start(index);
        for (setting, x) in self.lines[index].iter().zip(&self.xs) {
            let estimate = &self.groups[*setting].figures[figure];
            let Some(sample) = estimate.sample() else { continue };
            let y = scale.y(sample.mean);
            let _ = write!(points, "{x:.1},{y:.1} ");

            let ends = interval(sample);
            let _ =
                write!(svg, "<path d=\"M{x:.1} {:.1}V{:.1}", scale.y(ends[0]), scale.y(ends[1]));
            // A bar that the axis cuts off has no cap there.
            for end in ends.into_iter().filter(|end| (scale.low..=scale.high).contains(end)) {
                let _ = write!(svg, "M{:.1} {:.1}h8", x - 4.0, scale.y(end));
            }
            let name = escape(format!(
                "{}: {}",
                self.value(*setting),
                describe(&self.study.figures[figure], estimate)
            ));
            let fill = if estimate.is_partial() {
                "page".to_owned()
            } else {
                format!("c{}", index % COLORS)
            };
            let _ = write!(
                svg,
                "\"/><circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3\" \
                 fill=\"var(--{fill})\"><title>{name}</title></circle>"
            );
        }

        // There are no values between two words, so a line only serves to tell its points from
        // those of others.
        if self.study.vary[self.key].numbers.is_some() || self.lines.len() > 1 {
            let _ = write!(svg, "<polyline points=\"{}\"/>", points.trim_end());
        }
        *svg += "</g>";
    }

    /// Labels the points of the `named` settings with their means.
    fn draw_means(&self, svg: &mut String, figure: usize, named: &[usize], scale: &Scale) {
        for setting in named {
            let Some(place) = self.place_of(*setting) else { continue };
            let estimate = &self.groups[*setting].figures[figure];
            let Some(mean) = estimate.mean() else { continue };
            let text =
                estimate.bound_sign().to_owned() + &number(&self.study.figures[figure], mean);
            draw_text(
                svg,
                " class=\"named\"",
                &extent(self.xs[place], &text, LEFT),
                scale.y(mean) - ROW_HEIGHT / 2.0,
                &text,
            );
        }
    }

    fn place_of(&self, setting: usize) -> Option<usize> {
        self.lines.iter().find_map(|line| line.iter().position(|other| *other == setting))
    }

    fn value(&self, setting: usize) -> &str {
        &self.study.settings[setting].values[self.key]
    }
}

/// Where the vertical axis begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Baseline {
    /// The axis starts at zero, so that a small change looks small.
    Zero,
    /// The axis starts at the lowest value if all are far from zero, so that small differences are
    /// visible.
    Fitted,
}

/// The range of a chart's vertical axis.
struct Scale {
    low: f64,
    high: f64,
}

impl Scale {
    fn y(&self, value: f64) -> f64 {
        let share = (value - self.low) / (self.high - self.low);
        HEIGHT - BOTTOM - share.clamp(0.0, 1.0) * (HEIGHT - BOTTOM - TOP)
    }

    fn draw(&self, svg: &mut String, column: &str) {
        const MAX_TICKS: u8 = 10;
        let span = self.high - self.low;
        let step = tick_step(span);
        let unit = Unit::of(column, self.high);
        let ticks =
            (0..MAX_TICKS).map(|index| ((self.low / step).ceil() + f64::from(index)) * step);
        for tick in ticks.filter(|tick| *tick <= self.low + span * 1.001) {
            let y = self.y(tick);
            let _ = write!(svg, "<path class=\"axis\" d=\"M{LEFT} {y:.1}H{}\"/>", WIDTH - RIGHT);
            let _ = write!(
                svg,
                "<text x=\"{}\" y=\"{:.1}\" text-anchor=\"end\">{}</text>",
                LEFT - 6.0,
                y + 4.0,
                unit.tick(tick)
            );
        }
    }
}

/// Returns the relative position of `number` between `low` and `high`, from 0 to 1.
fn fraction_of_axis(number: f64, low: f64, high: f64, is_logarithmic: bool) -> f64 {
    let fraction = if is_logarithmic {
        (number / low).ln() / (high / low).ln()
    } else {
        (number - low) / (high - low)
    };
    if fraction.is_finite() { fraction } else { 0.5 }
}

fn interval(sample: &Sample) -> [f64; 2] {
    let half = sample.confidence().unwrap_or_default();
    [sample.mean - half, sample.mean + half]
}

/// Returns the opening tag of the SVG group for a line, with its color and dashes.
fn line_start(line: usize) -> String {
    let class = if line < COLORS { "" } else { " class=\"dashed\"" };
    format!("<g stroke=\"var(--c{})\"{class}>", line % COLORS)
}

fn shorten(label: &str) -> String {
    if label.chars().count() <= MAX_LABEL {
        return label.to_owned();
    }
    label.chars().take(MAX_LABEL - 1).chain(['…']).collect()
}

/// Returns the horizontal range of a text centered on `x`, moved so that it is between `left` and
/// the right edge.
fn extent(x: f64, text: &str, left: f64) -> Range<f64> {
    let width = (text.chars().count() + 1) as f64 * CHARACTER_WIDTH;
    let start = (x - width / 2.0).min(WIDTH - width).max(left);
    start..start + width
}

fn draw_text(svg: &mut String, attributes: &str, extent: &Range<f64>, y: f64, text: &str) {
    let x = f64::midpoint(extent.start, extent.end);
    let _ = write!(
        svg,
        "<text x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"middle\"{attributes}>{}</text>",
        escape(text)
    );
}

/// Returns a round distance between ticks that fits four to ten times into an axis of this length.
fn tick_step(span: f64) -> f64 {
    let power = 10_f64.powf((span / 4.0).log10().floor());
    [5.0, 2.0, 1.0]
        .into_iter()
        .map(|factor| factor * power)
        .find(|step| *step <= span / 4.0)
        .unwrap_or(power)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::study::summary::tests::{groups, study};

    #[test]
    fn ticks_are_round_numbers() {
        for (span, expected) in
            [(1.0, 0.2), (10.0, 2.0), (99.0, 20.0), (8.0, 2.0), (21.0, 5.0), (4.0, 1.0)]
        {
            assert!((tick_step(span) - expected).abs() < 1e-9, "{span}: {}", tick_step(span));
        }
    }

    /// The ends of the axis for two settings with these runs, whose intervals are wide.
    fn ends(column: &str, runs: [f64; 2]) -> [f64; 2] {
        let mut study = study(&["links.latency=10ms,20ms"]);
        study.figures.push("values_drift_mean".to_owned());
        let groups = groups(&study, &[(column, vec![runs.to_vec(); 2])]);
        let figure = study.figures.iter().position(|name| name == column).unwrap();
        let scale = Charts::new(&study, &groups, 0, &[]).scale(figure, Baseline::Fitted);
        [scale.low, scale.high]
    }

    #[test]
    fn axis_has_only_values_that_the_figure_can_have() {
        for column in
            ["blocks_p95_us", "reorg_depth", "bytes_sent", "events_reorg", "values_drift_mean"]
        {
            assert!(ends(column, [1.0, 9.0])[0].abs() < f64::EPSILON, "{column}");
        }
        assert_eq!(ends("stale_rate", [0.1, 0.9]).map(|end| end.to_string()), ["0", "1"]);
        assert!(ends("values_drift_mean", [-1.0, 9.0])[0] < -1.0, "a run had a negative value");
    }

    #[test]
    fn values_in_any_order_have_their_labels() {
        let study = study(&["links.latency=400ms,50ms,200ms"]);
        let mut svg = String::new();
        Charts::new(&study, &[], 0, &[]).draw_axis(&mut svg, &[]);
        assert!(
            [">50ms<", ">200ms<", ">400ms<"].iter().all(|label| svg.matches(label).count() == 1),
            "{svg}"
        );
    }

    #[test]
    fn line_of_the_sentence_is_drawn() {
        let study = study(&["links.latency=10ms,20ms", "relay.fan_out=1..15"]);
        let legend = Charts::new(&study, &[], 0, &[14, 29]).legend();
        assert!(
            legend.contains("relay.fan_out = 15")
                && legend.ends_with("and 3 more, in the table only"),
            "{legend}"
        );
    }
}
