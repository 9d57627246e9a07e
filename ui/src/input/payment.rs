//! Turns what the user types into a payment, or into the replacement of one.

use super::arguments::{Arguments, Kind, find_among, find_node, is_numeric, port_name, starts_id};
use super::followup::Followup;
use super::popup::{PopUp, ValidationError};
use crate::state::UiState;
use crate::state::peer_rows::PeerRow;
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};
use rumormill_scenario::state::model::{ObservedPayment, Peer, Snapshot, Transfer};
use rumormill_scenario::state::{fee_warning, lag_warning};
use rumormill_scenario::values::{self, format};

/// The number of an account's hex digits that the user is shown to confirm a payment. The 8 digits
/// of a short id could be matched by brute force.
const CONFIRMED_DIGITS: usize = 16;

struct Receiver {
    /// The receiver's account, as 64 hex digits.
    account: String,
    /// Whether the user has to confirm the receiver, because it was matched by a name that a peer
    /// claims for itself, or by digits that could also be a port.
    needs_confirmation: bool,
}

/// Reads the arguments of `:pay [PAYER] RECEIVER AMOUNT [FEE]`, in which the numbers may also come
/// before the names.
///
/// The first number is the amount, and the second the fee. Of the remaining words, the last is the
/// receiver, and one before it the payer, which defaults to the selected node.
///
/// A port can name a receiver, but looks like an amount. With a peer on port 8333:
///
/// | Words | Receiver | Amount |
/// |---|---|---|
/// | `8333 5` | the peer | 5 |
/// | `bob 8333` | bob | 8333 |
pub(super) fn parse(arguments: &mut Arguments<'_>) -> Result<Followup, String> {
    let ui = arguments.ui;

    // A port is left for the receiver if no other word can be that.
    let has_name = arguments.words.iter().any(|word| is_name(word, ui));
    let parse_number = if has_name { parse_amount } else { parse_amount_unless_port };
    let amount = arguments.take(Kind::Coins, parse_number);
    let fee = arguments.take(Kind::Coins, parse_number).unwrap_or(DEFAULT_FEE);

    let Some(amount) = amount else { return Err(wrong_number(arguments)) };
    if ends_with_mistyped_fee(&arguments.words, ui) {
        return Err(wrong_number(arguments));
    }

    let receiver = arguments.words.pop().unwrap_or_default();
    let payer = arguments.node();
    pay(ui, payer, receiver, amount, fee)
}

/// Returns whether the words that are left after the amount end with an invalid number, as in
/// `bob 0.001`. A single word doesn't count: it is the receiver, which may be an unknown port or
/// id.
fn ends_with_mistyped_fee(words: &[&str], ui: &UiState) -> bool {
    let [_, .., last] = words else { return false };
    is_numeric(last) && find_receiver(last, ui).is_none()
}

/// Returns the error for a `:pay` whose amount or fee is missing or invalid.
///
/// The command line prefers to point at a leftover word (see [`Arguments::mistake`]), so the valid
/// names are removed first, so that none of them is blamed.
fn wrong_number(arguments: &mut Arguments<'_>) -> String {
    let ui = arguments.ui;
    arguments.words.retain(|word| find_receiver(word, ui).is_none());
    "pay needs an amount, as in pay n3 12.50".to_owned()
}

/// Returns whether a word can only be meant as a payer or a receiver, and not as an amount.
fn is_name(word: &str, ui: &UiState) -> bool {
    parse_amount(word, ui).is_none() && (!is_numeric(word) || find_receiver(word, ui).is_some())
}

/// Parses an amount into hundredths of a coin. Rejects the first 8 or more digits of a known id,
/// although they can look like an amount.
fn parse_amount(word: &str, ui: &UiState) -> Option<u64> {
    if word.len() >= 8 && find_receiver(word, ui).is_some() {
        return None;
    }
    parse_coins(word)
}

/// Parses an amount like [`parse_amount`], but also rejects the port of a known node or peer.
fn parse_amount_unless_port(word: &str, ui: &UiState) -> Option<u64> {
    if find_by_port(word, ui).is_some() {
        return None;
    }
    parse_amount(word, ui)
}

