//! Makes each kind of mistake in each fault of the schema. The error must name the cause, and doing
//! what its hint says must lead to a valid timeline.

use super::*;
use crate::preset::check::fault_table::{FaultName, fault_names};
use crate::values::units::Unit;
use std::collections::{BTreeMap, BTreeSet};
use toml::{Table, Value as Toml};

/// A preset in which any fault can occur. Its last node joins later.
const CLUSTER: &str = "seed = 1\ntopology.kind = 'mesh'\n\
                       [nodes]\ncount = 4\nstarts = 'n0..n2'\n\
                       mining = { nodes = 'all', block_time = '5s' }\n";

/// The most hints that it may take to mend an entry.
const MAX_HINTS: usize = 4;

/// The first mistake in a timeline.
#[derive(Debug)]
struct Mistake {
    what: String,
    marked: String,
    hint: String,
}

/// Returns a valid value for one of a fault's keys. No two keys of a fault get the same node.
fn sample(fault: FaultName, key: &str) -> Toml {
    let Some(schema) = fault.variant.property(key) else { return "1s".into() };
    let position = fault.variant.required().position(|other| other == key).unwrap_or_default();
    if let Some(names) = names(schema) {
        return names[0].into();
    }

    match (Unit::of(schema), schema["type"].as_str()) {
        (Some(Unit::Node | Unit::Nodes), _) => format!("n{}", 3 - position).into(),
        (Some(Unit::Duration | Unit::ClockSkew), _) => "1s".into(),
        (Some(Unit::Share), _) => "10%".into(),
        (Some(Unit::Bandwidth), _) => "1 MB/s".into(),
        (Some(Unit::Coins), _) | (None, Some("integer")) => 2.into(),
        (None, Some("boolean")) => true.into(),
        (None, Some("string")) => "hello".into(),
        (None, Some("array")) => vec!["n0"].into(),
        _ => panic!("there is no sample for `{key}`"),
    }
}

/// Returns the keys without which a fault is incomplete, its name first.
fn needed_keys(fault: FaultName) -> Vec<&'static str> {
    std::iter::once(fault.key).chain(fault.variant.required().skip(1)).collect()
}

fn table_of(fault: FaultName) -> Table {
    needed_keys(fault).into_iter().map(|key| (key.to_owned(), sample(fault, key))).collect()
}

/// Returns a timeline entry with the keys in `timing` and a fault table.
fn entry(timing: &str, table: Table) -> Table {
    let mut entry: Table = timing.parse().unwrap();
    entry.insert("fault".to_owned(), table.into());
    entry
}

/// Returns an entry in which any fault is valid, even one that only the user can cause.
fn manual_entry(table: Table) -> Table {
    entry("at = '1s'\nmanual = true", table)
}

fn mistakes(entry: &Table) -> Vec<Mistake> {
    let text = format!("timeline = [\n{}\n]\n{CLUSTER}", Toml::from(entry.clone()));
    let Err(PresetError::Wrong { report, .. }) = Preset::parse("mine.toml", &text) else {
        return Vec::new();
    };

    let mut mistakes = Vec::new();
    for paragraph in report.split("\n\n") {
        let line = short(paragraph);
        let mut parts = line.split(" | ").map(str::to_owned);
        mistakes.push(Mistake {
            what: parts.next().unwrap(),
            marked: parts.next().unwrap(),
            hint: parts.next().unwrap_or_default(),
        });
    }
    mistakes
}

fn fault_in(entry: &mut Table) -> &mut Table {
    entry["fault"].as_table_mut().unwrap()
}

/// Returns the entry's fault table if that has `key`, and otherwise the entry itself.
fn owner<'e>(entry: &'e mut Table, key: &str) -> &'e mut Table {
    if fault_in(entry).contains_key(key) { fault_in(entry) } else { entry }
}

fn rename(entry: &mut Table, old: &str, new: &str) {
    let table = owner(entry, old);
    let value = table.remove(old).unwrap();
    table.insert(new.to_owned(), value);
}

/// Does what the hint of a mistake says, to an entry that is meant to have `fault`.
fn follow(mistake: &Mistake, entry: &mut Table, fault: FaultName) {
    let Mistake { what, marked, hint } = mistake;
    // The first advice counts, if a hint has several.
    let advice = hint.split([';', ':']).next().unwrap();
    let advice = advice.split(", or ").next().unwrap().split(", and add").next().unwrap();
    let keys: Vec<_> = advice.split('`').skip(1).step_by(2).collect();

    if advice.starts_with("did you mean") {
        rename(entry, marked, keys[0]);
    } else if advice.starts_with("replace") {
        rename(entry, keys[0], keys[1]);
        entry.retain(|key, _| !keys[2..].contains(&key));
    } else if advice.starts_with("remove") {
        for key in keys {
            owner(entry, key).remove(key).unwrap();
        }
    } else if let Some(choices) = advice.strip_prefix("add one of ") {
        assert!(choices.split(", ").any(|name| name == fault.key), "{mistake:?}");
        fault_in(entry).insert(fault.key.to_owned(), sample(fault, fault.key));
    } else if advice.starts_with("add") {
        fault_in(entry).insert(keys[0].to_owned(), sample(fault, keys[0]));
    } else if advice.contains("beside `fault`") {
        let value = fault_in(entry).remove(marked).unwrap();
        entry.insert(marked.clone(), value);
    } else if advice.contains("inside `fault`") {
        let value = entry.remove(marked).unwrap();
        fault_in(entry).insert(marked.clone(), value);
    } else if hint == "wanted: an entry with `at` and `manual = true`" {
        *entry = manual_entry(fault_in(entry).clone());
    } else if advice == "wanted" {
        let key = what.split('`').nth(1).unwrap();
        fault_in(entry).insert(key.to_owned(), sample(fault, key));
    } else {
        panic!("this hint can't be followed: {mistake:?} in {entry}");
    }
}

