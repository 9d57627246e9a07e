//! Places the panels of a stage. Where not all of them have the room that they need, the main one
//! stays and the others give way, first those that show nothing of the note.

use super::{chain, figures};
use crate::canvas::layout::{self, Size};
use ratatui::layout::Rect;
use rumormill_scenario::preset::{MentionTarget, PanelKind, Stage, StagePanel};

const MAX_PANELS: usize = 3;
const MAX_FIGURES: usize = 4;
/// The minimum width in columns at which two panels may stand side by side with a third below. On a
/// narrower screen, three panels are too much to take in.
const ROOM_FOR_THREE: u16 = 100;
/// The width in columns below which the screen counts as a phone, where only the top of the page is
/// in view without scrolling.
const WIDER_THAN_PHONE: u16 = 80;
/// The percentage of a row's width that a panel of metrics takes beside another panel.
const FIGURES_SHARE: u16 = 36;

/// The size that a panel needs, including its frame.
#[derive(Clone, Copy)]
struct PanelSize {
    columns: u16,
    rows: u16,
    /// The most rows that the panel can make use of, or `None` if it can use any number.
    most_rows: Option<u16>,
}

#[derive(Clone, Copy)]
struct Slot<'a> {
    panel: &'a StagePanel,
    need: PanelSize,
    priority: Priority,
}

/// A panel's importance, which decides the order in which panels are dropped when room is short.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Background,
    /// The panel shows something that the slide's note mentions.
    Named,
    Main,
}

impl PanelSize {
    /// Returns the size that a kind of panel needs. The main panel needs enough to be understood on
    /// its own, and any other enough to be recognized.
    fn of(kind: PanelKind, is_main: bool, stage: &Stage, size: Size) -> Self {
        let content = match kind {
            PanelKind::Network if is_main => Self { columns: 50, rows: 12, most_rows: None },
            PanelKind::Network => Self { columns: 36, rows: 8, most_rows: None },
            PanelKind::Curve if is_main => Self { columns: 48, rows: 10, most_rows: None },
            PanelKind::Curve => Self { columns: 40, rows: 7, most_rows: None },
            PanelKind::Figures => Self { columns: 30, rows: 5, most_rows: None },
            PanelKind::Mempool => Self { columns: 50, rows: 8, most_rows: None },
            PanelKind::Peers => Self { columns: 56, rows: 6, most_rows: None },
            PanelKind::Block => Self { columns: 56, rows: 8, most_rows: None },
            PanelKind::Streams => Self { columns: 56, rows: 7, most_rows: None },
            PanelKind::Download => Self { columns: 56, rows: 6, most_rows: None },
            PanelKind::Chain => {
                let rows = chain::rows(stage);
                Self { columns: 56, rows: *rows.start(), most_rows: Some(*rows.end()) }
            }
            _ => Self { columns: 56, rows: 15, most_rows: None },
        };

        let border = size.border_rows();
        Self {
            rows: content.rows + border,
            most_rows: content.most_rows.map(|rows| rows + border),
            ..content
        }
    }
}

/// Returns whether a kind of panel reads from left to right, and so never shares its row with just
/// one other panel.
const fn is_wide(kind: PanelKind) -> bool {
    use PanelKind::{Chain, Conversation, Download, Hash, Punch, Streams, Tamper};
    matches!(kind, Chain | Download | Conversation | Punch | Streams | Tamper | Hash)
}

/// Returns the slide's panels, with any metrics that only its note mentions. Those join the first
/// panel of metrics, or else get their own.
fn panels(stage: &Stage) -> Vec<StagePanel> {
    let mut panels = stage.panels[..stage.panels.len().min(MAX_PANELS)].to_vec();
    let added = figures::unlisted(stage);
    if added.is_empty() {
        return panels;
    }

    if let Some(StagePanel::Figures { show, .. }) =
        panels.iter_mut().find(|panel| panel.kind() == PanelKind::Figures)
    {
        show.extend(added);
        show.truncate(MAX_FIGURES);
    } else if panels.len() < MAX_PANELS {
        // Figures stand to the right of a picture, and above whatever takes a whole row.
        let place = panels.iter().position(|panel| is_wide(panel.kind())).unwrap_or(panels.len());
        panels.insert(place, StagePanel::Figures { title: None, show: added });
    }
    panels
}

