"""Raft: leader election, log replication and snapshots, after Figures 2 and 13 of "In Search of an Understandable Consensus
Algorithm" (Ongaro and Ousterhout, 2014). All messages are datagrams. In place of clients, a leader makes up commands, and the
state machine is their checksum.

The parameter `bug` plants a mistake: 1, 2 or 3. Try to find it from a failing seed, before you read the lines with `self.bug`.
Bugs 1 and 3 are rare, so try a few hundred seeds of the preset `chaos`.

The parameter `commands_per_second` sets how often the leader appends an entry, and `batch` how many entries go in a message.
"""

from typing import Any
from zlib import crc32

from rumormill import Protocol, run

HEARTBEAT = 0.2  # seconds
ELECTION_TIMEOUT = (0.4, 0.7)
SNAPSHOT_INTERVAL = 20  # entries


class Raft(Protocol):
    def on_start(self) -> None:
        # Persistent state. An entry is [term, command]. The log begins with the last entry that the snapshot covers.
        self.store.setdefault("term", 0)
        self.store.setdefault("voted_for", None)
        self.snapshot: dict[str, int] = self.store.setdefault("snapshot", {"index": 0, "state": 0})
        self.log: list[list[Any]] = self.store.setdefault("log", [[0, None]])
        # Volatile state.
        self.commit_index = self.snapshot["index"]
        self.state = self.snapshot["state"]
        self.votes: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}

        self.majority = len(self.members) // 2 + 1
        self.batch = self.params.get("batch", 1)  # entries in a message
        self.bug = self.params.get("bug", 0)
        if self.bug == 1:  # A restart forgets the vote.
            self.store["voted_for"] = None
        self.role = "follower"
        self.show()
        self.reset_election_timer()
        self.wait_for_command()
        self.set_timer(HEARTBEAT, "heartbeat")

    @property
    def term(self) -> int:
        return int(self.store["term"])

    @property
    def last_index(self) -> int:
        return self.snapshot["index"] + len(self.log) - 1

    def position(self, index: int) -> int:
        """Where an entry is in `self.log`."""
        return index - self.snapshot["index"]

    def term_at(self, index: int) -> Any:
        """None if the log doesn't have the entry."""
        return self.log[self.position(index)][0] if self.snapshot["index"] <= index <= self.last_index else None

    def show(self) -> None:
        """Gives the dashboard its columns, and the diagram its marks."""
        self.set("role", self.role)
        self.set("term", self.term)
        self.set("voted_for", self.store["voted_for"] or "nobody")
        self.set("last_index", self.last_index)
        self.set("last_term", self.log[-1][0])
        self.set("commit", self.commit_index)

    def reset_election_timer(self) -> None:
        self.cancel_timer("election")
        # A node that was added to the cluster is no member, and stays silent.
        if self.id in self.members:
            self.set_timer(self.random.uniform(*ELECTION_TIMEOUT), "election")

    def tell(self, peer: str, kind: str, **fields: Any) -> None:
        if peer in self.peers:
            self.send_datagram(peer, kind, {"term": self.term, **fields})

    def wait_for_command(self) -> None:
        if rate := self.params.get("commands_per_second", 2):
            self.set_timer(self.random.uniform(0, 2 / rate), "command")

    def on_timer(self, name: str, data: Any) -> None:
        if name == "election":
            self.reset_election_timer()
            if self.role != "leader":
                self.start_election()
        elif name == "command":
            self.wait_for_command()
            if self.role == "leader":
                self.log.append([self.term, f"{self.name}-{self.random.randrange(1000)}"])
                self.append_entries()
                self.count_replicas()  # A single member gets no answers.
        else:
            self.set_timer(HEARTBEAT, "heartbeat")
            if self.role == "candidate":
                self.request_votes()
            elif self.role == "leader":
                self.append_entries()
        self.show()

    def on_message(self, peer: str, kind: str, message: Any) -> None:
        if peer not in self.members:
            return
        term = message.pop("term")
        if term > self.term:
            self.store.update(term=term, voted_for=None)
            self.role = "follower"
        if term == self.term and kind != "outdated":
            getattr(self, f"handle_{kind}")(peer, **message)
        elif kind in ("request_vote", "append_entries", "install_snapshot"):
            self.tell(peer, "outdated")  # The sender learns the newer term, and steps down.
        self.show()

    # Leader election (section 5.2)

    def start_election(self) -> None:
        self.store.update(term=self.term + 1, voted_for=self.id)
        self.role = "candidate"
        self.votes = set()
        self.handle_vote(self.id, granted=True)
        self.request_votes()

    def request_votes(self) -> None:
        for member in self.members:
            if member not in self.votes:
                self.tell(member, "request_vote", last_term=self.log[-1][0], last_index=self.last_index)

    def handle_request_vote(self, candidate: str, last_term: int, last_index: int) -> None:
        is_up_to_date = (last_term, last_index) >= (self.log[-1][0], self.last_index)
        granted = is_up_to_date and self.store["voted_for"] in (None, candidate)
        if granted:
            self.store["voted_for"] = candidate
            self.reset_election_timer()
        self.tell(candidate, "vote", granted=granted)

    def handle_vote(self, voter: str, granted: bool) -> None:
        if granted:
            self.votes.add(voter)
        if self.role == "candidate" and len(self.votes) >= self.majority:
            self.role = "leader"
            self.report(f"leads term {self.term}")
            self.agree(f"the leader of term {self.term}", self.id)
            self.next_index = dict.fromkeys(self.members, self.last_index + 1)
            self.match_index = dict.fromkeys(self.members, 0)
            self.append_entries()

    # Log replication (section 5.3)

    def append_entries(self) -> None:
        for member in self.members:
            self.replicate(member)

    def replicate(self, follower: str) -> None:
        index = self.next_index[follower] - 1
        if index < self.snapshot["index"]:
            return self.tell(follower, "install_snapshot", last_term=self.log[0][0], **self.snapshot)
        previous = [index, self.term_at(index)]
        entries = self.log[self.position(index) + 1 :][: self.batch]
        self.tell(follower, "append_entries", previous=previous, entries=entries, leader_commit=self.commit_index)

    def handle_append_entries(self, leader: str, previous: list[int], entries: list[list[Any]], leader_commit: int) -> None:
        self.role = "follower"
        self.reset_election_timer()
        index, term = previous
        if index < self.snapshot["index"]:
            # A snapshot covers only committed entries, which every leader has.
            return self.tell(leader, "appended", success=True, index=self.snapshot["index"])
        if self.term_at(index) != term:
            return self.tell(leader, "appended", success=False, index=min(index, self.last_index + 1))
        if self.bug == 2:  # Without a conflict, a late message then removes an entry that the leader has counted.
            del self.log[self.position(index) + 1 :]
        for entry in entries:
            index += 1
            if self.term_at(index) != entry[0]:
                self.log[self.position(index) :] = [entry]
        self.commit(min(leader_commit, index))
        self.tell(leader, "appended", success=True, index=index)

    def handle_appended(self, follower: str, success: bool, index: int) -> None:
        """`index` is the last entry that matches, or after a failure the first one that does not."""
        if self.role != "leader":
            return
        before = self.next_index[follower]
        if success:
            self.match_index[follower] = max(self.match_index[follower], index)
        # Answers can be late or repeated, so this never goes back behind what is known to match.
        self.next_index[follower] = max(self.match_index[follower] + 1, min(before, index))
        if self.next_index[follower] != before and self.next_index[follower] <= self.last_index:
            self.replicate(follower)
        self.count_replicas()

    def count_replicas(self) -> None:
        """Section 5.4.2: that commits only an entry of the leader's own term."""
        self.match_index[self.id] = self.last_index
        replicated = sorted(self.match_index.values())[-self.majority]
        # Bug 3 commits an earlier term's entry by counting replicas, as in Figure 8 of the paper.
        if self.term_at(replicated) == self.term or self.bug == 3:
            self.commit(replicated)

    def commit(self, index: int) -> None:
        while self.commit_index < index:
            self.commit_index += 1
            term, command = self.log[self.position(self.commit_index)]
            self.state = crc32(command.encode(), self.state)
            self.agree(f"entry {self.commit_index}", [term, command])
            if self.commit_index % SNAPSHOT_INTERVAL == 0:
                self.save_snapshot(self.commit_index, term, self.state)

    # Log compaction (section 7)

    def save_snapshot(self, index: int, last_term: int, state: int) -> None:
        """Discards the entries up to `index`, and the later ones too if they belong to another history."""
        later = self.log[self.position(index) + 1 :] if self.term_at(index) == last_term else []
        self.log[:] = [[last_term, None], *later]
        self.snapshot.update(index=index, state=state)
        self.agree(f"the state after entry {index}", state)

    def handle_install_snapshot(self, leader: str, index: int, last_term: int, state: int) -> None:
        self.role = "follower"
        self.reset_election_timer()
        if index > self.commit_index:
            self.save_snapshot(index, last_term, state)
            self.commit_index = index
            self.state = state
        self.tell(leader, "appended", success=True, index=index)


if __name__ == "__main__":
    run(Raft)
