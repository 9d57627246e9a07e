//! What the page shows as HTML beside the dashboard: the clock, the story, and the account of a
//! member of a class.

use crate::run::Run;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::preset::Sequel;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};
use rumormill_scenario::state::model::{Clock, ClockMode, ObservedPayment, Snapshot};
use rumormill_scenario::values::{format, parse_coins};
use rumormill_ui::App;
use serde_json::{Value, json};
use std::time::Duration;

/// The number of latest payments that the page shows a class member.
const SHOWN_PAYMENTS: usize = 8;

pub(crate) fn to_json(
    snapshot: &Snapshot,
    app: &App,
    run: Option<&Run>,
    is_member: bool,
) -> String {
    let Clock { mode, speed_percent, .. } = snapshot.clock;
    let length = snapshot
        .recording
        .as_ref()
        .map(|recording| recording.length)
        .or(run.map(|run| run.simulation.duration()));
    let last_action = run.map_or(Duration::ZERO, Run::last_planned_action);
    let is_at_rest = mode == ClockMode::Paused && shows(app, snapshot);
    let trace_hash = match run {
        Some(run) if is_at_rest && !run.is_skipping() => run.simulation.trace_hash(),
        _ => None,
    };

    json!({
        // The moment on the screen.
        "seconds": app.shown().clock.position().as_secs_f64(),
        // The latest moment that the run or the user's actions have reached.
        "reached": snapshot.clock.position().max(last_action).as_secs_f64(),
        "traceHash": trace_hash.map(|hash| hash.to_string()),
        // The length of the recording or the preset. A simulation goes on after it.
        "length": length.map(|length| length.as_secs_f64()),
        "isPaused": mode != ClockMode::Live,
        "isSkipping": run.is_some_and(Run::is_skipping),
        // A multiple of real time; null is as fast as possible.
        "speed": (speed_percent != Clock::FULL_SPEED).then(|| f64::from(speed_percent) / 100.0),
        "slide": slide(app, snapshot),
        // A lesson has two runs, and so no single time.
        "isLesson": run.is_some_and(|run| run.simulation.is_lesson()),
        // The times of the notes so far, or of all notes in a recording.
        "steps": note_times(snapshot).iter().map(Duration::as_secs_f64).collect::<Value>(),
        "hasStage": snapshot.stage.is_some(),
        "isOnStage": app.is_on_stage(),
        "hashedText": app.hashed_text(),
        "isOver": snapshot.stage.as_ref().is_some_and(|stage| stage.is_over()),
        "storySetsSpeed": snapshot.story.iter().any(|moment| moment.scene.speed.is_some()),
        // The page shows buttons only for these actions.
        "actions": app.actions().collect::<Value>(),
        "changeCount": run.map_or(0, |run| run.change_count),
        "account": is_member.then(|| account(snapshot)),
    })
    .to_string()
}

/// Returns whether the dashboard shows the `latest` snapshot, and not an earlier moment.
pub(crate) fn shows(app: &App, latest: &Snapshot) -> bool {
    app.shown().generation == latest.generation
}

/// Returns the times of the story's notes up to its end: all of a recording's, or else those so
/// far.
fn note_times(snapshot: &Snapshot) -> Vec<Duration> {
    let mut times = match &snapshot.recording {
        Some(recording) => recording.notes.clone(),
        None => {
            let notes = snapshot.story.iter().filter(|moment| moment.scene.note.is_some());
            notes.map(|moment| moment.at).collect()
        }
    };
    if let Some(end) = snapshot.stage.as_ref().and_then(|stage| stage.end) {
        times.retain(|at| *at <= end);
    }
    times
}