/// Returns whether a panel shows a block or a metric that the slide's note mentions.
fn shows_subject(panel: &StagePanel, stage: &Stage) -> bool {
    match panel {
        StagePanel::Chain => {
            stage.mentions.iter().any(|mention| matches!(mention.subject, MentionTarget::Block(_)))
        }
        _ => panel.figures().iter().any(|figure| figures::is_named(stage, *figure)),
    }
}

/// Returns the panels of a slide that fit into `area`, each with its part of it.
pub(super) fn arrange(stage: &Stage, area: Rect, size: Size) -> Vec<(StagePanel, Rect)> {
    let panels = panels(stage);

    // The main panel is the one that the preset names, or else its last one.
    let main_kind =
        stage.main_panel.filter(|kind| stage.panels.iter().any(|panel| panel.kind() == *kind));
    let main_kind = main_kind
        .or_else(|| stage.panels.iter().take(MAX_PANELS).next_back().map(StagePanel::kind));
    let main = panels.iter().rposition(|panel| Some(panel.kind()) == main_kind);

    let mut slots = Vec::new();
    for (position, panel) in panels.iter().enumerate() {
        let is_main = Some(position) == main;
        let priority = if is_main {
            Priority::Main
        } else if shows_subject(panel, stage) {
            Priority::Named
        } else {
            Priority::Background
        };
        slots.push(Slot {
            panel,
            need: PanelSize::of(panel.kind(), is_main, stage, size),
            priority,
        });
    }

    // On a phone the main panel goes to the top, where it is in view.
    if area.width < WIDER_THAN_PHONE {
        slots.sort_by_key(|slot| slot.priority != Priority::Main);
    }

    // The least important panel is dropped until the others fit.
    while slots.len() > 1 {
        if let Some(areas) = shapes(&slots, area.width).iter().find_map(|rows| place(rows, area)) {
            return areas;
        }
        let least = (0..slots.len()).min_by_key(|position| slots[*position].priority);
        slots.remove(least.unwrap_or(0));
    }
    slots.into_iter().map(|slot| (slot.panel.clone(), area)).collect()
}

/// Returns the possible ways to group the panels into rows, the best first.
fn shapes<'s, 'a>(slots: &'s [Slot<'a>], width: u16) -> Vec<Vec<&'s [Slot<'a>]>> {
    let stacked = slots.chunks(1).collect();
    match slots {
        [left, right] if !is_wide(left.panel.kind()) && !is_wide(right.panel.kind()) => {
            vec![vec![slots], stacked]
        }
        [_, _, _] if width >= ROOM_FOR_THREE => vec![slots.chunks(2).collect(), stacked],
        _ => vec![stacked],
    }
}

