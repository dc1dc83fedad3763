#!/usr/bin/env python3
"""The broken nodes behind the recorded runs. The argument is the name of a run, which selects the handler."""

import json
import sys
import threading
import time

me, peers = None, []
output_lock = threading.Lock()
callbacks, last_msg_id = {}, 0
values, registers, totals = set(), {}, {}
request_count = 0


def write(line):
    with output_lock:
        print(line, flush=True)


def send(dest, **body):
    write(json.dumps({"src": me, "dest": dest, "body": body}))


def reply(request, **fields):
    body = request["body"]
    send(request["src"], **{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields})


def call(dest, on_reply, **body):
    global last_msg_id
    last_msg_id += 1
    callbacks[last_msg_id] = on_reply
    send(dest, msg_id=last_msg_id, **body)


def tell_peers(**body):
    for peer in peers:
        send(peer, type="tell", **body)


def is_request(node, number):
    """Returns whether this is that node, and it is handling the client request with that number."""
    return me == node and request_count == number


def serve_set(request, body, write_field, read_field):
    """Sends each value to every peer, but only once."""
    if body["type"] == "tell":
        values.add(body["value"])
    elif body["type"] == "read":
        reply(request, **{read_field: sorted(values)})
    else:
        values.add(body[write_field])
        tell_peers(value=body[write_field])
        reply(request)


def echo_wrong_field(request, body):
    reply(request, text=body["echo"])


def echo_stray_line(request, body):
    if is_request("n1", 4):
        write("got a request")
    reply(request, echo=body["echo"])


def unique_ids_same_sequence(request, _):
    if not is_request("n0", 5):
        reply(request, id=request_count)


def broadcast_no_retry(request, body):
    serve_set(request, body, "message", "messages")


def broadcast_late_reply(request, body):
    if me == "n1" and body["type"] == "broadcast" and body["message"] >= 4:
        threading.Timer(7, broadcast_no_retry, [request, body]).start()
    else:
        broadcast_no_retry(request, body)


def broadcast_interrupted(request, body):
    broadcast_no_retry(request, body)


def g_set_hang(request, body):
    if is_request("n1", 6):
        time.sleep(3600)
    serve_set(request, body, "element", "value")


def g_set_skipped_values(request, body):
    if me != "n0" or body["type"] != "tell" or body["value"] % 4 != 3:
        serve_set(request, body, "element", "value")


def g_counter_lost_update(request, body):
    def on_read(answer):
        total = answer.get("value", 0)
        if body["type"] == "read":
            reply(request, value=total)
        else:
            call("lin-kv", lambda _: reply(request), type="write", key="sum", value=total + body["delta"])

    call("lin-kv", on_read, type="read", key="sum")


def pn_counter_crash(request, body):
    if is_request("n2", 6):
        print(body["amount"])
    if body["type"] == "tell":
        totals[request["src"]] = body["total"]
    elif body["type"] == "read":
        reply(request, value=sum(totals.values()))
    else:
        totals[me] = totals.get(me, 0) + body["delta"]
        tell_peers(total=totals[me])
        reply(request)


def kafka_local_offsets(request, body):
    if body["type"] == "tell":
        registers.setdefault(body["key"], []).append(body["msg"])
    elif is_request("n1", 9):
        return
    elif body["type"] == "send":
        log = registers.setdefault(body["key"], [])
        log.append(body["msg"])
        tell_peers(key=body["key"], msg=body["msg"])
        reply(request, offset=len(log) - 1)
    elif body["type"] == "poll":
        starts = body["offsets"].items()
        reply(request, msgs={key: list(enumerate(registers[key]))[start:] for key, start in starts if key in registers})
    elif body["type"] == "commit_offsets":
        reply(request)
    else:
        reply(request, offsets={})


def serve_register(request, body):
    key = body["key"]
    if body["type"] != "write" and key not in registers:
        reply(request, type="error", code=20)
    elif body["type"] == "read":
        reply(request, value=registers[key])
    elif body["type"] == "cas" and registers[key] != body["from"]:
        reply(request, type="error", code=22)
    else:
        registers[key] = body.get("to", body.get("value"))
        tell_peers(key=key, value=registers[key])
        reply(request)


def lin_kv_stale_reads(request, body):
    """Reads are local. Writes go to n0, and time out during a partition."""
    if body["type"] == "tell":
        registers[body["key"]] = body["value"]
    elif me == "n0" or body["type"] == "read":
        serve_register(request, body)
    else:
        fields = {name: value for name, value in body.items() if name != "msg_id"}
        call("n0", lambda answer: reply(request, **{**answer, "in_reply_to": body["msg_id"]}), **fields)


def lin_kv_relay(request, body):
    """Reads are local. Writes are relayed to n0 under the name of the client."""
    if me == "n0" or body["type"] in ("tell", "read"):
        lin_kv_stale_reads(request, body)
    else:
        write(json.dumps({"src": request["src"], "dest": "n0", "body": body}))


def txn_rw_register_altered_write(request, body):
    steps = []
    for function, key, value in body["txn"]:
        steps.append([function, key, registers.get(key)])
        if function == "w":
            registers[key] = value
    reply(request, txn=steps)


def txn_list_append_local_lists(request, body):
    if is_request("n1", 7):
        return
    steps = []
    for function, key, value in body["txn"]:
        if function == "append":
            registers[key] = registers.get(key, []) + [value]
        steps.append([function, key, value if function == "append" else registers.get(key)])
    reply(request, txn=steps)


handle = globals()[sys.argv[1].replace("-", "_")]
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    if body["type"] == "init":
        me = body["node_id"]
        peers = [node for node in body["node_ids"] if node != me]
        reply(request)
    elif body["type"] == "topology":
        reply(request)
    elif "in_reply_to" in body:
        callbacks.pop(body["in_reply_to"])(body)
    else:
        request_count += request["src"].startswith("c")
        handle(request, body)
