"""The Raft of `raft.py` with one extension, and a flaw of a kind that Raft libraries have had in that extension.

`extended_raft.py retried-read` has the flaw, and `extended_raft.py retried-read fixed` is its control.
"""
from __future__ import annotations

import json
import sys
from typing import NamedTuple

from raft import ELECTION_TIMEOUT, FORWARD_ATTEMPTS_MAX, Body, Node, Request, serve

LEASE = ELECTION_TIMEOUT[0]
READ_RETRY_INTERVAL = 0.1
SNAPSHOT_THRESHOLD = 4
REPORTED_ENTRIES_MAX = 20


class Extension(Node):
    """A correct Raft to which a subclass adds an extension."""

    def __init__(self, is_flawed: bool) -> None:
        super().__init__("none")
        self.is_flawed = is_flawed

    def is_majority(self, count: int) -> bool:
        return 2 * count > len(self.peers) + 1


class CheckQuorum(Extension):
    """A leader steps down if it has not heard from a majority for the length of a lease."""

    def __init__(self, is_flawed: bool) -> None:
        super().__init__(is_flawed)
        self.heard_at: dict[str, float] = {}

    def count_vote(self, voter: str) -> None:
        super().count_vote(voter)
        self.heard_at = dict.fromkeys(self.peers, self.now)

    def on_append_entries_res(self, src: str, body: Body) -> None:
        self.heard_at[src] = self.now
        super().on_append_entries_res(src, body)

    def send_heartbeats(self) -> None:
        if self.is_majority(1 + sum(self.now < at + LEASE for at in self.heard_at.values())):
            super().send_heartbeats()
        else:
            self.role, self.leader = "follower", None
            self.postpone_election()


class StalePreVote(CheckQuorum):
    """A node that has missed two elections never learns the current term, so its pre-votes do not count."""

    def receive(self, src: str, body: Body) -> None:
        if body["type"] == "pre_vote":
            self.on_pre_vote(src, body)
        elif body["type"] == "pre_vote_res" and body["vote_granted"]:
            self.on_granted_pre_vote(src, body)
        elif body.get("term", self.term) >= self.term:
            super().receive(src, body)

    def start_election(self) -> None:
        self.role, self.leader, self.votes = "pre-candidate", None, {self.name}
        self.postpone_election()
        last = len(self.log)
        for peer in self.peers:
            self.send(peer, {"type": "pre_vote", "term": self.term + 1, "last_log_index": last,
                             "last_log_term": self.term_at(last)})

    def on_pre_vote(self, src: str, body: Body) -> None:
        if self.is_flawed and body["term"] < self.term:
            return
        is_granted = body["term"] > self.term and self.is_up_to_date(body)
        term = body["term"] if is_granted and not self.is_flawed else self.term
        self.send(src, {"type": "pre_vote_res", "term": term, "vote_granted": is_granted})

    def on_pre_vote_res(self, src: str, body: Body) -> None:
        """A refusal matters only for its term, which `receive` has observed."""

    def on_granted_pre_vote(self, src: str, body: Body) -> None:
        if self.role == "pre-candidate" and body["term"] >= self.term:
            self.votes.add(src)
            if self.is_majority(len(self.votes)):
                super().start_election()


class PendingRead(NamedTuple):
    """A read that waits until a majority has confirmed the leader."""

    request: Request
    acknowledgers: set[str]


class RetriedRead(Extension):
    """Reads bypass the log (ReadIndex). A retry reuses its tag, so an old acknowledgement confirms newer reads too."""

    def __init__(self, is_flawed: bool) -> None:
        super().__init__(is_flawed)
        self.reads: dict[str, PendingRead] = {}  # by tag, in order of arrival
        self.read_count = 0

    def observe_term(self, term: int) -> None:
        if term > self.term:
            self.reads.clear()
        super().observe_term(term)

    def on_request(self, request: Request) -> None:
        has_committed = self.term_at(self.commit_index) == self.term
        if self.role != "leader" or request.operation["type"] != "read" or not has_committed:
            super().on_request(request)
            return
        self.read_count += 1
        tag = f"{request.src} {request.msg_id}" if self.is_flawed else str(self.read_count)
        self.reads.setdefault(tag, PendingRead(request, {self.name}))
        self.replicate()

    def entries_after(self, index: int) -> Body:
        return {**super().entries_after(index), "tag": next(reversed(self.reads), None)}

    def on_append_entries(self, src: str, body: Body) -> None:
        super().on_append_entries(src, body)
        if body["tag"] is not None and body["term"] == self.term:
            self.send(src, {"type": "confirm", "term": self.term, "tag": body["tag"]})

    def on_confirm(self, src: str, body: Body) -> None:
        read = self.reads.get(body["tag"])
        if read is None or body["term"] != self.term:
            return
        read.acknowledgers.add(src)
        if self.is_majority(len(read.acknowledgers)):
            self.apply()
            while body["tag"] in self.reads:
                request = self.reads.pop(next(iter(self.reads))).request
                self.reply(request, self.execute(request.operation))

    def tick(self) -> None:
        super().tick()
        for msg_id, forward in list(self.forwards.items()):
            is_due = self.now > forward.sent_at + READ_RETRY_INTERVAL and forward.attempt < FORWARD_ATTEMPTS_MAX
            if is_due and forward.request.operation["type"] == "read" and self.leader in self.peers:
                self.forwards[msg_id] = forward._replace(attempt=forward.attempt + 1, sent_at=self.now)
                self.send(str(self.leader), {**forward.request.operation, "msg_id": msg_id})