/// Assigns an area to each panel of these rows, or returns `None` if any would get less than it
/// needs.
fn place(rows: &[&[Slot<'_>]], area: Rect) -> Option<Vec<(StagePanel, Rect)>> {
    let mut areas = Vec::new();
    let mut rest = area;
    for (slots, height) in rows.iter().zip(heights(rows, area.height)?) {
        let row;
        (row, rest) = layout::top(rest, height);
        match slots {
            [left, right] => {
                let (first, second) = layout::left(row, left_width(left, right, row.width)?);
                areas.extend([(left.panel.clone(), first), (right.panel.clone(), second)]);
            }
            _ => areas.extend(slots.iter().map(|slot| (slot.panel.clone(), row))),
        }
    }
    Some(areas)
}

fn left_width(left: &Slot<'_>, right: &Slot<'_>, width: u16) -> Option<u16> {
    let percent = match (left.panel.kind(), right.panel.kind()) {
        (PanelKind::Figures, PanelKind::Figures) => 50,
        (PanelKind::Figures, _) => FIGURES_SHARE,
        (_, PanelKind::Figures) => 100 - FIGURES_SHARE,
        _ => 50,
    };
    let most = width.checked_sub(right.need.columns).filter(|most| *most >= left.need.columns)?;
    Some(layout::share(width, percent).clamp(left.need.columns, most))
}

/// Returns the height of each row of panels, or `None` if they don't fit. Each row gets what it
/// needs, and the rest is dealt out evenly to those that can use it.
fn heights(rows: &[&[Slot<'_>]], height: u16) -> Option<Vec<u16>> {
    let least = |slots: &&[Slot<'_>]| slots.iter().map(|slot| slot.need.rows).max().unwrap_or(0);
    let most = |slots: &[Slot<'_>]| {
        slots.iter().map(|slot| slot.need.most_rows.unwrap_or(u16::MAX)).max().unwrap_or(0)
    };
    let mut heights: Vec<u16> = rows.iter().map(least).collect();

    for _ in 0..height.checked_sub(heights.iter().sum())? {
        let growing = heights.iter_mut().zip(rows).filter(|(height, slots)| **height < most(slots));
        match growing.min_by_key(|(height, _)| **height) {
            Some((lowest, _)) => *lowest += 1,
            None => break,
        }
    }
    Some(heights)
}

#[cfg(test)]
mod tests {
    use super::*;
    use PanelKind::{Chain, Curve, Figures, Network};
    use rumormill_scenario::catalogue::Figure;
    use rumormill_scenario::preset::StageFigure;

    const PROJECTOR: Rect = Rect::new(0, 4, 80, 18);
    const LARGE: Rect = Rect::new(0, 7, 130, 31);
    const PHONE: Rect = Rect::new(0, 1, 60, 36);

    fn arranged(
        panels: &[PanelKind],
        main_panel: Option<PanelKind>,
        area: Rect,
    ) -> Vec<(PanelKind, Rect)> {
        let panel = |kind: &PanelKind| match kind {
            Network => StagePanel::Network,
            Figures => {
                StagePanel::Figures { title: None, show: vec![StageFigure::Number(Figure::Stale)] }
            }
            Curve => StagePanel::Curve { figure: StageFigure::Number(Figure::Stale), beside: None },
            _ => StagePanel::Chain,
        };
        let stage =
            Stage { panels: panels.iter().map(panel).collect(), main_panel, ..Stage::default() };

        let size = if area == LARGE { Size::Full } else { Size::Compact };
        arrange(&stage, area, size).into_iter().map(|(panel, area)| (panel.kind(), area)).collect()
    }

    fn kinds(panels: &[PanelKind], main_panel: Option<PanelKind>, area: Rect) -> Vec<PanelKind> {
        arranged(panels, main_panel, area).into_iter().map(|(kind, _)| kind).collect()
    }

    #[test]
    fn other_panels_give_way_to_the_main_one() {
        let all = [Network, Figures, Chain];
        assert_eq!(kinds(&all, None, LARGE), all);
        assert_eq!(
            kinds(&all, None, PHONE),
            [Chain, Network, Figures],
            "the main panel is in view without scrolling"
        );
        assert_eq!(kinds(&all, None, PROJECTOR), [Figures, Chain]);
        assert_eq!(kinds(&all, Some(Network), PROJECTOR), [Network]);
        assert_eq!(
            kinds(&all, Some(Curve), PROJECTOR),
            [Figures, Chain],
            "a panel that isn't there can't be the main one"
        );
        assert_eq!(kinds(&all, Some(Figures), Rect::new(0, 0, 60, 3)), [Figures]);
    }

    #[test]
    fn last_panel_has_the_whole_width_and_no_more_rows_than_it_can_use() {
        let areas: Vec<_> = arranged(&[Network, Figures, Chain], None, LARGE)
            .into_iter()
            .map(|(_, area)| area)
            .collect();
        assert_eq!(
            areas,
            [Rect::new(0, 7, 83, 17), Rect::new(83, 7, 47, 17), Rect::new(0, 24, 130, 14)]
        );
    }

    #[test]
    fn panels_never_overlap_or_leave_their_area() {
        for (width, height) in
            (0..140).step_by(7).flat_map(|width| (0..45).map(move |height| (width, height)))
        {
            let area = Rect::new(2, 3, width, height);
            let areas = arranged(&[Curve, Figures, Chain], Some(Curve), area);
            assert!(areas.iter().any(|(kind, _)| *kind == Curve));
            for (position, (_, own)) in areas.iter().enumerate() {
                assert!(own.right() <= area.right() && own.bottom() <= area.bottom(), "{areas:?}");
                assert!(
                    areas[..position].iter().all(|(_, other)| !other.intersects(*own)),
                    "{areas:?}"
                );
            }
        }
    }
}
