// The globals of Node.js that a simulated node sees. Clocks, timers and random numbers belong to the run, so the same
// seed gives the same run.

import { format, inspect } from 'node-inspect-extracted';

/** @typedef {import('./nodes.js').OwnNode} OwnNode */

/** The wall-clock time at which a run begins: 1 January 2024. */
const EPOCH_MS = 1_704_067_200_000;

/** Globals of a browser that would let a node bypass the simulation. */
const HIDDEN = ['window', 'self', 'fetch', 'postMessage', 'importScripts', 'close', 'XMLHttpRequest', 'WebSocket'];

/** The built-in classes and functions, which all nodes share. */
const BUILT_INS = Object.fromEntries([
  ...Object.entries(Object.getOwnPropertyDescriptors(globalThis))
    .filter(([name, { value }]) => /^[A-Z]/.test(name) && value !== undefined)
    .map(([name, { value }]) => [name, value]),
  ...[structuredClone, queueMicrotask, atob, btoa].map((native) => [native.name, native.bind(globalThis)]),
  ...HIDDEN.map((name) => [name, undefined]),
]);

/**
 * Returns the global object of a node.
 * @param {OwnNode} node
 * @returns {Record<string, any>}
 */
export function globalsOf(node) {
  const timers = timersOf(node);
  const process = processOf(node);
  const crypto = cryptoOf(node.random);
  const performance = { now: () => node.world.now / 1000, timeOrigin: EPOCH_MS };
  /** @type {Record<string, unknown>} */
  const modules = {
    crypto,
    perf_hooks: { performance },
    process,
    readline: { createInterface: () => readerOf(node) },
    timers,
    'timers/promises': {
      /** @type {(ms: number, value: unknown) => Promise<unknown>} */
      setTimeout: (ms, value) => new Promise((resolve) => timers.setTimeout(resolve, ms, value)),
    },
    util: { format, inspect },
  };
  /** @param {string} name */
  const require = (name) => {
    const found = modules[name.replace(/^node:/, '')];
    if (found) return found;
    throw new Error(
      `the module ${name} is not available in the browser; these are: ${Object.keys(modules).join(', ')}`,
    );
  };
  const exports = {};
  const globals = Object.assign(Object.create(BUILT_INS), timers, {
    process,
    crypto,
    performance,
    require,
    exports,
    module: { exports },
    console: consoleOf(node),
    Date: dateOf(() => EPOCH_MS + node.offset + Math.floor(node.world.now / 1000)),
    Math: Object.assign(Object.create(Math), { random: node.random }),
  });
  return Object.assign(globals, { globalThis: globals, global: globals });
}

