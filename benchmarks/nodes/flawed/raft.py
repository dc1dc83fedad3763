"""A Raft key-value store with at most one flaw, which its argument names: `raft.py old-term`, or `raft.py none`.

It keeps its state in memory, so it survives partitions but not restarts. It does not report its state to Eddy, so only
the history can reveal a flaw.
"""
from __future__ import annotations

import json
import os
import random
import select
import sys
import time
from typing import Any, NamedTuple

FLAWS = {
    "none": "The control, which is correct.",
    "definite-timeout": "A leader answers a slow request with the definite error 11, but may still commit it.",
    "local-read": "A leader answers reads from its own replica, even after it was deposed.",
    "longer-log": "A vote compares the lengths of the logs, and ignores their last terms.",
    "old-term": "A leader commits an entry of an earlier term by counting replicas (Figure 8 of the Raft paper).",
    "reused-index": "A waiting client is found by index alone, so a write whose entry was replaced is acknowledged.",
    "resend": "A follower forwards a slow request again, and nothing detects the duplicate.",
    "stale-log": "A vote does not compare the logs.",
    "truncate": "A follower truncates its log without a conflict, so a delayed request removes acknowledged entries.",
    "unchecked-heartbeat": "A heartbeat skips the consistency check, and still advances the commit index.",
    "vote-twice": "A node ignores its earlier vote, so two candidates can win one term.",
}

# Times are in seconds.
HEARTBEAT_INTERVAL = 0.15
ELECTION_TIMEOUT = (0.4, 0.8)
COMMIT_TIMEOUT = 0.4  # for definite-timeout
FORWARD_TIMEOUT = 0.3  # for resend
FORWARD_ATTEMPTS_MAX = 5  # for resend
BATCH_MAX = 50

TIMEOUT, UNAVAILABLE, NO_KEY, PRECONDITION_FAILED = 0, 11, 20, 22

Body = dict[str, Any]


class Request(NamedTuple):
    """A client's request, or one that a follower has forwarded."""

    src: str
    msg_id: int
    operation: Body


class Proposal(NamedTuple):
    """A request that waits until its entry is committed."""

    request: Request
    term: int
    appended_at: float


class Forward(NamedTuple):
    """A request that waits for the leader's reply."""

    request: Request
    attempt: int
    sent_at: float


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