/// Parses a positive number of coins into hundredths of a coin.
fn parse_coins(text: &str) -> Option<u64> {
    values::parse_coins(text).ok().filter(|amount| *amount > 0)
}

/// Resolves a text to the receiver of a payment. Digits that can be a port name the receiver with
/// that port. Any other match for them needs a confirmation, because the user may mean a peer that
/// has left.
fn find_receiver(text: &str, ui: &UiState) -> Option<Receiver> {
    if text.parse::<u16>().is_err() {
        return find_account(text, ui);
    }
    find_by_port(text, ui)
        .or_else(|| Some(Receiver { needs_confirmation: true, ..find_account(text, ui)? }))
}

fn find_by_port(port: &str, ui: &UiState) -> Option<Receiver> {
    find_account(&port_name(port)?, ui)
}

/// Resolves a full account, or the name of a node or peer, to a receiver. The id of a node or peer
/// is also its account.
fn find_account(text: &str, ui: &UiState) -> Option<Receiver> {
    let is_account = text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    if is_account {
        return Some(Receiver { account: text.to_owned(), needs_confirmation: false });
    }
    if let Some(node) = find_node(text, ui).and_then(|node| ui.snapshot.node(node)) {
        return Some(Receiver { account: node.id.clone(), needs_confirmation: false });
    }
    if let Some((_, id)) = ui.snapshot.others.iter().find(|(name, _)| name == text) {
        return Some(Receiver { account: id.clone(), needs_confirmation: false });
    }

    let peer = find_among(text, &payable_peers(ui))?;
    Some(Receiver { account: peer.id.clone(), needs_confirmation: !starts_id(text, &peer.id) })
}

/// Returns the peers that the selected node can pay: the connected ones, and then those that have
/// left. An account receives coins while its owner is away.
pub(super) fn payable_peers(ui: &UiState) -> Vec<&Peer> {
    let rows = ui.selected_node().map(PeerRow::all).unwrap_or_default();
    rows.into_iter().filter_map(PeerRow::last_seen).collect()
}

/// Returns the command for a payment, or a confirmation pop-up if the payment may be a mistake.
fn pay(ui: &UiState, node: u32, name: &str, amount: u64, fee: u64) -> Result<Followup, String> {
    let Receiver { account, needs_confirmation } =
        find_receiver(name, ui).ok_or_else(|| unknown_receiver(ui, name))?;
    if let Some(payer) = ui.snapshot.node(node)
        && payer.is_running()
        && payer.balance < amount.saturating_add(fee)
    {
        let [balance, amount, fee] = [payer.balance, amount, fee].map(format::coins);
        return Err(format!(
            "{} has {balance} coins, and needs {amount} and the fee of {fee}",
            payer.name
        ));
    }

    let mut warnings = warnings(&ui.snapshot, node, amount, Some(fee));
    if needs_confirmation {
        let warning = "Any peer can claim a name. Compare the id with its `rumormill status`";
        warnings.push(warning.to_owned());
    }

    let digits = account.get(..CONFIRMED_DIGITS).unwrap_or(&account);
    let title = format!("Pay {} to {name}, id {digits}?", format::coins(amount));
    let request = NodeRequest::Pay { to: account, name: name.to_owned(), amount, fee };
    let command = HostCommand::Node(node, request);
    Ok(if warnings.is_empty() { Followup::Send(command) } else { ask(title, command, warnings) })
}

/// Returns the reasons why a node's payment may be a mistake. `fee` is `None` unless the user has
/// chosen it.
fn warnings(snapshot: &Snapshot, node: u32, amount: u64, fee: Option<u64>) -> Vec<String> {
    let Some(node) = snapshot.node(node) else { return Vec::new() };
    let mut warnings = Vec::new();

    if let Some(progress) = node.sync_progress() {
        warnings.extend(lag_warning(node.height, progress.target));
    }
    if let Some(fee) = fee {
        let of_others = snapshot.payments.iter().filter(|payment| {
            payment.status.is_waiting() && payment.transfer.from.to_string() != node.id
        });
        let competing_fees = of_others.map(|payment| payment.transfer.fee).collect();
        warnings.extend(fee_warning(amount, fee, competing_fees));
    }

    let capitalize = |text: String| text[..1].to_uppercase() + &text[1..];
    warnings.into_iter().map(capitalize).collect()
}

