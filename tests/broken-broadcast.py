#!/usr/bin/env python3
"""A broadcast node that never forwards a value. scripts/test-maelstrom requires Maelstrom to reject it."""

import json
import sys

values = []
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "broadcast":
        values.append(request["message"])
    elif request["type"] == "read":
        reply["messages"] = values
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
