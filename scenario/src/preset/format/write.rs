//! Writes a preset as a TOML file.
//!
//! The `toml` crate's serializer can't do this, because the model holds plain numbers, and only the
//! schema says in which unit a preset spells each one. The text is also a stored format: sweeps
//! hash it, and a cluster derives its genesis block from it, so no library's update may change it.

use super::schema::{Variant, is_free_table, schema};
use crate::preset::model::tuning::Tuning;
use crate::preset::{ManualEntry, Preset, TimelineEntry};
use crate::values::units::Unit;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::time::Duration;

impl Preset {
    /// Serializes the preset as a TOML file. Parsing that gives the same preset, except for its
    /// name. Randomly drawn values become fixed ones.
    pub fn to_toml(&self) -> String {
        let mut preset = self.clone();
        preset.nodes.count -= preset.nodes.groups.iter().map(|group| group.count).sum::<u32>();
        let mut text = String::new();
        if let Ok(Value::Object(mut table)) = serde_json::to_value(&preset) {
            if let Some(Value::Array(timeline)) = table.get_mut("timeline") {
                timeline.extend(preset.random_faults.iter().map(|fault| json!(fault)));
                timeline.extend(preset.story.iter().map(|moment| json!(moment)));
                timeline.sort_by_cached_key(|item| {
                    Duration::deserialize(&item["at"]).unwrap_or_default()
                });
                timeline.extend(preset.triggers.iter().map(|trigger| json!(trigger)));
                timeline.extend(preset.manual.iter().map(manual_table));
            }
            table["topology"]["link"] = json!(preset.additional_links);
            write_table(&mut text, "", schema(), &table);
        }
        text
    }

    /// Serializes the preset for a person to edit, with its manual entries at the end.
    ///
    /// Unlike [`Preset::to_toml`], this keeps the random faults in their order, from which their
    /// times are drawn.
    pub(crate) fn to_saved_toml(&self) -> String {
        let script = Self { random_faults: Vec::new(), manual: Vec::new(), ..self.clone() };
        let mut text = script.to_toml();

        let timeline = property(schema(), &Map::new(), "timeline");
        write_section(&mut text, "timeline", timeline, &json!(self.random_faults));
        if !self.manual.is_empty() {
            text.push_str(MANUAL_HEADING);
            let entries = self.manual.iter().map(manual_table).collect();
            write_section(&mut text, "timeline", timeline, &entries);
        }
        text
    }
}

/// The comment above the manual entries of a saved run.
const MANUAL_HEADING: &str = "
# Your actions and notes. A simulation repeats exactly as long as the faults stay as they are.
# You can change, add and remove notes freely.
";

fn manual_table(entry: &ManualEntry) -> Value {
    let mut table = json!(entry);
    table["manual"] = json!(true);
    table
}

impl Tuning {
    /// Serializes the tuning tables as they are written in a TOML file.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        if let Value::Object(tables) = json!(self) {
            write_table(&mut text, "", schema(), &tables);
        }
        text
    }
}

impl TimelineEntry {
    /// Serializes the entry as an inline table for the `timeline` of a preset file, such as
    /// `{ at = "5s", fault = { kill = "n2", for = "3s" } }`.
    pub(crate) fn to_toml(&self) -> String {
        let entry = serde_json::to_value(self).unwrap_or_default();
        inline(&property(schema(), &Map::new(), "timeline")["items"], &entry).unwrap_or_default()
    }
}

/// Writes the keys of a table, then the tables in it. Lists of tables have a header each, as have
/// the tables at the top; others are written inline.
fn write_table(text: &mut String, path: &str, schema: &Value, table: &Map<String, Value>) {
    let is_top_level = path.is_empty();
    let mut sections = Vec::new();
    for (key, value) in table {
        let key_schema = property(schema, table, key);
        if has_header(key_schema, value, is_top_level) {
            sections.push((key, key_schema, value));
        } else if let Some(value) = inline(key_schema, value) {
            text.push_str(&format!("{key} = {value}\n"));
        }
    }

    for (key, key_schema, value) in sections {
        let path = if is_top_level { key.clone() } else { format!("{path}.{key}") };
        write_section(text, &path, key_schema, value);
    }
}