/** @param {OwnNode} node */
function timersOf(node) {
  /** The timers that the code knows by a number. @type {Map<number, Timeout>} */
  const numbered = new Map();

  class Timeout {
    /** @type {import('./timers.js').Timer | undefined} */
    #timer;
    #start;

    /**
     * @param {Function} callback
     * @param {{ ms: unknown, args: unknown[], repeats?: boolean }} options
     */
    constructor(callback, { ms, args, repeats = false }) {
      if (typeof callback !== 'function') {
        throw new TypeError(`a timer needs a function to call, not ${inspect(callback)}`);
      }
      this.#start = () =>
        node.after(Math.max(1, Number(ms) || 0), () => {
          const fired = this.#timer;
          callback(...args);
          if (repeats && this.#timer === fired) this.refresh();
        });
      this.refresh();
    }

    refresh() {
      this.close();
      this.#timer = this.#start();
      return this;
    }

    close() {
      if (this.#timer) node.world.timers.cancel(this.#timer);
      this.#timer = undefined;
      return this;
    }

    // A simulated node runs until the test ends, so it makes no difference whether a timer keeps it alive.
    ref() {
      return this;
    }

    unref() {
      return this;
    }

    [Symbol.toPrimitive]() {
      numbered.set(numbered.size + 1, this);
      return numbered.size;
    }
  }

  /** @param {unknown} timer */
  const clear = (timer) => void (timer instanceof Timeout ? timer : numbered.get(Number(timer)))?.close();
  return {
    /** @type {(callback: Function, ms?: number, ...args: unknown[]) => object} */
    setTimeout: (callback, ms, ...args) => new Timeout(callback, { ms, args }),
    /** @type {(callback: Function, ms?: number, ...args: unknown[]) => object} */
    setInterval: (callback, ms, ...args) => new Timeout(callback, { ms, args, repeats: true }),
    /** @type {(callback: Function, ...args: unknown[]) => object} */
    setImmediate: (callback, ...args) => new Timeout(callback, { ms: 0, args }),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  };
}

/** @param {OwnNode} node */
function processOf(node) {
  /** @param {[number, number]} [since] */
  const hrtime = ([seconds, nanoseconds] = [0, 0]) => {
    const passed = node.world.now * 1000 - seconds * 1e9 - nanoseconds;
    return [Math.floor(passed / 1e9), passed % 1e9];
  };
  const process = {
    stdin: {},
    stdout: { write: (/** @type {unknown} */ text) => node.write(`${text}`) },
    stderr: { write: (/** @type {unknown} */ text) => node.log([`${text}`.trimEnd()]) },
    env: { EDDY_STATE: '1' },
    argv: ['node', 'node.js'],
    pid: node.pid,
    hrtime: Object.assign(hrtime, { bigint: () => BigInt(node.world.now) * 1000n }),
    uptime: () => (node.world.now - node.startedAt) / 1e6,
    /** @type {(callback: Function, ...args: unknown[]) => void} */
    nextTick: (callback, ...args) => queueMicrotask(() => node.run(() => callback(...args))),
    on: () => process,
    exit: (code = 0) => node.end(new Error(`process.exit(${code}) was called`)),
  };
  return process;
}

/** @param {OwnNode} node */
function readerOf(node) {
  const reader = {
    /** @type {(event: string, listener: (line: string) => void) => unknown} */
    on(event, listener) {
      if (event === 'line') node.receive = listener;
      return reader;
    },
  };
  return reader;
}

/** @param {OwnNode} node */
function consoleOf(node) {
  const error = (/** @type {unknown[]} */ ...values) => node.log(values);
  // A program without the runtime may print its messages with `console.log`, which is standard output in Node.js.
  const log = (/** @type {unknown[]} */ ...values) => {
    const [text] = values;
    const isMessage = values.length === 1 && typeof text === 'string' && /^\{.*"dest":/.test(text);
    if (isMessage) node.write(text);
    else node.log(values);
  };
  /** @type {Map<string, number>} */
  const counts = new Map();
  /** @type {Map<string, number>} */
  const started = new Map();
  const timeLog = (label = 'default') => error(`${label}: ${(node.world.now - (started.get(label) ?? NaN)) / 1000}ms`);
  return {
    log,
    error,
    warn: error,
    info: error,
    debug: error,
    trace: error,
    table: error,
    group: error,
    groupEnd() {},
    /** @type {(value: unknown, options?: object) => void} */
    dir: (value, options) => error(inspect(value, options)),
    /** @type {(holds: unknown, ...values: unknown[]) => void} */
    assert(holds, ...values) {
      if (!holds) error(values.length ? `Assertion failed: ${format(...values)}` : 'Assertion failed');
    },
    count(label = 'default') {
      counts.set(label, (counts.get(label) ?? 0) + 1);
      error(`${label}: ${counts.get(label)}`);
    },
    time: (label = 'default') => void started.set(label, node.world.now),
    timeLog,
    timeEnd: timeLog,
  };
}

/** @param {() => number} now */
function dateOf(now) {
  return class extends Date {
    /** @param {unknown[]} parts */
    constructor(...parts) {
      super(.../** @type {[number]} */ (parts.length ? parts : [now()]));
    }

    static now() {
      return now();
    }
  };
}

/** @param {() => number} random */
function cryptoOf(random) {
  const below = (/** @type {number} */ limit) => Math.floor(random() * limit);
  /** @param {ArrayBufferView} array */
  const getRandomValues = (array) => {
    const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
    bytes.set(bytes.map(() => below(256)));
    return array;
  };
  return {
    getRandomValues,
    randomUUID: () => 'xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx'.replace(/x/g, () => below(16).toString(16)),
    randomBytes: (/** @type {number} */ length) => getRandomValues(new Bytes(length)),
    /** @type {(min: number, max?: number) => number} */
    randomInt: (min, max) => (max === undefined ? below(min) : min + below(max - min)),
  };
}

/** The part of `Buffer` that turns random bytes into an id. */
class Bytes extends Uint8Array {
  toString(encoding = 'utf8') {
    if (encoding === 'hex') return [...this].map((byte) => byte.toString(16).padStart(2, '0')).join('');
    if (encoding === 'base64') return btoa(String.fromCharCode(...this));
    throw new Error(`the encoding ${encoding} is not available in the browser; use hex or base64`);
  }
}
