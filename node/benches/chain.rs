//! Benchmarks of the ledger: `cargo bench --bench chain`
//!
//! Compare `validate 5,000 transfers` with `batch of 5,000`, the cost of its signatures alone.

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use rumormill_node::chain::{
    Account, AccountId, Block, ChainId, ChainSpec, Header, KeyPair, Ledger, LedgerState, Mempool,
    MiningJob, Need, Plot, SealKind, Transaction, Transfer, ValidationJob, verify_signatures,
};
use sha2::{Digest, Sha256};
use std::hint::black_box;
use std::sync::Arc;

const TRANSFERS: u32 = 5_000;
const ACCOUNTS: u32 = 100_000;
const CHANGED: u32 = 10_000;
const TRIES: u64 = 10_000;
const HEADERS: u64 = 2_000;

fn keys(n: u32) -> KeyPair {
    let mut seed = [7; 32];
    seed[..4].copy_from_slice(&n.to_le_bytes());
    KeyPair::from_seed(seed)
}

/// Returns transfers from different accounts to new accounts.
fn transfers() -> Vec<Transaction> {
    let transfer = |n| {
        let payer = keys(n);
        let to = keys(n + TRANSFERS).account_id();
        Transfer { chain: ChainId(1), from: payer.account_id(), to, amount: 10, fee: 1, nonce: 0 }
            .sign(&payer)
    };
    (0..TRANSFERS).map(transfer).collect()
}

/// Returns a chain with 100,000 accounts, which include the payers.
fn spec() -> ChainSpec {
    let funded = (0..TRANSFERS).map(|n| keys(n).account_id());
    let others = (0..ACCOUNTS - TRANSFERS).map(address);
    ChainSpec {
        initial_difficulty: u64::MAX,
        allocation: funded.chain(others).map(|address| (address, 1_000)).collect(),
        ..ChainSpec::lab()
    }
}

fn address(n: u32) -> AccountId {
    let mut bytes = [1; 32];
    bytes[..4].copy_from_slice(&n.to_le_bytes());
    AccountId(bytes)
}

fn job(
    spec: &Arc<ChainSpec>,
    genesis: &Block,
    state: &LedgerState,
    transactions: Vec<Transaction>,
) -> MiningJob {
    MiningJob {
        spec: Arc::clone(spec),
        parent: genesis.header,
        parent_id: genesis.id(),
        state: state.clone(),
        difficulties: vec![u64::MAX],
        earliest_time: 0,
        miner: AccountId([9; 32]),
        transactions,
        clock_skew: 0,
        tries_per_second: 0,
        plot_entries: 1,
    }
}

fn signatures(c: &mut Criterion) {
    let payer = keys(0);
    let transaction = transfers()[0];
    c.bench_function("sign a transfer", |b| {
        b.iter(|| black_box(transaction.transfer).sign(&payer))
    });
    c.bench_function("verify a transfer", |b| {
        b.iter(|| black_box(&transaction).verify(ChainId(1)))
    });
}

fn blocks(c: &mut Criterion) {
    let spec = Arc::new(spec());
    let (genesis, state) = spec.genesis();
    let transactions = transfers();
    let block = Arc::new(job(&spec, &genesis, &state, transactions.clone()).build(0).block);
    assert_eq!(block.transactions.len(), transactions.len());
    let validation = ValidationJob {
        id: block.id(),
        block,
        spec,
        parent_state: state,
        check_signatures: true,
        following: Vec::new(),
    };
    let mut group = c.benchmark_group("block");
    group.sample_size(20).throughput(Throughput::Elements(u64::from(TRANSFERS)));
    group.bench_function("batch of 5,000", |b| {
        b.iter(|| verify_signatures(black_box(&transactions).iter()))
    });
    group.bench_function("validate 5,000 transfers", |b| b.iter(|| black_box(&validation).run()));
    let replay = ValidationJob { check_signatures: false, ..validation };
    group.bench_function("validate 5,000 transfers without signatures", |b| {
        b.iter(|| black_box(&replay).run())
    });
    group.finish();
}

fn state(c: &mut Criterion) {
    let state = LedgerState::from_accounts(
        (0..ACCOUNTS).map(|n| (address(n), Account { balance: 1, nonce: 0 })),
    );
    let mut changes: Vec<_> = (0..CHANGED)
        .map(|n| (address(n * (ACCOUNTS / CHANGED)), Account { balance: 2, nonce: 1 }))
        .collect();
    changes.sort_by_key(|(address, _)| *address);
    let mut group = c.benchmark_group("state of 100,000");
    group.throughput(Throughput::Elements(u64::from(CHANGED)));
    group.bench_function("set 10,000", |b| {
        b.iter_batched(|| (), |()| state.with(black_box(&changes)), BatchSize::LargeInput)
    });
    let new = state.with(&changes);
    group
        .bench_function("find 10,000 changes", |b| b.iter(|| new.changes_since(black_box(&state))));
    group.finish();
}

fn headers(c: &mut Criterion) {
    let spec = Arc::new(ChainSpec {
        initial_difficulty: 1,
        constant_difficulty: true,
        ..ChainSpec::lab()
    });
    let mut ledger = Ledger::new(Arc::clone(&spec));
    let headers: Vec<Header> =
        grow(&mut ledger, HEADERS, 0, 1).iter().map(|block| block.header).collect();
    let mut group = c.benchmark_group("headers");
    group.throughput(Throughput::Elements(HEADERS));
    group.bench_function("add 2,000 headers", |b| {
        let new_ledger = || Ledger::new(Arc::clone(&spec));
        b.iter_batched(
            new_ledger,
            |mut ledger| {
                headers
                    .iter()
                    .for_each(|header| ledger.insert_header(header, u64::MAX / 2).unwrap());
                ledger
            },
            BatchSize::LargeInput,
        );
    });
    // The baseline: hashing alone.
    group.bench_function("hash 2,000 headers", |b| {
        b.iter(|| headers.iter().map(Header::id).fold(0, |sum, id| sum ^ id.0[0]))
    });
    group.finish();
}

