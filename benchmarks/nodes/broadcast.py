#!/usr/bin/env python3
"""A broadcast node in the usual style: a thread per request, and a message per value and neighbor."""

import itertools
import json
import sys
import threading

lock = threading.Lock()  # guards the variables below and stdout
neighbors = []
values = set()
acknowledgements = {}
ids = itertools.count(1)


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def gossip(src, dest, value):
    """Sends a value once per second until it is acknowledged."""
    acknowledged = threading.Event()
    with lock:
        body = {"type": "broadcast", "message": value, "msg_id": next(ids)}
        acknowledgements[body["msg_id"]] = acknowledged
    while not acknowledged.is_set():
        with lock:
            send(src, dest, body)
        acknowledged.wait(1)


def handle(src, dest, body):
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    with lock:
        if body["type"] == "topology":
            neighbors[:] = body["topology"][dest]
        elif body["type"] == "read":
            reply["messages"] = sorted(values)
        elif body["type"] == "broadcast" and body["message"] not in values:
            values.add(body["message"])
            for neighbor in neighbors:
                if neighbor != src:
                    spawn(gossip, dest, neighbor, body["message"])
        send(dest, src, reply)


def spawn(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


for line in sys.stdin:
    message = json.loads(line)
    if "in_reply_to" in message["body"]:
        with lock:
            if event := acknowledgements.pop(message["body"]["in_reply_to"], None):
                event.set()
    else:
        spawn(handle, message["src"], message["dest"], message["body"])
