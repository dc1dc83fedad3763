"""A node for the tests of --simulate. Its argument selects a behaviour: retry, crash, storm or deaf."""
import json
import os
import sys
import time

MODE = sys.argv[1]
me, peers, values, waiting = "", [], set(), {}


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def log(line):
    print(line, file=sys.stderr, flush=True)


def echo(body):
    if MODE == "crash":
        sys.exit("giving up")
    if MODE == "storm":
        while True:
            sys.stdout.write("{}\n" * 10_000)
    while MODE == "deaf":
        send(me, {"type": "note", "text": "x" * 1_000_000})
        time.sleep(0.001)
    # A file outside the data directory makes each run differ from the one before.
    with open("runs", "a") as runs:
        runs.write("x" if body["msg_id"] == 1 else "")
    return {"type": "echo_ok", "echo": f"run {os.path.getsize('runs')}"}


def gossip():
    for peer in peers:
        send(peer, {"type": "merge", "values": sorted(values), "time": time.time(), "random": os.urandom(4).hex()})


for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    src, body = message["src"], message["body"]
    kind, reply = body["type"], None
    if kind == "init":
        me, peers = body["node_id"], [node for node in body["node_ids"] if node != body["node_id"]]
        open(os.path.join(os.environ["EDDY_DATA_DIR"], "started"), "w").close()
        log(f"wall clock offset {round(1000 * (time.time() - time.monotonic()))}")
        reply = {"type": "init_ok"}
    elif kind == "echo":
        reply = echo(body)
    elif kind == "add":
        values.add(body["element"])
        log("state " + json.dumps({"size": len(values)}))
        for peer in peers:
            send(peer, {"type": "merge", "values": [body["element"]]})
        reply = {"type": "add_ok"}
    elif kind == "read":
        reply = {"type": "read_ok", "value": sorted(values)}
    elif kind == "merge":
        values.update(body["values"])
    elif kind == "generate":
        # The mistake: the counter is read now, and incremented only after a round trip.
        waiting[number] = (src, {"type": "generate_ok", "id": len(values), "in_reply_to": body["msg_id"]})
        send(me, {"type": "increment", "request": number})
    elif kind == "increment":
        values.add(len(values))
        send(*waiting.pop(body["request"]))
    if MODE == "retry" and kind in ("add", "read"):
        gossip()
    if reply:
        send(src, {**reply, "in_reply_to": body["msg_id"]})