fn mining(c: &mut Criterion) {
    let spec = Arc::new(ChainSpec { initial_difficulty: u64::MAX, ..ChainSpec::lab() });
    let (genesis, state) = spec.genesis();
    let template = job(&spec, &genesis, &state, Vec::new()).build(0);
    let mut group = c.benchmark_group("mining");
    group.throughput(Throughput::Elements(TRIES));
    group.bench_function("tries from the midstate", |b| {
        b.iter(|| template.search(black_box(0), TRIES))
    });
    // The reference: the same hashes without a check of the difficulty.
    let midstate = Sha256::new_with_prefix([7; 173]);
    let hash =
        |nonce: u64| Sha256::digest(midstate.clone().chain_update(nonce.to_le_bytes()).finalize());
    group.bench_function("bare double SHA-256 from a midstate", |b| {
        b.iter(|| (0..TRIES).fold(0, |sum: u8, nonce| sum.wrapping_add(hash(black_box(nonce))[0])));
    });
    group.finish();
}

/// Adds the blocks of a branch to a ledger and validates them.
fn add(ledger: &mut Ledger, blocks: &[Arc<Block>], check_signatures: bool) {
    for block in blocks {
        ledger.insert_header(&block.header, u64::MAX / 2).unwrap();
        ledger.insert_body(block.id(), Arc::clone(block));
        while let Need::Validate(job) = ledger.next_need() {
            ledger.connect(&ValidationJob { check_signatures, ..job }.run());
        }
        ledger.stored(&block.id());
    }
}

/// Mines blocks with `transfers` transfers each on the tip of a ledger.
fn grow(ledger: &mut Ledger, blocks: u64, transfers: u64, miner: u8) -> Vec<Arc<Block>> {
    let faucet = ChainSpec::lab_faucet();
    let from = faucet.account_id();
    let mut mined = Vec::new();
    for _ in 0..blocks {
        let first = ledger.state().get(&from).map_or(0, |account| account.nonce);
        let pay = |nonce| {
            Transfer {
                chain: ChainId(1),
                from,
                to: address(nonce as u32),
                amount: 1,
                fee: 1,
                nonce,
            }
            .sign(&faucet)
        };
        let mut job = ledger.mining_job(AccountId([miner; 32]));
        job.transactions = (first..first + transfers).map(pay).collect();
        let block = Arc::new(job.build(job.parent.time + 4_000).search(0, u64::MAX).unwrap());
        add(ledger, &[Arc::clone(&block)], true);
        mined.push(block);
    }
    mined
}

fn reorg(c: &mut Criterion) {
    let spec = Arc::new(ChainSpec {
        initial_difficulty: 1,
        constant_difficulty: true,
        ..ChainSpec::lab()
    });
    let mut other = Ledger::new(Arc::clone(&spec));
    let branch = grow(&mut other, 101, 100, 2);
    let mut group = c.benchmark_group("reorg");
    group.sample_size(10);
    let before_reorg = || {
        let mut ledger = Ledger::new(Arc::clone(&spec));
        grow(&mut ledger, 100, 100, 1);
        // The branch causes no reorg until its last block is added.
        add(&mut ledger, &branch[..100], true);
        ledger
    };
    // A node doesn't verify signatures again for transactions that were in its mempool.
    for (name, check_signatures) in
        [("100 blocks with 100 transfers each", true), ("the same with known transactions", false)]
    {
        group.bench_function(name, |b| {
            let reorg = |mut ledger| add(&mut ledger, &branch[100..], check_signatures);
            b.iter_batched(before_reorg, reorg, BatchSize::PerIteration);
        });
    }
    group.finish();
}

fn templates(c: &mut Criterion) {
    let spec = Arc::new(spec());
    let (_, state) = spec.genesis();
    let mut mempool = Mempool::new(state);
    // The mempool holds at most 64 pending transfers of each account.
    for n in 0..ACCOUNTS / 64 + 1 {
        let payer = keys(n);
        for nonce in 0..64 {
            let to = address(n);
            let fee = 1 + u64::from(n * 7 % 10);
            let _ = mempool.insert(
                Transfer { chain: ChainId(1), from: payer.account_id(), to, amount: 1, fee, nonce }
                    .sign(&payer),
                0,
            );
        }
    }
    assert!(mempool.len() > 90_000, "{}", mempool.len());
    c.bench_function("choose 10,000 of 100,000 pooled transactions", |b| {
        b.iter(|| mempool.best(black_box(10_000)))
    });
}

fn proofs_of_space(c: &mut Criterion) {
    let spec = Arc::new(ChainSpec {
        seal: SealKind::Space,
        initial_difficulty: 1_000,
        ..ChainSpec::lab()
    });
    let mut ledger = Ledger::new(Arc::clone(&spec));
    let miner = AccountId([3; 32]);
    let plot = Plot::new(miner, 0..1_000);
    let (time, block) = ledger.mining_job(miner).build(0).wait(Some(&plot)).unwrap().unwrap();
    // A header that comes too early is verified completely but not added, so it can be inserted
    // again and again.
    let early = Header { time: block.header.time - 1, ..block.header };
    c.bench_function("verify a proof of space", |b| {
        b.iter(|| ledger.insert_header(black_box(&early), time).is_err())
    });
}

criterion_group!(
    benches,
    signatures,
    blocks,
    state,
    headers,
    mining,
    reorg,
    templates,
    proofs_of_space
);
criterion_main!(benches);
