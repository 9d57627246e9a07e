//! Turns a receiver, an amount and a fee into a payment, for the form and for the command line.

use super::command_line::{find_node, find_peer, starts_id};
use super::fault_keys::Outcome;
use super::popup::PopUp;
use crate::app::state::UiState;
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::state::model::UserCommand;
use rumormill_scenario::values::{self, format};

/// Digits of an account that the user confirms. A key for the 8 digits of a short id can be found by trying.
const CONFIRMED_DIGITS: usize = 16;

pub(super) struct Receiver {
    /// 64 hex digits.
    account: String,
    /// It was found by what a peer says about itself, or by digits that can be a port.
    is_claim: bool,
}

/// Hundredths of a coin.
pub(super) fn parse_coins(text: &str) -> Option<u64> {
    values::parse_coins(text).ok().filter(|amount| *amount > 0)
}

/// Digits that can be a port name the receiver with that port. Any other match needs a confirmation, because the user may mean a peer
/// that has left.
pub(super) fn find_receiver(text: &str, ui: &UiState) -> Option<Receiver> {
    if text.parse::<u16>().is_err() {
        return find_account(text, ui);
    }
    find_by_port(text, ui).or_else(|| Some(Receiver { is_claim: true, ..find_account(text, ui)? }))
}

pub(super) fn find_by_port(port: &str, ui: &UiState) -> Option<Receiver> {
    find_account(&format!(":{port}"), ui)
}

/// The id of a node or peer is also its account.
fn find_account(text: &str, ui: &UiState) -> Option<Receiver> {
    let is_account = text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    let node = || find_node(text, ui).and_then(|node| ui.snapshot.node(node)).map(|node| node.id.clone());
    let member = || ui.snapshot.others.iter().find(|(name, _)| name == text).map(|(_, id)| id.clone());
    let known = is_account.then(|| text.to_owned()).or_else(node).or_else(member);
    let peer = || find_peer(text, ui).map(|peer| Receiver { account: peer.id.clone(), is_claim: !starts_id(text, &peer.id) });
    known.map(|account| Receiver { account, is_claim: false }).or_else(peer)
}

/// Pays, or first asks whether the account behind a peer's name is the right one.
pub(super) fn pay(ui: &UiState, node: u32, name: &str, amount: u64, fee: u64) -> Result<Outcome, String> {
    let Receiver { account, is_claim } = find_receiver(name, ui).ok_or_else(|| unknown_receiver(ui, name))?;
    if let Some(payer) = ui.snapshot.node(node).filter(|payer| payer.balance < amount.saturating_add(fee)) {
        let [balance, amount, fee] = [payer.balance, amount, fee].map(format::coins);
        return Err(format!("{} has {balance} coins, and needs {amount} and the fee of {fee}", payer.name));
    }
    let digits = account.get(..CONFIRMED_DIGITS).unwrap_or(&account);
    let title = format!("Pay {} to {name}, id {digits}?", format::coins(amount));
    let command = UserCommand::Pay { node, to: account, name: name.to_owned(), amount, fee };
    Ok(if is_claim { Outcome::Prompt(PopUp::new(title, command)) } else { Outcome::Send(command) })
}

fn unknown_receiver(ui: &UiState, name: &str) -> String {
    let peer = ui.selected_node().and_then(|node| node.peers.first());
    let example = peer.map(|peer| format!(" such as {}", peer.name)).unwrap_or_default();
    let mistake = if name.is_empty() { "pay needs a receiver".to_owned() } else { format!("{name} is unknown") };
    format!("{mistake}: name a node or peer{example}, or an account of 64 digits")
}

/// The form for a payment of the selected node.
pub(crate) fn form(ui: &UiState) -> PopUp {
    let fields = [("receiver", String::new()), ("amount", String::new()), ("fee", format::coins(DEFAULT_FEE))];
    let balance = ui.selected_node().map_or(0, |node| node.balance);
    let title = format!("Pay from {}, balance {}", ui.snapshot.node_name(ui.node), format::coins(balance));
    PopUp::form(title, "The receiver is a name, a port or an account. Tab: next field", fields)
}

/// Pays what was typed into the [`form`].
///
/// # Errors
/// A message for the user.
pub(crate) fn submit(form: &PopUp, ui: &UiState) -> Result<Outcome, String> {
    let coins = |name| parse_coins(form.text(name)).ok_or_else(|| format!("the {name} is a number of coins, such as 12.50"));
    pay(ui, ui.node, form.text("receiver"), coins("amount")?, coins("fee")?)
}