/// Returns whether a value is written under a `[header]` or `[[header]]`, rather than inline.
fn has_header(schema: &Value, value: &Value, is_top_level: bool) -> bool {
    match value {
        Value::Array(list) => list.first().is_some_and(Value::is_object),
        // A value with a unit, such as a duration, can be an object in JSON.
        Value::Object(_) => is_top_level && !is_free_table(schema) && Unit::of(schema).is_none(),
        _ => false,
    }
}

/// Writes a table under its header unless it is empty, or each table of an array under its own.
fn write_section(text: &mut String, path: &str, schema: &Value, value: &Value) {
    match value {
        Value::Object(table) => {
            let mut body = String::new();
            write_table(&mut body, path, schema, table);
            if !body.is_empty() {
                text.push_str(&format!("\n[{path}]\n{body}"));
            }
        }
        Value::Array(list) => {
            for table in list.iter().filter_map(Value::as_object) {
                text.push_str(&format!("\n[[{path}]]\n"));
                write_table(text, path, &schema["items"], table);
            }
        }
        _ => {}
    }
}

/// Returns the schema of `key`, from the variant of `schema` that matches `table`: among those with
/// the key and the table's tag, the one that lacks the fewest of the table's keys.
fn property<'s>(schema: &'s Value, table: &Map<String, Value>, key: &str) -> &'s Value {
    let variants = Variant::all(schema);
    if let [only] = variants.as_slice() {
        return only.property(key).unwrap_or(&Value::Null);
    }

    let tag_matches = |variant: &Variant<'_>| {
        variant.tag().is_none_or(|(tag, names)| {
            table.get(tag).and_then(Value::as_str).is_some_and(|name| names.contains(&name))
        })
    };
    let unknown_keys = |variant: &Variant<'_>| {
        let present = table.iter().filter(|(_, value)| !value.is_null());
        present.filter(|(key, _)| variant.property(key).is_none()).count()
    };
    let best = variants
        .into_iter()
        .filter(|variant| tag_matches(variant) && variant.property(key).is_some())
        .min_by_key(unknown_keys);
    best.and_then(|variant| variant.property(key)).unwrap_or(&Value::Null)
}

