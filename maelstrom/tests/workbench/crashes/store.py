"""A single node of lin-kv with a log, which it compacts at its start and every 20 records. Its argument names a mistake."""
import json
import os
import sys

mistake = sys.argv[1]
path = os.environ["EDDY_DATA_DIR"] + "/log"
values = dict(map(json.loads, open(path))) if os.path.exists(path) else {}
record_count = 0


def compact(in_place):
    with open(path if in_place else path + ".new", "w") as file:
        file.writelines(json.dumps(record) + "\n" for record in values.items())
    if not in_place:
        os.replace(path + ".new", path)


def save(key):
    global record_count
    record = json.dumps([key, values[key]]).encode() + b"\n"
    with open(path, "ab", buffering=0) as file:
        file.writelines([record[:2], record[2:]] if mistake == "torn" else [record])
    record_count += 1
    if record_count % 20 == 0:
        compact(mistake == "compaction")


def apply(body):
    if body["type"] == "write":
        values[body["key"]] = body["value"]
    elif body["key"] not in values:
        return {"type": "error", "code": 20}
    elif body["type"] == "read":
        return {"value": values[body["key"]]}
    elif values[body["key"]] != body["from"]:
        return {"type": "error", "code": 22}
    else:
        values[body["key"]] = body["to"]
    return {}


compact(mistake == "recovery")
for message in map(json.loads, sys.stdin):
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **(apply(body) if "key" in body else {})}
    must_save = reply["type"] == "write_ok" or (reply["type"] == "cas_ok" and mistake != "cas")
    if must_save and mistake != "early-reply":
        save(body["key"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
    if must_save and mistake == "early-reply":
        save(body["key"])