/// Describes the slide that is on the screen, as JSON for the page. It may be an earlier one than
/// the latest.
fn slide(app: &App, latest: &Snapshot) -> Value {
    let shown = app.shown();
    let stage = shown.stage.as_deref();
    let ending = stage.filter(|stage| stage.end.is_some());
    let mentions = stage.map_or(&[][..], |stage| &stage.mentions);
    let description = stage.map_or("", |stage| stage.first_words(&shown.about));
    json!({
        "note": shown.note().map_or(description, |(_, note)| note),
        "hasSteps": shown.slide > 0 || shown.steps().is_some(),
        "seconds": shown.note().map(|(at, _)| at.as_secs_f64()),
        "step": step(shown),
        "isPast": shown.slide < latest.slide,
        "isWaiting": app.waits_on_slide(),
        "isApproaching": app.approaches_slide(),
        "isHurrying": app.skips_to_slide(),
        "hasEnded": ending.is_some(),
        "sequel": ending.and_then(|stage| stage.sequel.as_ref()).map(sequel),
        // The words of the note that stand out in the picture.
        "mentions": mentions.iter().map(|mention| mention.text.as_str()).collect::<Value>(),
        "isFirst": shown.slide <= u32::from(app.waits_on_slide()),
        "isAnswer": app.is_at_answer(),
        "isOffScript": stage.is_some_and(|stage| stage.is_off_script),
        "isAutoplaying": app.is_autoplaying(),
    })
}

/// Returns the demo or lesson that follows this one as JSON: its name in a URL, and the label of
/// the link to it.
fn sequel(sequel: &Sequel) -> Value {
    match sequel {
        Sequel::Demo(name) => json!({ "name": name, "label": format!("Next demo: {name}") }),
        Sequel::Lesson(number) => {
            let title = sequel.summary().unwrap_or_default();
            json!({ "name": format!("lesson-{number}"), "label": format!("Next lesson: {title}") })
        }
    }
}

/// Returns the number by which a URL names the shown slide. The notes that follow the end of a
/// story have none.
fn step(shown: &Snapshot) -> Option<u32> {
    let stage = shown.stage.as_ref()?;
    let (at, _) = shown.note()?;
    stage.end.is_none_or(|end| at <= end).then_some(shown.slide)
}

/// Returns a class member's balance, its latest payments in both directions, and the other members,
/// as JSON for the page.
fn account(snapshot: &Snapshot) -> Option<Value> {
    let own = snapshot.nodes.first()?;
    let account = own.id.parse::<NodeId>().ok()?.account();
    let payments: Value = snapshot
        .payments
        .iter()
        .filter_map(|payment| own_payment(snapshot, account, payment))
        .take(SHOWN_PAYMENTS)
        .collect();
    let receivers: Value = snapshot
        .others
        .iter()
        .filter(|(_, id)| *id != own.id)
        .map(|(name, id)| json!({ "name": name, "account": id }))
        .collect();

    Some(json!({
        "name": own.name,
        "balance": format::coins(own.balance),
        "payments": payments,
        "receivers": receivers,
    }))
}

/// Describes a payment as JSON for the page, if it is from or to `account`.
fn own_payment(
    snapshot: &Snapshot,
    account: AccountId,
    payment: &ObservedPayment,
) -> Option<Value> {
    let transfer = payment.transfer;
    let is_sent = transfer.from == account;
    if !is_sent && transfer.to != account {
        return None;
    }

    let other = snapshot.account_name(if is_sent { &transfer.to } else { &transfer.from });
    let state: &str = (&payment.status).into();
    Some(json!({
        "isSent": is_sent,
        "other": other,
        "amount": format::coins(transfer.amount),
        "state": state,
    }))
}

/// Builds the command for a payment that a class member has entered in the page's form, or says
/// what is wrong with it.
pub(crate) fn payment(
    snapshot: &Snapshot,
    account: &str,
    amount: &str,
) -> Result<HostCommand, String> {
    let (name, to) = snapshot
        .others
        .iter()
        .find(|(_, id)| id == account)
        .cloned()
        .ok_or("Choose a receiver.")?;
    // A comma counts as a decimal point, because many phones have only that on their keypad.
    let amount = parse_coins(&amount.trim().replace(',', ".")).ok().filter(|amount| *amount > 0);
    let amount = amount.ok_or("Write an amount such as 5 or 2.50.")?;
    let balance = snapshot.nodes.first().map_or(0, |own| own.balance);
    if balance < amount.saturating_add(DEFAULT_FEE) {
        let [balance, amount, fee] = [balance, amount, DEFAULT_FEE].map(format::coins);
        return Err(format!("You have {balance} coins, and need {amount} and the fee of {fee}."));
    }
    Ok(HostCommand::Node(0, NodeRequest::Pay { to, name, amount, fee: DEFAULT_FEE }))
}
