//! Compares the tables and numbers of `docs/internals/protocol.md`, and the worked examples in
//! `tests/vectors/examples.md`, with the code.

use rumormill_node::chain::{
    Account, AccountId, ChainSpec, KeyPair, LedgerState, Signature, Transaction, Transfer, TxId,
    transaction_root, verify_signatures,
};
use rumormill_node::proto::{Timing, limits as proto};
use rumormill_node::testing::vectors::{unhex, vector};
use rumormill_node::wire::limits::VERSION_HIGHEST;
use rumormill_node::wire::{Message, MessageKind, decode, encode};
use std::collections::BTreeSet;
use std::time::Duration;

const EXAMPLES: &str = include_str!("../vectors/examples.md");

fn document() -> String {
    std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../docs/internals/protocol.md"
    ))
    .unwrap()
}

/// Returns a text on one line, so that a phrase is found wherever its lines break.
fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the cells of the table under a heading.
fn rows(document: &str, heading: &str) -> Vec<Vec<String>> {
    let section = document.split(heading).nth(1).unwrap().split("\n## ").next().unwrap();
    let cells =
        |row: &str| row.trim_matches('|').split('|').map(|cell| cell.trim().to_owned()).collect();
    section.lines().filter(|line| line.starts_with("| 0x")).map(cells).collect()
}

/// Returns the text under a heading of the worked examples.
fn section(heading: &str) -> String {
    let after = EXAMPLES
        .split(&format!("\n## {heading}"))
        .nth(1)
        .unwrap_or_else(|| panic!("no section {heading}"));
    after.split("\n##").next().unwrap().to_owned()
}

/// Returns the bytes of an example, which follow its name on an indented line.
fn example(section: &str, name: &str) -> Vec<u8> {
    let value = section
        .lines()
        .find_map(|line| line.strip_prefix("    ")?.strip_prefix(name)?.strip_prefix("  "));
    unhex(value.unwrap_or_else(|| panic!("no example {name:?}")))
}

fn id(bytes: &[u8]) -> [u8; 32] {
    bytes.try_into().unwrap()
}

fn bytes(text: &str) -> usize {
    match text.split_once(' ') {
        Some((number, "KiB")) => number.parse::<usize>().unwrap() << 10,
        Some((number, "MiB")) => number.parse::<usize>().unwrap() << 20,
        _ => text.parse().unwrap(),
    }
}

fn code(text: &str) -> u8 {
    u8::from_str_radix(text.trim_start_matches("0x"), 16).unwrap()
}

#[test]
fn all_messages_are_documented_with_code_and_size_limit() {
    let documented: Vec<(u8, String, usize)> = rows(&document(), "\n## 4. Messages")
        .into_iter()
        .map(|row| (code(&row[0]), row[1].clone(), bytes(&row[2])))
        .collect();
    let real: Vec<(u8, String, usize)> = MessageKind::ALL
        .iter()
        .map(|kind| (*kind as u8, format!("{kind:?}"), kind.max_payload()))
        .collect();
    assert_eq!(documented, real);
}

/// The bits are read from the source, so that none can be added without this test seeing it.
#[test]
fn all_capability_bits_are_documented() {
    let source = include_str!("../../src/wire/capabilities.rs");
    let defined = source
        .lines()
        .filter_map(|line| line.split_once("Self(1 << ")?.1.split_once(')')?.0.parse().ok());
    let defined: Vec<u32> = defined.collect();
    let constants = source.matches(": Self = ").count();
    assert_eq!(defined.len(), constants - 1, "each constant but PEER is written as a single bit");

    let document = document();
    let (_, table) = document.split_once("| Capability bit |").unwrap();
    let rows = table.lines().skip(2).take_while(|line| line.starts_with('|'));
    let documented: Vec<u32> =
        rows.map(|row| row.split('|').nth(1).unwrap().trim().parse().unwrap()).collect();
    assert_eq!(documented, defined);
}

#[test]
fn reserved_codes_are_unused() {
    let document = unwrapped(&document());
    let (_, after) = document.split_once("the reserved codes ").unwrap();
    let (codes, _) = after.split_once(" as unknown").unwrap();
    let reserved: BTreeSet<u8> = codes.split(" and ").map(code).collect();
    assert!(!reserved.is_empty());
    assert!(reserved.iter().all(|code| MessageKind::from_code(*code).is_none()));
}

/// A number as `10,000`.
fn number(number: u64) -> String {
    let digits = number.to_string();
    let groups: Vec<&str> = digits
        .as_bytes()
        .rchunks(3)
        .rev()
        .map(|group| std::str::from_utf8(group).unwrap())
        .collect();
    groups.join(",")
}