class HeartbeatRace(CheckQuorum):
    """Another thread handles heartbeats, so a deposed leader briefly appends entries with its successor's term."""

    def __init__(self, is_flawed: bool) -> None:
        super().__init__(is_flawed)
        self.leads_until = 0.0
        self.reported_commit_index = 0

    def receive(self, src: str, body: Body) -> None:
        is_heartbeat = body["type"] == "append_entries" and not body["entries"]
        if self.is_flawed and is_heartbeat and self.role == "leader" and body["term"] > self.term:
            self.leads_until = self.deadline
        super().receive(src, body)

    def on_request(self, request: Request) -> None:
        if self.now < self.leads_until:
            self.log.append({"term": self.term, "op": request.operation})
        else:
            super().on_request(request)

    def apply(self) -> None:
        super().apply()
        if self.commit_index > self.reported_commit_index:
            before = max(0, self.commit_index - REPORTED_ENTRIES_MAX)
            state = {"term": self.term, "committed": self.commit_index, "before": before, "log": self.log[before:]}
            print("state", json.dumps(state), file=sys.stderr, flush=True)
            self.reported_commit_index = self.commit_index


class SnapshotTail(Extension):
    """A follower keeps the stale entries that reach past a snapshot, so it rejects everything that follows it."""

    def __init__(self, is_flawed: bool) -> None:
        super().__init__(is_flawed)
        self.snapshot_index = 0

    def apply(self) -> None:
        super().apply()
        if self.last_applied >= self.snapshot_index + SNAPSHOT_THRESHOLD:
            self.snapshot_index = self.last_applied

    def entries_after(self, index: int) -> Body:
        if index >= self.snapshot_index:
            return super().entries_after(index)
        return {"type": "install_snapshot", "term": self.term, "index": self.last_applied,
                "last_term": self.term_at(self.last_applied), "values": list(self.values.items())}

    def on_install_snapshot(self, src: str, body: Body) -> None:
        is_current, index = body["term"] == self.term, body["index"]
        if is_current:
            self.role, self.leader = "follower", src
            self.postpone_election()
        if is_current and index > self.commit_index:
            has_tail = len(self.log) > index
            if not (has_tail and (self.is_flawed or self.term_at(index) == body["last_term"])):
                # Only the length and the last term of the compacted entries matter.
                self.log = [{"term": body["last_term"]}] * index
            self.values = dict(body["values"])
            self.commit_index = self.last_applied = self.snapshot_index = index
        self.send(src, {"type": "append_entries_res", "term": self.term, "success": is_current, "index": index})

    def on_append_entries(self, src: str, body: Body) -> None:
        # The entries up to the snapshot are gone, so skip what the leader repeats of them.
        skipped = self.commit_index - body["prev_log_index"]
        if skipped > 0:
            entries = body["entries"]
            term = entries[skipped - 1]["term"] if skipped <= len(entries) else self.term_at(self.commit_index)
            body = {**body, "prev_log_index": self.commit_index, "prev_log_term": term, "entries": entries[skipped:]}
        super().on_append_entries(src, body)


FLAWS: dict[str, type[Extension]] = {
    "heartbeat-race": HeartbeatRace,
    "retried-read": RetriedRead,
    "snapshot-tail": SnapshotTail,
    "stale-pre-vote": StalePreVote,
}


def main() -> None:
    arguments = sys.argv[1:]
    if not arguments or arguments[0] not in FLAWS or arguments[1:] not in ([], ["fixed"]):
        choices = "".join(f"\n  {name:<16}{node.__doc__}" for name, node in FLAWS.items())
        sys.exit(f"expected one of these flaws, and optionally 'fixed', not {' '.join(arguments)!r}:{choices}")
    serve(FLAWS[arguments[0]](is_flawed=len(arguments) == 1))


if __name__ == "__main__":
    main()