fn ask(title: String, command: HostCommand, warnings: Vec<String>) -> Followup {
    let mut popup = PopUp::new(title, command);
    popup.warnings = warnings;
    Followup::Prompt(popup)
}

fn unknown_receiver(ui: &UiState, name: &str) -> String {
    let example =
        payable_peers(ui).first().map(|peer| format!(" such as {}", peer.name)).unwrap_or_default();
    let mistake = if name.is_empty() {
        "pay needs a receiver".to_owned()
    } else {
        format!("{name} is unknown")
    };
    format!("{mistake}: name a node or peer{example}, or an account of 64 digits")
}

/// Creates the form for a payment from the selected node. If `peer` is proposed as the receiver,
/// the form opens on the amount.
pub(crate) fn form(ui: &UiState, peer: Option<&Peer>) -> PopUp {
    let receiver = peer.map(|peer| peer.name.clone()).unwrap_or_default();
    let fields =
        [("receiver", receiver), ("amount", String::new()), ("fee", format::coins(DEFAULT_FEE))];
    let balance = ui.selected_node().map_or(0, |node| node.balance);
    let title =
        format!("Pay from {}, balance {}", ui.snapshot.node_name(ui.node), format::coins(balance));
    let mut form = PopUp::form(title, "The receiver is a name, a port or an account", None, fields);
    if peer.is_some() {
        form.fields[0].is_proposal = true;
        form.selected = 1;
    }
    form
}

/// Opens the form that raises the fee of a pending payment.
pub(crate) fn bump(snapshot: &Snapshot, payment: &ObservedPayment) -> Result<Followup, String> {
    let (node, transfer) = replacement(snapshot, payment, "bump")?;
    let title = format!("Bump {}", describe(snapshot, payment));
    let command = HostCommand::Node(node, NodeRequest::Replace { transfer });
    let fields = [("fee", format::coins(transfer.fee))];
    let mut form = PopUp::form(
        title,
        "Miners take the payments with the highest fees first",
        Some(command),
        fields,
    );
    if !transfer.is_cancellation()
        && open_version(snapshot, payment).is_some_and(|version| version.transfer.is_cancellation())
    {
        form.warnings
            .push("It was cancelled. A bump withdraws the cancellation, and pays".to_owned());
    }
    Ok(Followup::Prompt(form))
}

/// Asks whether to cancel a payment.
pub(crate) fn cancel(snapshot: &Snapshot, payment: &ObservedPayment) -> Result<Followup, String> {
    let (node, transfer) = replacement(snapshot, payment, "cancel")?;
    let title = format!(
        "Cancel {}, for a fee of {}?",
        describe(snapshot, original(snapshot, payment)),
        format::coins(transfer.fee)
    );
    let command =
        HostCommand::Node(node, NodeRequest::Replace { transfer: transfer.cancellation() });

    // The amount only matters for judging a fee that the user has chosen.
    let amount = 0;
    Ok(ask(title, command, warnings(snapshot, node, amount, None)))
}

/// Describes a payment in a few words, as in `4ab6c1d0 of 12.50 to bob`.
fn describe(snapshot: &Snapshot, ObservedPayment { id, transfer, .. }: &ObservedPayment) -> String {
    match transfer.is_cancellation() {
        true => format!("the cancellation {}", id.short()),
        false => format!(
            "{} of {} to {}",
            id.short(),
            format::coins(transfer.amount),
            snapshot.account_name(&transfer.to)
        ),
    }
}

/// Returns the payment that a cancellation cancels, if it is known. Any other payment is returned
/// as it is.
pub(crate) fn original<'a>(
    snapshot: &'a Snapshot,
    payment: &'a ObservedPayment,
) -> &'a ObservedPayment {
    if !payment.transfer.is_cancellation() {
        return payment;
    }
    snapshot.versions(payment).first().copied().unwrap_or(payment)
}

