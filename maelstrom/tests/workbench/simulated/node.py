"""A node for the tests of --simulate. Its argument selects a behavior, such as retry or crash."""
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
        note = json.dumps({"src": me, "dest": me, "body": {}})
        while True:
            sys.stdout.write(f"{note}\n" * 10_000)
    if MODE == "deaf":
        note = json.dumps({"src": me, "dest": me, "body": {"type": "note", "text": "x" * 1_000_000}})
        while True:
            print(note, flush=True)
            time.sleep(0.001)
    if MODE == "chatter":
        with open("requests", "a") as requests:
            requests.write("x")
        note = json.dumps({"src": me, "dest": me, "body": {"type": "note"}})
        sys.stdout.write(f"{note}\n" * 3_000)
        return {"type": "echo_ok", "echo": "wrong"}
    # A file outside the data directory makes each run differ from the one before.
    with open("runs", "a") as runs:
        runs.write("x" if body["msg_id"] == 1 else "")
    return {"type": "echo_ok", "echo": f"run {os.path.getsize('runs')}"}


def observe():
    """Logs what could differ between two runs of one seed."""
    import tempfile

    data, temporary = os.path.realpath(os.environ["EDDY_DATA_DIR"]), tempfile.mkdtemp()
    for name in "abcdef":
        open(os.path.join(temporary, name), "w").close()
    log(f"{data} {temporary} {os.listdir(temporary)} {os.stat(temporary).st_mtime_ns} {id(object())}")


if MODE == "observe":
    import cold  # Python compiles this module only the first time.

    observe()
if MODE == "slow-start":
    time.sleep(0.1)


def gossip():
    for peer in peers:
        send(peer, {"type": "merge", "values": sorted(values), "time": time.time(), "random": os.urandom(4).hex()})


for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    src, body = message["src"], message["body"]
    kind, reply = body["type"], None
    if MODE == "slow-start":
        log(f"got {kind}")
        me, fields = message["dest"], {"messages": []} if kind == "read" else {}
        reply = {"type": f"{kind}_ok", **fields}
    elif kind == "init":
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
