// Two nodes that pay each other. Run it with `cargo run --example payment`.

use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use std::error::Error;

/// Waits until the node has this balance on its chain.
async fn wait_for_balance(node: &Node, balance: u64) -> Result<(), Box<dyn Error>> {
    let mut events = node.events();
    while node.account(node.id().account()).await?.balance != balance {
        events.next().await.ok_or("the node has stopped")?;
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // One miner at this rate finds a block every 200 ms.
    let spec = ChainSpec::lab().with_miners(200, 10_000);
    // The first block of the lab chain gives all coins to the faucet.
    let alice = Node::builder(spec.clone())
        .keys(ChainSpec::lab_faucet())
        .listen(([127, 0, 0, 1], 0))
        .mine(10_000)
        .spawn()
        .await?;
    let bob = Node::builder(spec).bootstrap(alice.address()).spawn().await?;

    alice.transfer(bob.id().account(), 1_000, 10).await?;
    wait_for_balance(&bob, 1_000).await?;
    println!("Alice paid 1,000 to Bob.");

    bob.transfer(alice.id().account(), 400, 10).await?;
    wait_for_balance(&bob, 590).await?;
    println!("Bob paid 400 to Alice, and 10 to the miner.");

    bob.stop().await?;
    alice.stop().await?;
    Ok(())
}
