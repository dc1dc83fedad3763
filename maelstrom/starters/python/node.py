#!/usr/bin/env python3
"""A Maelstrom node that solves echo. Add the other challenges to it.

Everything runs on one thread, and functions interleave only where they `await`. So state needs no lock.
"""
import asyncio
import itertools
import json
import os
import stat
import sys
import traceback
from typing import AsyncIterator

node_id, node_ids = "", []  # this node, and all nodes; known before the first request


async def handle(src, request):
    """Handles a request and returns the reply. None sends no reply."""
    if request["type"] == "echo":
        if "EDDY_STATE" in os.environ:  # Eddy's player shows this state
            print("state", json.dumps({"last": request["echo"]}), file=sys.stderr, flush=True)
        return {"type": "echo_ok", "echo": request["echo"]}
    return {"type": "error", "code": 10, "text": f"unknown request {request['type']}"}


async def background():
    """Runs beside the handlers, for gossip and timers: `while True: await asyncio.sleep(0.5) …`"""


def send(dest, body):
    """Sends a message, which the network may lose."""
    print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


async def call(dest, request, timeout=1.0):
    """Sends a request and returns the reply; None if none arrives in time."""
    msg_id = next(msg_ids)
    open_calls[msg_id] = asyncio.get_running_loop().create_future()
    send(dest, {**request, "msg_id": msg_id})
    try:
        return await asyncio.wait_for(open_calls[msg_id], timeout)
    except asyncio.TimeoutError:
        return None
    finally:
        del open_calls[msg_id]


def deliver(dest, request):
    """Retries a request in the background until it is answered. It may arrive more than once."""
    async def repeat():
        while await call(dest, request) is None:
            pass
    spawn(repeat())


def spawn(coroutine):
    """Runs a coroutine in the background."""
    task = asyncio.ensure_future(coroutine)
    spawned_tasks.add(task)  # asyncio forgets tasks that nothing refers to
    task.add_done_callback(spawned_tasks.discard)


msg_ids, open_calls, spawned_tasks = itertools.count(1), {}, set()


async def handle_and_reply(src, request):
    msg_id = request.pop("msg_id", None)  # so that the request can be forwarded unchanged
    try:
        reply = await handle(src, request)
    except Exception as error:
        traceback.print_exc()
        reply = {"type": "error", "code": 13, "text": repr(error)}
    if reply is not None and msg_id is not None:
        send(src, {**reply, "in_reply_to": msg_id})


async def stdin_lines() -> AsyncIterator[bytes]:
    loop = asyncio.get_running_loop()
    if os.name == "posix" and stat.S_ISFIFO(os.fstat(0).st_mode):
        pipe = asyncio.StreamReader(limit=sys.maxsize)
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(pipe), sys.stdin)
        while line := await pipe.readline():
            yield line
    else:  # a file or a terminal is read in a second thread, which is slower
        while line := await loop.run_in_executor(None, sys.stdin.buffer.readline):
            yield line


async def main():
    global node_id, node_ids
    async for line in stdin_lines():
        message = json.loads(line)
        src, body = message["src"], message["body"]
        if "in_reply_to" in body:
            call = open_calls.get(body["in_reply_to"])
            if call and not call.done():
                call.set_result(body)
        elif body["type"] == "init":
            node_id, node_ids = body["node_id"], body["node_ids"]
            send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
            spawn(background())
        else:
            spawn(handle_and_reply(src, body))


asyncio.run(main())