/// Formats a value as inline TOML, or returns `None` if it can be omitted because it is empty or
/// the default.
fn inline(schema: &Value, value: &Value) -> Option<String> {
    let quoted = |text: String| toml::Value::String(text).to_string();
    let written = match (Unit::of(schema), value) {
        (_, Value::Null) => return None,
        _ if is_free_table(schema) => toml::Value::try_from(value).ok()?.to_string(),
        (Some(unit), value) => {
            let text = unit.text(value);
            return (schema["default"] != text.as_str()).then(|| quoted(text));
        }
        (None, Value::String(text)) => quoted(text.clone()),
        (None, Value::Array(list)) if list.is_empty() => return None,
        (None, Value::Array(list)) => {
            let items: Vec<_> =
                list.iter().filter_map(|item| inline(&schema["items"], item)).collect();
            format!("[{}]", items.join(", "))
        }
        (None, Value::Object(table)) => {
            let pairs = table.iter().filter_map(|(key, value)| {
                Some(format!("{key} = {}", inline(property(schema, table, key), value)?))
            });
            format!("{{ {} }}", pairs.collect::<Vec<_>>().join(", "))
        }
        (None, Value::Number(number)) if schema["type"] == "integer" && number.is_f64() => {
            format!("{:.0}", number.as_f64()?)
        }
        (None, value) => value.to_string(),
    };
    (schema.get("default") != Some(value)).then_some(written)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::{Covers, Figure};
    use crate::limits::DEFAULT_FEE;
    use crate::preset::model::file_format::{Distribution, Stream, Uploads};
    use crate::preset::{
        Adversaries, AttackKind, BUILT_IN, Chain, DoubleSpend, EngineKind, Expectation, Fault,
        FaultRate, Group, LinkRule, Links, Mining, Misconduct, Moment, NetworkProfile, Nodes,
        Profile, RandomFault, Relay, Scene, Seal, Settings, StageFigure, StagePanel, SyncMode,
        TimedFault, TimelineEntry, TrafficRate, TransactionRelay, TransportKind, What, tuning,
    };
    use crate::topology::{AdditionalLinks, DegreeShare, Region, RegionLatency, Topology};
    use crate::values::{LinkChange, Selection, Speed};
    use proptest::option;
    use proptest::prelude::*;
    use proptest::sample::select;
    use std::time::Duration;

    /// Nodes besides those in the group.
    const PLAIN: u32 = 9;
    /// Nodes in the group.
    const GROUPED: u32 = 3;
    /// All nodes.
    const COUNT: u32 = PLAIN + GROUPED;
    /// Length of the run in milliseconds.
    const RUN: u64 = 600_000;

    /// Values of each type, and keys that mean something in other tables.
    fn params() -> Map<String, Value> {
        let params = json!({
            "a b": [],
            "list": [{ "kind": -1 }, [0.1, 1.0]],
            "seed": "two\nlines",
            "timing": { "shortest_request": true },
        });
        params.as_object().unwrap().clone()
    }

    fn stage() -> Vec<StagePanel> {
        let figures = StagePanel::Figures {
            title: None,
            show: vec![StageFigure::Number(Figure::BlockP95), StageFigure::Waits],
        };
        vec![
            StagePanel::Network,
            figures,
            StagePanel::Curve {
                figure: StageFigure::Number(Figure::Mined),
                beside: Some(StageFigure::Number(Figure::Stale)),
            },
        ]
    }

    fn text() -> impl Strategy<Value = String> {
        prop_oneof!["[ -~]{0,20}", any::<String>()]
    }

    fn time(least: u64, most: u64) -> impl Strategy<Value = Duration> {
        (least..=most).prop_map(Duration::from_millis)
    }

    fn selection() -> impl Strategy<Value = Selection> {
        prop_oneof![
            Just(Selection::All),
            proptest::collection::vec(0..COUNT, 1..5).prop_map(Selection::of_nodes),
            (0..COUNT).prop_map(|first| Selection::of_nodes(first..COUNT)),
        ]
    }

    /// With latency and jitter below `seconds`.
    fn change(seconds: u64) -> impl Strategy<Value = LinkChange> {
        let share = || option::of(0_u32..=1_000_000);
        let latency = move || option::of((0..seconds * 1_000_000).prop_map(Duration::from_micros));
        (
            latency(),
            latency(),
            share(),
            option::of(125_u64..12_500_000_000),
            share(),
            share(),
            share(),
        )
            .prop_map(|(latency, jitter, loss, bandwidth, reorder, duplicate, corrupt)| {
                LinkChange {
                    latency,
                    jitter,
                    loss,
                    bandwidth,
                    reorder,
                    duplicate,
                    corrupt,
                    cut: None,
                }
            })
    }

    /// A change that is not empty.
    fn cutting(seconds: u64) -> impl Strategy<Value = LinkChange> {
        (change(seconds), any::<bool>())
            .prop_map(|(change, cut)| LinkChange { cut: Some(cut), ..change })
    }

    fn profiles() -> impl Strategy<Value = Option<Profile>> {
        option::of(select(vec![
            Profile::Lab,
            Profile::Home,
            Profile::Laggy,
            Profile::Constrained,
            Profile::Bad,
        ]))
    }

    fn topology() -> impl Strategy<Value = Topology> {
        let even = || select(vec![2_u32, 4, 6]);
        prop_oneof![
            Just(Topology::Line),
            Just(Topology::Ring),
            Just(Topology::Star),
            option::of(2_u32..COUNT).prop_map(|degree| Topology::Mesh { degree }),
            (1_u32..9).prop_map(|arity| Topology::Tree { arity }),
            option::of(1_u32..9).prop_map(|width| Topology::Grid { width }),
            (2_u32..COUNT).prop_map(|degree| Topology::Random { degree }),
            (even(), 0_u32..=1_000_000)
                .prop_map(|(degree, rewire)| Topology::SmallWorld { degree, rewire }),
            (1_u32..COUNT).prop_map(|degree| Topology::ScaleFree { degree }),
            (1..COUNT, 1_u32..9, 1_u32..9).prop_map(|(first, degree, bridges)| {
                let region = |name: &str, nodes| Region {
                    name: name.to_owned(),
                    nodes: Selection::of([nodes]),
                };
                let regions =
                    vec![region("europe", 0..=first - 1), region("moon", first..=COUNT - 1)];
                let entry = |other: &str, millis| RegionLatency {
                    between: vec!["moon".to_owned(), other.to_owned()],
                    latency: Duration::from_millis(millis),
                };
                Topology::Regions {
                    regions,
                    degree,
                    bridges,
                    latency: vec![entry("europe", 1_300), entry("moon", 3)],
                }
            }),
            (1_u32..9, 0_u32..=1_000_000).prop_map(|(degree, share)| {
                let degrees = vec![
                    DegreeShare { degree, share },
                    DegreeShare { degree: 3, share: 1_000_000 - share },
                ];
                Topology::Degrees { degrees }
            }),
            (1..COUNT).prop_map(|last| {
                let mut edges: Vec<_> =
                    (1..COUNT).map(|node| (node - 1, node)).chain([(0, last)]).collect();
                edges.sort_unstable();
                edges.dedup();
                Topology::Edges { edges }
            }),
        ]
    }

    /// `late` nodes do not run from the start. Returns whether the fault can be undone.
    fn fault(late: Selection) -> impl Strategy<Value = (Fault, bool)> {
        let undone = prop_oneof![
            (selection(), selection(), any::<bool>(), cutting(60))
                .prop_map(|(from, to, one_way, change)| Fault::Link { from, to, one_way, change }),
            (1..COUNT).prop_map(|cut| Fault::Partition {
                groups: vec![Selection::of_nodes(0..cut), Selection::of_nodes(cut..COUNT)]
            }),
            selection().prop_map(Fault::Pause),
            selection().prop_map(Fault::Kill),
            selection().prop_map(Fault::Leave),
            selection().prop_map(Fault::DiskFull),
            (selection(), 1_i64..86_400_000, any::<bool>()).prop_map(|(nodes, millis, behind)| {
                Fault::ClockSkew { nodes, millis: if behind { -millis } else { millis } }
            }),
        ];
        prop_oneof![
            7 => undone.prop_map(|fault| (fault, true)),
            1 => selection().prop_map(|who| (Fault::Restart(who), false)),
            1 => Just((Fault::Join(late), false)),
        ]
    }

    fn timeline() -> impl Strategy<Value = Vec<TimelineEntry>> {
        let late = Selection::of_nodes(PLAIN..COUNT);
        let entry = (time(0, RUN / 2), fault(late), option::of(time(1, RUN / 2))).prop_map(
            |(at, (fault, undone), duration)| TimelineEntry {
                at,
                fault: TimedFault { kind: fault, duration: duration.filter(|_| undone) },
            },
        );
        proptest::collection::vec(entry, 0..6).prop_map(|mut entries| {
            entries.sort_by_key(|entry| entry.at);
            entries
        })
    }

    fn one_of_each_fault() -> Vec<Fault> {
        let nodes = Selection::of_nodes([1, 2, 3, 7]);
        let change = LinkChange {
            loss: Some(200_000),
            bandwidth: Some(10_000),
            cut: Some(true),
            ..LinkChange::default()
        };
        vec![
            Fault::Pause(nodes.clone()),
            Fault::Kill(nodes.clone()),
            Fault::Restart(nodes.clone()),
            Fault::Join(Selection::of_nodes([11])),
            Fault::Leave(nodes.clone()),
            Fault::DiskFull(nodes.clone()),
            Fault::Remove(nodes.clone()),
            Fault::Traffic(false),
            Fault::HEAL,
            Fault::Settle(false),
            Fault::Add { node: COUNT, to: nodes.clone(), bandwidth: Some(50_000) },
            Fault::Connect { from: 1, to: 2 },
            Fault::Unlink { from: 1, to: 2 },
            Fault::HashPower { share: 125_000, node: 3 },
            Fault::HashRate { rate: 0, node: 3 },
            Fault::Mining { is_on: false, nodes: Selection::All },
            Fault::Misbehave { node: 1, behavior: Misconduct::ForgedPayments },
            Fault::PauseSync { node: 0 },
            Fault::Rumor { text: String::new(), from: 0 },
            Fault::Ban { peer: 1, by: 0 },
            Fault::Unban { peer: 1, by: 0 },
            Fault::Disconnect { peer: 1, by: 0 },
            Fault::Dial { peer: 1, by: 0 },
            Fault::Forget { peer: 1, by: 0 },
            // These two have the values that `pay` and `double_spend` leave out as their defaults.
            Fault::Replace { nonce: 0, from: 1, to: 2, amount: 1_000, fee: DEFAULT_FEE },
            Fault::Cancel { nonce: 7, from: 1, fee: DEFAULT_FEE },
            Fault::Pay { amount: 1_250, from: 1, to: 2, fee: 5 },
            Fault::DoubleSpend {
                attacker: 1,
                attempt: DoubleSpend::against(2),
                borrow: Some(600_000),
            },
            Fault::Partition { groups: vec![nodes.clone()] },
            Fault::RandomPartition { groups: 3 },
            Fault::ClockSkew { millis: -90_000, nodes: nodes.clone() },
            Fault::Mine { blocks: 4, node: 3 },
            Fault::Link { change, from: nodes, to: Selection::All, one_way: true },
        ]
    }

    /// Any fault, with a duration or as an undo if it can be undone.
    fn action() -> impl Strategy<Value = TimedFault> {
        let kind = prop_oneof![
            8 => select(one_of_each_fault()),
            1 => (text(), 0..COUNT).prop_map(|(text, from)| Fault::Rumor { text, from }),
            1 => (any::<bool>(), selection())
                .prop_map(|(is_on, nodes)| Fault::Mining { is_on, nodes }),
        ];
        let undo = option::of(option::of(1_u32..100));
        (kind, option::of(time(1, RUN)), undo).prop_map(|(kind, duration, undo)| match undo {
            _ if !kind.can_be_undone() => kind.into(),
            Some(number) => Fault::Undo { fault: Box::new(kind), number }.into(),
            None => TimedFault { kind, duration },
        })
    }

    fn manual_entries() -> impl Strategy<Value = Vec<ManualEntry>> {
        let at = (0..=RUN * 1_000).prop_map(Duration::from_micros);
        let fault = (at.clone(), action())
            .prop_map(|(at, fault)| ManualEntry::Fault(TimelineEntry { at, fault }));
        let any_text = prop_oneof![text(), "(?s).{0,20}", "[\"'{}\\\\\r\n #]{0,9}"];
        let note = (at, any_text, option::of(0..COUNT)).prop_map(|(at, note, select)| {
            let scene = Scene { note: Some(note), pause: true, select, ..Scene::default() };
            ManualEntry::Note(Box::new(Moment { at, scene }))
        });

        proptest::collection::vec(prop_oneof![3 => fault, 1 => note], 0..12).prop_map(
            |mut entries| {
                entries.sort_by_key(ManualEntry::at);
                entries
            },
        )
    }

    fn random_fault() -> impl Strategy<Value = RandomFault> {
        let rate = (any::<bool>(), time(1_000, 7 * 86_400_000)).prop_map(|(session, mean)| {
            if session {
                FaultRate::Session { session: mean }
            } else {
                FaultRate::Every { every: mean }
            }
        });
        let kind = prop_oneof![
            selection().prop_map(Fault::Leave),
            cutting(60).prop_map(|change| Fault::Link {
                change,
                from: Selection::All,
                to: Selection::All,
                one_way: false
            }),
        ];
        (time(0, RUN / 2), rate, option::of(time(RUN / 2 + 1, RUN)), kind, option::of(time(1, RUN)))
            .prop_map(|(at, rate, until, kind, duration)| RandomFault {
                at,
                rate,
                until,
                fault: TimedFault { kind, duration },
            })
    }

    fn additional_links() -> impl Strategy<Value = AdditionalLinks> {
        (selection(), selection(), option::of(1_u32..9))
            .prop_map(|(from, to, degree)| AdditionalLinks { from, to, degree })
    }

    fn traffic() -> impl Strategy<Value = TrafficRate> {
        let rate = |most| prop_oneof![Just(0.0), 0.0..most];
        (rate(1_000.0), rate(125.0), 1_u64..1_024, selection()).prop_map(
            |(transactions_per_second, messages_per_second, message_size, nodes)| {
                // A table without traffic is not written.
                let has_traffic = transactions_per_second + messages_per_second > 0.0;
                let message_size = if messages_per_second > 0.0 {
                    message_size
                } else {
                    TrafficRate::default().message_size
                };
                let nodes = if has_traffic { nodes } else { Selection::All };
                let (min_fee, max_fee) =
                    if transactions_per_second > 0.0 { (5, 1_250) } else { (1, 10) };
                TrafficRate {
                    min_fee,
                    max_fee,
                    transactions_per_second,
                    messages_per_second,
                    message_size,
                    nodes,
                }
            },
        )
    }

    fn attack() -> impl Strategy<Value = AttackKind> {
        prop_oneof![
            time(1, 60_000).prop_map(|delay| AttackKind::Slow { delay }),
            (1_u32..100_000)
                .prop_map(|messages_per_second| AttackKind::Spam { messages_per_second }),
            select(vec![
                AttackKind::Silent,
                AttackKind::InvalidBlocks,
                AttackKind::InvalidTransactions,
                AttackKind::HeaderFlood,
                AttackKind::WithheldBodies,
                AttackKind::SelfishMining {
                    followers: None,
                    operator: Some("red".to_owned()),
                    strategy: vec!["* a".to_owned(), "w *mw w".to_owned()],
                },
                AttackKind::Equivocation,
                AttackKind::StaleAnnouncer,
                AttackKind::SlowLoris,
                AttackKind::BanBaiting,
            ]),
        ]
    }

    fn expectation() -> impl Strategy<Value = Expectation> {
        let what = select(vec![
            What::SameTip,
            Figure::SelectedHeight.into(),
            What::Synced,
            What::Bans,
            What::Reputation,
            Figure::BlockP50.into(),
            Figure::PaymentP95.into(),
            Figure::DuplicatesPerDelivery.into(),
            Figure::BytesPerBlock.into(),
            Figure::Memory.into(),
            Figure::Height.into(),
            Figure::Balance.into(),
            Figure::PublishedP95.into(),
            What::Events { kind: "reorg".to_owned() },
            What::TransactionsMined,
        ]);
        let when = prop_oneof![
            Just((None, None)),
            time(1, RUN).prop_map(|by| (Some(by), None)),
            time(0, RUN).prop_map(|from| (None, Some(from)))
        ];
        (what, selection(), 0_u64..1 << 28, option::of(0_u64..1 << 28), when).prop_map(
            |(what, nodes, least, more, (by, from))| {
                let number = |number: u64| match what.unit()? {
                    Unit::Number => Some(number as f64 / 64.0 - 9.5),
                    Unit::Seconds => Some(Duration::from_millis(number).as_secs_f64()),
                    _ => Some(number as f64),
                };
                let (at_least, at_most) =
                    (number(least), more.and_then(|more| number(least + more)));
                let selectable = what.covers() != Covers::Network
                    && !matches!(what, What::SameTip | What::Synced);
                let nodes = if selectable { nodes } else { Selection::All };
                Expectation { nodes, at_least, at_most, by, from, ..Expectation::of(what) }
            },
        )
    }

    prop_compose! {
        fn settings()(
            max_inbound in option::of(0_u32..1_000),
            max_outbound in option::of(0_u32..1_000),
            peer_exchange: Option<bool>,
            kademlia: Option<bool>,
            public: Option<bool>,
            networks in option::of(1_u32..1_000),
            bandwidth in option::of(32_000_u64..1_000_000),
        ) -> Settings {
            let profile = public.map(|public| {
                if public { NetworkProfile::Public } else { NetworkProfile::Lab }
            });
            Settings {
                max_inbound,
                max_outbound,
                peer_exchange,
                kademlia,
                profile,
                networks,
                sync: bandwidth.map(|_| SyncMode::Full),
                bandwidth,
                download: bandwidth.map(|rate| rate * 2),
                uploads: bandwidth.map(|_| Uploads::Sequential),
                nat: networks.map(|_| crate::preset::Nat::Home),
                hole_punching: kademlia,
            }
        }
    }

    prop_compose! {
        fn nodes_of_all_kinds()(
            mining in option::of((selection(), 1_u64..10_000_000, time(100, 3_600_000))),
            settings in settings(),
            own in settings(),
            name in "[a-m][a-z0-9_-]{0,9}",
            starts in prop_oneof![
                Just(Selection::of_nodes(0..PLAIN)),
                Just(Selection::of_nodes(2..PLAIN)),
                Just(Selection::Some(Vec::new())),
            ],
        ) -> Nodes {
            // Not the name of a region.
            let name = format!("g-{name}");
            Nodes {
                count: COUNT,
                mining: mining.map(|(nodes, tries_per_second, block_time)| Mining {
                    nodes,
                    seal: Seal::Work,
                    tries_per_second,
                    block_time,
                }),
                starts,
                settings,
                groups: vec![Group {
                    names: Vec::new(),
                    name,
                    count: GROUPED,
                    first: PLAIN,
                    mining: None,
                    hash_power: None,
                    joins: None,
                    settings: own,
                    params: params(),
                }],
            }
        }
    }

    prop_compose! {
        fn preset()(
            (title, about, seed, simulated) in (text(), text(), any::<u64>(), any::<bool>()),
            nodes in nodes_of_all_kinds(),
            (blocks, holders, constant_difficulty, max_transactions) in (
                0_u32..1_000_000,
                selection(),
                any::<bool>(),
                1_u32..=10_000,
            ),
            topology in topology(),
            links in (profiles(), change(5)),
            between in proptest::collection::vec(
                (selection(), selection(), any::<bool>(), profiles(), cutting(5)),
                0..3,
            ),
            (fan_out, push, delay) in (0_u32..=1_000, any::<bool>(), option::of(time(0, 60_000))),
            traffic in traffic(),
            (timeline, manual, is_judged) in (timeline(), manual_entries(), any::<bool>()),
            (measure_from, random_faults, additional_links) in (
                option::of(time(0, RUN - 1)),
                proptest::collection::vec(random_fault(), 0..3),
                proptest::collection::vec(additional_links(), 0..3),
            ),
            adversary in option::of((
                (0..COUNT).prop_map(|node| Selection::of_nodes([node])),
                attack(),
            )),
            expectations in proptest::collection::vec(expectation(), 0..5),
        ) -> Preset {
            let rule = |(from, to, one_way, profile, change)| {
                LinkRule { from, to, one_way, profile, change }
            };
            let streams = nodes.mining.iter().map(|mining| Stream {
                seal: if push { Seal::Clock } else { Seal::Work },
                block_time: mining.block_time,
                max_transactions: blocks % 100_000,
                reward: blocks,
            });
            let chain = Chain {
                blocks,
                nodes: holders,
                constant_difficulty,
                max_transactions,
                reward: max_transactions / 2,
                padding: (push && simulated).then_some(1_500_000),
                validation_time: (push && simulated).then_some(Duration::from_millis(30)),
                streams: streams.collect(),
            };
            let scene = Scene {
                stage: stage(),
                speed: Some(Speed::new(25)),
                note: Some("\"Now\"\nthen".to_owned()),
                pause: push,
                view: None,
                select: Some(1),
                main_panel: None,
                claims: vec!["stale > 0".to_owned()],
            };
            let moment = delay.map(|delay| Moment { at: 2 * delay, scene });
            let adversary = adversary.map(|(nodes, attack)| Adversaries { nodes, attack });
            let transactions =
                if push { TransactionRelay::Push } else { TransactionRelay::Announce };

            let mut preset = Preset {
                skipped_expectations: Vec::new(),
                needs_protocol: push.then(|| "raft".to_owned()),
                draws: Default::default(),
                main_panel: Some(crate::preset::PanelKind::Curve),
                stage: stage(),
                headline: None,
                speed: Some(0.25),
                triggers: Vec::new(),
                manual,
                is_judged,
                params: params(),
                changes: Vec::new(),
                warnings: Vec::new(),
                name: "mine".to_owned(),
                title,
                about,
                seed,
                transport: if simulated { TransportKind::Noise } else { TransportKind::Quic },
                engine: if simulated { EngineKind::Simulation } else { EngineKind::Sockets },
                duration: Some(Duration::from_millis(RUN)),
                measure_from,
                nodes,
                chain,
                topology,
                additional_links,
                links: Links {
                    profile: links.0,
                    change: links.1,
                    spread: delay.map(|delay| delay / 100),
                    distribution: Distribution::Uniform,
                    between: between.into_iter().map(rule).collect(),
                },
                relay: Relay {
                    fan_out: Some(fan_out),
                    transactions,
                    delay,
                    mesh: fan_out,
                    bandwidth: push.then_some(1_000_000),
                    peer_bandwidth: push.then_some(250_000),
                    message_rate: push.then_some(2_000),
                    message_burst: None,
                    seen_time: push.then_some(Duration::from_secs(90)),
                },
                sync: tuning::Sync {
                    mode: push.then_some(SyncMode::Snapshot),
                    keep_blocks: delay.map(|_| 500),
                    ..Default::default()
                },
                reputation: tuning::Reputation {
                    ban_after: push.then_some(30),
                    ..Default::default()
                },
                discovery: tuning::Discovery {
                    feeler_interval: delay.map(|delay| delay + Duration::from_secs(1)),
                    ..Default::default()
                },
                timing: tuning::Timing {
                    ping: push.then_some(Duration::from_millis(1_500)),
                    ..Default::default()
                },
                traffic,
                timeline,
                random_faults,
                story: moment.into_iter().collect(),
                adversaries: adversary.into_iter().collect(),
                expectations,
            };
            // Without peer exchange only links of the topology can change.
            let (edges, seeking) = (preset.edges(), preset.nodes.seek_peers());
            preset.random_faults.sort_by_key(|fault| fault.at);
            let begin = preset.measure_from.unwrap_or_default();
            preset.expectations.retain(|expectation| {
                !expectation.has_warm_up() || expectation.time().is_none_or(|at| at > begin)
            });
            preset.timeline.retain(|entry| {
                let Fault::Link { from, to, .. } = &entry.fault.kind else { return true };
                let joins = |a: u32, b: u32| from.contains(a) && to.contains(b);
                seeking || edges.iter().any(|(a, b)| joins(*a, *b) || joins(*b, *a))
            });
            preset
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(128))]

        #[test]
        fn written_preset_parses_to_the_same_preset(preset in preset()) {
            let text = preset.to_toml();
            let mut read = Preset::parse("mine", &text)
                .map_err(|error| TestCaseError::fail(format!("{error}\n{text}")))?;
            // Some rules select nodes without a link.
            read.warnings.clear();
            prop_assert_eq!(&read, &preset, "{}", text);

            let saved = Preset::parse("mine", &preset.to_saved_toml()).unwrap();
            prop_assert_eq!(&Preset { warnings: Vec::new(), ..saved }, &preset);

            // `toml::Table` has no numbers above 2^63, the parser does.
            if let Ok(table) = text.parse::<toml::Table>() {
                let json = serde_json::to_value(table).unwrap();
                let violations = crate::preset::format::schema::tests::violations(schema(), &json);
                prop_assert!(violations.is_empty(), "{:?}\n{}", violations, text);
            }
        }
    }

    #[test]
    fn built_in_presets_round_trip() {
        for (name, _) in BUILT_IN {
            let preset = Preset {
                draws: Default::default(),
                main_panel: Some(crate::preset::PanelKind::Curve),
                ..Preset::find(name).unwrap()
            };
            let text = preset.to_toml();
            assert_eq!(
                Preset::parse(name, &text).unwrap_or_else(|error| panic!("{error}\n{text}")),
                preset
            );
        }
    }

    #[test]
    fn every_fault_is_written_as_an_entry_of_a_timeline() {
        let faults = one_of_each_fault();
        let variants = Variant::all(crate::preset::format::schema::fault_schema());
        assert_eq!(faults.len(), variants.len(), "a fault is missing in `one_of_each_fault`");

        // Only a manual entry can have `settle`.
        for fault in faults.into_iter().filter(|fault| !matches!(fault, Fault::Settle(_))) {
            let duration = fault.can_be_undone().then_some(Duration::from_millis(2_500));
            let entry = TimelineEntry {
                at: Duration::from_secs(65),
                fault: TimedFault { kind: fault, duration },
            };
            let line = entry.to_toml();
            assert!(!line.contains('\n'), "{line}");
            let text = format!(
                "title = \"\"\nabout = \"\"\nseed = 1\ntimeline = [{line}]\ntopology = {{ kind = \
                 \"mesh\" }}\nnodes = {{ count = 12, starts = \"n0..n10\", mining = {{ nodes = \
                 \"all\", block_time = \"5s\" }} }}\n"
            );
            let preset = Preset::parse("fault", &text).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(preset.timeline, [entry], "{line}");
        }
    }

    #[test]
    fn written_preset_is_readable() {
        let wanted = r#"title = "Partition and heal"
about = "Two halves of the network mine separately for a minute and then reconnect. The lighter branch is dropped, all nodes agree on one tip, and no node is banned."
seed = 48
engine = "simulation"
duration = "3m"
main_panel = "chain"

[nodes]
count = 12
mining = { nodes = "n0..n3, n6..n9", block_time = "4s", tries_per_second = 50 }

[topology]
kind = "small-world"
degree = 4

[links]
profile = "home"

[[links.between]]
from = "n0..n5"
to = "n6..n11"
latency = "80ms"

[traffic]
transactions_per_second = 5.0

[[timeline]]
at = "1s"
note = ""#;
        let text = Preset::find("partition-heal").unwrap().to_toml();
        assert!(text.starts_with(wanted), "{text}");
        let fault = "\n[[timeline]]\nat = \"30s\"\nfault = { partition = [\"n0..n5\", \
                     \"n6..n11\"], for = \"1m\" }\n";
        assert!(text.contains(fault), "{text}");
    }
}