/// A time as `5 ms`, `0.2 s`, `10 minutes` or `24 h`.
fn time(time: Duration) -> String {
    match (time.as_secs(), time.subsec_millis()) {
        (0, millis @ 0..100) => format!("{millis} ms"),
        (seconds, 0) if seconds >= 3_600 && seconds % 3_600 == 0 => {
            format!("{} h", seconds / 3_600)
        }
        (seconds, 0) if seconds > 60 && seconds % 60 == 0 => format!("{} minutes", seconds / 60),
        _ => format!("{} s", time.as_secs_f64()),
    }
}

/// Compares the beginning of each cell. The rest follows from it, or is a constant.
#[test]
fn documented_times_are_those_of_the_profiles() {
    type Row = (&'static str, fn(&Timing) -> String);
    let rows: [Row; 8] = [
        ("Handshake timeout", |timing| time(timing.handshake)),
        ("Pong timeout", |timing| time(timing.pong)),
        ("Frame timeout", |timing| time(timing.frame)),
        ("Write timeout", |timing| time(timing.stalled)),
        ("Penalty for an unanswered request", |_| time(proto::ANSWER_TIMEOUT)),
        ("Idle timeout", |timing| time(timing.idle)),
        ("`GetPeers` interval", |timing| time(timing.peer_exchange)),
        ("Address announcement interval", |timing| time(timing.gossip.0)),
    ];
    let document = document();
    let section = document.split("\n## 12. Times").nth(1).unwrap();
    for (what, cell) in rows {
        let row = section.lines().find(|line| line.starts_with(&format!("| {what}"))).unwrap();
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        assert!(cells[2].starts_with(&cell(&Timing::LAB)), "lab: {} in {row}", cell(&Timing::LAB));
        assert!(
            cells[3].starts_with(&cell(&Timing::PUBLIC)),
            "public: {} in {row}",
            cell(&Timing::PUBLIC)
        );
    }
}

#[test]
fn documented_limits_are_those_of_the_code() {
    let document = unwrapped(&document());
    let rate = |what: &str, burst: u64, rate: u64| {
        format!("{what} | {} | {}/s |", number(burst), number(rate))
    };
    for wanted in [
        rate("Unsolicited messages", proto::SPAM_BURST, proto::SPAM_RATE),
        rate("`Ping`", proto::PING_BURST, proto::PING_RATE),
        rate("All messages of 9.4 and 9.5", proto::PROTOCOL_BURST, proto::PROTOCOL_RATE),
        rate("counting one per KiB", proto::PUBLISH_BURST, proto::PUBLISH_RATE),
        format!("| {} MiB | {} MiB/s |", proto::SERVED_BURST >> 20, proto::SERVED_RATE >> 20),
        format!("| `FindNode` | {} |", proto::FIND_NODE_BURST),
        format!("| Announced addresses | {} |", proto::GOSSIP_ADDRESSES),
        format!("| `CheckAddress` | {} |", proto::DIAL_BACK_BURST),
        format!("The protocol version is **{VERSION_HIGHEST}**"),
        format!(
            "up to {} messages and {} MiB.",
            number(proto::OUTBOX_MESSAGES as u64),
            proto::OUTBOX_BYTES >> 20
        ),
        format!("older than {} are dropped", time(proto::OUTBOX_AGE)),
    ] {
        assert!(document.contains(&wanted), "the document does not contain: {wanted}");
    }
}

#[test]
fn lab_chain_is_as_documented() {
    let document = document();
    let lab = ChainSpec::lab();
    let (genesis, state) = lab.genesis();
    let examples = section("6.6 ");
    for wanted in [
        format!("faucet's address    {}", ChainSpec::lab_faucet().account_id()),
        format!("spec hash           {}", genesis.header.tx_root),
        format!("state root          {}", state.root()),
        format!("genesis id          {}", genesis.id()),
    ] {
        assert!(examples.contains(&wanted), "the examples do not contain: {wanted}");
    }
    for wanted in [
        format!("| chain | {} |", lab.chain.0),
        format!("| block time | {} ms |", number(lab.block_time_ms)),
        format!("| initial difficulty | {} |", number(lab.initial_difficulty)),
        format!("| reward | {} (", number(lab.reward)),
        format!("| transactions per block | {} |", number(lab.max_transactions as u64)),
        format!("| genesis time | {} (", number(lab.genesis_time)),
        format!("| allocation | {} (", number(lab.allocation[0].1)),
    ] {
        assert!(document.contains(&wanted), "the document does not contain: {wanted}");
    }
}

#[test]
fn example_of_a_frame_is_a_ping() {
    let examples = unwrapped(EXAMPLES);
    let frame = examples
        .split("with nonce 7 and time 1,000 is `")
        .nth(1)
        .unwrap()
        .split('`')
        .next()
        .unwrap();
    assert_eq!(unhex(frame), encode(&Message::Ping { nonce: 7, time: 1_000 }));
    assert_eq!(unhex(frame), vector("Ping"));
}

/// Returns the faucet's payment in the examples of sections 6.4 and 6.5.
fn payment(nonce: u64) -> Transaction {
    let (spec, faucet, to) =
        (ChainSpec::lab(), ChainSpec::lab_faucet(), KeyPair::from_seed([1; 32]).account_id());
    Transfer { chain: spec.chain, from: faucet.account_id(), to, amount: 2_500, fee: 10, nonce }
        .sign(&faucet)
}

#[test]
fn example_of_a_signed_transaction_is_encoded_and_decoded() {
    let section = section("6.4 ");
    let fields = ["chain", "from", "to", "amount", "fee", "nonce", "signature"]
        .map(|name| example(&section, name))
        .concat();
    let message = Message::Transactions { transactions: vec![payment(0)] };
    let count = 1u64.to_le_bytes();
    assert_eq!(encode(&message)[5..], [&count[..], &fields].concat());
    assert_eq!(
        decode(MessageKind::Transactions as u8, &[&count[..], &fields].concat()),
        Ok(Some(message))
    );
    assert_eq!(payment(0).verify(ChainSpec::lab().chain), Ok(()));
    assert_eq!(payment(0).id().0[..], example(&section, "transaction id"));
}

#[test]
fn example_of_a_transaction_root_is_correct() {
    let section = section("6.5 ");
    let ids = [0, 1, 2].map(|number| TxId(id(&example(&section, &format!("id {number}")))));
    assert_eq!(ids, [0, 1, 2].map(|nonce| payment(nonce).id()));
    for (number, id) in ids.iter().enumerate() {
        assert_eq!(transaction_root(&[*id]).0[..], example(&section, &format!("leaf {number}")));
    }
    assert_eq!(transaction_root(&ids[..2]).0[..], example(&section, "node of 0 and 1"));
    assert_eq!(transaction_root(&ids).0[..], example(&section, "transaction root"));
}

#[test]
fn examples_of_state_roots_are_correct() {
    let section = section("6.7 ");
    let root = |accounts: &[u8]| {
        let account = |n: &u8| {
            (AccountId([*n; 32]), Account { balance: 100 * u64::from(*n), nonce: u64::from(*n) })
        };
        LedgerState::from_accounts(accounts.iter().map(account)).root()
    };
    let all: Vec<u8> = (1..=255).collect();
    for (accounts, count) in [("none", 0), ("1 to 16", 16), ("1 to 17", 17), ("1 to 255", 255)] {
        let row =
            section.lines().find(|line| line.starts_with(&format!("| {accounts} |"))).unwrap();
        assert!(row.contains(&format!("`{}`", root(&all[..count]))), "{row}");
    }
    // A bucket's hash does not depend on its position in the tree.
    assert!(section.contains(&format!("`{}`", root(&[2, 5, 15]))));
}

/// One by one, and in a batch as for a block.
#[test]
fn signatures_of_small_order_follow_zip_215() {
    let section = section("6.9 ");
    let points: Vec<[u8; 32]> =
        section.lines().filter_map(|line| Some(id(&unhex(line.strip_prefix("    ")?)))).collect();
    assert_eq!(points.iter().collect::<BTreeSet<_>>().len(), 14);
    let scalars: Vec<([u8; 32], bool)> = section
        .lines()
        .filter_map(|line| line.strip_prefix("| `")?.split_once('`'))
        .map(|(scalar, rest)| (id(&unhex(scalar)), !rest.contains("invalid")))
        .collect();
    assert_eq!(scalars.iter().map(|(_, valid)| *valid).collect::<Vec<_>>(), [true, false]);
    for (scalar, valid) in scalars {
        let signed = |key: &[u8; 32], point: &[u8; 32]| Transaction {
            transfer: Transfer { from: AccountId(*key), ..payment(0).transfer },
            signature: Signature([*point, scalar].concat().try_into().unwrap()),
        };
        let all: Vec<_> =
            points.iter().flat_map(|key| points.iter().map(|point| signed(key, point))).collect();
        assert!(
            all.iter()
                .all(|transaction| transaction.verify(ChainSpec::lab().chain).is_ok() == valid)
        );
        assert_eq!(verify_signatures(all.iter()), if valid { Ok(()) } else { Err(0) });
    }
    let prose = unwrapped(&section);
    let no_point = prose.split("is not a point").next().unwrap().rsplit('`').nth(1).unwrap();
    let neutral = Signature([points[0], [0; 32]].concat().try_into().unwrap());
    assert!(neutral.verify(&AccountId(points[0]), b"any message"));
    assert!(!neutral.verify(&AccountId(id(&unhex(no_point))), b"any message"));
}
