"""A Raft key-value store on asyncio, written as most are: a thread reads the input, and each message gets a task.

It keeps its state in memory, so it survives partitions but not restarts.
"""
import asyncio
import json
import random
import sys
import time

HEARTBEAT = 0.1  # seconds
ELECTION_TIMEOUT = (0.5, 1.0)
UNAVAILABLE, NO_KEY, PRECONDITION_FAILED = 11, 20, 22


class Node:
    def __init__(self, name, names):
        self.name, self.peers = name, [other for other in names if other != name]
        self.role, self.term, self.voted_for, self.leader, self.votes = "follower", 0, None, None, set()
        self.log, self.committed, self.applied, self.values = [{"term": 0}], 0, 0, {}
        self.next_index, self.match_index = {}, {}
        self.postpone_election()

    def send(self, dest, body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def postpone_election(self):
        self.election_at = time.monotonic() + random.uniform(*ELECTION_TIMEOUT)

    def is_quorum(self, count):
        return 2 * count > len(self.peers) + 1

    async def keep_time(self):
        while True:
            await asyncio.sleep(HEARTBEAT * random.uniform(0.9, 1.1))
            if self.role == "leader":
                self.replicate()
            elif time.monotonic() > self.election_at:
                self.role, self.term, self.voted_for, self.leader = "candidate", self.term + 1, self.name, None
                self.votes = set()
                self.postpone_election()
                for peer in self.peers:
                    self.send(peer, {"type": "vote", "term": self.term, "last": self.last()})
                self.on_voted(self.name, {"granted": True})

    def last(self):
        return [self.log[-1]["term"], len(self.log)]

    def replicate(self):
        for peer in self.peers:
            start = self.next_index[peer]
            self.send(peer, {"type": "append", "term": self.term, "start": start, "entries": self.log[start:],
                             "previous_term": self.log[start - 1]["term"], "committed": self.committed})

    def apply(self):
        while self.applied < self.committed:
            self.applied += 1
            entry = self.log[self.applied]
            reply = self.execute(entry["request"])
            if entry["via"] == self.name:
                self.send(entry["client"], {**reply, "in_reply_to": entry["request"]["msg_id"]})

    def execute(self, request):
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return {"type": "error", "code": NO_KEY}
        if kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return {"type": "error", "code": PRECONDITION_FAILED}
        self.values[key] = request["value" if kind == "write" else "to"]
        return {"type": f"{kind}_ok"}

    async def handle(self, src, body):
        if body["type"] in ("read", "write", "cas"):
            if self.leader is None:
                self.send(src, {"type": "error", "code": UNAVAILABLE, "in_reply_to": body["msg_id"]})
            else:
                self.send(self.leader, {"type": "propose", "term": self.term, "client": src, "request": body})
            return
        if body["term"] > self.term:
            self.role, self.term, self.voted_for, self.leader = "follower", body["term"], None, None
        if body["term"] == self.term:
            getattr(self, "on_" + body["type"])(src, body)

    def on_vote(self, src, body):
        granted = self.voted_for in (None, src) and body["last"] >= self.last()
        if granted:
            self.voted_for = src
            self.postpone_election()
        self.send(src, {"type": "voted", "term": self.term, "granted": granted})

    def on_voted(self, src, body):
        if self.role == "candidate" and body["granted"]:
            self.votes.add(src)
            if self.is_quorum(len(self.votes)):
                self.role, self.leader = "leader", self.name
                self.next_index = dict.fromkeys(self.peers, len(self.log))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.replicate()

    def on_propose(self, src, body):
        if self.role == "leader":
            self.log.append({"term": self.term, "via": src, "client": body["client"], "request": body["request"]})
            self.replicate()
            self.commit()

    def on_append(self, src, body):
        self.role, self.leader = "follower", src
        self.postpone_election()
        start, entries = body["start"], body["entries"]
        fits = start <= len(self.log) and self.log[start - 1]["term"] == body["previous_term"]
        end = start + len(entries) if fits else self.committed + 1
        if fits:
            if self.log[start:end] != entries:
                self.log[start:] = entries
            self.committed = max(self.committed, min(body["committed"], end - 1))
            self.apply()
        self.send(src, {"type": "appended", "term": self.term, "end": end})

    def on_appended(self, src, body):
        if self.role == "leader":
            self.match_index[src] = max(self.match_index[src], body["end"] - 1)
            self.next_index[src] = self.match_index[src] + 1
            self.commit()

    def commit(self):
        lengths = sorted([len(self.log) - 1, *self.match_index.values()])
        index = lengths[(len(lengths) - 1) // 2]
        if index > self.committed and self.log[index]["term"] == self.term:
            self.committed = index
            self.apply()


async def main():
    loop, tasks = asyncio.get_running_loop(), set()
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        message = json.loads(line)
        src, body = message["src"], message["body"]
        if body["type"] == "init":
            node = Node(body["node_id"], body["node_ids"])
            node.send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
            task = loop.create_task(node.keep_time())
        else:
            task = loop.create_task(node.handle(src, body))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


asyncio.run(main())
