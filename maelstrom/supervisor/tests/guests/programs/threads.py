"""Prints what depends on the runtime's randomness and scheduling."""

import asyncio
import random
import subprocess
import time
import uuid


def work(name):
    time.sleep(60)
    print(name, random.random(), uuid.uuid4(), time.time_ns(), flush=True)


async def main():
    await asyncio.gather(*(asyncio.to_thread(work, name) for name in {"a", "b", "c", "d"}))


asyncio.run(main())
subprocess.run(["date", "+%N"], check=True)