/// Follows the hints until the entry is valid.
fn mend(mut entry: Table, fault: FaultName) {
    let original = entry.to_string();
    for _ in 0..=MAX_HINTS {
        match mistakes(&entry).first() {
            Some(mistake) => follow(mistake, &mut entry, fault),
            None => return,
        }
    }
    panic!("the hints go in a circle for {original}");
}

/// Checks that an entry has exactly one mistake, whose message contains `cause`, and mends it.
fn expect(entry: Table, fault: FaultName, cause: &str) {
    let found = mistakes(&entry);
    let [mistake] = &found[..] else { panic!("{found:?} in {entry}") };
    assert!(mistake.what.contains(cause), "{mistake:?} in {entry}");
    mend(entry, fault);
}

#[test]
fn every_fault_is_valid_with_its_needed_keys() {
    for &fault in fault_names() {
        let found = mistakes(&manual_entry(table_of(fault)));
        assert!(found.is_empty(), "{found:?}");
    }
}

#[test]
fn missing_key_is_named() {
    for &fault in fault_names() {
        for key in needed_keys(fault) {
            let mut table = table_of(fault);
            table.remove(key);
            let cause = if key == fault.key {
                "the fault itself is missing".to_owned()
            } else {
                format!("`{}` needs `{key}`", fault.key)
            };
            expect(manual_entry(table), fault, &cause);
        }
    }
}

#[test]
fn misspelled_key_is_corrected() {
    for &fault in fault_names() {
        for key in needed_keys(fault) {
            let typo = format!("{key}x");
            let mut entry = manual_entry(table_of(fault));
            rename(&mut entry, key, &typo);

            assert_eq!(mistakes(&entry)[0].hint, format!("did you mean `{key}`?"));
            expect(entry, fault, &format!("unknown key `{typo}`"));
        }
    }
}

#[test]
fn wrong_value_is_named() {
    for &fault in fault_names() {
        for key in needed_keys(fault) {
            let mut table = table_of(fault);
            table[key] = Toml::Float(-1.5);
            expect(manual_entry(table), fault, &format!("`{key}` is -1.5"));
        }
    }

    let heal = *fault_names().iter().find(|fault| fault.key == "heal").unwrap();
    for timing in ["at = '1s'", "at = '1s'\nmanual = true", "when = 'fork'"] {
        expect(entry(timing, "heal = false".parse().unwrap()), heal, "`heal` is false");
    }
}

#[test]
fn key_of_another_fault_is_named() {
    let mut shared = BTreeMap::new();
    for &other in fault_names() {
        for key in other.variant.required().skip(1) {
            shared.insert(key, sample(other, key));
        }
    }

    for &fault in fault_names() {
        for (key, value) in shared.iter().filter(|(key, _)| fault.variant.property(key).is_none()) {
            let mut table = table_of(fault);
            table.insert((*key).to_owned(), value.clone());

            let found = mistakes(&manual_entry(table.clone()));
            assert_eq!(found[0].what, format!("`{key}` cannot be used with `{}`", fault.key));
            mend(manual_entry(table), fault);
        }
    }
}

#[test]
fn second_fault_in_a_table_is_sent_to_its_own_entry() {
    for (position, &first) in fault_names().iter().enumerate() {
        for &second in &fault_names()[..position] {
            let mut table = table_of(first);
            table.extend(table_of(second));
            let is_one_fault = first.variant.property(second.key).is_some()
                || second.variant.property(first.key).is_some();
            if is_one_fault {
                continue;
            }

            let found = mistakes(&manual_entry(table));
            let [mistake] = &found[..] else { panic!("{found:?}") };
            let named: BTreeSet<_> = mistake.what.split('`').skip(1).step_by(2).collect();
            assert_eq!(named, BTreeSet::from([first.key, second.key]));
            assert!(mistake.hint.starts_with("use a separate entry"), "{mistake:?}");
        }
    }
}

#[test]
fn hints_lead_to_a_valid_entry_whatever_its_timing() {
    const TIMINGS: [&str; 11] = [
        "at = '1s'",
        "at = '1s'\nmanual = true",
        "at = '1s'\nrepeat = true",
        "at = '1s'\nfor = '1s'",
        "every = '5s'",
        "every = '5s'\nat = '1s'\nuntil = '9s'",
        "every = '5s'\nat = '1s'\nmanual = true",
        "session = '5s'\nuntil = '9s'",
        "when = 'time'\nrepeat = true",
        "when = 'fork'\nrepeat = true",
        "when = 'fork'\nmanual = true",
    ];
    const MORE_KEYS: [&str; 6] =
        ["", "for = '1s'", "undo = true", "undo = true\nfor = '1s'", "number = 1", "every = '5s'"];

    for &fault in fault_names() {
        for timing in TIMINGS {
            mend(entry(timing, table_of(fault)), fault);
        }
        for timing in ["at = '1s'", "at = '1s'\nmanual = true", "every = '5s'"] {
            for more in MORE_KEYS {
                let mut table = table_of(fault);
                table.extend(more.parse::<Table>().unwrap());
                mend(entry(timing, table), fault);
            }
        }
    }
}