class Node:
    """One server. As in the paper, indexes start at 1."""

    def __init__(self, flaw: str) -> None:
        self.flaw = flaw
        self.name = ""
        self.peers: list[str] = []
        self.now = 0.0
        self.output: list[str] = []

        self.role = "follower"
        self.term = 0
        self.voted_for: str | None = None
        self.leader: str | None = None
        self.votes: set[str] = set()
        # The time of a leader's next heartbeat, and of any other node's next election.
        self.deadline = float("inf")

        self.log: list[Body] = []
        self.commit_index = 0
        self.last_applied = 0
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}

        self.values: dict[Any, Any] = {}
        self.proposals: dict[int, Proposal] = {}  # by index
        self.forwards: dict[int, Forward] = {}  # by msg_id
        self.last_msg_id = 0

    def has(self, flaw: str) -> bool:
        assert flaw in FLAWS, flaw
        return self.flaw == flaw

    # Messages and timers

    def send(self, dest: str, body: Body) -> None:
        self.output.append(json.dumps({"src": self.name, "dest": dest, "body": body}) + "\n")

    def reply(self, request: Request, body: Body) -> None:
        self.send(request.src, {**body, "in_reply_to": request.msg_id})

    def receive(self, src: str, body: Body) -> None:
        if "in_reply_to" in body:
            if forward := self.forwards.pop(body["in_reply_to"], None):
                self.reply(forward.request, body)
        elif body["type"] == "init":
            self.name = body["node_id"]
            self.peers = [node for node in body["node_ids"] if node != self.name]
            self.send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
            self.postpone_election()
        elif "term" in body:
            self.observe_term(body["term"])
            getattr(self, "on_" + body["type"])(src, body)
        else:
            self.on_request(Request(src, body.pop("msg_id"), body))

    def tick(self) -> None:
        if self.has("definite-timeout"):
            self.refuse_slow_proposals()
        if self.has("resend"):
            self.repeat_slow_forwards()
        if self.now >= self.deadline:
            if self.role == "leader":
                self.send_heartbeats()
            else:
                self.start_election()
        self.apply()

    # Elections

    def postpone_election(self) -> None:
        self.deadline = self.now + random.uniform(*ELECTION_TIMEOUT)

    def observe_term(self, term: int) -> None:
        if term > self.term:
            if self.role == "leader":
                self.postpone_election()
            self.role, self.term, self.voted_for, self.leader = "follower", term, None, None

    def start_election(self) -> None:
        self.role, self.term, self.voted_for, self.leader = "candidate", self.term + 1, self.name, None
        self.votes = set()
        self.postpone_election()
        last = len(self.log)
        for peer in self.peers:
            self.send(peer, {"type": "request_vote", "term": self.term, "last_log_index": last,
                             "last_log_term": self.term_at(last)})
        self.count_vote(self.name)

    def on_request_vote(self, src: str, body: Body) -> None:
        can_vote = self.voted_for in (None, src) or self.has("vote-twice")
        is_granted = body["term"] == self.term and can_vote and self.is_up_to_date(body)
        if is_granted:
            self.voted_for = src
            self.postpone_election()
        self.send(src, {"type": "request_vote_res", "term": self.term, "vote_granted": is_granted})

    def is_up_to_date(self, candidate: Body) -> bool:
        last = len(self.log)
        if self.has("stale-log"):
            return True
        if self.has("longer-log"):
            return candidate["last_log_index"] >= last
        return (candidate["last_log_term"], candidate["last_log_index"]) >= (self.term_at(last), last)

    def on_request_vote_res(self, src: str, body: Body) -> None:
        if body["term"] == self.term and self.role == "candidate" and body["vote_granted"]:
            self.count_vote(src)

    def count_vote(self, voter: str) -> None:
        self.votes.add(voter)
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.leader = "leader", self.name
            self.next_index = dict.fromkeys(self.peers, len(self.log) + 1)
            self.match_index = dict.fromkeys(self.peers, 0)
            self.deadline = self.now

    # Replication

    def term_at(self, index: int) -> int:
        return self.log[index - 1]["term"] if index else 0

    def entries_after(self, index: int) -> Body:
        return {"type": "append_entries", "term": self.term, "prev_log_index": index,
                "prev_log_term": self.term_at(index), "entries": self.log[index:index + BATCH_MAX],
                "leader_commit": self.commit_index}

    def replicate(self) -> None:
        for peer in self.peers:
            self.send(peer, self.entries_after(min(self.next_index[peer] - 1, len(self.log))))

    def send_heartbeats(self) -> None:
        self.deadline = self.now + HEARTBEAT_INTERVAL
        if self.has("unchecked-heartbeat"):
            for peer in self.peers:
                self.send(peer, {**self.entries_after(len(self.log)), "heartbeat": True})
            if all(index >= len(self.log) for index in self.match_index.values()):
                return
        self.replicate()

    def on_append_entries(self, src: str, body: Body) -> None:
        is_current, index = body["term"] == self.term, body["prev_log_index"]
        if is_current:
            self.role, self.leader = "follower", src
            self.postpone_election()
        if is_current and self.has("unchecked-heartbeat") and "heartbeat" in body:
            self.commit_index = max(self.commit_index, min(body["leader_commit"], len(self.log)))
            self.apply()
            return
        is_accepted = is_current and index <= len(self.log) and self.term_at(index) == body["prev_log_term"]
        if is_accepted:
            self.append(index, body["entries"])
            index += len(body["entries"])
            self.commit_index = max(self.commit_index, min(body["leader_commit"], index))
        else:
            # The committed entries match those of any leader.
            index = min(self.commit_index, len(self.log))
        self.send(src, {"type": "append_entries_res", "term": self.term, "success": is_accepted, "index": index})

    def append(self, prev_index: int, entries: list[Body]) -> None:
        if self.has("truncate"):
            del self.log[prev_index:]
        for position, entry in enumerate(entries, prev_index):
            if position < len(self.log) and self.log[position]["term"] != entry["term"]:
                del self.log[position:]
            if position == len(self.log):
                self.log.append(entry)

    def on_append_entries_res(self, src: str, body: Body) -> None:
        if body["term"] == self.term and self.role == "leader":
            if body["success"]:
                self.match_index[src] = max(self.match_index[src], body["index"])
            self.next_index[src] = max(self.match_index[src], body["index"]) + 1
            self.advance_commit_index()

    def advance_commit_index(self) -> None:
        lengths = sorted([len(self.log), *self.match_index.values()])
        index = min(len(self.log), lengths[len(self.peers) // 2])
        if index > self.commit_index and (self.term_at(index) == self.term or self.has("old-term")):
            self.commit_index = index

    # Clients

    def on_request(self, request: Request) -> None:
        if self.role == "leader" and request.operation["type"] == "read" and self.has("local-read"):
            self.reply(request, self.execute(request.operation))
        elif self.role == "leader":
            self.log.append({"term": self.term, "op": request.operation})
            self.proposals[len(self.log)] = Proposal(request, self.term, self.now)
            self.replicate()
            self.advance_commit_index()
        elif self.leader is None or request.src in self.peers:
            self.reply(request, error(UNAVAILABLE, "no leader"))
        else:
            self.forward(request, self.leader, attempt=1)

    def forward(self, request: Request, leader: str, attempt: int) -> None:
        self.last_msg_id += 1
        self.forwards[self.last_msg_id] = Forward(request, attempt, self.now)
        self.send(leader, {**request.operation, "msg_id": self.last_msg_id})

    def repeat_slow_forwards(self) -> None:
        if self.leader is None or self.leader == self.name:
            return
        for msg_id, forward in list(self.forwards.items()):
            if self.now > forward.sent_at + FORWARD_TIMEOUT:
                del self.forwards[msg_id]
                if forward.attempt < FORWARD_ATTEMPTS_MAX:
                    self.forward(forward.request, self.leader, forward.attempt + 1)

    def refuse_slow_proposals(self) -> None:
        for index, proposal in list(self.proposals.items()):
            if self.now > proposal.appended_at + COMMIT_TIMEOUT:
                del self.proposals[index]
                self.reply(proposal.request, error(UNAVAILABLE, "not committed in time"))

    def apply(self) -> None:
        while self.last_applied < min(self.commit_index, len(self.log)):
            self.last_applied += 1
            entry = self.log[self.last_applied - 1]
            outcome = self.execute(entry["op"])
            if proposal := self.proposals.pop(self.last_applied, None):
                self.reply(proposal.request, self.response(proposal, entry["term"], outcome))

    def response(self, proposal: Proposal, term: int, outcome: Body) -> Body:
        """Returns the response to a proposal, given the term and the outcome of the entry committed at its index."""
        if proposal.term == term:
            return outcome
        if not self.has("reused-index"):
            return error(TIMEOUT, "entry replaced")
        operation = proposal.request.operation
        if operation["type"] == "read":
            return self.execute(operation)
        if operation["type"] == "cas" and outcome["type"] == "error":
            return outcome
        return {"type": operation["type"] + "_ok"}

    def execute(self, operation: Body) -> Body:
        kind, key = operation["type"], operation["key"]
        if kind != "write" and key not in self.values:
            return error(NO_KEY, "no such key")
        if kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if kind == "cas" and self.values[key] != operation["from"]:
            return error(PRECONDITION_FAILED, "the value differs")
        self.values[key] = operation["value" if kind == "write" else "to"]
        return {"type": kind + "_ok"}


def serve(node: Node) -> None:
    """Runs a node on one thread until its input ends."""
    partial_line = b""
    while True:
        wait = max(0.001, min(node.deadline - node.now, 1))
        readable, _, _ = select.select([sys.stdin], [], [], wait)
        node.now = time.monotonic()
        if readable:
            data = os.read(sys.stdin.fileno(), 1 << 16)
            if not data:
                return
            *lines, partial_line = (partial_line + data).split(b"\n")
            for message in map(json.loads, lines):
                node.receive(message["src"], message["body"])
        node.tick()
        if node.output:
            sys.stdout.write("".join(node.output))
            sys.stdout.flush()
            node.output.clear()


def main() -> None:
    arguments = sys.argv[1:]
    if len(arguments) != 1 or arguments[0] not in FLAWS:
        choices = "".join(f"\n  {name:<21}{effect}" for name, effect in FLAWS.items())
        sys.exit(f"expected one of these flaws as the argument, not {' '.join(arguments)!r}:{choices}")
    serve(Node(arguments[0]))


if __name__ == "__main__":
    main()
