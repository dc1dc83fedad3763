#!/usr/bin/env node
'use strict';
// A Maelstrom node that solves echo. Add the other challenges to it.

/** Handles a request. The return value is the body of the reply. */
async function handle(request, cx) {
  switch (request.type) {
    case 'echo':
      // Eddy's player shows this state.
      if (process.env.EDDY_STATE) console.error('state', JSON.stringify({ last: request.echo }));
      return { type: 'echo_ok', echo: request.echo };
  }
}

/** Runs concurrently with the handlers, for gossip and timers: `for (;;) { await cx.sleep(500); … }` */
async function background(cx) {}

// The runtime: everything below implements `cx`. All code runs on one thread, and functions interleave only at an
// `await`, so state needs no lock.
const { NodeError } = (() => {
  const { console, process } = globalThis; // The code above may shadow these names.
  const runtime = new Error('The runtime'); // Its stack tells Eddy the first and last line of the runtime.
  const self = { id: '', nodes: [], state: '' };
  const calls = new Map();
  let lastId = 0;

  console.log = console.error; // Standard output is reserved for messages.
  process.on('unhandledRejection', (error) => console.error('nothing caught:', error));

  /** An error with one of Maelstrom's error codes. If a handler throws one, it becomes the reply. */
  class NodeError extends Error {
    constructor(code, text) {
      super(text);
      this.code = code;
      /** Whether an earlier attempt of `retry` may have taken effect, whatever the code says. */
      this.followsUnknownOutcome = false;
    }

    /** Whether the request certainly had no effect. After a timeout (0) or a crash (13) it may have had one. */
    get isDefinite() {
      return !this.followsUnknownOutcome && [1, 10, 11, 12, 14, 20, 21, 22, 30].includes(this.code);
    }
  }

  function write(dest, body) {
    process.stdout.write(JSON.stringify({ src: self.id, dest, body }) + '\n');
  }

  /** Throws if a body has no type, or holds a value that JSON would silently lose. The error starts with `name`. */
  function checkBody(body, name) {
    const hasType = typeof body?.type === 'string';
    const mistake = lossIn(body) ?? (hasType ? undefined : " has no type; it must be an object such as { type: 'read_ok' }");
    if (mistake) throw new TypeError(name + mistake, { cause: body });
  }

  /** Returns the path to the first value that JSON cannot hold, followed by what to do about it. */
  function lossIn(value, depth = 0) {
    if (typeof value === 'number') return Number.isNaN(value) ? ' is NaN; was undefined used in a calculation?' : undefined;
    if (typeof value === 'string') return value.startsWith('[object Promise]') || value.endsWith('[object Promise]') ? ' was computed from a promise; is an await missing?' : undefined;
    if (typeof value === 'bigint') return ' is a BigInt, which JSON cannot hold; send String(value) or Number(value)';
    // JSON.stringify reports a circular structure better than a stack overflow would.
    if (typeof value !== 'object' || value === null || value.toJSON || depth > 100) return undefined;
    if (value instanceof Promise) return ' is a promise; is an await missing?';
    if (value instanceof Set) return ' is a Set, which JSON turns into {}; send [...set]';
    if (value instanceof Map) return ' is a Map, which JSON turns into {}; send Object.fromEntries(map) or [...map]';
    if (typeof value.next === 'function') return ' is an iterator, which JSON turns into {}; send [...iterator]';
    const isArray = Array.isArray(value);
    for (const key of isArray ? value.keys() : Object.keys(value)) {
      const loss = lossIn(value[key], depth + 1);
      if (loss) return (isArray ? `[${key}]` : `.${key}`) + loss;
    }
  }

  /** The node's API. `sender` is the source of the request that is being handled. */
  class Context {
    constructor(sender) {
      this.sender = sender;
      this.id = self.id;
      this.nodes = self.nodes;
      this.peers = self.nodes.filter((node) => node !== self.id);
    }

    /** Sends a message, which the network may lose. */
    send(dest, body) {
      if (typeof dest !== 'string') throw new TypeError(`the receiver must be a name such as 'n1', not ${typeof dest}`);
      checkBody(body, 'message');
      write(dest, body);
    }

    /** Sends a request and returns the reply. Throws a NodeError on an error reply, or after `within` milliseconds. */
    call(dest, request, { within = 1000 } = {}) {
      return new Promise((resolve, reject) => {
        const id = ++lastId;
        this.send(dest, { ...request, msg_id: id });
        const end = (reply) => {
          clearTimeout(timer);
          calls.delete(id);
          if (reply.type === 'error') reject(new NodeError(reply.code, reply.text));
          else resolve(reply);
        };
        const text = `${dest} did not answer ${request.type} within ${within} ms`;
        const timer = setTimeout(end, within, { type: 'error', code: 0, text });
        calls.set(id, end);
      });
    }

    /** Retries `attempt` with backoff until it succeeds or fails permanently. It may take effect more than once. */
    async retry(attempt) {
      let mayHaveTakenEffect = false;
      for (let pause = 50; ; pause = Math.min(2 * pause, 1000)) {
        try {
          return await attempt();
        } catch (error) {
          if (!(error instanceof NodeError)) throw error;
          if (error.isDefinite && error.code !== 11) {
            error.followsUnknownOutcome = mayHaveTakenEffect;
            throw error;
          }
          mayHaveTakenEffect ||= !error.isDefinite;
        }
        await this.sleep(pause * (1 - Math.random() / 2));
      }
    }

    /** Sends a request in the background, and retries it until it is answered. It may arrive more than once. */
    deliver(dest, request) {
      checkBody(request, 'message'); // Check here, so that the stack trace points at the caller.
      this.retry(() => this.call(dest, request)).catch((error) => {
        console.error(`a message to ${dest} is not repeated:`, error);
      });
    }

    /** Waits for `ms` milliseconds. */
    sleep(ms) {
      return new Promise((resolve) => setTimeout(resolve, ms));
    }

    /** Reports this node's state, for Eddy to display: `cx.show({ role: 'leader', term: 2 })`. */
    show(state) {
      const text = process.env.EDDY_STATE ? JSON.stringify(state) : self.state;
      if (text !== self.state) console.error(`state ${text}`);
      self.state = text;
    }

    /** The key-value services that Maelstrom and Eddy provide. */
    get linKv() {
      return new Store(this, 'lin-kv');
    }

    get seqKv() {
      return new Store(this, 'seq-kv');
    }

    get lwwKv() {
      return new Store(this, 'lww-kv');
    }
  }

  class Store {
    constructor(cx, name) {
      this.call = (request) => cx.call(name, request);
      this.sleep = (ms) => cx.sleep(ms);
    }

    /** Returns the value of a key, or undefined if there is none. */
    async read(key) {
      try {
        return (await this.call({ type: 'read', key })).value;
      } catch (error) {
        if (error.code === 20) return undefined;
        throw error;
      }
    }

    async write(key, value) {
      await this.call({ type: 'write', key, value });
    }

    /** Replaces a value; fails with error 22 if it is not `from`. With `create`, a missing key is created. */
    async compareAndSet(key, from, to, { create = false } = {}) {
      await this.call({ type: 'cas', key, from, to, create_if_not_exists: create });
    }

    /** Replaces a key's value with `change(value)`, and returns the new value. Retries if another write interferes. */
    async update(key, change) {
      for (let pause = 1; ; pause = Math.min(2 * pause, 100)) {
        const old = await this.read(key);
        const value = change(old);
        try {
          await this.compareAndSet(key, old ?? null, value, { create: old === undefined });
          return value;
        } catch (error) {
          if (error.code !== 22 && (error.code !== 20 || old === undefined)) throw error;
        }
        await this.sleep(pause * (1 - Math.random() / 2));
      }
    }
  }

  async function answer(src, { msg_id: id, ...request }) {
    const cx = new Context(src);
    let reply;
    try {
      reply = await handle(request, cx);
      if (id === undefined) return;
      if (reply === undefined || reply === null) {
        const error = new NodeError(10, `handle returned no reply to ${request.type}`);
        console.error(error);
        throw error;
      }
      checkBody(reply, 'reply');
    } catch (error) {
      if (!(error instanceof NodeError)) console.error(`${JSON.stringify(request)} from ${src}:`, error);
      const code = error?.followsUnknownOutcome ? 13 : (error?.code ?? 13);
      reply = { type: 'error', code, text: error?.message ?? `${error}` };
    }
    if (id !== undefined) write(src, { ...reply, in_reply_to: id });
  }

  // After a failed run, Eddy sends SIGUSR2 to ask where the handlers wait. A promise has no stack, so record one for each.
  if (process.env.EDDY_DATA_DIR) {
    /** @type {Map<Promise<unknown>, { name: string, stack?: string }>} */
    const pending = new Map();
    require('v8').promiseHooks?.createHook({
      init: function record(promise, awaited) {
        pending.set(promise, { name: awaited ? 'Await' : 'Promise' });
        Error.captureStackTrace(pending.get(promise), record);
      },
      settled: (promise) => pending.delete(promise),
    });
    process.on('SIGUSR2', () => {
      const stacks = [runtime, ...pending.values()].map(({ stack }) => stack);
      console.error(['Pending promises:', ...stacks, 'End of the pending promises.'].join('\n\n'));
    });
  }

  require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
    const { src, body } = JSON.parse(line);
    if (body.in_reply_to !== undefined) {
      calls.get(body.in_reply_to)?.(body);
    } else if (body.type === 'init') {
      self.id = body.node_id;
      self.nodes = body.node_ids;
      const cx = new Context(src);
      cx.send(src, { type: 'init_ok', in_reply_to: body.msg_id });
      if (typeof background === 'function') background(cx);
    } else {
      answer(src, body);
    }
  });

  return { NodeError };
})();
