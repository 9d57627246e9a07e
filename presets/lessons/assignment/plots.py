"""Draws the plots of the assignment: python3 plots.py

Reads blocks.csv and rivals.csv in this folder. Needs pandas and matplotlib.
"""

import matplotlib.pyplot as plt
import pandas

GROUPS = ["fast, strong", "fast, weak", "slow, strong", "slow, weak"]


def save(name):
    plt.tight_layout()
    plt.savefig(name, dpi=80)
    plt.close()


def lost_blocks(blocks):
    """The share of the blocks of each group that are not on the main chain."""
    mined = blocks[blocks["from"].isna()]
    lost = mined.place.ne("main").groupby([mined.seed, mined.miner // 6]).mean().unstack()
    lost.columns = GROUPS
    (100 * lost.mean()).plot.barh(xerr=100 * lost.sem(), color="tab:blue", figsize=(7, 2.4))
    plt.gca().invert_yaxis()
    plt.xlabel("blocks that are not on the main chain, in %")
    save("lost.png")


def trees(blocks):
    """The block trees of two nodes: when each got a block, and the block before it."""
    first = blocks[blocks.seed == blocks.seed.min()]
    lost = first[first.place.ne("main")]
    # A miner that lost a branch of two blocks, and another node.
    end = lost[lost.parent.isin(lost.block)].iloc[0]
    nodes = [end.miner, 0 if end.miner else 1]
    _, axes = plt.subplots(len(nodes), 1, figsize=(9, 3.2), sharex=True)
    for axis, node in zip(axes, nodes):
        known = first[(first.node == node) & first.height.between(end.height - 4, end.height + 1)]
        known = known.assign(at=(known.mined_us + known.delay_us) / 1e6, lane=known.place.ne("main")).set_index("block")
        for block in known.itertuples():
            if block.parent in known.index:
                parent = known.loc[block.parent]
                axis.plot([parent["at"], block.at], [parent.lane, block.lane], color="gray", zorder=1)
            axis.annotate(block.height, (block.at, block.lane), xytext=(0, 7), textcoords="offset points", ha="center")
        axis.scatter(known["at"], known.lane, c=known.lane.map({False: "tab:blue", True: "tab:red"}))
        axis.set(ylim=(-0.5, 1.7), yticks=[0, 1], yticklabels=["main chain", "lost"], title=f"n{node}")
    axes[-1].set_xlabel("arrival in s")
    save("trees.png")


def rivals(runs):
    """What two selfish miners earn together."""
    power = "nodes.group.0.hash_power_percent"
    share = 100 * runs.groupby(power).adversary_share.agg(["mean", "sem"])
    share["mean"].plot(yerr=share["sem"], marker="o", label="selfish", figsize=(5, 3.4))
    plt.plot(share.index, share.index, linestyle="--", color="gray", label="honest")
    plt.xlabel("hash power of both, in %")
    plt.ylabel("share of the main chain, in %")
    plt.legend()
    save("rivals.png")


blocks = pandas.read_csv("blocks.csv")
lost_blocks(blocks)
trees(blocks)
rivals(pandas.read_csv("rivals.csv"))