fn open_version<'a>(
    snapshot: &'a Snapshot,
    payment: &ObservedPayment,
) -> Option<&'a ObservedPayment> {
    snapshot.versions(payment).into_iter().rfind(|version| version.status.is_open())
}

/// Returns the node that can replace a payment, and the transfer with the lowest fee that replaces
/// all its versions. `verb` is the wallet command that an error suggests if the payer isn't a node.
fn replacement(
    snapshot: &Snapshot,
    payment: &ObservedPayment,
    verb: &str,
) -> Result<(u32, Transfer), String> {
    let id = payment.id.short();
    let versions = snapshot.versions(payment);
    if let Some(mined) = versions.iter().find(|version| snapshot.confirmations(version) > 0) {
        return Err(format!("it is too late: {} is in a block", mined.id.short()));
    }
    let current = open_version(snapshot, payment)
        .ok_or_else(|| format!("it is too late: {id} is no longer pending"))?;

    // The pending version may be a bump or a cancellation of this payment, but not an unrelated
    // payment with the same nonce.
    let is_bump = payment.transfer.pays_the_same(&current.transfer);
    let involves_cancellation =
        payment.transfer.is_cancellation() || current.transfer.is_cancellation();
    if !is_bump && !involves_cancellation {
        return Err(format!(
            "a different payment has taken its place: {}",
            describe(snapshot, current)
        ));
    }

    let payer = payment.transfer.from.to_string();
    let node = snapshot.nodes.iter().find(|node| node.id == payer);
    let node = node.ok_or_else(|| {
        format!("only its payer can {verb} it; for a wallet, run `rumormill {verb} {id}`")
    })?;
    Ok((node.index, Transfer { fee: snapshot.replacement_fee(payment), ..payment.transfer }))
}

/// Carries out what was typed into the [`form`] for a payment or for a [`bump`].
pub(crate) fn submit(form: &PopUp, ui: &UiState) -> Result<Followup, ValidationError> {
    match form.command() {
        Some(HostCommand::Node(node, NodeRequest::Replace { transfer })) => {
            submit_bump(form, ui, node, transfer)
        }
        _ => submit_payment(form, ui),
    }
}

fn submit_payment(form: &PopUp, ui: &UiState) -> Result<Followup, ValidationError> {
    let receiver = form.text("receiver");
    if find_receiver(receiver, ui).is_none() {
        return Err(field_error("receiver", unknown_receiver(ui, receiver)));
    }
    let amount = coins_in_field(form, "amount")?;
    let fee = coins_in_field(form, "fee")?;
    pay(ui, ui.node, receiver, amount, fee).map_err(|text| field_error("amount", text))
}

/// Submits the form for a higher fee. `lowest` is the transfer with the lowest fee that would do.
fn submit_bump(
    form: &PopUp,
    ui: &UiState,
    node: u32,
    lowest: Transfer,
) -> Result<Followup, ValidationError> {
    let fee = coins_in_field(form, "fee")?;
    if fee < lowest.fee {
        let coins = format::coins(lowest.fee);
        let text = format!("the lowest fee that replaces the payment is {coins}");
        return Err(field_error("fee", text));
    }

    let chosen_fee = (fee > lowest.fee).then_some(fee);
    let warnings = warnings(&ui.snapshot, node, lowest.amount, chosen_fee);
    let title = format!("Offer a fee of {}?", format::coins(fee));
    let command =
        HostCommand::Node(node, NodeRequest::Replace { transfer: Transfer { fee, ..lowest } });
    Ok(if warnings.is_empty() { Followup::Send(command) } else { ask(title, command, warnings) })
}

fn coins_in_field(form: &PopUp, name: &'static str) -> Result<u64, ValidationError> {
    parse_coins(form.text(name))
        .ok_or_else(|| field_error(name, format!("the {name} is a number of coins, such as 12.50")))
}

const fn field_error(name: &'static str, text: String) -> ValidationError {
    ValidationError { field: Some(name), text }
}
